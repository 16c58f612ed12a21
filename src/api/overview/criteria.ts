/** Defines which entries of a large cluster's lists need attention. Shared by the CLI and the dashboard. */
import { isClosedTab } from '../../features/access/types.ts'
import { isFull } from '../../features/alerts/machines.ts'
import type { ActiveAlert, AlertName } from '../../features/alerts/types.ts'
import type { ReplicationReport } from '../../features/repair/reconciler/report.ts'
import type { LineJson, OwnerJson } from '../../features/rewards/views.ts'
import type { ListedPeer } from '../definitions/member-list.ts'
import type { Machine } from './machines.ts'
import type { Criteria } from './triage.ts'

/**
 * Returns the criteria for machines. The alerts supply the state of their storage, because a view does not query each
 * machine of a large cluster. The time of the last ping is irrelevant, because such a cluster pings rarely.
 */
export function machineCriteria (
  report: Pick<ReplicationReport, 'behind' | 'draining'> | undefined,
  alerts: readonly ActiveAlert[]
): Criteria<Machine> {
  const alerted = (alert: AlertName, more: ReadonlyArray<{ readonly id: string }> = []): ReadonlySet<unknown> =>
    new Set([...alerts.filter(({ name }) => name === alert).map(({ peer }) => peer), ...more.map(({ id }) => id)])
  const [failed, full, low] = [alerted('storage_failed'), alerted('storage_full'), alerted('storage_low')]
  const [behind, draining] = [alerted('behind', report?.behind), new Set(report?.draining.map(({ id }) => id))]
  return {
    urgent: ['storage failed', 'not responding', 'behind', 'full', 'failing', 'offline', 'draining', 'low on space'],
    isCritical: ({ state, holdings }) => state !== 'online' && (holdings?.unavailable.files ?? 0) > 0,
    stateOf: (machine) => {
      const { id, isTab, state, holdings } = machine
      if (isTab) return state === 'offline' ? 'closed browsers' : 'browsers'
      if (state === 'offline') return machine.isAway === true ? 'away' : 'offline'
      if (state === 'awaited') return 'not seen yet'
      if (failed.has(id) || holdings?.storage_failed === true) return 'storage failed'
      if (state === 'unresponsive') return 'not responding'
      if (behind.has(id)) return 'behind'
      if (draining.has(id)) return 'draining'
      if (full.has(id) || isFull(machine) || (holdings?.full ?? 0) > 0) return 'full'
      // A holder cannot fetch content that nobody has, which is not its fault.
      if (holdings !== undefined && holdings.failed > holdings.unavailable.files) return 'failing'
      return low.has(id) ? 'low on space' : 'online'
    }
  }
}

/** Counts the peers of a member list, without the closed browsers and revoked machines that accumulate in any cluster. */
export const activeCount = (peers: readonly ListedPeer[]): number =>
  peers.filter((peer) => !isClosedTab(peer) && peer.role !== 'revoked').length

export const roleCriteria: Criteria<ListedPeer> = {
  urgent: ['without the list'],
  stateOf: ({ role, list, access }) => {
    if (role === 'revoked') return role
    if (list === 'none' && access !== 'none') return 'without the list'
    return role === undefined ? 'unlisted' : `${role}s`
  }
}

export const ownerCriteria: Criteria<OwnerJson> = {
  urgent: ['applying', 'changing address', 'leaving'],
  stateOf: ({ state, claimed }) =>
    state === 'applicant' ? 'applying' : state === 'admitted' && claimed !== '' ? 'changing address' : state
}

export const earningsCriteria: Criteria<Pick<LineJson, 'amountMicro' | 'missed' | 'late' | 'absent'>> = {
  urgent: ['unpaid', 'with failed audits'],
  stateOf: ({ amountMicro, missed, late, absent }) =>
    amountMicro === '0' ? 'unpaid' : missed + late + absent > 0 ? 'with failed audits' : 'paid'
}
