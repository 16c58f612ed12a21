/**
 * Leaves unresponsive browser tabs out of a pin's status, because clients that wait for a pin would treat them as
 * failures. Tabs close without notice, and the cluster does not rely on them. They are left out only if a server
 * reports a status for the pin.
 */
import type { PeerId } from '@libp2p/interface'
import type { PeerContext } from '../components.ts'
import { isTab } from '../members/peer-profile.ts'

type Monitor = Pick<PeerContext['monitor'], 'latestPing'>

/** Statuses that tell nothing about the peer's own copy of the content. */
const elsewhere: ReadonlySet<string | undefined> = new Set([undefined, 'remote', 'unpinned', 'cluster_error'])

/**
 * Returns the failures to include in a pin's status. Failures of browser tabs are left out if a server has reported
 * the status of its own copy. `responses` returns the status from each peer that responded.
 */
export function reportedFailures<T> (
  monitor: Monitor,
  failed: Iterable<readonly [PeerId, T]>,
  responses: () => Iterable<readonly [PeerId, string | undefined]>
): ReadonlyArray<readonly [PeerId, T]> {
  const all = [...failed]
  const servers = all.filter(([peer]) => !isTab(monitor, peer))
  if (servers.length === all.length) return all
  for (const [peer, status] of responses()) if (!elsewhere.has(status) && !isTab(monitor, peer)) return servers
  return all
}
