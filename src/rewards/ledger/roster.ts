/** Derives each epoch's policy and paid peers from the payer's records. */
import { sameCalendar } from '../policy.ts'
import type { LedgerRecord } from './records.ts'

/**
 * Returns the record with the highest sequence number for each peer. A tie goes to the record that comes first in the
 * list, which is the one with the lowest CID.
 */
export function newestByPeer<R extends LedgerRecord<'claim' | 'admission'>> (
  records: readonly R[]
): ReadonlyMap<string, R> {
  const newest = new Map<string, R>()
  for (const record of records) {
    if (record.body.seq > (newest.get(record.body.peer)?.body.seq ?? -1)) newest.set(record.body.peer, record)
  }
  return newest
}

export class Roster {
  /** Policies, newest first. */
  readonly policies: ReadonlyArray<LedgerRecord<'policy'>>
  readonly admissions: ReadonlyArray<LedgerRecord<'admission'>>
  /** The newest admission of each peer, even if it is not yet in effect. */
  readonly admitted: ReadonlyMap<string, LedgerRecord<'admission'>>

  constructor (policies: Roster['policies'], admissions: Roster['admissions']) {
    const sorted = policies.toSorted((one, other) => other.body.version - one.body.version)
    this.policies = sorted.filter(({ body }) => sameCalendar(body, sorted.at(-1)?.body ?? body))
    this.admissions = admissions
    this.admitted = newestByPeer(admissions)
  }

  policyOf (epoch: number): LedgerRecord<'policy'> | undefined {
    return this.policies.find(({ body }) => body.fromEpoch <= epoch)
  }

  paidIn (epoch: number): ReadonlyArray<LedgerRecord<'admission'>> {
    const unpaid = new Set(this.policyOf(epoch)?.body.unpaid)
    return [
      ...newestByPeer(this.admissions.filter(({ body }) => body.fromEpoch <= epoch && !unpaid.has(body.peer))).values()
    ]
  }
}
