/** Derives each epoch's policy and paid peers from the payer's records. */
import { sameCalendar } from '../policy.ts'
import type { LedgerRecord } from './records.ts'

/**
 * Returns the record with the highest sequence number for each peer. A tie goes to the record that comes first in the
 * list, which is the one with the lowest CID.
 */
export function newestByPeer<R extends LedgerRecord<'claim' | 'admission' | 'rejection' | 'removal'>> (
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
  /** The newest admission of each peer, even if the peer was removed. A removed peer may still be owed money. */
  readonly everAdmitted: ReadonlyMap<string, LedgerRecord<'admission'>>
  /** The removal of each peer that has not been admitted again, even if it is not yet in effect. */
  readonly removed: ReadonlyMap<string, LedgerRecord<'removal'>>
  /** The newest admission of each peer that is not in `removed`, even if it is not yet in effect. */
  readonly admitted: ReadonlyMap<string, LedgerRecord<'admission'>>
  readonly #removals: ReadonlyArray<LedgerRecord<'removal'>>

  constructor (
    policies: Roster['policies'],
    admissions: Roster['admissions'],
    removals: ReadonlyArray<LedgerRecord<'removal'>> = []
  ) {
    const sorted = policies.toSorted((one, other) => other.body.version - one.body.version)
    this.policies = sorted.filter(({ body }) => sameCalendar(body, sorted.at(-1)?.body ?? body))
    this.admissions = admissions
    this.#removals = removals
    this.everAdmitted = newestByPeer(admissions)
    this.removed = new Map(
      [...newestByPeer(removals)].filter(([peer, { body }]) => body.seq > (this.everAdmitted.get(peer)?.body.seq ?? -1))
    )
    this.admitted = new Map([...this.everAdmitted].filter(([peer]) => !this.removed.has(peer)))
  }

  policyOf (epoch: number): LedgerRecord<'policy'> | undefined {
    return this.policies.find(({ body }) => body.fromEpoch <= epoch)
  }

  paidIn (epoch: number): ReadonlyArray<LedgerRecord<'admission'>> {
    const unpaid = new Set(this.policyOf(epoch)?.body.unpaid)
    const removals = newestByPeer(this.#removals.filter(({ body }) => body.fromEpoch <= epoch))
    return [
      ...newestByPeer(this.admissions.filter(({ body }) => body.fromEpoch <= epoch && !unpaid.has(body.peer))).values()
    ].filter(({ body }) => body.seq >= (removals.get(body.peer)?.body.seq ?? 0))
  }
}
