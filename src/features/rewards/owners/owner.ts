/** Derives the state of each owner's peer from the ledger: whether it has applied, is admitted or has left. */
import type { Ledger } from '../ledger.ts'
import type { LedgerRecord } from '../ledger/records.ts'
import { newestByPeer, type Roster } from '../ledger/roster.ts'
import type { OwnerJson, OwnerState } from '../views.ts'

export interface Owner {
  readonly peer: string
  readonly state: OwnerState
  /** The newest admission, even if a removal has ended it. */
  readonly admission: LedgerRecord<'admission'> | undefined
  /** The claim that awaits the payer's decision. */
  readonly pending: LedgerRecord<'claim'> | undefined
  /** The newest claim and the payer's reason, if the payer has rejected it. */
  readonly rejected: { readonly operator: string, readonly reason: string } | undefined
  readonly removal: LedgerRecord<'removal'> | undefined
}

/** Returns the state of every peer that has applied or was admitted, or only that of the peer `only`. */
export async function ownersOf (
  ledger: Pick<Ledger, 'roster' | 'list'>,
  only?: string
): Promise<readonly Owner[]> {
  const roster = await ledger.roster()
  const claims = newestByPeer(await ledger.list('claim', only))
  const rejections = newestByPeer(await ledger.list('rejection', only))
  const leaves = new Set((await ledger.list('leave', only)).map(({ body }) => `${body.peer}/${body.seq}`))
  const peers = [...new Set([...claims.keys(), ...roster.everAdmitted.keys()])]
  return peers.filter((peer) => peer === (only ?? peer)).map((peer) => {
    const [admission, removal] = [roster.everAdmitted.get(peer), roster.removed.get(peer)]
    const newest = claims.get(peer)
    const claim = newest?.body.operator === admission?.body.operator ? undefined : newest
    const rejection = rejections.get(peer)?.body
    const rejected = claim !== undefined && rejection !== undefined && rejection.seq >= claim.body.seq
      ? { operator: claim.body.operator, reason: rejection.reason }
      : undefined
    const pending = rejected === undefined ? claim : undefined
    const stateOf = (): OwnerState => {
      if (admission !== undefined && removal === undefined) {
        return leaves.has(`${peer}/${admission.body.seq}`) ? 'leaving' : 'admitted'
      }
      if (pending !== undefined) return 'applicant'
      if (removal === undefined) return 'rejected'
      return removal.body.drained ? 'left' : 'removed'
    }
    return { peer, state: stateOf(), admission, pending, rejected, removal }
  })
}

const withReason = (text: string, reason = ''): string => reason === '' ? text : `${text} (${reason})`

function standingText ({ state, admission, pending, rejected, removal }: Owner, epoch: number): string {
  if (state === 'applicant') return 'waits to be admitted'
  if (state === 'rejected') return withReason(`rejected by the payer for ${rejected?.operator}`, rejected?.reason)
  if (state === 'removed') return withReason('removed by the payer', removal?.body.reason)
  if (state === 'left') return 'has left, and can be turned off'
  if (state === 'leaving') return 'leaving, once other machines hold its files'
  const { fromEpoch = 0 } = admission?.body ?? {}
  const paid = fromEpoch > epoch ? `admitted from epoch ${fromEpoch}` : 'admitted'
  if (pending !== undefined) return `${paid}; its new address waits`
  return rejected === undefined ? paid : withReason(`${paid}; its new address was rejected`, rejected.reason)
}

/** Lists the owners for the API. `names` maps peer IDs to peer names, and `epoch` is the current epoch. */
export function ownersJson (
  owners: readonly Owner[],
  roster: Roster,
  epoch: number,
  names: ReadonlyMap<string, string>
): readonly OwnerJson[] {
  const unpaid = new Set((roster.policyOf(epoch) ?? roster.policies[0])?.body.unpaid)
  return owners.map((owner) => {
    const { peer, state, admission, pending } = owner
    return {
      peer,
      name: names.get(peer) ?? '',
      operator: admission?.body.operator ?? '',
      claimed: pending?.body.operator ?? '',
      state,
      standing: unpaid.has(peer) && (state === 'admitted' || state === 'applicant')
        ? 'unpaid by the policy'
        : standingText(owner, epoch)
    }
  })
}
