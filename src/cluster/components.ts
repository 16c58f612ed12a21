/** What a peer is made of, and what its user chooses. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { AddedPinOptions, Adder } from '../adder/adder.ts'
import type { Allocator } from '../allocator/allocator.ts'
import type { AbortOptions, Clock, ComponentLogger, Logger, Startable } from '../component.ts'
import type { Consensus, PinsetHooks } from '../consensus/consensus.ts'
import type { InformerFactory } from '../informer/index.ts'
import type { IpfsConnector } from '../ipfs/ipfs.ts'
import type { PingValue } from '../monitor/metric.ts'
import type { Monitor } from '../monitor/monitor.ts'
import type { PubsubMonitorOptions } from '../monitor/pubsub-monitor.ts'
import type { Measures } from '../observations/measures.ts'
import type { Pin, PinOptions } from '../pin/pin.ts'
import type { RpcClient } from '../rpc/rpc.ts'
import type { Store } from '../store/store.ts'
import type { LightOptions } from '../tracker/light/light-keeper.ts'
import type { StatelessTrackerOptions } from '../tracker/stateless.ts'
import type { PinTracker } from '../tracker/tracker.ts'
import type { AddressBook, Transport } from '../transport/transport.ts'
import type { PeerTracing } from './traced-components.ts'
import type { StorageState } from './types.ts'

/** What the peer hands to its consensus: where changes go, and who is alive. */
export interface ConsensusComponents {
  readonly hooks: PinsetHooks
  readonly monitor: Monitor
}

/** What the peer hands to its adder. */
export interface PeerAdderComponents {
  readonly self: PeerId
  readonly rpc: RpcClient
  readonly connector: IpfsConnector
  /** Where the blocks go: the allocations, or every peer that is alive. */
  readonly allocate: (options: PinOptions) => readonly PeerId[]
  /**
   * Commits a pin whose allocations are set. If too few of those peers have the blocks, it still commits, and then
   * rejects with FewerCopiesError.
   */
  readonly pin: (pin: Pin, options?: AddedPinOptions) => Promise<Pin>
  readonly isPinned: (cid: CID, options?: AbortOptions) => Promise<boolean>
  /** Unpins a shard or cluster DAG. Given a committed pin, does nothing if that pin has changed since. */
  readonly unpinPart: (part: CID | Pin) => Promise<void>
  readonly logger: ComponentLogger
  readonly clock: Clock
}

/** Connects to known members, at the start and whenever there are too few. */
export interface Bootstrapping extends Startable {
  /** The members reached. */
  bootstrap: (options?: AbortOptions) => Promise<readonly PeerId[]>
  /** Keeps these addresses for good. */
  add: (addresses: readonly Multiaddr[], options?: AbortOptions) => Promise<void>
}

export interface PeerComponents {
  readonly transport: Transport
  readonly connector: IpfsConnector
  /** Started and stopped by the peer. @default one with the options `monitor` of the peer */
  readonly monitor?: Monitor | undefined
  /** Keeps what this peer remembers of its storage budget. @default nothing does */
  readonly store?: Store | undefined
  /** What keeps the content, and whether the browser promised to keep it. @default helia */
  readonly contentStore?: {
    readonly kind: StorageState['kind'],
    readonly persisted?: (() => Promise<boolean>) | undefined
  } | undefined
  /** Made by the peer, because its hooks end in the peer's tracker. */
  readonly consensus: (components: ConsensusComponents) => Consensus
  readonly informers: readonly InformerFactory[]
  /** @default balanced by `tag:group` and `freespace` */
  readonly allocator?: Allocator | undefined
  /** Finds the way to members that are known from before. @default nobody is looked for */
  readonly bootstrap?: Bootstrapping | undefined
  /** Where a light peer keeps what members tell it of others. @default it does not ask */
  readonly addressBook?: Pick<AddressBook, 'remember'> | undefined
  readonly adder: (components: PeerAdderComponents) => Adder
  /**
   * Started after the transport and stopped before it: block exchanges, for instance. Given as a function they get the
   * peer's parts.
   */
  readonly services?: ReadonlyArray<Startable | ((peer: PeerContext) => Startable)> | undefined
  /**
   * The counters of this peer's work. The connector and the consensus must be given theirs separately.
   * @default nobody reads them
   */
  readonly measures?: Measures | undefined
  /** Records what this peer does; its consensus is given it, too. @default nothing is traced */
  readonly tracing?: PeerTracing | undefined
  readonly clock?: Clock | undefined
  readonly logger?: ComponentLogger | undefined
  /** In [0, 1). @default Math.random */
  readonly random?: (() => number) | undefined
}

/** Options of a peer; the names are those of the `cluster` section. Times in ms. */
export interface PeerOptions {
  readonly peername: string
  /** @default -1 */
  readonly replicationFactorMin?: number | undefined
  /** @default -1 */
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
  /** @default true */
  readonly disableRepinning?: boolean | undefined
  /** Pins may be allocated to light peers (browser tabs), and count there. @default false */
  readonly allowLightPeers?: boolean | undefined
  /** @default false */
  readonly followerMode?: boolean | undefined
  /** After this the IPFS is connected to those of the members; 0 = never. @default 30_000 */
  readonly connectSwarmsDelay?: number | undefined
  /** Publish the informers' metrics after every so many pins, unpins and blocks put; 0 = only by time. @default 0 */
  readonly informerTriggerInterval?: number | undefined
  /**
   * Least time to live, in ms, of the metrics that this peer publishes. It is asked each time, since a page with slow
   * timers needs more. @default () => 0
   */
  readonly leastMetricTtl?: (() => number) | undefined
  /**
   * This peer is light (a browser tab). Nobody counts on it. It keeps as much as it can of what is pinned everywhere,
   * or nothing. @default it is not
   */
  readonly lightPeer?: Pick<LightOptions, 'keepEverywhere' | 'pace' | 'room'> | undefined
  readonly tracker?: Omit<StatelessTrackerOptions, 'light'> | undefined
  /** Of the monitor that the peer makes where none is given. */
  readonly monitor?: PubsubMonitorOptions | undefined
}

export const defaultPeerOptions = {
  replicationFactorMin: -1,
  replicationFactorMax: -1,
  stateSyncInterval: 300_000,
  pinRecoverInterval: 720_000,
  monitorPingInterval: 15_000,
  pinOnlyOnTrustedPeers: false,
  pinOnlyOnUntrustedPeers: false,
  disableRepinning: true,
  allowLightPeers: false,
  followerMode: false,
  connectSwarmsDelay: 30_000,
  informerTriggerInterval: 0,
  leastMetricTtl: (): number => 0
} as const satisfies Omit<PeerOptions, 'peername' | 'tracker' | 'monitor' | 'lightPeer'>

export type ResolvedPeerOptions =
  & Pick<PeerOptions, 'lightPeer'>
  & { readonly [Key in Exclude<keyof PeerOptions, 'lightPeer'>]-?: Exclude<PeerOptions[Key], undefined> }

/** Options with every default filled in; undefined counts as absent. */
export function resolveOptions (options: PeerOptions): ResolvedPeerOptions {
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as Partial<
    ResolvedPeerOptions
  >
  return { tracker: {}, monitor: {}, ...defaultPeerOptions, peername: options.peername, ...given }
}

/** The parts of a running peer, as the files of this room share them. */
export interface PeerContext {
  readonly self: PeerId
  readonly options: ResolvedPeerOptions
  readonly transport: Transport
  readonly connector: IpfsConnector
  readonly consensus: Consensus
  readonly monitor: Monitor
  readonly tracker: PinTracker
  readonly allocator: Allocator
  readonly rpc: RpcClient
  readonly clock: Clock
  readonly random: () => number
  readonly log: Logger
  /** What this peer tells of itself in its pings. */
  readonly identity: () => PingValue
}
