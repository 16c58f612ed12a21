/** Computes the health and the copy counts that the page of a pin shows. */
import type { PinInfoShort } from '../../src/model/pin/pin-info.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import { assessStatuses, type Statuses } from './pin-list/assess-statuses.ts'
import { type Health, healthFilters } from './pin-list/health.ts'
import type { Members } from './session/members.ts'

export interface Copies extends Health {
  /** The number of servers that should have the pin. */
  readonly expected: number
  /** The number of expected servers that are offline or do not respond. */
  readonly unreachable: number
  /** The number of tabs that hold the pin, and do not count as copies. */
  readonly tabs: number
}

function healthOf (pin: Pin, statuses: Statuses, members: Members, reported: Health | undefined): Health {
  const layout = { minimum: pin.replicationFactorMin, holders: pin.allocations.map(String) }
  const current = assessStatuses(layout, statuses, members)
  // The statuses of a sharded file do not cover its shards, so only the inventory (`reported`) knows its health.
  if (pin.type === 'meta-pin') return reported ?? { ...current, state: 'unknown' }
  // Prefer the inventory (`reported`), unless the statuses show an error and fewer copies. Such an error may be newer
  // than the inventory's last scan.
  return reported === undefined || (healthFilters.errors(current) && current.copies < reported.copies)
    ? current
    : reported
}

/** Counts the copies of a pin. `reported` is its entry in the peer's inventory, if there is one. */
export function copiesOf (pin: Pin, statuses: Statuses, members: Members, reported: Health | undefined): Copies {
  const health = healthOf(pin, statuses, members, reported)
  const reasons = Object.values(health.missing)
  const isCounted = (peer: string): boolean =>
    health.localOnly === undefined && pin.allocations.some((id) => String(id) === peer)
  return {
    ...health,
    expected: Math.max(health.minimum, health.copies + reasons.length),
    unreachable: reasons.filter((reason) => reason === 'offline' || reason === 'unresponsive').length,
    tabs: [...statuses].filter(([peer, { status }]) => status === 'pinned' && members.isTab(peer) && !isCounted(peer))
      .length
  }
}

/** Finds the servers whose copies of the pin are on the same computer. Returns one group per such computer. */
export function sharingHosts (
  statuses: Iterable<readonly [peer: string, info: Pick<PinInfoShort, 'status'>]>,
  members: Pick<Members, 'get'>
): ReadonlyArray<readonly string[]> {
  const byHost = new Map<string, readonly string[]>()
  for (const [peer, { status }] of statuses) {
    const host = members.get(peer)?.host
    if (host !== undefined && status === 'pinned') byHost.set(host, [...byHost.get(host) ?? [], peer])
  }
  return [...byHost.values()].filter((peers) => peers.length > 1)
}
