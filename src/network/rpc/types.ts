/** Wire schemas of all types sent over RPC and the metrics topic. */
import {
  bool,
  bytes,
  cid,
  type Fields,
  int,
  list,
  mapped,
  metadata,
  multiaddr,
  optional,
  optionalTime,
  peerId,
  type Schema,
  str,
  struct,
  time,
  uint,
  uint64
} from '../../base/encoding/msgpack/msgpack.ts'
import { type ErrorCode, parseErrorCode } from '../../base/error-codes.ts'
import type { IpfsId, RepoStat } from '../../model/blocks/connector.ts'
import { withExternalEntry, withoutExternalEntry } from '../../model/pin/external.ts'
import type { PinInfo } from '../../model/pin/pin-info.ts'
import { type Pin, type PinMode, type PinType, pinTypeFlag, pinTypes } from '../../model/pin/pin.ts'
import { statusFromBits, type TrackerStatus, trackerStatusBits } from '../../model/pin/status.ts'
import type { NodeWithMeta, PeerInfo } from './methods.ts'

/** Wire schema of a pin type, which is encoded as a single bit flag. Unknown values decode as `bad-type`. */
const pinType: Schema<PinType> = {
  zero: { value: 'bad-type' },
  isZero: () => false,
  write: (to, value) => {
    to.uint(pinTypeFlag(value))
  },
  read: (from) => {
    const flag = from.nil() ? 0 : from.uint()
    return pinTypes.find((type) => pinTypeFlag(type) === flag) ?? 'bad-type'
  }
}

const pinMode: Schema<PinMode> = mapped(
  int,
  (value) => value === 1 ? 'direct' : 'recursive',
  (mode) => mode === 'direct' ? 1 : 0
)

/** Encoded as a single status bit. Unknown bits decode as the `undefined` status. */
export const trackerStatus: Schema<TrackerStatus> = mapped(int, statusFromBits, (status) => trackerStatusBits[status])

/**
 * An error code, encoded as a string. Fields of this type are a pinswarm extension, which Go peers and earlier releases
 * ignore.
 */
const errorCode: Schema<ErrorCode | undefined> = mapped(str, parseErrorCode, (code) => code ?? '')

export const pinFields: Fields<Omit<Pin, 'external'>> = {
  replicationFactorMin: ['rn', int],
  replicationFactorMax: ['rx', int],
  name: ['n', str],
  mode: ['o', pinMode],
  shardSize: ['s', uint],
  userAllocations: ['ua', list(peerId)],
  expireAt: ['e', optionalTime],
  metadata: ['m', metadata],
  pinUpdate: ['pu', optional(cid)],
  origins: ['g', list(multiaddr)],
  cid: ['c', cid, 'always'],
  type: ['t', pinType],
  allocations: ['a', list(peerId)],
  maxDepth: ['d', int],
  reference: ['r', optional(cid)],
  timestamp: ['i', optionalTime]
}
export const pin: Schema<Pin> = mapped(struct('Pin', pinFields), withoutExternalEntry, withExternalEntry)

export const pinInfo: Schema<PinInfo> = struct<PinInfo>('PinInfo', {
  cid: ['c', cid, 'always'],
  name: ['m', str],
  peer: ['p', peerId],
  allocations: ['o', list(peerId)],
  origins: ['g', list(multiaddr)],
  created: ['t', time],
  metadata: ['md', metadata],
  peerName: ['pn', str],
  ipfsId: ['i', optional(peerId)],
  ipfsAddresses: ['ia', list(multiaddr)],
  status: ['st', trackerStatus],
  timestamp: ['ts', time],
  error: ['e', str],
  errorCode: ['pe', errorCode],
  attemptCount: ['a', int],
  priorityPin: ['y', bool],
  blocks: ['pb', optional(int)]
})

export const ipfsId: Schema<IpfsId> = struct<IpfsId>('IPFSID', {
  id: ['i', optional(peerId)],
  addresses: ['a', list(multiaddr)],
  error: ['e', str]
})

/** Wire schema of a peer's identity. It has no `light` flag, because peers send that flag in their pings. */
export const peerInfo: Schema<PeerInfo> = struct<Omit<PeerInfo, 'light'>>('ID', {
  id: ['i', peerId],
  addresses: ['a', list(multiaddr)],
  clusterPeers: ['cp', list(peerId)],
  clusterPeersAddresses: ['cpa', list(multiaddr)],
  version: ['v', str],
  commit: ['c', str],
  rpcProtocolVersion: ['rv', str],
  error: ['e', str],
  ipfs: ['ip', optional(ipfsId)],
  peerName: ['pn', str]
})

/** The `Version` struct, represented as a plain string in TypeScript. */
export const version: Schema<string> = mapped(
  struct<{ readonly version: string }>('Version', { version: ['v', str, 'always'] }),
  (value) => value.version,
  (text) => ({ version: text })
)

export const repoStat: Schema<RepoStat> = struct<RepoStat>('IPFSRepoStat', {
  repoSize: ['r', uint64],
  storageMax: ['s', uint64, 'always'],
  reclaimable: ['pr', optional(uint64)],
  // An empty bin is sent as 0, because an absent field means that the store has no bin.
  binSize: ['pb', { ...optional(uint64), isZero: (value) => value === undefined }]
})

export const nodeWithMeta: Schema<Omit<NodeWithMeta, 'isVerified'>> = struct<Omit<NodeWithMeta, 'isVerified'>>(
  'NodeWithMeta',
  {
    bytes: ['d', bytes],
    cid: ['c', cid],
    cumulativeSize: ['s', uint64],
    uploadSize: ['pu', optional(int)]
  }
)

/** Identifies the method being called. */
export interface ServiceId {
  readonly name: string
  readonly method: string
}
export const serviceId: Schema<ServiceId> = struct<ServiceId>('ServiceID', {
  name: ['Name', str, 'always'],
  method: ['Method', str, 'always']
})

/** Header of every reply. `errorType`: 0 application, 1 server, 2 client, 3 authorization. */
export interface Response {
  readonly service: ServiceId
  readonly error: string
  readonly errorType: number
  readonly errorCode?: ErrorCode | undefined
}
export const response: Schema<Response> = struct<Response>('Response', {
  service: ['Service', serviceId],
  error: ['Error', str],
  errorType: ['ErrType', int],
  errorCode: ['pe', errorCode]
})
