/** Defines the argument type, reply type and access level of every RPC method. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { IpfsId, RepoGcKey, RepoStat } from '../../model/blocks/connector.ts'
import type { Block } from '../../model/blocks/connector.ts'
import type { PinInfo } from '../../model/pin/pin-info.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { StatusFilter } from '../../model/pin/status.ts'
import type { WithdrawalRecord } from '../../model/pin/withdrawal.ts'

/** An empty argument or reply, encoded like Go's `struct{}`. */
export type Empty = Record<string, never>
/**
 * Argument of a garbage collection call. The Go implementation and pinswarm 0.2.0 read it as an empty struct and ignore
 * `force`.
 */
export interface RepoGcRequest {
  readonly force?: boolean | undefined
}
/** A DAG, down to `maxDepth` links from its root. -1 means all of it. */
export type DagRoot = Pick<Pin, 'cid' | 'maxDepth'> & {
  /** Set in a `HasContent` call if the DAG is about to be pinned again, so that the callee keeps its blocks. */
  readonly isRestored?: boolean | undefined
}
/** A block to store in IPFS. `cumulativeSize` is the value computed by the adder. */
export interface NodeWithMeta extends Block {
  readonly cumulativeSize: bigint
}

/** The newest change of a peer's drain. `state` is a string, so that a peer can skip the states of newer versions. */
export interface DrainRecord {
  readonly peer: PeerId
  readonly state: string
  /** Unix time in ms, or one more than the time of the record that it replaces. */
  readonly time: number
}

export interface WithdrawalQuery {
  /** The digests of the caller's buckets. */
  readonly digests: Uint8Array
  /** The first bucket to compare. */
  readonly from: number
}

export interface WithdrawalBatch {
  readonly records: readonly WithdrawalRecord[]
  /** The sender's heads, which include the share of each lift. */
  readonly heads: readonly CID[]
}

/** All records of some buckets that differ. */
export interface WithdrawalPage extends WithdrawalBatch {
  readonly buckets: readonly number[]
  /** The first bucket that has not been compared. */
  readonly next: number
}

/** A job of the sender. `kind` is a string, so that a peer can skip the kinds of newer versions. */
export interface JobRecord {
  readonly kind: string
  /** The time between two runs, in ms. */
  readonly interval: number
  /** Unix time in ms, by the sender's clock. */
  readonly lastSuccess: number
  /** The sender's running time since then, in ms. */
  readonly silence: number
}

/** Asks a holder to check that it has all blocks of a pin. If `hash` is true, it also verifies their hashes. */
export interface CopyRequest {
  readonly cid: CID
  readonly hash: boolean
  /** The holder may reuse the result of an earlier check or fetch if that result is at most this many ms old. */
  readonly maxAge: number
}
export interface CopyReply {
  /** The state of the copy: `hashed`, `complete`, `checking` or `missing`. Unknown values do not confirm the copy. */
  readonly state: string
  /** The bytes that the running check has read. */
  readonly bytes: number
  /** Set if the holder had failed to pin the content before: the time in ms since it has succeeded. */
  readonly recoveredAgo?: number | undefined
}

/**
 * One message of a `Names.Publish` call. It contains one of three things: the request as JSON, an entry of the upload
 * (such as a file) as JSON, or a chunk of the content of the entry that was sent last.
 */
export interface PublishPart {
  readonly json: string
  readonly data: Uint8Array
}
export interface PublishReply {
  /** `published`, `unchanged` or `heads_changed`. */
  readonly outcome: string
  /** The resulting version as JSON or, if the outcome is `heads_changed`, the name's actual head versions. */
  readonly versions: readonly string[]
}

/** A request or a reply of a `Sharing` method. */
export interface SharingMessage {
  readonly json: string
  /** The sender's CRDT heads, so that the receiver can wait for the pin that the message refers to. */
  readonly heads: readonly CID[]
}

/** Selects the pins of a listing. Zero values select all. */
export interface PinQuery {
  /** One exact name, or none. */
  readonly name: readonly string[]
  readonly namePrefix: string
  readonly search: string
  readonly metadata: Readonly<Record<string, string>>
  readonly after: CID | undefined
  readonly limit: number
  /** The bit mask of the pin types, or of the statuses. */
  readonly mask: number
}

/** Selects the pins of a watch: all of them, or those with one of the CIDs or pin names. */
export interface PinScope {
  readonly isAll: boolean
  readonly cids: readonly CID[]
  readonly names: readonly string[]
}

/** A change of the pinset. `pin` is the encoded pin, or empty for a removal. The first reply has no CID. */
export interface PinEvent {
  readonly cid: CID | undefined
  readonly pin: Uint8Array
}

/** A conditional write. Each list has one encoded pin, or none. */
export interface PinChange {
  readonly cid: CID
  /** Without a pin, the CID is removed. */
  readonly pin: readonly Uint8Array[]
  /** The change applies only to this pin. */
  readonly expected: readonly Uint8Array[]
  readonly unlessExists: boolean
  /** If true, the change is refused unless the pin is still shared. */
  readonly keepsMark: boolean
}

export interface Call<Kind extends 'unary' | 'stream', Argument, Reply> {
  readonly kind: Kind
  readonly argument: Argument
  readonly reply: Reply
}
export type Unary<Argument, Reply> = Call<'unary', Argument, Reply>
export type Stream<Argument, Reply> = Call<'stream', Argument, Reply>

/**
 * The methods that other peers may call (access level `open` or `trusted`). Methods with the access level `closed` are
 * listed in `ClosedMethodName` instead.
 */
export interface RpcMethods {
  'Cluster.ID': Unary<Empty, PeerInfo>
  'Cluster.IDStream': Stream<never, PeerInfo>
  'Cluster.Version': Unary<Empty, string>
  'Cluster.PeerAdd': Unary<PeerId, PeerInfo>
  'Cluster.PeerRemove': Unary<PeerId, Empty>
  'Cluster.Peers': Stream<never, PeerInfo>
  'Cluster.RecoverAllLocal': Stream<never, PinInfo>
  'Cluster.RecoverLocal': Unary<CID, PinInfo>
  /** The reply is a single wire value, but callers and handlers process it in parts (see `gc-report.ts`). */
  'Cluster.RepoGCLocal': Stream<RepoGcRequest, RepoGc>
  'PinTracker.Status': Unary<CID, PinInfo>
  'PinTracker.StatusAll': Stream<StatusFilter, PinInfo>
  /** pinswarm only: returns one status per CID, in order. */
  'PinTracker.StatusMany': Stream<CID, PinInfo>
  /**
   * pinswarm only: returns whether the CID's status is `pinned`. Untrusted peers may call it too, because a follower
   * peer uses it to verify that another peer has taken over a pin.
   */
  'PinTracker.Holds': Unary<CID, boolean>
  /**
   * Checks the callee's copy of a pin. Untrusted peers may call it too, but their checks run last. Supported only by
   * peers that set `verifies` in their ping.
   */
  'PinTracker.Check': Unary<CopyRequest, CopyReply>
  /** pinswarm only: lists the CIDs of the retained copies. */
  'PinTracker.Retained': Stream<never, CID>
  'PinTracker.Recover': Unary<CID, PinInfo>
  /**
   * pinswarm only: checks whether another process uses the caller's peer ID. The argument is the random ID of the
   * caller's process. It is needed because the called peer may receive pings from only one of the two processes.
   */
  'PeerMonitor.IsDoubled': Unary<string, boolean>
  /**
   * pinswarm only: returns the replication report as JSON, as in the REST API. If the argument is true, the callee
   * first runs a new scan. A callee of an earlier release responds only while it is the active reconciler.
   */
  'Replication.Report': Unary<boolean, string>
  /** pinswarm only: lists the pins in a replication state as JSON, as in the REST API. */
  'Replication.Pins': Stream<string, string>
  /** pinswarm servers only: returns the inventory as JSON, as in the REST API. */
  'Replication.Inventory': Unary<Empty, string>
  /** pinswarm servers only: lists the entries of the inventory that have changed after a version, as JSON. */
  'Replication.Files': Stream<string, string>
  /** Takes CIDs, and returns the JSON of their `FileCheck`. */
  'Replication.Check': Unary<readonly string[], string>
  /** pinswarm servers only: returns the kind and size of each CID whose root block the callee has. */
  'Replication.Sizes': Unary<readonly string[], readonly string[]>
  /** pinswarm only: merges the caller's drain records, and returns all records of the callee. */
  'Replication.Drains': Unary<readonly DrainRecord[], readonly DrainRecord[]>
  /**
   * Lists the missing CRDT blocks whose loss an operator has accepted. Supported only by peers that set `verifies` in
   * their ping.
   */
  'Replication.Gaps': Unary<Empty, readonly string[]>
  /**
   * Returns the CRDT heads, once all acknowledged changes are committed. Only pinswarm servers support it.
   */
  'Replication.Heads': Unary<Empty, readonly CID[]>
  /** pinswarm servers only: returns the encoded pin of a CID, or none. Fails if the callee's pinset is not current. */
  'Pinset.Get': Unary<CID, readonly Uint8Array[]>
  /** Like `Pinset.Get`, for the pins with a name. */
  'Pinset.Named': Unary<string, readonly Uint8Array[]>
  /** pinswarm servers only: returns whether the callee is current enough to write a shared pin again. */
  'Pinset.MayExpose': Unary<Empty, boolean>
  /** pinswarm servers since 0.7.0: returns the number of changes in the history. */
  'Pinset.Size': Unary<Empty, number>
  /** Like `Pinset.Get`, since 0.7.0: lists pins as JSON lines, between two empty replies. */
  'Pinset.List': Stream<PinQuery, Uint8Array>
  /** Like `Pinset.List`, for the statuses of the pins on all peers. */
  'Pinset.Statuses': Stream<PinQuery, Uint8Array>
  /** Like `Pinset.Get`, since 0.7.0: sends the changes of the selected pins until the call is cancelled. */
  'Pinset.Watch': Stream<PinScope, PinEvent>
  /** Like `Pinset.Get`, since 0.7.0: applies a change, and then returns the encoded pin, or none. */
  'Pinset.Change': Unary<PinChange, readonly Uint8Array[]>
  /** pinswarm servers since 0.8.0: returns the withdrawals and lifts that the caller may lack. */
  'Withdrawals.Get': Unary<WithdrawalQuery, WithdrawalPage>
  /** pinswarm servers since 0.8.0: stores withdrawals and lifts. */
  'Withdrawals.Put': Unary<WithdrawalBatch, Empty>
  /**
   * Tells the callee that the uploads with these root CIDs will not be pinned, so that its garbage collection does not
   * wait for those pins. Supported only by peers that set `verifies` in their ping.
   */
  'IPFSConnector.ExpectNoPin': Unary<readonly CID[], Empty>
  /** pinswarm servers since 0.8.0: takes the roots of unfinished uploads to keep for a day, and those to release. */
  'IPFSConnector.KeepUnfinished': Unary<ReadonlyArray<readonly CID[]>, Empty>
  'IPFSConnector.BlockStream': Stream<NodeWithMeta, Empty>
  /** pinswarm servers only: returns `present`, `missing` or `unknown` for each DAG, whether it is pinned or not. */
  'IPFSConnector.HasContent': Unary<readonly DagRoot[], readonly string[]>
  /**
   * pinswarm servers only: erases the content of removed pins. The argument has one list per pin, with the root DAG and
   * the DAGs of its parts. Returns one outcome per list, such as `erased` or `absent`.
   */
  'IPFSConnector.Erase': Unary<ReadonlyArray<readonly DagRoot[]>, readonly string[]>
  /** pinswarm servers only: repairs the known damage of these DAGs in kubo. Each reply counts the scanned blocks. */
  'IPFSConnector.Repair': Stream<DagRoot, number>
  /** pinswarm servers only: accepts the loss of a pin's blocks that no peer has, and returns the affected paths. */
  'IPFSConnector.AcceptLoss': Unary<CID, readonly string[]>
  /**
   * pinswarm servers only: takes an old version of a name and a newer one, and returns the bytes that the callee could
   * use for the newer one once the old one is removed. Fails if the callee's store cannot tell.
   */
  'IPFSConnector.SpaceWithout': Unary<readonly CID[], number>
  'IPFSConnector.RepoStat': Unary<Empty, RepoStat>
  'IPFSConnector.SwarmPeers': Unary<Empty, readonly PeerId[]>
  /** Fails unless the callee can change names now. Only pinswarm servers support the `Names` methods. */
  'Names.Ready': Unary<Empty, Empty>
  /** Like `Names.Ready`, but also returns the heads of a name as JSON. The callee supports encrypted names. */
  'Names.Heads': Unary<string, readonly string[]>
  /** Publishes a version, and sends one reply. */
  'Names.Publish': Stream<PublishPart, PublishReply>
  /** Since 0.8.0: takes a name and a query as JSON, and lists the blocks that an upload may name, as JSON. */
  'Names.Leaves': Stream<readonly string[], string>
  /** Since 0.8.0: takes a name and the ID of a publish, and drops the caller's unfinished uploads. */
  'Names.Cancel': Unary<readonly string[], Empty>
  /** Takes a name and optionally a version, and returns the removed versions as JSON. */
  'Names.Remove': Unary<readonly string[], readonly string[]>
  /** Stops sharing a name. Returns, as JSON, the versions that were shared until now. */
  'Names.Unshare': Unary<string, readonly string[]>
  /** pinswarm servers since 0.8.0: takes a limit, and lists that many of the latest removed pins as JSON. */
  'Removals.List': Stream<number, string>
  /** Restores removed pins, and sends each result as JSON. */
  'Removals.Restore': Stream<readonly CID[], string>
  /**
   * Takes the host name under which the caller reaches the callee, and returns the JSON of `GET /sharing`. Fails unless
   * the callee can share for the caller now. Only pinswarm servers support the `Sharing` methods.
   */
  'Sharing.Ready': Unary<string, string>
  /** Lists the private links to a CID as JSON, or all of them if the argument is empty. */
  'Sharing.Links': Stream<string, string>
  /** Creates a private link with the caller as its creator, and returns it as JSON. */
  'Sharing.Create': Unary<SharingMessage, string>
  /** Revokes the private link with this ID. Returns the result as JSON, or an empty string if there is no such link. */
  'Sharing.Revoke': Unary<string, string>
  /** Finds the shared pins that make content public, and returns them as JSON. */
  'Sharing.Parents': Unary<SharingMessage, string>
  /** Makes a pin public, or private again. */
  'Sharing.Mark': Unary<SharingMessage, SharingMessage>
  /** pinswarm servers since 0.7.0: takes all jobs of the caller, and returns those of the callee. */
  'Jobs.Exchange': Unary<readonly JobRecord[], readonly JobRecord[]>
  'Consensus.LogPin': Unary<Pin, Empty>
  'Consensus.LogUnpin': Unary<Pin, Empty>
  'Consensus.AddPeer': Unary<PeerId, Empty>
  'Consensus.RmPeer': Unary<PeerId, Empty>
}

export type RpcMethodName = keyof RpcMethods
export type OfKind<Kind> = { [M in RpcMethodName]: RpcMethods[M]['kind'] extends Kind ? M : never }[RpcMethodName]
export type RpcUnaryName = OfKind<'unary'>
export type RpcStreamName = OfKind<'stream'>
/**
 * The methods that send a single reply. This includes `Cluster.RepoGCLocal`, whose report can be read whole with `call`
 * or in parts with `stream`.
 */
export type RpcCallName = RpcUnaryName | 'Cluster.RepoGCLocal'

/**
 * Methods that a Go peer may only call on itself. pinswarm implements them as plain function calls and refuses RPC
 * calls to them.
 */
export type ClosedMethodName =
  | 'Cluster.Pin'
  | 'Cluster.Unpin'
  | 'Cluster.PinPath'
  | 'Cluster.UnpinPath'
  | 'Cluster.PinGet'
  | 'Cluster.Pins'
  | 'Cluster.PeersWithFilter'
  | 'Cluster.ConnectGraph'
  | 'Cluster.Join'
  | 'Cluster.Status'
  | 'Cluster.Recover'
  | 'Cluster.StatusAll'
  | 'Cluster.StatusAllLocal'
  | 'Cluster.StatusLocal'
  | 'Cluster.RecoverAll'
  | 'Cluster.BlockAllocate'
  | 'Cluster.RepoGC'
  | 'Cluster.SendInformerMetrics'
  | 'Cluster.SendInformersMetrics'
  | 'Cluster.Alerts'
  | 'Cluster.BandwidthByProtocol'
  | 'Cluster.IPFSID'
  | 'PinTracker.Track'
  | 'PinTracker.Untrack'
  | 'PinTracker.RecoverAll'
  | 'PinTracker.PinQueueSize'
  | 'IPFSConnector.Pin'
  | 'IPFSConnector.Unpin'
  | 'IPFSConnector.PinLsCid'
  | 'IPFSConnector.PinLs'
  | 'IPFSConnector.ConfigKey'
  | 'IPFSConnector.BlockGet'
  | 'IPFSConnector.Resolve'
  | 'Consensus.Peers'
  | 'PeerMonitor.LatestMetrics'
  | 'PeerMonitor.MetricNames'

export type Access = 'open' | 'trusted' | 'closed'

/**
 * Matches the methods with `trusted` access that only report on content or add content. Calls to these methods are
 * never delayed (see `isHeld`), because uploads and health checks depend on them.
 */
const harmless = /^(PinTracker\.|Replication\.(?!Drains)|IPFSConnector\.(BlockStream|HasContent|Repair|RepoStat)$)/

/**
 * Returns true if calls to this method are delayed while the local member list may be outdated. The delay is needed
 * because a newer list may have revoked the caller.
 */
export const isHeld = (method: keyof typeof rpcPolicy): boolean =>
  rpcPolicy[method] === 'trusted' && !harmless.test(method)

/** The access level of every RPC method. A missing entry is a compile error, and unknown methods are refused. */
export const rpcPolicy = {
  'Cluster.ID': 'open',
  'Cluster.IDStream': 'open',
  'Cluster.Version': 'open',
  'Cluster.PeerAdd': 'open',
  'PeerMonitor.IsDoubled': 'open',
  'PinTracker.Holds': 'open',
  'PinTracker.Check': 'open',
  'Replication.Gaps': 'open',
  'Replication.Heads': 'open',
  'Pinset.Get': 'open',
  'Pinset.Named': 'open',
  'Pinset.MayExpose': 'open',
  'Pinset.Size': 'open',
  'Pinset.List': 'open',
  'Pinset.Watch': 'open',
  'Pinset.Statuses': 'trusted',
  'Pinset.Change': 'trusted',
  'Withdrawals.Get': 'open',
  'Withdrawals.Put': 'trusted',
  'IPFSConnector.ExpectNoPin': 'trusted',
  'IPFSConnector.KeepUnfinished': 'trusted',
  'Cluster.PeerRemove': 'trusted',
  'Cluster.Peers': 'trusted',
  'Cluster.RecoverAllLocal': 'trusted',
  'Cluster.RecoverLocal': 'trusted',
  'Cluster.RepoGCLocal': 'trusted',
  'PinTracker.Status': 'trusted',
  'PinTracker.StatusAll': 'trusted',
  'PinTracker.StatusMany': 'trusted',
  'PinTracker.Retained': 'trusted',
  'PinTracker.Recover': 'trusted',
  'Replication.Report': 'trusted',
  'Replication.Pins': 'trusted',
  'Replication.Drains': 'trusted',
  'Replication.Inventory': 'trusted',
  'Replication.Files': 'trusted',
  'Replication.Check': 'trusted',
  'Replication.Sizes': 'trusted',
  'IPFSConnector.BlockStream': 'trusted',
  'IPFSConnector.HasContent': 'trusted',
  'IPFSConnector.Erase': 'trusted',
  'IPFSConnector.AcceptLoss': 'trusted',
  'IPFSConnector.Repair': 'trusted',
  'IPFSConnector.SpaceWithout': 'trusted',
  'IPFSConnector.RepoStat': 'trusted',
  'IPFSConnector.SwarmPeers': 'trusted',
  'Names.Ready': 'trusted',
  'Names.Heads': 'trusted',
  'Names.Publish': 'trusted',
  'Names.Leaves': 'trusted',
  'Names.Cancel': 'trusted',
  'Names.Remove': 'trusted',
  'Names.Unshare': 'trusted',
  'Removals.List': 'trusted',
  'Removals.Restore': 'trusted',
  'Sharing.Ready': 'trusted',
  'Sharing.Links': 'trusted',
  'Sharing.Create': 'trusted',
  'Sharing.Revoke': 'trusted',
  'Sharing.Parents': 'trusted',
  'Sharing.Mark': 'trusted',
  'Jobs.Exchange': 'trusted',
  'Consensus.LogPin': 'trusted',
  'Consensus.LogUnpin': 'trusted',
  'Consensus.AddPeer': 'trusted',
  'Consensus.RmPeer': 'trusted',
  'Cluster.Pin': 'closed',
  'Cluster.Unpin': 'closed',
  'Cluster.PinPath': 'closed',
  'Cluster.UnpinPath': 'closed',
  'Cluster.PinGet': 'closed',
  'Cluster.Pins': 'closed',
  'Cluster.PeersWithFilter': 'closed',
  'Cluster.ConnectGraph': 'closed',
  'Cluster.Join': 'closed',
  'Cluster.Status': 'closed',
  'Cluster.Recover': 'closed',
  'Cluster.StatusAll': 'closed',
  'Cluster.StatusAllLocal': 'closed',
  'Cluster.StatusLocal': 'closed',
  'Cluster.RecoverAll': 'closed',
  'Cluster.BlockAllocate': 'closed',
  'Cluster.RepoGC': 'closed',
  'Cluster.SendInformerMetrics': 'closed',
  'Cluster.SendInformersMetrics': 'closed',
  'Cluster.Alerts': 'closed',
  'Cluster.BandwidthByProtocol': 'closed',
  'Cluster.IPFSID': 'closed',
  'PinTracker.Track': 'closed',
  'PinTracker.Untrack': 'closed',
  'PinTracker.RecoverAll': 'closed',
  'PinTracker.PinQueueSize': 'closed',
  'IPFSConnector.Pin': 'closed',
  'IPFSConnector.Unpin': 'closed',
  'IPFSConnector.PinLsCid': 'closed',
  'IPFSConnector.PinLs': 'closed',
  'IPFSConnector.ConfigKey': 'closed',
  'IPFSConnector.BlockGet': 'closed',
  'IPFSConnector.Resolve': 'closed',
  'Consensus.Peers': 'closed',
  'PeerMonitor.LatestMetrics': 'closed',
  'PeerMonitor.MetricNames': 'closed'
} as const satisfies Record<RpcMethodName | ClosedMethodName, Access>

/** A peer as shown by `id` and `peers ls`. For a peer that did not respond, only `id` and `error` are set. */
export interface PeerInfo {
  readonly id: PeerId
  readonly addresses: readonly Multiaddr[]
  /** The cluster members that this peer knows, including itself. */
  readonly clusterPeers: readonly PeerId[]
  readonly clusterPeersAddresses: readonly Multiaddr[]
  readonly version: string
  readonly commit: string
  readonly rpcProtocolVersion: string
  readonly error: string
  readonly ipfs?: IpfsId | undefined
  readonly peerName: string
  /**
   * Whether the peer is a browser tab, whose replicas are not durable because it may close at any time.
   * @default false
   */
  readonly light?: boolean | undefined
}

export interface RepoGc {
  readonly peer: PeerId
  readonly peerName: string
  readonly keys: readonly RepoGcKey[]
  readonly error: string
}
