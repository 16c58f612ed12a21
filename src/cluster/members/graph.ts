/** Builds the connectivity graph of the cluster. */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import type { PeerInfo } from '../../network/rpc/methods.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import type { ConnectGraph } from '../types.ts'
import type { PeersService } from './peers.ts'

type Components =
  & Pick<PeerContext, 'self' | 'connector' | 'consensus' | 'monitor' | 'scale' | 'rpc' | 'clock' | 'log'>
  & {
    readonly peers: PeersService
  }

/** One peer's view of the cluster. */
interface View {
  readonly member: PeerId
  /** The peers that this member reported. Undefined if the request failed. */
  readonly seen: readonly PeerInfo[] | undefined
  /** The peer's own entry in `seen`. */
  readonly own: PeerInfo | undefined
  /** The swarm peers of its IPFS node. Undefined if that request failed. */
  readonly swarm: readonly PeerId[] | undefined
}

/**
 * Timeout in ms for asking a peer which peers it can reach. It is twice the RPC timeout, because that peer may spend a
 * full RPC timeout waiting for an unresponsive peer.
 */
const viewTimeout = 2 * responseTimeout

/**
 * Queries every peer for the peers that it can reach. The graph includes only cluster members, and `clusterLinks` has a
 * key for each member. In a large cluster, only this peer and the main hubs are queried, and the names of the others
 * come from their pings.
 */
export async function connectGraph (components: Components, options: AbortOptions = {}): Promise<ConnectGraph> {
  const members = await components.consensus.peerset.peers()
  const { self, scale, monitor } = components
  const isAsked = (member: PeerId): boolean =>
    !scale.isLarge || [self, ...scale.mainHubs].some((peer) => peer.equals(member))
  const views = await Promise.all(
    members.map(async (member) => isAsked(member) ? await viewOf(components, member, options) : noView(member))
  )
  options.signal?.throwIfAborted()
  const isMember = new Set(members.map(String))
  const withIpfs = views.flatMap(({ own, swarm }) =>
    own?.ipfs?.id === undefined || own.ipfs.error !== '' ? [] : [{ own, ipfs: own.ipfs.id, swarm }]
  )
  return {
    clusterId: components.self,
    idToPeerName: new Map(
      views.filter(({ member, seen }) => seen !== undefined || !isAsked(member)).map(({ member, own }) => [
        member.toString(),
        (isAsked(member) ? own : monitor.latestPing(member))?.peerName ?? ''
      ])
    ),
    clusterTrustLinks: new Map(
      members.map((member) => [member.toString(), components.consensus.trust.isTrusted(member)])
    ),
    clusterLinks: new Map(
      views.map((
        { member, seen = [] }
      ) => [
        member.toString(),
        seen.filter(({ id, error }) => error === '' && !id.equals(member) && isMember.has(id.toString())).map((
          { id }
        ) => id)
      ])
    ),
    clusterToIpfs: new Map(withIpfs.map(({ own, ipfs }) => [own.id.toString(), ipfs])),
    ipfsLinks: new Map(withIpfs.map(({ ipfs, swarm = [] }) => [ipfs.toString(), swarm]))
  }
}

const noView = (member: PeerId): View => ({ member, seen: undefined, own: undefined, swarm: undefined })

async function viewOf (components: Components, member: PeerId, options: AbortOptions): Promise<View> {
  const { self, peers, connector, rpc, clock, log } = components
  const isSelf = member.equals(self)
  let seen: readonly PeerInfo[]
  try {
    seen = await within(
      clock,
      viewTimeout,
      options,
      async (limited) => await collect(isSelf ? peers.all(limited) : rpc.stream(member, 'Cluster.Peers', [], limited))
    )
  } catch (error) {
    log.debug(`failed to get the peer list of ${member.toString()}:`, errorText(error))
    return noView(member)
  }
  const own = seen.find(({ id, error }) => error === '' && id.equals(member))
  try {
    const swarm = await within(
      clock,
      responseTimeout,
      options,
      async (limited) =>
        isSelf ? await connector.swarmPeers(limited) : await rpc.call(member, 'IPFSConnector.SwarmPeers', {}, limited)
    )
    return { member, seen, own, swarm }
  } catch (error) {
    log.debug(`failed to get the IPFS swarm peers of ${member.toString()}:`, errorText(error))
    return { member, seen, own, swarm: undefined }
  }
}

/** Maximum number of peers accepted in one peer's response. */
const maxPeers = 10_000

async function collect (infos: AsyncIterable<PeerInfo>): Promise<readonly PeerInfo[]> {
  const seen: PeerInfo[] = []
  for await (const info of infos) {
    if (seen.push(info) > maxPeers) throw new Error(`peer list exceeds the limit of ${maxPeers} peers`)
  }
  return seen
}
