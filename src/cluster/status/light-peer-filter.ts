/**
 * Omits unresponsive browser tabs from a pin's status, provided that a full peer reports on the pin. Tabs close without
 * notice, and the cluster does not rely on them. If they were listed, clients that wait for a pin (including the Go
 * clients) would treat their missing response as a failure.
 */
import type { PeerId } from '@libp2p/interface'
import type { PeerContext } from '../components.ts'

type Monitor = Pick<PeerContext['monitor'], 'latestPing'>

/** Statuses that do not say whether the reporting peer stores the content. */
const elsewhere: ReadonlySet<string | undefined> = new Set([undefined, 'remote', 'unpinned', 'cluster_error'])

/**
 * Returns the entries of `failed` that should be reported. `responses` returns the status on each peer that responded.
 */
export function reportedFailures<T> (
  monitor: Monitor,
  failed: Iterable<readonly [PeerId, T]>,
  responses: () => Iterable<readonly [PeerId, string | undefined]>
): ReadonlyArray<readonly [PeerId, T]> {
  const isTab = (peer: PeerId): boolean => monitor.latestPing(peer)?.light === true
  const all = [...failed]
  const servers = all.filter(([peer]) => !isTab(peer))
  if (servers.length === all.length) return all
  for (const [peer, status] of responses()) if (!elsewhere.has(status) && !isTab(peer)) return servers
  return all
}
