/** Wire schemas and size limits for the arguments and replies of every method in RpcMethods. */
import {
  bool,
  bytes,
  cid,
  empty,
  encode,
  int,
  list,
  metadata,
  optional,
  peerId,
  type Schema,
  str,
  struct
} from '../../base/encoding/msgpack/msgpack.ts'
import type { ValueReader } from '../../base/encoding/msgpack/value-reader.ts'
import { DecodeError } from '../../base/errors.ts'
import { encodeReport, readReport, repoGc } from './gc-report.ts'
import type {
  CopyReply,
  CopyRequest,
  DagRoot,
  DrainRecord,
  JobRecord,
  PinChange,
  PinEvent,
  PinQuery,
  PinScope,
  PublishPart,
  PublishReply,
  RepoGcRequest,
  RpcMethodName,
  RpcMethods,
  RpcStreamName,
  RpcUnaryName,
  SharingMessage,
  WithdrawalBatch,
  WithdrawalPage,
  WithdrawalQuery
} from './methods.ts'
import { nodeWithMeta, peerInfo, pin, pinInfo, repoStat, serviceId, version } from './types.ts'

/** Wire format of one method. */
export interface MethodSchema<M extends RpcMethodName> {
  readonly kind: RpcMethods[M]['kind']
  readonly argument: Schema<RpcMethods[M]['argument']>
  readonly reply: Schema<RpcMethods[M]['reply']>
  /** Maximum size of one argument, in bytes. */
  readonly maxArgument: number
  /** Maximum size of one reply, in bytes. */
  readonly maxReply: number
  /** Set for a method whose single reply is too large to decode in memory. @default each reply is a separate value */
  readonly inParts?: InParts<RpcMethods[M]['reply']> | undefined
}

/** Codec for a single wire value that is read and written in parts. */
export interface InParts<Reply> {
  readonly read: (reader: ValueReader) => AsyncGenerator<Reply, void>
  /** Encodes all parts as one value and returns its chunks. */
  readonly encode: (parts: AsyncIterable<Reply>) => Promise<readonly Uint8Array[]>
}

const kib = 1024
const mib = 1024 * kib
/** Argument schema for streaming methods that take no arguments. */
const none: Schema<never> = {
  isZero: () => true,
  write: () => {},
  read: () => {
    throw new DecodeError('the method takes no arguments')
  }
}

const dagRoot = struct<DagRoot>('DagRoot', { cid: ['c', cid], maxDepth: ['d', int], isRestored: ['r', optional(bool)] })
const repoGcRequest = struct<RepoGcRequest>('RepoGCRequest', { force: ['f', optional(bool)] })
const copyRequest = struct<CopyRequest>('CopyRequest', { cid: ['c', cid], hash: ['h', bool], maxAge: ['a', int] })
const copyReply = struct<CopyReply>('CopyReply', {
  state: ['s', str],
  bytes: ['b', int],
  recoveredAgo: ['r', optional(int)]
})
const publishPart = struct<PublishPart>('PublishPart', { json: ['j', str], data: ['d', bytes] })
const publishReply = struct<PublishReply>('PublishReply', { outcome: ['o', str], versions: ['v', list(str)] })

export const maxErased = 1024
/** The maximum number of paths in the response to `IPFSConnector.AcceptLoss`. */
export const maxLostPaths = 1000
export const maxGaps = 1024
export const maxHeads = 1024
/** The maximum number of pins in the response to `Pinset.Named`. A name has up to 1000 versions. */
export const maxNamedPins = 2000
export const maxDrainRecords = 1024
const drainRecords = list(
  struct<DrainRecord>('DrainRecord', { peer: ['p', peerId], state: ['s', str], time: ['t', int] }),
  maxDrainRecords
)

export const maxJobRecords = 100
/** The maximum number of CIDs in one argument of `Removals.Restore`. */
export const maxRestoredPins = 1000

const jobRecords = list(
  struct<JobRecord>('JobRecord', {
    kind: ['k', str],
    interval: ['i', int],
    lastSuccess: ['t', int],
    silence: ['s', int]
  }),
  maxJobRecords
)

/** A page has at least one whole bucket, so this limits a cluster to about five million records. */
const maxWithdrawals = 20_000
const withdrawalFields = {
  records: [
    'r',
    list(
      struct<WithdrawalBatch['records'][number]>('WithdrawalRecord', {
        target: ['t', str],
        number: ['n', int],
        isWithdrawn: ['w', bool]
      }),
      maxWithdrawals
    )
  ],
  heads: ['h', list(cid, maxHeads)]
} as const
const withdrawalQuery = struct<WithdrawalQuery>('WithdrawalQuery', { digests: ['d', bytes], from: ['f', int] })
const withdrawalBatch = struct<WithdrawalBatch>('WithdrawalBatch', withdrawalFields)
const withdrawalPage = struct<WithdrawalPage>('WithdrawalPage', {
  ...withdrawalFields,
  buckets: ['b', list(int, 256)],
  next: ['n', int]
})

const sharingMessage = struct<SharingMessage>('SharingMessage', { json: ['j', str], heads: ['h', list(cid, maxHeads)] })

const pinQuery = struct<PinQuery>('PinQuery', {
  name: ['n', list(str, 1)],
  namePrefix: ['p', str],
  search: ['s', str],
  metadata: ['m', metadata],
  after: ['a', optional(cid)],
  limit: ['l', int],
  mask: ['k', int]
})
const pinScope = struct<PinScope>('PinScope', {
  isAll: ['a', bool],
  cids: ['c', list(cid, 1000)],
  names: ['n', list(str, 1000)]
})
const pinEvent = struct<PinEvent>('PinEvent', { cid: ['c', optional(cid)], pin: ['p', bytes] })
const pinChange = struct<PinChange>('PinChange', {
  cid: ['c', cid],
  pin: ['p', list(bytes, 1)],
  expected: ['e', list(bytes, 1)],
  unlessExists: ['u', bool],
  keepsMark: ['k', bool]
})

interface Sizes {
  readonly maxArgument?: number
  readonly maxReply?: number
}
/**
 * Builds a method schema with default size limits. Only pins and blocks need a larger limit for arguments. Most replies
 * are well below 2 KiB, but some can be large: a pin with much metadata or many allocations, or an ID with many
 * addresses.
 */
const method = <const Kind extends 'unary' | 'stream', Argument, Reply>(
  kind: Kind,
  argument: Schema<Argument>,
  reply: Schema<Reply>,
  { maxArgument = 4 * kib, maxReply = 4 * mib }: Sizes = {}
): { kind: Kind, argument: Schema<Argument>, reply: Schema<Reply>, maxArgument: number, maxReply: number } => ({
  kind,
  argument,
  reply,
  maxArgument,
  maxReply
})

/** Schemas by method name. A missing entry is a compile error. */
export const methodSchemas: { readonly [M in RpcMethodName]: MethodSchema<M> } = {
  'Cluster.ID': method('unary', empty, peerInfo),
  'Cluster.IDStream': method('stream', none, peerInfo),
  'Cluster.Version': method('unary', empty, version),
  'Cluster.PeerAdd': method('unary', peerId, peerInfo),
  'Cluster.PeerRemove': method('unary', peerId, empty),
  'Cluster.Peers': method('stream', none, peerInfo),
  'Cluster.RecoverAllLocal': method('stream', none, pinInfo),
  'Cluster.RecoverLocal': method('unary', cid, pinInfo),
  'Cluster.RepoGCLocal': {
    ...method('stream', repoGcRequest, repoGc),
    inParts: { read: readReport, encode: encodeReport }
  },
  'PinTracker.Status': method('unary', cid, pinInfo),
  'PinTracker.StatusAll': method('stream', int, pinInfo),
  'PinTracker.StatusMany': method('stream', cid, pinInfo),
  'PinTracker.Holds': method('unary', cid, bool),
  'PinTracker.Check': method('unary', copyRequest, copyReply, { maxReply: kib }),
  'PinTracker.Retained': method('stream', none, cid),
  'PinTracker.Recover': method('unary', cid, pinInfo),
  'PeerMonitor.IsDoubled': method('unary', str, bool),
  'Replication.Report': method('unary', bool, str),
  'Replication.Pins': method('stream', str, str),
  'Replication.Inventory': method('unary', empty, str),
  'Replication.Files': method('stream', str, str),
  'Replication.Check': method('unary', list(str, 100), str, { maxArgument: 128 * kib }),
  'Replication.Sizes': method('unary', list(str, 100), list(str, 100), { maxArgument: 128 * kib }),
  'Replication.Drains': method('unary', drainRecords, drainRecords, { maxArgument: 256 * kib }),
  'Replication.Gaps': method('unary', empty, list(str, maxGaps), { maxReply: 256 * kib }),
  'Replication.Heads': method('unary', empty, list(cid, maxHeads), { maxReply: 256 * kib }),
  'Pinset.Get': method('unary', cid, list(bytes, 1)),
  'Pinset.MayExpose': method('unary', empty, bool),
  'Pinset.Size': method('unary', empty, int),
  'Pinset.List': method('stream', pinQuery, bytes, { maxArgument: 128 * kib, maxReply: 8 * mib }),
  'Pinset.Statuses': method('stream', pinQuery, bytes, { maxArgument: 128 * kib, maxReply: 8 * mib }),
  'Pinset.Watch': method('stream', pinScope, pinEvent, { maxArgument: 128 * kib }),
  'Pinset.Change': method('unary', pinChange, list(bytes, 1), { maxArgument: 4 * mib }),
  'Pinset.Named': method('unary', str, list(bytes, maxNamedPins)),
  'IPFSConnector.ExpectNoPin': method('unary', list(cid, 100), empty, { maxArgument: 128 * kib }),
  // An IPFS block is normally at most 2 MiB. The limit is higher because a user can force a larger block.
  'IPFSConnector.KeepUnfinished': method('unary', list(list(cid, 100), 2), empty, { maxArgument: 128 * kib }),
  'IPFSConnector.BlockStream': method('stream', nodeWithMeta, empty, { maxArgument: 8 * mib }),
  'IPFSConnector.HasContent': method('unary', list(dagRoot, 100), list(str, 100), { maxArgument: 128 * kib }),
  'IPFSConnector.Erase': method('unary', list(list(dagRoot), maxErased), list(str, maxErased), {
    maxArgument: 8 * mib
  }),
  'IPFSConnector.AcceptLoss': method('unary', cid, list(str, maxLostPaths), { maxReply: 8 * mib }),
  'IPFSConnector.Repair': method('stream', dagRoot, int),
  'IPFSConnector.SpaceWithout': method('unary', list(cid, 2), int),
  'IPFSConnector.RepoStat': method('unary', empty, repoStat),
  'IPFSConnector.SwarmPeers': method('unary', empty, list(peerId)),
  'Names.Ready': method('unary', empty, empty),
  'Names.Heads': method('unary', str, list(str)),
  // The argument limit is large because the first message of an edit lists all paths to remove.
  'Names.Publish': method('stream', publishPart, publishReply, { maxArgument: 8 * mib }),
  'Names.Leaves': method('stream', list(str, 2), str),
  'Names.Cancel': method('unary', list(str, 2), empty),
  'Names.Remove': method('unary', list(str, 2), list(str)),
  'Names.Unshare': method('unary', str, list(str)),
  'Removals.List': method('stream', int, str),
  'Removals.Restore': method('stream', list(cid, maxRestoredPins), str, { maxArgument: 256 * kib }),
  'Sharing.Ready': method('unary', str, str),
  'Sharing.Links': method('stream', str, str),
  'Sharing.Create': method('unary', sharingMessage, str, { maxArgument: 256 * kib }),
  'Sharing.Revoke': method('unary', str, str),
  'Sharing.Parents': method('unary', sharingMessage, str, { maxArgument: 2 * mib }),
  'Sharing.Mark': method('unary', sharingMessage, sharingMessage, { maxArgument: 256 * kib }),
  'Withdrawals.Get': method('unary', withdrawalQuery, withdrawalPage, { maxArgument: 4 * kib, maxReply: 8 * mib }),
  'Withdrawals.Put': method('unary', withdrawalBatch, empty, { maxArgument: 8 * mib }),
  'Jobs.Exchange': method('unary', jobRecords, jobRecords, { maxArgument: 64 * kib, maxReply: 64 * kib }),
  'Consensus.LogPin': method('unary', pin, empty, { maxArgument: 2 * mib }),
  'Consensus.LogUnpin': method('unary', pin, empty, { maxArgument: 2 * mib }),
  'Consensus.AddPeer': method('unary', peerId, empty),
  'Consensus.RmPeer': method('unary', peerId, empty)
}

const names = Object.keys(methodSchemas) as RpcMethodName[]
/** ServiceID of each method, encoded once. */
const headers = new Map(names.map((name) => {
  const [service = '', called = ''] = name.split('.')
  return [name, encode(serviceId, { name: service, method: called })]
}))

/** Returns the encoded header that starts a call to this method. */
export const callHeader = (name: RpcMethodName): Uint8Array => headers.get(name) ?? new Uint8Array(0)

export const isRpcMethod = (name: string): name is RpcMethodName => Object.hasOwn(methodSchemas, name)
export const isUnary = (name: RpcMethodName): name is RpcUnaryName => methodSchemas[name].kind === 'unary'
export const isStream = (name: RpcMethodName): name is RpcStreamName => methodSchemas[name].kind === 'stream'
