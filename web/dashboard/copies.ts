/**
 * Counts the statuses that peers report for one pin. The result is called a tally. A copy counts as durable only if it
 * is on a reachable server. Failures on browser peers never make a pin look unhealthy.
 */
import type { PinInfoShort } from '../../src/pin/pin-info.ts'
import type { TrackerStatus } from '../../src/pin/status.ts'
import type { Members } from './session/members.ts'

export interface Tally {
  /** Number of servers that hold the pin. */
  readonly durable: number
  /** Number of tabs that hold the pin. */
  readonly tabs: number
  readonly busy: number
  readonly failed: number
  /** Number of allocated servers that are unreachable. */
  readonly unreachable: number
}

export const emptyTally: Tally = { durable: 0, tabs: 0, busy: 0, failed: 0, unreachable: 0 }

const kinds: Readonly<Partial<Record<TrackerStatus, keyof Tally>>> = {
  pinned: 'durable',
  sharded: 'durable',
  pinning: 'busy',
  pin_queued: 'busy',
  unpinning: 'busy',
  unpin_queued: 'busy',
  pin_error: 'failed',
  unpin_error: 'failed',
  unexpectedly_unpinned: 'failed',
  cluster_error: 'unreachable'
}

/** Returns the `Tally` field that a peer's status increments, or undefined if the status is not counted. */
export function kindOf (
  status: TrackerStatus,
  member: { readonly isTab: boolean, readonly isSilent: boolean }
): keyof Tally | undefined {
  const kind = kinds[status]
  if (member.isTab) return kind === 'durable' ? 'tabs' : undefined
  return member.isSilent && kind !== undefined ? 'unreachable' : kind
}

type Known = Pick<Members, 'isTab' | 'isSilent' | 'fullCount' | 'silentCount'>

/** Returns the required number of copies. A replication factor of -1 means one copy per server. */
export const wantedOf = (wanted: number, members: Pick<Known, 'fullCount'>): number =>
  wanted < 0 ? members.fullCount : wanted

/**
 * Counts a pin's statuses by category. Unreachable servers are not queried, so their number is inferred from the
 * missing statuses.
 */
export function tallyOf (
  statuses: Iterable<readonly [peer: string, info: Pick<PinInfoShort, 'status'>]>,
  wanted: number,
  members: Known
): Tally {
  const tally = { ...emptyTally }
  let [reported, silent] = [0, members.silentCount]
  for (const [peer, { status }] of statuses) {
    const kind = kindOf(status, { isTab: members.isTab(peer), isSilent: members.isSilent(peer) })
    if (kind !== undefined) tally[kind]++
    if (kind !== undefined && kind !== 'tabs') reported++
    if (members.isSilent(peer)) silent--
  }
  return {
    ...tally,
    unreachable: tally.unreachable + Math.max(0, Math.min(silent, wantedOf(wanted, members) - reported))
  }
}

/** Returns the groups of servers that hold a pin on the same machine. */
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
