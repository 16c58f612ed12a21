/** Operations of the payer on statements: issuing them, marking them as paid, withholding and granting. */
import { Mutex } from '../../../base/async/mutex.ts'
import { readAddress } from '../address.ts'
import { requirePayer, type RewardsContext } from '../context.ts'
import { RewardsError } from '../errors.ts'
import type { Body } from '../ledger/records.ts'
import { nextNumber } from '../payer.ts'
import { beginOf, epochAt } from '../policy.ts'
import { type Book, type Chain, findStatement, nextEpochOf } from './book.ts'
import { draftOf, openWithin, throughOf } from './draft.ts'
import { paysBelowMinimum, withoutMinimum } from './last-payments.ts'
import { dateText, type GrantJson, openText, type Period, spanText, type WithholdingJson } from './views.ts'

export class Issuer {
  readonly #context: RewardsContext
  readonly #book: Book
  readonly #mutex = new Mutex()

  constructor (context: RewardsContext, book: Book) {
    this.#context = context
    this.#book = book
  }

  /**
   * Signs the statement of a period and returns its number. If it exists, only returns its number. Unless `skipOpen` is
   * set, refuses a period with epochs that cannot be paid yet.
   */
  async issue (period: Period, skipOpen: boolean): Promise<number> {
    const { ledger, clock, log } = this.#context
    return await this.#asPayer('issue statements', async (chain) => {
      const through = throughOf(chain, period)
      const issued = chain.statements.find(({ body }) => body.through === through)
      if (issued !== undefined) return issued.body.number
      const from = nextEpochOf(chain)
      const now = clock.now()
      if (through >= epochAt(chain.policy.body, now)) {
        throw new RewardsError(
          `the period is not over: epoch ${through} is the last one, and epoch ${
            epochAt(chain.policy.body, now)
          } is running. To preview the statement, add --dry-run`
        )
      }
      const objection = await this.#book.objectionTo(chain, chain.statements.at(-1))
      if (objection !== undefined) throw new RewardsError(objection)
      const unstated = await this.#book.unstated(chain)
      const body = draftOf(chain, unstated, await this.#book.withheld(), period, { now, hasRoot: true })
      const open = openWithin(chain, unstated, from, through)
      if (open.length > 0 && !skipOpen) {
        const remedy = open.some(({ state }) => state === 'unaudited') ? 'Use `rewards grant`' : 'Try again later'
        throw new RewardsError(
          `some epochs cannot be paid yet: ${
            open.slice(0, 10).map(openText).join('; ')
          }. ${remedy}, or add --skip-open to leave them for a later statement`
        )
      }
      const policy = paysBelowMinimum(chain, body) ? await ledger.sign('policy', withoutMinimum(chain)) : chain.policy
      if (!chain.roster.policies.some(({ cid }) => cid.equals(policy.cid))) await ledger.put(policy)
      const statement = await ledger.sign('statement', { ...body, policy: policy.cid })
      // A signed statement cannot be taken back, so check it as the members will.
      const flaw = await this.#book.objectionTo({ ...chain, roster: await ledger.roster() }, statement)
      if (flaw !== undefined) throw new RewardsError(flaw)
      await ledger.put(statement)
      log.info(`issued statement ${body.number}, with ${body.epochs.length} epochs up to epoch ${through}`)
      return body.number
    })
  }

  /** Marks a statement as paid, and returns its number. `day` is the UTC midnight of the payment; by default, now. */
  async markPaid (name: string, reference: string, day?: number): Promise<number> {
    const { ledger, clock } = this.#context
    return await this.#asPayer('mark statements as paid', async (chain) => {
      const statement = findStatement(chain, name)
      const { number, issuedAt } = statement.body
      const before = chain.payments.get(statement.cid.toString())
      if (before?.reference === reference) return number
      if (before !== undefined) {
        throw new RewardsError(
          `statement ${number} was already paid on ${dateText(before.at)}, with the reference ${before.reference}`
        )
      }
      // Allow for time zones.
      if (day !== undefined && (day < issuedAt - 2 * 86_400_000 || day > clock.now() + 86_400_000)) {
        throw new RewardsError(`the date must be between ${dateText(issuedAt)}, when it was issued, and today`)
      }
      const objection = await this.#book.objectionTo(chain, statement)
      if (objection !== undefined) throw new RewardsError(objection)
      const at = day ?? Math.floor(clock.now())
      await ledger.put(await ledger.sign('payment', { number, statement: statement.cid, at, reference }))
      return number
    })
  }

  /** Withholds an address from future statements. An empty reason releases it. Its balance is carried forward. */
  async withhold (address: string, reason: string): Promise<WithholdingJson> {
    const { ledger, clock } = this.#context
    return await this.#asPayer('withhold payments', async ({ roster }) => {
      // An address in the ledger is taken as it is, because it may not pass the current validation.
      const known = new Set(roster.admissions.map(({ body }) => body.operator))
      const operator = known.has(address)
        ? address
        : roster.everAdmitted.get(address)?.body.operator ?? readAddress(address)
      if (!known.has(operator)) throw new RewardsError(`${operator} is not the payout address of any admitted machine`)
      const all = await this.#book.withholdings()
      if (reason === '' && (all.get(operator)?.reason ?? '') === '') {
        throw new RewardsError(`${operator} is not withheld`)
      }
      const last = [...all.values()].reduce((most, { seq }) => Math.max(most, seq), 0)
      await ledger.put(
        await ledger.sign('withholding', { operator, seq: nextNumber(last, clock.now()), reason })
      )
      return { operator, reason }
    })
  }

  /**
   * Grants epochs that were not audited. They are paid by the audit results of the epoch `like`, which defaults to the
   * last agreed epoch before them, or else the first one after them.
   */
  async grant (first: number, last: number, reason: string, like?: number): Promise<readonly GrantJson[]> {
    const { ledger } = this.#context
    return await this.#asPayer('grant epochs', async (chain) => {
      const { roster, policy: { body: calendar } } = chain
      const unaudited = (await this.#book.unstated(chain)).open.filter(({ state }) => state === 'unaudited')
      if (!unaudited.some((range) => range.first <= first && last <= range.last)) {
        const listed = unaudited.slice(-10).map((range) =>
          `${[...new Set([range.first, range.last])].join('-')} (${spanText(range)})`
        )
        throw new RewardsError(
          `only epochs that were not audited, and are not granted yet, can be granted. ${
            listed.length === 0 ? 'There are none' : `These are: ${listed.join(', ')}`
          }`
        )
      }
      const basis = await this.#basisFor(first, like)
      const grants: GrantJson[] = []
      for (let epoch = first; epoch <= last; epoch++) {
        const policy = (roster.policyOf(epoch) ?? chain.policy).cid
        const claims = roster.paidIn(epoch).map(({ cid }) => cid)
        await ledger.put(await ledger.sign('grant', { epoch, policy, claims, ...basis, reason }))
        grants.push({ epoch, begin: beginOf(calendar, epoch), like: basis.like, reason })
      }
      return grants
    })
  }

  async #basisFor (epoch: number, like: number | undefined): Promise<Pick<Body<'grant'>, 'like' | 'close'>> {
    const { ledger } = this.#context
    const closed = Array.from(await ledger.subjects('close'), Number).sort((one, other) => one - other)
    const nearest = [...closed.filter((each) => each < epoch).reverse(), ...closed.filter((each) => each > epoch)]
    for (const each of like === undefined ? nearest : [like]) {
      const outcome = await ledger.outcomeOf(each)
      if (outcome?.state === 'agreed') return { like: each, close: outcome.close.cid }
    }
    throw new RewardsError(
      `a grant uses the audit results of an agreed epoch, but ${
        like === undefined ? 'there is none yet' : `epoch ${like} is not agreed`
      }`
    )
  }

  async #asPayer<T> (action: string, work: (chain: Chain) => Promise<T>): Promise<T> {
    requirePayer(this.#context, action)
    return await this.#mutex.run(async () => await work(await this.#book.requireChain()))
  }
}
