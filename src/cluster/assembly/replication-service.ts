/** The interface between a server and its replication service, which repairs pins and drains peers. */
import type { AbortOptions, Startable } from '../../base/component.ts'
import type { Store } from '../../base/store/store.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import type { Holders } from '../holders/holders.ts'
import type { Acceptance } from '../members/acceptance.ts'
import type { Members } from '../members/members.ts'
import type { RemovalGuard } from '../members/remove-peer.ts'
import type { SpaceLedger } from '../pins/space-ledger.ts'
import type { LagSource } from '../tasks/metrics-publisher.ts'
import type { Member } from '../types.ts'

/** The dependencies that the peer passes to its replication service. */
export interface ReplicationComponents extends PeerContext {
  readonly store?: Store | undefined
  readonly acceptance: Acceptance
  readonly holders: Holders
  readonly members: () => readonly Member[]
  readonly membership: Pick<Members, 'all' | 'left' | 'forget' | 'isClockReliable'>
  /** Returns true once the peer publishes its ping. */
  readonly isReady: () => boolean
  /** Sets the flag that marks this peer as a reconciler candidate in its pings, and publishes a ping. */
  readonly announce: (isCandidate: boolean, options: AbortOptions) => Promise<void>
  /** Publishes a ping, because the state or the cause of the lag has changed. */
  readonly onLagChange?: ((options: AbortOptions) => Promise<void>) | undefined
}

export interface ReplicationService extends Startable {
  /**
   * Keeps the removal of a peer from losing content. The peer starts this component before it serves requests, and
   * stops it after the consensus has left the cluster.
   */
  readonly drains: RemovalGuard
  /** Checks this peer's copies for other peers. The peer starts it before it serves requests. */
  readonly copies: Startable
  /** Remembers that the pinset has lost changes. The peer starts it before it serves requests. */
  readonly pinsetLoss: Startable & { readonly isActive: boolean }
  readonly lagWatch: LagSource
  readonly space: SpaceLedger
  readonly handlers: RpcHandlers
  /** The number of replicas that a pin with factor -1 needs. Offline servers count. */
  readonly minimumOfAll: number
}

/** Creates the replication service of a peer. Returns undefined for a peer that has none. */
export type ReplicationFactory<Service extends ReplicationService> = (
  components: ReplicationComponents
) => Service | undefined
