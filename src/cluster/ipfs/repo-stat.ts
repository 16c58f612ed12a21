/** The IPFS storage of the cluster's peers. */
import type { PeerId } from '@libp2p/interface'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { isTab } from '../members/peer-profile.ts'

type Components = Pick<
  PeerContext,
  'self' | 'transport' | 'connector' | 'consensus' | 'monitor' | 'scale' | 'rpc' | 'clock' | 'log'
>

/** The timeout in ms of `peerStorage`. It is short, because a dashboard waits for the result. */
const storageTimeout = 5_000
const concurrentRequests = 128

/** Sums the repository size and storage limit of all peers that respond. */
export async function repoStat (components: Components, { signal }: AbortOptions = {}): Promise<RepoStat> {
  const peers = await components.consensus.peerset.peers()
  const stats = await statsOf(components, peers, { signal, timeout: responseTimeout })
  return [...stats.values()].reduce(
    (sum, { repoSize, storageMax, reclaimable }) => ({
      repoSize: sum.repoSize + repoSize,
      storageMax: sum.storageMax + storageMax,
      reclaimable: reclaimable === undefined ? sum.reclaimable : reclaimable + (sum.reclaimable ?? 0n)
    }),
    { repoSize: 0n, storageMax: 0n }
  )
}

/**
 * Queries each server for its storage statistics. They cannot be taken from the `freespace` metric, because a peer
 * without free space does not publish that metric.
 */
export async function peerStorage (
  components: Components,
  { signal }: AbortOptions = {}
): Promise<ReadonlyMap<string, RepoStat>> {
  const { consensus, monitor } = components
  const servers = (await consensus.peerset.peers()).filter((peer) => !isTab(monitor, peer))
  return await statsOf(components, servers, { signal, timeout: storageTimeout })
}

/**
 * Returns the storage statistics of the peers, and omits the peers whose request fails. Such a failure is not logged as
 * an error, because alerts already report these peers. In a large cluster, only connected peers are queried.
 */
async function statsOf (
  { self, transport, connector, scale, rpc, clock, log }: Components,
  peers: readonly PeerId[],
  { signal, timeout }: AbortOptions & { readonly timeout: number }
): Promise<ReadonlyMap<string, RepoStat>> {
  const query = async (peer: PeerId, options: AbortOptions): Promise<RepoStat> =>
    peer.equals(self) ? await connector.repoStat(options) : await rpc.call(peer, 'IPFSConnector.RepoStat', {}, options)
  const stats = new Map<string, RepoStat>()
  const connected = new Set([self, ...transport.connectedPeers()].map(String))
  const asked = peers.filter((peer) => !scale.isLarge || connected.has(peer.toString()))
  await forEachConcurrently(asked, concurrentRequests, async (peer) => {
    try {
      stats.set(
        peer.toString(),
        await within(clock, timeout, { signal }, async (options) => await query(peer, options))
      )
    } catch (error) {
      signal?.throwIfAborted()
      if (!isAuthorizationError(error)) log.debug(`${peer.toString()} repo/stat errored:`, errorText(error))
    }
  })
  return stats
}
