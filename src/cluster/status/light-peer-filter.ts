/**
 * Leaves silent tabs out of the status of a pin, where a server reports on it. Tabs close without notice, and nobody
 * counts on them. Programs that wait for a pin would take the missing answer for a failure, Go's included.
 */
import type { PeerId } from '@libp2p/interface'
import type { PeerContext } from '../components.ts'

type Monitor = Pick<PeerContext['monitor'], 'latestPing'>

/** Of peers that say nothing of a copy of their own. */
const elsewhere: ReadonlySet<string | undefined> = new Set([undefined, 'remote', 'unpinned', 'cluster_error'])

/** Those of `failed` that are reported. `answers`: the status on each peer that answered. */
export function toldFailures<T> (
  monitor: Monitor,
  failed: Iterable<readonly [PeerId, T]>,
  answers: () => Iterable<readonly [PeerId, string | undefined]>
): ReadonlyArray<readonly [PeerId, T]> {
  const isTab = (peer: PeerId): boolean => monitor.latestPing(peer)?.light === true
  const all = [...failed]
  const servers = all.filter(([peer]) => !isTab(peer))
  if (servers.length === all.length) return all
  for (const [peer, status] of answers()) if (!elsewhere.has(status) && !isTab(peer)) return servers
  return all
}
