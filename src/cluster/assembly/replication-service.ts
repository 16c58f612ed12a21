/** The interface between a server and its replication service, which repairs pins and drains peers. */
import type { AbortOptions, Startable } from '../../base/component.ts'
import type { Store } from '../../base/store/store.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import type { Holders } from '../holders/holders.ts'
import type { Acceptance } from '../members/acceptance.ts'
import type { Members } from '../members/members.ts'
import type { Reachability } from '../members/reachability.ts'
import type { RemovalGuard } from '../members/remove-peer.ts'
import type { SpaceLedger } from '../pins/space-ledger.ts'
import type { Member } from '../types.ts'

/** The dependencies that the peer passes to its replication service. */
export interface ReplicationComponents extends PeerContext {
  readonly store?: Store | undefined
  readonly acceptance: Acceptance
  readonly holders: Holders
  readonly members: () => readonly Member[]
  readonly membership: Pick<Members, 'all' | 'forget' | 'goneSince' | 'removedName' | 'isClockReliable'>
  readonly reachability: Pick<Reachability, 'left'>
  /** Returns true once the peer publishes its ping. */
  readonly isReady: () => boolean
  /** Sets the flag that marks this peer as a reconciler candidate in its pings, and publishes a ping. */
  readonly announce: (isCandidate: boolean, options: AbortOptions) => Promise<void>
  /**
   * Publishes a ping. Called when the `state` or `cause` of this peer's lag changes. A peer lags if it lacks pinset
   * changes that other servers have applied.
   */
  readonly onLagChange?: ((options: AbortOptions) => Promise<void>) | undefined
}

export interface ReplicationService extends Startable {
  /**
   * Ensures that removing a peer loses no content. The peer starts this component before it serves requests, and stops
   * it after the consensus component has left the cluster.
   */
  readonly drains: RemovalGuard
  /** Checks this peer's copies when other peers request it. This component is started before requests are served. */
  readonly copies: Startable
  /** Tracks whether the pinset has lost changes. This component is started before requests are served. */
  readonly pinsetLoss: Startable
  readonly space: SpaceLedger
  readonly handlers: RpcHandlers
  /**
   * The minimum number of replicas for a pin with replication factor -1 (everywhere). It depends on how many servers
   * store all such pins, including the servers that are offline.
   */
  readonly minimumOfAll: number
  /** Returns true if a peer was online for nearly all of the last days. */
  isSteady: (peer: string) => boolean
}

/** Creates the replication service of a peer. Returns undefined for a peer that has none. */
export type ReplicationFactory<Service extends ReplicationService> = (
  components: ReplicationComponents
) => Service | undefined
