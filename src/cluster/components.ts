/** The components and options of a peer. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, ComponentLogger, Logger, Startable } from '../base/component.ts'
import type { Measures } from '../base/observations/measures.ts'
import type { Store } from '../base/store/store.ts'
import type { AddedPinOptions, Adder } from '../content/adder/adder.ts'
import type { PeerConnector } from '../content/ipfs/peer-connector.ts'
import type { EncryptionMark } from '../content/versions/encryption-mark.ts'
import type { Names } from '../content/versions/names.ts'
import type { IpfsConnector } from '../model/blocks/connector.ts'
import type { Lag } from '../model/log-progress.ts'
import type { ContentState, OpenErasure, PinEditing } from '../model/pin/editing.ts'
import type { Pin, PinOptions } from '../model/pin/pin.ts'
import type { PingValue } from '../network/monitor/metric.ts'
import type { Monitor } from '../network/monitor/monitor.ts'
import type { PubsubMonitorOptions } from '../network/monitor/pubsub-monitor.ts'
import type { DagRoot } from '../network/rpc/methods.ts'
import type { RpcClient, RpcHandlers } from '../network/rpc/rpc.ts'
import type { AddressBook, Transport } from '../network/transport/transport.ts'
import type { Consensus, PinsetHooks } from '../pinset/consensus/consensus.ts'
import type { Admission } from './admission.ts'
import type { AllocationRequest, Allocator } from './allocator/allocator.ts'
import type { Freshness } from './freshness/freshness.ts'
import type { PinLookup } from './freshness/pin-lookup.ts'
import type { InformerFactory } from './informer/index.ts'
import type { ClusterScale } from './scale.ts'
import type { PeerTracing } from './traced-components.ts'
import type { LightOptions } from './tracker/light/light-keeper.ts'
import type { StatelessTrackerOptions } from './tracker/stateless.ts'
import type { PinTracker } from './tracker/tracker.ts'
import type { Member, StorageState } from './types.ts'
import type { Withdrawals } from './withdrawals/withdrawals.ts'

/** The dependencies that the peer passes to its consensus: hooks for pinset changes, and the monitor of live peers. */
export interface ConsensusComponents {
  readonly hooks: PinsetHooks
  readonly monitor: Monitor
}

/** The dependencies that the peer passes to its adder. */
export interface PeerAdderComponents {
  readonly self: PeerId
  readonly rpc: RpcClient
  readonly connector: IpfsConnector
  /**
   * Returns the peers that receive the added blocks: the pin's allocations, or all live peers if it is pinned
   * everywhere.
   */
  readonly allocate: (options: PinOptions) => readonly PeerId[]
  /** The minimum replication factor of pins that set none. @default -1 */
  readonly replicationFactorMin?: number | undefined
  /**
   * Commits a pin whose allocations are already set. If too few of the allocated peers have the blocks, the pin is
   * still committed, and the call then rejects with FewerCopiesError.
   */
  readonly pin: (pin: Pin, options?: AddedPinOptions) => Promise<Pin>
  readonly isPinned: (cid: CID, options?: AbortOptions) => Promise<boolean>
  /** Notifies the peers that received the blocks of these roots that the roots will not be pinned. Never rejects. */
  readonly expectNoPin?: ((roots: readonly CID[], peers: readonly PeerId[]) => Promise<void>) | undefined
  /**
   * Unpins a shard, or the block that lists the shards of some content. If `part` is a Pin, it is unpinned only if the
   * pinset still holds that version of the pin.
   */
  readonly unpinPart: (part: CID | Pin) => Promise<void>
  readonly logger: ComponentLogger
  readonly clock: Clock
}

/** The dependencies that the peer passes to its pin editor. */
export interface PinEditorComponents extends PeerContext {
  /** Rejects if no peer trusts this peer, which means that its changes to the pinset would not be accepted. */
  readonly requireTrust?: ((options: AbortOptions) => Promise<void>) | undefined
  readonly store: Store
  /** Lists the known peers, including those that are offline. */
  readonly members?: (() => readonly Member[]) | undefined
  /**
   * Returns true if this peer may rely on its system time. One of these conditions must hold:
   * - The clock of another trusted server agrees with this peer's clock.
   * - This peer knows no other trusted server.
   * - This peer has run for a week without seeing another trusted server.
   */
  readonly isClockReliable?: (() => boolean) | undefined
  /** Returns the number of replicas that a pin with factor -1 needs, if that is known. */
  readonly minimumOfAll?: (() => number | undefined) | undefined
  /**
   * Selects the holders of a pin, starting from the `current` ones and adding peers as needed. The holders in `counted`
   * count towards the replication factor even if they are full or offline.
   */
  readonly place: (
    pin: Pin,
    current: readonly PeerId[],
    counted: readonly PeerId[],
    ranking?: Pick<AllocationRequest, 'fitOf' | 'affinity'>
  ) => readonly PeerId[]
  /** Waits briefly if fewer than `count` peers can take a pin only because metrics have not arrived. @internal */
  readonly awaitMetrics?: ((count: number, options: AbortOptions) => Promise<void>) | undefined
  /** Returns what an upload needs to allocate peers and to send them blocks. */
  readonly upload?: (() => PeerAdderComponents) | undefined
  /** Returns true if pins may be allocated to the peer. */
  readonly isEligible: (peer: PeerId) => boolean
  /** @internal */
  readonly guards: EditorGuards
}

/** The members that the built-in editor requires, because their absence would permit a change. @internal */
export interface EditorGuards {
  readonly requireTrust: (options: AbortOptions) => Promise<void>
  readonly members: () => readonly Member[]
  readonly isClockReliable: () => boolean
}
/** @internal */
export type EditorContext = PinEditorComponents & EditorGuards

export interface PinEditor extends PinEditing, Startable {
  readonly names?: Names | undefined
  /** Called with each pin that leaves the pinset. */
  unpinned: (pin: Pin) => void
  /** Checks whether the local IPFS node stores each of the DAGs, pinned or not. */
  hasContent: (roots: readonly DagRoot[], options: AbortOptions) => Promise<readonly ContentState[]>
  /** Returns the cause and the remedy if old versions could not be removed for a day. @internal */
  readonly retentionProblem?: (() => string | undefined) | undefined
  /** Returns the cause and the remedy if an encrypted name has plaintext from a server that was apart. @internal */
  readonly plaintextProblem?: ((options: AbortOptions) => Promise<string | undefined>) | undefined
  /** Lists the erasures that this peer has requested, and that have left content. @internal */
  readonly openErasures?: ((options: AbortOptions) => AsyncIterable<OpenErasure>) | undefined
  /** Further RPC methods that the editor serves. @internal */
  readonly handlers?: RpcHandlers | undefined
}
export type PinEditorFactory = (components: PinEditorComponents) => PinEditor

/** Connects to known peers at startup, and whenever there are too few connections. */
export interface Bootstrapping extends Startable {
  /** Dials the known peers, and returns the ones it reached. */
  bootstrap: (options?: AbortOptions) => Promise<readonly PeerId[]>
  /** Stores these addresses permanently. */
  add: (addresses: readonly Multiaddr[], options?: AbortOptions) => Promise<void>
}

export interface PeerComponents {
  readonly transport: Transport
  readonly connector: IpfsConnector
  /**
   * The monitor, which the peer starts and stops. By default, the peer creates a monitor from its `monitor` options.
   */
  readonly monitor?: Monitor | undefined
  /** Where this peer saves the state of its storage budget. If omitted, that state is lost on restart. */
  readonly store?: Store | undefined
  /**
   * Describes where this peer stores content. `persisted` reports whether the browser granted persistent storage.
   * @default helia
   */
  readonly contentStore?: {
    readonly kind: StorageState['kind'],
    readonly persisted?: (() => Promise<boolean>) | undefined
  } | undefined
  /**
   * Creates the consensus component. The peer calls this factory with hooks into its pin tracker, which does not exist
   * until the peer is created.
   */
  readonly consensus: (components: ConsensusComponents) => Consensus
  readonly informers: readonly InformerFactory[]
  /** @default balanced by `tag:group` and `freespace` */
  readonly allocator?: Allocator | undefined
  /** Reconnects to previously known peers. If omitted, no peers are dialed. */
  readonly bootstrap?: Bootstrapping | undefined
  /**
   * Stores the addresses that a light peer (a browser tab) learns from other peers. If omitted, this peer does not look
   * for addresses.
   */
  readonly addressBook?: Pick<AddressBook, 'remember'> | undefined
  readonly adder: (components: PeerAdderComponents) => Adder
  /**
   * Pass `pinEditor()` to give the peer `pinSet`, `removedPins` and `pinRestore`. It has no effect without a `store`,
   * in which it keeps the removed pins.
   */
  readonly pinEditor?: PinEditorFactory | undefined
  /** Further RPC methods that the peer serves. @internal */
  readonly handlers?: RpcHandlers | undefined
  /**
   * Additional services, such as block exchanges. They start after the transport and stop before it. An entry can also
   * be a function that creates a service from the peer's context.
   */
  readonly services?: ReadonlyArray<Startable | ((peer: PeerContext) => Startable)> | undefined
  /**
   * Counters for Prometheus metrics. Pass the same object to the IPFS connector and the consensus as well, because the
   * peer does not share it with them. If omitted, no counters are exposed.
   */
  readonly measures?: Measures | undefined
  /**
   * Makes a tab keep few connections, and rest while it is idle. Every call must then run inside `Rest.during`.
   * @internal
   */
  readonly isLeaf?: boolean | undefined
  /** With rewards, returns which peers may receive allocations. If omitted, admission is not required. */
  readonly admission?: (() => Admission | undefined) | undefined
  /**
   * On the public IPFS network, returns true if a CID or path that is to be pinned or read comes from outside the
   * cluster. If omitted, this peer creates no external pins.
   */
  readonly isExternal?:
    | ((content: CID | string, use: 'pin' | 'read', options: AbortOptions) => Promise<boolean>)
    | undefined
  /** Traces this peer's operations and those of its consensus. If omitted, tracing is disabled. */
  readonly tracing?: PeerTracing | undefined
  readonly clock?: Clock | undefined
  readonly logger?: ComponentLogger | undefined
  /** Returns a number in [0, 1). @default Math.random */
  readonly random?: (() => number) | undefined
}

/** @internal */
export interface UsedPinsetOptions {
  /** With `auto`, a new tab is partial only if the cluster has more than `maxChanges` changes. @default 'all' */
  readonly pinset?: 'all' | 'used' | 'auto' | undefined
  /** @default 10_000 */
  readonly maxChanges?: number | undefined
  /** The maximum number of saved pins and names. @default 5000 */
  readonly maxSaved?: number | undefined
}

/** Options of a peer, named as in the `cluster` section of the configuration. Times are in ms. */
export interface PeerOptions {
  readonly peername: string
  /**
   * The hashed ID of the computer on which this peer runs. Replicas are preferably placed on peers with different IDs.
   * @default no ID is announced
   */
  readonly hostId?: string | undefined
  /** The minimum number of copies of a new pin. -1 means every peer. @default -1 */
  readonly replicationFactorMin?: number | undefined
  /** The maximum number of copies of a new pin. -1 means every peer. @default -1 */
  readonly replicationFactorMax?: number | undefined
  /** @default 300_000 */
  readonly stateSyncInterval?: number | undefined
  /** @default 720_000 */
  readonly pinRecoverInterval?: number | undefined
  /** @default 15_000 */
  readonly monitorPingInterval?: number | undefined
  /** @default false */
  readonly pinOnlyOnTrustedPeers?: boolean | undefined
  /** @default false */
  readonly pinOnlyOnUntrustedPeers?: boolean | undefined
  /** If false, turns `replicationRepair` on unless that option is given. @default true */
  readonly disableRepinning?: boolean | undefined
  /** Replaces lost replicas on other peers. @default the opposite of `disableRepinning` */
  readonly replicationRepair?: boolean | undefined
  /**
   * Moves replicas to peers that hold less than they would in a balanced cluster. Requires `replicationRepair`.
   * @default false
   */
  readonly replicationRebalance?: boolean | undefined
  /** How long a pin may stay under-replicated before a Node.js peer raises an alert. @default 3_600_000 */
  readonly replicationGracePeriod?: number | undefined
  /** The time span over which a server judges which peers are steady, in ms. @default 432_000_000 (5 days) */
  readonly replicationAvailabilityWindow?: number | undefined
  /** The interval in which a Node.js peer hashes all of its pinned content once. 0 disables this. @default 0 */
  readonly scrubInterval?: number | undefined
  /** Allows pins to be allocated to light peers (browser tabs), whose copies then count as replicas. @default false */
  readonly allowLightPeers?: boolean | undefined
  /** @default false */
  readonly followerMode?: boolean | undefined
  /** Delay before the local IPFS is connected to the IPFS nodes of other peers. 0 disables this. @default 30_000 */
  readonly connectSwarmsDelay?: number | undefined
  /**
   * Number of pins, unpins and block puts after which the peer publishes its informer metrics. With 0, the metrics are
   * published only on a timer.
   * @default 0
   */
  readonly informerTriggerInterval?: number | undefined
  /**
   * Returns the minimum TTL in ms for the metrics that this peer publishes. It is called on every publish, so that a
   * browser tab can raise the TTL while its timers are throttled.
   * @default () => 0
   */
  readonly leastMetricTtl?: (() => number) | undefined
  /**
   * Returns the field `ipns` of this peer's pings.
   * @internal
   */
  readonly ipnsAddresses?: (() => PingValue['ipns']) | undefined
  /** Returns the traits that depend on the features of this server. @internal */
  readonly traits?: (() => PingValue['traits']) | undefined
  /**
   * If set, this peer is a light peer, which runs in a browser tab and which other peers do not rely on. If
   * `keepEverywhere` is true, the tab also stores content that is pinned everywhere, as long as it has space. If
   * omitted, this peer is a server.
   */
  readonly lightPeer?: Pick<LightOptions, 'keepEverywhere' | 'pace' | 'room'> | undefined
  /** How much of the pinset a light peer keeps. It needs a `store`. @internal */
  readonly usedPinset?: UsedPinsetOptions | undefined
  readonly tracker?: Omit<StatelessTrackerOptions, 'light'> | undefined
  /** Options of the default monitor, used if no monitor component is given. */
  readonly monitor?: PubsubMonitorOptions | undefined
}

const defaultPeerOptions = {
  hostId: '',
  replicationFactorMin: -1,
  replicationFactorMax: -1,
  stateSyncInterval: 300_000,
  pinRecoverInterval: 720_000,
  monitorPingInterval: 15_000,
  pinOnlyOnTrustedPeers: false,
  pinOnlyOnUntrustedPeers: false,
  disableRepinning: true,
  replicationRebalance: false,
  replicationGracePeriod: 3_600_000,
  replicationAvailabilityWindow: 432_000_000,
  scrubInterval: 0,
  allowLightPeers: false,
  followerMode: false,
  connectSwarmsDelay: 30_000,
  informerTriggerInterval: 0,
  leastMetricTtl: (): number => 0,
  ipnsAddresses: (): PingValue['ipns'] => undefined,
  traits: (): PingValue['traits'] => undefined
} as const satisfies Omit<
  PeerOptions,
  'peername' | 'tracker' | 'monitor' | 'lightPeer' | 'usedPinset' | 'replicationRepair'
>

export type ResolvedPeerOptions =
  // The published declarations lack `usedPinset`, so it cannot be picked directly.
  & Pick<PeerOptions, Extract<keyof PeerOptions, 'lightPeer' | 'usedPinset'>>
  & { readonly [Key in Exclude<keyof PeerOptions, 'lightPeer' | 'usedPinset'>]-?: Exclude<PeerOptions[Key], undefined> }

/** Fills in the defaults. An undefined value counts as absent. */
export function resolveOptions (options: PeerOptions): ResolvedPeerOptions {
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as Partial<
    ResolvedPeerOptions
  >
  const replicationRepair = options.disableRepinning === false
  return { tracker: {}, monitor: {}, ...defaultPeerOptions, replicationRepair, peername: options.peername, ...given }
}

/** The components of a running peer, shared by the modules in this folder. */
export interface PeerContext {
  readonly self: PeerId
  readonly options: ResolvedPeerOptions
  readonly transport: Transport
  readonly connector: PeerConnector
  readonly consensus: Consensus
  readonly monitor: Monitor
  readonly tracker: PinTracker
  readonly allocator: Allocator
  readonly rpc: RpcClient
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
  /** Returns the identity that this peer announces in its pings. */
  readonly identity: () => PingValue
  /** Describes the changes that another server has applied and this peer lacks. Undefined if no lag is known. */
  readonly lag?: (() => Lag | undefined) | undefined
  /**
   * Returns true if this peer's pinset database is known to have lost changes, and no other server has supplied them
   * again yet.
   */
  readonly hasLostChanges?: (() => boolean) | undefined
  /** @internal */
  readonly freshness: Freshness
  /** @internal */
  readonly lookup: PinLookup
  /** @internal */
  readonly scale: ClusterScale
  /** @internal */
  readonly withdrawals: Withdrawals
  /**
   * Returns how content is encrypted, if it is that of an encrypted version, or if `path`, which leads to it, begins at
   * such a version or at a marked pin.
   * @internal
   */
  readonly markOf: (cid: CID, path: string | undefined, options: AbortOptions) => Promise<EncryptionMark | undefined>
  readonly admission?: PeerComponents['admission']
  readonly isExternal?: PeerComponents['isExternal']
}
