/** Builds the body of the next statement. */
import * as dagCbor from '@ipld/dag-cbor'
import { RewardsError } from '../errors.ts'
import { type Body, maxRecordBytes } from '../ledger/records.ts'
import { beginOf, type Policy } from '../policy.ts'
import { lastEpochOf } from './arithmetic.ts'
import { type Chain, nextEpochOf, type Unstated } from './book.ts'
import { resultOf } from './judge.ts'
import { withheldForLastPayments, withoutMinimum } from './last-payments.ts'
import { dateText, type OpenEpochsJson, type Period, type WithholdingJson } from './views.ts'

/** The maximum size of a statement's body. It leaves space in the record for the signature and the Merkle root. */
const maxBodyBytes = maxRecordBytes - 4096

export const throughOf = ({ policy }: Chain, period: Period): number =>
  'month' in period ? lastEpochOf(policy.body, period.month) : period.through

/**
 * Returns the statement for a period. Its Merkle root is computed only if `hasRoot` is set. The statement also covers
 * epochs of earlier periods that became payable too late for their own statement. If the statement pays an amount below
 * the minimum payout, the issuer must link it to the policy that `withoutMinimum` returns. Throws RewardsError.
 */
export function draftOf (
  chain: Chain,
  { payable }: Unstated,
  withheld: WithholdingJson[],
  period: Period,
  { now, hasRoot }: { readonly now: number, readonly hasRoot: boolean }
): Body<'statement'> {
  const { policy, statements, fromEpoch } = chain
  const through = throughOf(chain, period)
  const previous = statements.at(-1)
  if (through < fromEpoch) {
    throw new RewardsError(
      `statements start with epoch ${fromEpoch} on ${
        dateText(beginOf(policy.body, fromEpoch))
      }. Earlier epochs have their own payout files`
    )
  }
  if (through < nextEpochOf(chain)) {
    throw new RewardsError(
      `this period is already covered by statement ${
        statements.find(({ body }) => body.through >= through)?.body.number
      }`
    )
  }
  const epochs = payable.filter(({ epoch }) => epoch <= through)
  const bodyWith = (terms: Policy, unpaid: WithholdingJson[]): Body<'statement'> => ({
    number: (previous?.body.number ?? 0) + 1,
    previous: previous?.cid ?? null,
    month: 'month' in period ? period.month : '',
    through,
    issuedAt: Math.floor(now),
    policy: policy.cid,
    epochs: epochs.map(({ epoch, source }) => [epoch, source]),
    withheld: unpaid,
    ...resultOf(hasRoot ? terms : { ...terms, adapter: 'csv' }, { through, withheld: unpaid }, previous, epochs)
  })
  const ordinary = bodyWith(policy.body, withheld)
  const waiting = withheldForLastPayments(chain, ordinary)
  if (waiting === undefined) return ordinary
  const withLastPayments = bodyWith(withoutMinimum(chain), waiting)
  // `withLastPayments` lists every small balance that it withholds, and thousands of them may not fit in a record. In
  // that case, use the ordinary statement, so that the other payments are not blocked.
  return dagCbor.encode(withLastPayments).length > maxBodyBytes ? ordinary : withLastPayments
}

/** Returns the part of the open epochs that lies between `from` and `through`. */
export function openWithin ({ policy }: Chain, { open }: Unstated, from: number, through: number): OpenEpochsJson[] {
  return open.flatMap(({ state, ...range }) => {
    const [first, last] = [Math.max(range.first, from), Math.min(range.last, through)]
    return first > last
      ? []
      : { first, last, begin: beginOf(policy.body, first), end: beginOf(policy.body, last + 1), state }
  })
}
