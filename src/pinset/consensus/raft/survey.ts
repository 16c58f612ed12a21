/** Queries other peers for the Raft cluster that they belong to. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { within } from '../../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import type { RpcClient } from '../../../network/rpc/rpc.ts'
import type { Transport } from '../../../network/transport/transport.ts'
import type { RaftLog } from './core/log.ts'
import { majorityOf } from './core/messages.ts'
import { MembershipError, rejoinAdvice } from './errors.ts'
import type { RaftOptions } from './options.ts'
import { isUnsupported, type RaftClient } from './wire/client.ts'

export interface SurveyComponents {
  readonly transport: Transport
  readonly rpc: RpcClient
  readonly client: RaftClient
  readonly clock: Clock
  readonly options: RaftOptions
}

export interface PeerReport {
  readonly peer: PeerId
  readonly term: number
  readonly lastIndex: number
  /** Empty if the peer is not in a cluster. */
  readonly voters: readonly string[]
  readonly addresses: readonly Multiaddr[]
}

export async function queryPeer (
  { transport, rpc, client, clock, options }: SurveyComponents,
  target: PeerId | Multiaddr,
  abort: AbortOptions
): Promise<PeerReport> {
  try {
    return await within(clock, options.networkTimeout, abort, async (limited) => {
      const peer = await transport.connect(target, limited)
      const { term, lastIndex } = await client.probe(peer.toString())
      const { clusterPeers, clusterPeersAddresses } = await rpc.call(peer, 'Cluster.ID', {}, limited)
      return { peer, term, lastIndex, voters: clusterPeers.map(String), addresses: clusterPeersAddresses }
    })
  } catch (cause) {
    abort.signal?.throwIfAborted()
    const reason = isUnsupported(cause)
      ? 'does not run Raft: it is a browser tab, or a server with CRDT consensus'
      : `did not respond: ${errorText(cause)}`
    throw new MembershipError(`${target.toString()} ${reason}`, { cause })
  }
}

/** Queries the targets, and returns the results of those that respond and run Raft. */
export async function survey (
  components: SurveyComponents,
  targets: ReadonlyArray<PeerId | Multiaddr>,
  abort: AbortOptions
): Promise<readonly PeerReport[]> {
  const others = targets.filter((target) => target.toString() !== components.transport.peerId.toString())
  const reports = await Promise.all(
    others.map(async (target) => await queryPeer(components, target, abort).catch(() => []))
  )
  abort.signal?.throwIfAborted()
  return reports.flat()
}

export interface VoterPoll {
  /** True if a majority of the voters in this peer's own log no longer lists this peer. */
  readonly isRemoved: boolean
  /**
   * The other voters that do not confirm this peer's membership, because they do not respond, have no log, or do not
   * list this peer.
   */
  readonly missing: readonly string[]
}

/** Asks the voters in `log` whether this peer is still one of them. */
export async function pollVoters (components: SurveyComponents, log: RaftLog, abort: AbortOptions): Promise<VoterPoll> {
  const self = components.transport.peerId.toString()
  const { voters } = log.configuration
  const reports = await survey(components, voters.map(peerIdOfText), abort)
  const present = reports.filter((report) => report.voters.includes(self)).map(({ peer }) => peer.toString())
  // Trust a report that this peer was removed only if the voter's log is up to date. A voter that lost its data and
  // started over would also not list this peer.
  const confirming = reports.filter((report) =>
    report.voters.length > 0 && !report.voters.includes(self) && report.term >= log.last.term
    && report.lastIndex >= log.commit
  )
  return {
    isRemoved: confirming.length >= majorityOf(voters),
    missing: voters.filter((voter) => voter !== self && !present.includes(voter))
  }
}

/**
 * Throws if a peer that wants to join already belongs to another Raft cluster. Its log would have different entries at
 * the same positions, and Go peers do not detect that.
 */
export async function checkNewcomer (components: SurveyComponents, peer: PeerId, abort: AbortOptions): Promise<void> {
  const { voters } = await queryPeer(components, peer, abort)
  if (voters.length === 0 || voters.includes(components.transport.peerId.toString())) return
  throw new MembershipError(
    `${peer.toString()} belongs to another Raft cluster. Stop it, check its pinset with \`state raft info\`, and save it with \`state export -f pins.json\`. Then run \`state cleanup\` there, and ${rejoinAdvice}`,
    { errorCode: 'conflict' }
  )
}
