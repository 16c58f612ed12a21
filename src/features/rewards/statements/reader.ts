/** Builds the views of statements and balances. */
import { base64pad } from 'multiformats/bases/base64'
import { sum } from '../amounts.ts'
import type { RewardsContext } from '../context.ts'
import { RewardsError } from '../errors.ts'
import type { Body } from '../ledger/records.ts'
import { beginOf, type Policy, type Terms } from '../policy.ts'
import { type FileJson, money } from '../views.ts'
import { carriedBy, type Line, monthOf, statementLines } from './arithmetic.ts'
import { type Book, type Chain, findStatement, nextEpochOf, type Unstated } from './book.ts'
import { draftOf, openWithin, throughOf } from './draft.ts'
import { statementFiles } from './files.ts'
import { linesIn, type Statement } from './judge.ts'
import { belowMinimum } from './last-payments.ts'
import type {
  AccountJson,
  BalanceJson,
  Period,
  StatementHeadJson,
  StatementJson,
  StatementLineJson,
  StatementsJson
} from './views.ts'

type Draft = { readonly body: Body<'statement'>, readonly cid?: undefined }

const policyOf = ({ roster, policy }: Chain, body: Body<'statement'>): Policy =>
  (roster.policies.find(({ cid }) => cid.equals(body.policy)) ?? policy).body

const firstEpochOf = ({ statements, fromEpoch }: Chain, { previous }: Body<'statement'>): number =>
  (statements.find(({ cid }) => cid.equals(previous))?.body.through ?? fromEpoch - 1) + 1

function headOf (chain: Chain, { body, cid }: Statement | Draft): StatementHeadJson {
  const { number, month, through, issuedAt } = body
  const policy = policyOf(chain, body)
  const payment = chain.payments.get(String(cid))
  return {
    number,
    month,
    through,
    begin: beginOf(policy, firstEpochOf(chain, body)),
    end: beginOf(policy, through + 1),
    issuedAt,
    unit: policy.unit,
    totalMicro: String(sum(body.lines.map(([, , amount]) => BigInt(amount)))),
    payment: payment === undefined ? null : { at: payment.at, reference: payment.reference }
  }
}

/** Returns a function that describes the lines of a statement. */
function describer (chain: Chain, body: Body<'statement'>): (line: Line) => StatementLineJson {
  const { unit, statements: { decimals, minimumMicro } = chain.terms } = policyOf(chain, body)
  const least = money(Math.max(minimumMicro, 10 ** (6 - decimals)), unit)
  const withheld = new Map(
    body.withheld.map(({ operator, reason }) => [operator, reason === belowMinimum ? reason : `withheld: ${reason}`])
  )
  return ({ operator, earned, amount, carried }) => ({
    operator,
    broughtMicro: String(amount + carried - earned),
    earnedMicro: String(earned),
    amountMicro: String(amount),
    carriedMicro: String(carried),
    why: amount > 0n ? '' : withheld.get(operator) ?? `${belowMinimum} of ${least}`
  })
}

export class StatementReader {
  readonly #context: RewardsContext
  readonly #book: Book

  constructor (context: RewardsContext, book: Book) {
    this.#context = context
    this.#book = book
  }

  async list (): Promise<StatementsJson> {
    const chain = await this.#book.chain()
    if (chain === undefined) {
      return { terms: null, next: null, balanceMicro: '0', statements: [], open: [], withheld: [], problems: [] }
    }
    const { policy: { body: policy }, terms, fromEpoch, statements } = chain
    const { unstated, balances, draft, next, problems } = await this.#outlook(chain)
    return {
      terms: { fromEpoch, begin: beginOf(policy, fromEpoch), unit: policy.unit, ...terms },
      next: { ...next, amountMicro: headOf(chain, { body: draft }).totalMicro },
      balanceMicro: String(sum(balances.values())),
      statements: statements.map((statement) => headOf(chain, statement)).reverse(),
      open: unstated.open.filter(({ state }) => state !== 'closing'),
      withheld: await this.#book.withheld(),
      problems
    }
  }

  /** Returns the accounts of all addresses with which a peer has been admitted. */
  async balance (peer: string): Promise<BalanceJson> {
    const chain = await this.#book.chain()
    if (chain === undefined) return { accounts: [], problems: [] }
    const { balances, draft, next, problems } = await this.#outlook(chain)
    const lineOf = (body: Body<'statement'>, operator: string): Line | undefined =>
      linesIn({ lines: body.lines.filter(([each]) => each === operator) })[0]
    const accountOf = (operator: string): AccountJson => {
      const statements = chain.statements.flatMap((statement) => {
        const line = lineOf(statement.body, operator)
        return line === undefined ? [] : { ...headOf(chain, statement), ...describer(chain, statement.body)(line) }
      }).reverse()
      const total = (isPaid: boolean): string =>
        String(sum(statements.flatMap((each) => (each.payment !== null) === isPaid ? BigInt(each.amountMicro) : [])))
      const { amountMicro, why } = describer(chain, draft)(
        lineOf(draft, operator) ?? { operator, earned: 0n, amount: 0n, carried: 0n }
      )
      return {
        operator,
        unit: chain.policy.body.unit,
        balanceMicro: String(balances.get(operator) ?? 0n),
        dueMicro: total(false),
        paidMicro: total(true),
        next: { ...next, amountMicro, why },
        statements
      }
    }
    const own = chain.roster.admissions.map(({ body }) => body).filter((body) => body.peer === peer)
    const operators = new Set(own.sort((one, other) => other.seq - one.seq).map(({ operator }) => operator))
    return { accounts: Array.from(operators, accountOf), problems }
  }

  /** Returns a statement by its number, its month, or `last`. */
  async statement (name: string): Promise<StatementJson> {
    const chain = await this.#book.requireChain()
    return await this.#view(chain, findStatement(chain, name), await this.#book.unstated(chain))
  }

  /** Returns the statement of a period: the signed one if it exists, or else a draft. */
  async preview (period: Period): Promise<StatementJson> {
    const chain = await this.#book.requireChain()
    const unstated = await this.#book.unstated(chain)
    const options = { now: this.#context.clock.now(), hasRoot: true }
    const statement = chain.statements.find(({ body }) => body.through === throughOf(chain, period))
      ?? { body: draftOf(chain, unstated, await this.#book.withheld(), period, options) }
    return await this.#view(chain, statement, unstated)
  }

  /** Returns the payout file of a statement. The format `payout` selects the adapter of its policy. */
  async file (name: string, format: 'payout' | Terms['adapter']): Promise<FileJson> {
    const chain = await this.#book.requireChain()
    const statement = findStatement(chain, name)
    const objection = await this.#book.objectionTo(chain, statement)
    if (objection !== undefined) throw new RewardsError(objection)
    const policy = policyOf(chain, statement.body)
    const adapter = format === 'payout' ? policy.adapter : format
    const records = adapter === 'json-signed' ? await this.#book.recordsOf(chain, statement) : [statement]
    return statementFiles[adapter](statement.body, policy, {
      ...this.#context.community,
      records: records.map(({ bytes }) => base64pad.baseEncode(bytes))
    })
  }

  async #view (chain: Chain, statement: Statement | Draft, unstated: Unstated): Promise<StatementJson> {
    const { body } = statement
    const { state, reason } = statement.cid === undefined
      ? { state: 'draft' as const, reason: '' }
      : await this.#book.judge(chain, statement)
    return {
      ...headOf(chain, statement),
      state,
      root: body.root,
      epochs: body.epochs.map(([epoch]) => epoch),
      grants: (await this.#book.grantsIn(body)).map(({ body: { epoch, like, reason } }) => ({
        epoch,
        begin: beginOf(chain.policy.body, epoch),
        like,
        reason
      })).sort((one, other) => one.epoch - other.epoch),
      open: openWithin(chain, unstated, firstEpochOf(chain, body), body.through),
      lines: linesIn(body).map(describer(chain, body)),
      remarks: [...reason === '' ? [] : [reason], ...chain.problems]
    }
  }

  /** Computes the balances and the next monthly statement. */
  async #outlook (chain: Chain) {
    const { policy: { body: policy }, terms, statements } = chain
    const unstated = await this.#book.unstated(chain)
    const month = monthOf(policy, nextEpochOf(chain))
    const options = { now: this.#context.clock.now(), hasRoot: false }
    const draft = draftOf(chain, unstated, await this.#book.withheld(), { month }, options)
    const brought = carriedBy(linesIn(statements.at(-1)?.body))
    const lines = statementLines(terms, brought, unstated.payable.map(({ amounts }) => amounts), new Set())
    const objection = await this.#book.objectionTo(chain, statements.at(-1))
    return {
      unstated,
      draft,
      balances: new Map(lines.map(({ operator, amount, carried }) => [operator, amount + carried])),
      next: { month, at: beginOf(policy, draft.through + 1) + policy.closeAfterMs },
      problems: [...chain.problems, ...objection === undefined ? [] : [objection]]
    }
  }
}
