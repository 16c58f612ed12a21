/** Recomputes a statement from signed records. Used by peers and by `ctl`. */
import type { CID } from 'multiformats/cid'
import { type Body, type Community, type LedgerRecord, ofType, type RecordType } from '../ledger/records.ts'
import type { Policy } from '../policy.ts'
import { judgeClose } from '../settle/outcome.ts'
import { merkleTreeOf, type Payment } from '../settle/payout.ts'
import type { Report } from '../settle/report.ts'
import { settle, type Settlement } from '../settle/settlement.ts'
import { type Amounts, carriedBy, lastEpochOf, type Line, statementLines } from './arithmetic.ts'

export type Statement = LedgerRecord<'statement'>

/** The earnings of one epoch. */
export interface Earnings {
  readonly epoch: number
  /** The Close record or the grant. */
  readonly source: CID
  readonly policy: Policy
  readonly amounts: Amounts
}

export interface Verdict {
  readonly state: 'verified' | 'incomplete' | 'wrong'
  /** Empty if the statement is verified. */
  readonly reason: string
}

class Mismatch extends Error {
  readonly state: Verdict['state']

  constructor (reason: string, state: Verdict['state'] = 'wrong') {
    super(reason)
    this.state = state
  }
}

const missing = (): Mismatch => new Mismatch('some records that it references have not been received', 'incomplete')

export const amountsOf = ({ operators }: Settlement): Amounts =>
  new Map(Object.entries(operators).map(([operator, { amountMicro }]) => [operator, BigInt(amountMicro)]))

export const linesIn = (body: Pick<Body<'statement'>, 'lines'> | undefined): readonly Line[] =>
  body?.lines.map(([operator, earned, amount, carried]) => ({
    operator,
    earned: BigInt(earned),
    amount: BigInt(amount),
    carried: BigInt(carried)
  })) ?? []

export const paymentsIn = (body: Pick<Body<'statement'>, 'lines'>): readonly Payment[] =>
  linesIn(body).flatMap(({ operator, amount }) => amount === 0n ? [] : { operator, amountMicro: String(amount) })

/** Returns the part of a statement's body that follows from its inputs. */
export function resultOf (
  policy: Policy,
  { through, withheld }: Pick<Body<'statement'>, 'through' | 'withheld'>,
  previous: Statement | undefined,
  epochs: readonly Earnings[]
): Pick<Body<'statement'>, 'lines' | 'root'> {
  if (policy.statements === undefined) throw new Mismatch('its policy does not pay by statements')
  const lines = statementLines(
    policy.statements,
    carriedBy(linesIn(previous?.body)),
    epochs.map(({ amounts }) => amounts),
    new Set(withheld.map(({ operator }) => operator))
  ).map(({ operator, earned, amount, carried }): Body<'statement'>['lines'][number] => [
    operator,
    earned,
    amount,
    carried
  ])
  return { lines, root: policy.adapter === 'merkle' ? merkleTreeOf(through, paymentsIn({ lines })).root : null }
}

/** An indexed set of records whose signatures have been verified. */
export class Evidence {
  readonly #community: Community
  readonly #records: ReadonlyMap<string, LedgerRecord>
  readonly #checks: ReadonlyMap<number, readonly LedgerRecord[]>

  constructor (community: Community, records: readonly LedgerRecord[]) {
    this.#community = community
    this.#records = new Map(records.map((record) => [record.cid.toString(), record]))
    this.#checks = Map.groupBy(ofType(records, 'check'), ({ body }) => body.epoch)
  }

  /** Recomputes a statement. It takes the amounts brought forward from the previous statement, as signed. */
  judge (statement: Statement): Verdict {
    return verdictOf(() => this.#check(statement))
  }

  /** Returns the earnings of a granted epoch, or undefined if the grant is invalid or its records are missing. */
  granted (grant: LedgerRecord<'grant'>): Earnings | undefined {
    let earnings: Earnings | undefined
    verdictOf(() => earnings = this.#granted(grant))
    return earnings
  }

  #check ({ body }: Statement): void {
    const policy = this.#find('policy', body.policy).body
    const earlier: Statement[] = []
    for (let link = body.previous; link !== null; link = earlier.at(-1)?.body.previous ?? null) {
      earlier.push(this.#find('statement', link))
    }
    const [previous] = earlier
    if (body.number !== earlier.length + 1 || body.through <= (previous?.body.through ?? -1)) {
      throw new Mismatch('it does not follow the previous statement')
    }
    if (body.month !== '' && lastEpochOf(policy, body.month) !== body.through) {
      throw new Mismatch(`epoch ${body.through} is not the last epoch of ${body.month}`)
    }
    const stated = new Set(earlier.flatMap((each) => each.body.epochs.map(([epoch]) => epoch)))
    const epochs = body.epochs.map(([epoch, source]) => {
      if (stated.has(epoch)) throw new Mismatch(`epoch ${epoch} would be paid twice`)
      stated.add(epoch)
      const earnings = this.#earnings(source)
      if (earnings.epoch !== epoch || epoch > body.through) throw new Mismatch(`epoch ${epoch} is not in its period`)
      if (earnings.policy.statements === undefined) throw new Mismatch(`epoch ${epoch} has its own payout file`)
      if (earnings.policy.unit !== policy.unit) throw new Mismatch(`epoch ${epoch} has another unit`)
      return earnings
    })
    const { lines, root } = resultOf(policy, body, previous, epochs)
    // Addresses contain no commas, so the joined strings are equal only if the lines are.
    if (lines.join() !== body.lines.join()) throw new Mismatch('its amounts do not match the signed records')
    if (root !== body.root) throw new Mismatch(`its payments have the Merkle root ${root}, not ${body.root}`)
  }

  #earnings (source: CID): Earnings {
    const record = this.#records.get(source.toString())
    if (record?.type === 'grant') return this.#granted(record)
    const report = this.#agreed(source)
    return { epoch: report.epoch, source, policy: report.policy, amounts: amountsOf(report) }
  }

  #agreed (link: CID): Report {
    const close = this.#find('close', link)
    const { epoch, policy, claims, days } = close.body
    const inputs = [policy, ...claims, ...days].flatMap((cid) => this.#records.get(cid.toString()) ?? [])
    const { state, report } = judgeClose(this.#community, close, [...inputs, ...this.#checks.get(epoch) ?? []])
    if (state === 'wrong') throw new Mismatch(`the result of epoch ${epoch} does not match its records`)
    if (report === undefined) throw missing()
    if (state !== 'agreed') throw new Mismatch(`epoch ${epoch} has too few signatures`, 'incomplete')
    return report
  }

  /** Settles a granted epoch with its own terms and admitted peers, but with the audit results of another epoch. */
  #granted ({ cid, body }: LedgerRecord<'grant'>): Earnings {
    const { epoch } = body
    const policy = this.#find('policy', body.policy).body
    const claims = body.claims.map((link) => this.#find('admission', link).body)
    const like = this.#agreed(body.close)
    if (
      like.epoch !== body.like || [policy, ...claims].some(({ fromEpoch }) => fromEpoch > epoch)
      || new Set(claims.map(({ peer }) => peer)).size < claims.length
    ) throw new Mismatch(`the grant of epoch ${epoch} references the wrong records`)
    const rows = Object.fromEntries(
      Object.entries(like.peers).map(([peer, { value }]) => [peer, { byteSlots: value, asked: 0, missed: 0 }])
    )
    const days = [{ auditor: 'grant', slots: policy.slots, rows }]
    const amounts = amountsOf(settle({ epoch, policy: { ...policy, auditors: ['grant'] }, claims, days }))
    return { epoch, source: cid, policy, amounts }
  }

  #find<T extends RecordType> (type: T, link: CID): LedgerRecord<T> {
    const record = this.#records.get(link.toString())
    if (record === undefined) throw missing()
    const [found] = ofType([record], type)
    if (found === undefined) throw new Mismatch(`${link.toString()} is not a record of type ${type}`)
    return found
  }
}

function verdictOf (check: () => unknown): Verdict {
  try {
    check()
    return { state: 'verified', reason: '' }
  } catch (error) {
    if (error instanceof Mismatch) return { state: error.state, reason: error.message }
    if (error instanceof Error && error.name === 'RewardsError') return { state: 'wrong', reason: error.message }
    throw error
  }
}
