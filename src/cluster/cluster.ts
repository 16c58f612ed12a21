/** The peer as its users see it: REST routes, the library doors and RPC handlers all stand on this interface. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { Added, AddEntry, AddOptions } from '../adder/adder.ts'
import type { AbortOptions } from '../component.ts'
import type { ContentNode } from '../ipfs/dag/content-reader.ts'
import type { RepoStat } from '../ipfs/ipfs.ts'
import type { Alert, Metric } from '../monitor/metric.ts'
import type { GlobalPinInfo, PinInfo } from '../pin/pin-info.ts'
import type { Pin, PinOptions } from '../pin/pin.ts'
import type { PinSelection } from '../pin/selection.ts'
import type { StatusFilter } from '../pin/status.ts'
import type { PinsFilter } from '../pinset/pinset.ts'
import type { PeerInfo, RepoGc } from '../rpc/methods.ts'
import type { PinProgress, RetainedCopy } from '../tracker/tracker.ts'
import type { Bandwidth } from '../transport/transport.ts'
import type { VerifyOptions, VerifyStep } from './ipfs/verify.ts'
import type { ConnectGraph, Lacking, LocalOptions, Member, RepoGcOptions, StorageState, SyncState } from './types.ts'

export interface ClusterEvents {
  'pin:added': CustomEvent<Pin>
  'pin:removed': CustomEvent<CID>
  'status:changed': CustomEvent<PinInfo>
  'pin:progressed': CustomEvent<PinProgress>
  'peer:connected': CustomEvent<PeerId>
  'peer:disconnected': CustomEvent<PeerId>
  'alert:raised': CustomEvent<Alert>
  /** It came, fell silent, is gone, or has another name. */
  'member:changed': CustomEvent<Member>
  /** At most a few times a second while something changes. */
  'sync:progressed': CustomEvent<SyncState>
}

export interface RemoveOptions extends AbortOptions {
  /** With Raft: remove the peer even if the remaining reachable voters lack a majority. @default false */
  readonly force?: boolean | undefined
}

export interface Cluster {
  readonly peerId: PeerId
  /** This peer, with its live IPFS identity. */
  id: (options?: AbortOptions) => Promise<PeerInfo>
  /** `1.1.6+pinswarm.<version>` */
  version: () => string
  /** Every member, as it answers (15 s for all). */
  peers: (options?: AbortOptions) => AsyncIterable<PeerInfo>
  /** Everybody who is a member, silent ones included. @default it only knows `peers` */
  members?: (() => readonly Member[]) | undefined
  peerAdd: (peer: PeerId, options?: AbortOptions) => Promise<PeerInfo>
  peerRemove: (peer: PeerId, options?: RemoveOptions) => Promise<void>
  /** Become a member through a peer that is one. */
  join: (address: Multiaddr, options?: AbortOptions) => Promise<void>

  /** Pin, or update the options of a pin. Returns the pin as built. */
  pin: (cid: CID, options?: Partial<PinOptions>, abort?: AbortOptions) => Promise<Pin>
  /** Pins what an /ipfs/, /ipns/ or /ipld/ path resolves to. */
  pinPath: (path: string, options?: Partial<PinOptions>, abort?: AbortOptions) => Promise<Pin>
  /** Returns the removed pin; PinNotFoundError when there is none. */
  unpin: (cid: CID, options?: AbortOptions) => Promise<Pin>
  unpinPath: (path: string, options?: AbortOptions) => Promise<Pin>
  /** PinNotFoundError when it is not in the pinset. */
  pinGet: (cid: CID, options?: AbortOptions) => Promise<Pin>
  /** The same as its REST line, without the end. */
  pinLine: (cid: CID, options?: AbortOptions) => Promise<Uint8Array>
  pins: (filter?: PinsFilter) => AsyncIterable<Pin>
  /** Pre-serialised REST lines of the pinset, in chunks. */
  pinLines: (filter?: PinsFilter) => AsyncIterable<readonly Uint8Array[]>
  pinCount: () => number
  /** Resolves when the pinset has every pin and unpin that was answered so far. With batching, answers come earlier. */
  settled: () => Promise<void>

  status: (cid: CID, options?: LocalOptions) => Promise<GlobalPinInfo>
  statusAll: (filter: StatusFilter, options?: LocalOptions) => AsyncIterable<GlobalPinInfo>
  /** The same, or that of some pins, as lines of JSON, without ends, in chunks: for listings of millions. */
  statusLines: (filter: StatusFilter, options?: PinSelection & LocalOptions) => AsyncIterable<readonly string[]>
  /** With `local` an unknown CID is PinNotFoundError; without, everybody says `unpinned`. */
  recover: (cid: CID, options?: LocalOptions) => Promise<GlobalPinInfo>
  recoverAll: (options?: LocalOptions) => AsyncIterable<GlobalPinInfo>
  /** Lists the copies that this peer keeps of pins that were moved to others. Optional: custom implementations may omit it. */
  retained?: (() => Iterable<RetainedCopy>) | undefined
  /** Unpins a retained copy on this peer, even if no other peer has the content. Returns false if it is not retained. */
  release?: ((cid: CID, options?: AbortOptions) => Promise<boolean>) | undefined

  add: (entries: AsyncIterable<AddEntry>, options: AddOptions) => AsyncIterable<Added>
  /** Reads content back: /ipfs/<cid>[/path]. */
  content: (path: string, options?: AbortOptions) => Promise<ContentNode>
  /** Reads one block. Without it, the REST API refuses the `raw` and `car` formats. */
  block?: ((cid: CID, options?: AbortOptions) => Promise<Uint8Array>) | undefined

  graph: (options?: AbortOptions) => Promise<ConnectGraph>
  alerts: () => readonly Alert[]
  sync: () => SyncState
  /** What is missing before this peer does its part; nothing: it is ready. */
  lacking: () => readonly Lacking[]
  storage: (options?: AbortOptions) => Promise<StorageState>
  /** The space of all members together; those that do not answer are left out (15 s for all). */
  repoStat: (options?: AbortOptions) => Promise<RepoStat>
  bandwidth: () => ReadonlyMap<string, Bandwidth>
  metricNames: () => readonly string[]
  metrics: (name: string) => readonly Metric[]
  repoGc: (options?: RepoGcOptions) => Promise<ReadonlyMap<string, RepoGc>>
  /** Looks whether the IPFS of this peer has what it is to keep, and mends it if asked to. @default it cannot */
  verify?: ((options?: VerifyOptions) => AsyncIterable<VerifyStep>) | undefined
  /**
   * Streams the result of `repoGc`, for millions of blocks. The parts of one peer follow each other, and the last one
   * has its error.
   * @default repoGc, at its end
   */
  repoGcParts?: ((options?: RepoGcOptions) => AsyncIterable<RepoGc>) | undefined

  addEventListener: <K extends keyof ClusterEvents>(type: K, listener: (event: ClusterEvents[K]) => void) => void
  removeEventListener: <K extends keyof ClusterEvents>(type: K, listener: (event: ClusterEvents[K]) => void) => void
}
