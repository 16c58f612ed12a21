/** The pin: one CID the cluster must keep, with its options. Values are readonly; times are unix ms. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { nilList } from '../../base/encoding/go/nil.ts'

/**
 * The pin type names that the REST API uses. RPC encodes the type as a bit flag, and protobuf encodes it as an index
 * (see `pinTypes`).
 */
export type PinType = 'bad-type' | 'pin' | 'meta-pin' | 'clusterdag-pin' | 'shard-pin'

/** The pin types in protobuf index order. The in-memory and RPC flag is `1 << index`. */
export const pinTypes: readonly PinType[] = ['bad-type', 'pin', 'meta-pin', 'clusterdag-pin', 'shard-pin']
export const pinTypeFlag = (type: PinType): number => 1 << pinTypes.indexOf(type)
/** Bit mask of all valid pin types: pin, meta-pin, clusterdag-pin and shard-pin. */
export const allPinTypes = 30
/** Bit mask of the pin types whose content peers store. A meta pin only references other pins. */
export const keptPinTypes = allPinTypes & ~pinTypeFlag('meta-pin')

export type PinMode = 'recursive' | 'direct'

export interface PinOptions {
  /** Fewest peers that must hold the pin; 0 = the cluster's default, -1 = everywhere. */
  readonly replicationFactorMin: number
  /** Most peers that may hold the pin; 0 = the cluster's default, -1 = everywhere. */
  readonly replicationFactorMax: number
  readonly name: string
  readonly mode: PinMode
  /** Shard size in bytes. Only used for sharded adds. */
  readonly shardSize: number
  /** The peers that the user would prefer to hold the pin. This list is only used for the request and is not stored. */
  readonly userAllocations: readonly PeerId[]
  /** The time at which the cluster unpins the CID, in Unix ms. Undefined means never. */
  readonly expireAt?: number | undefined
  readonly metadata: Readonly<Record<string, string>>
  /** The CID of the pin that this pin updates. */
  readonly pinUpdate?: CID | undefined
  /** Where the content may be fetched from; each ends in /p2p/<id>. */
  readonly origins: readonly Multiaddr[]
}

export interface Pin extends PinOptions {
  readonly cid: CID
  readonly type: PinType
  /** The peers allocated to hold the pin. Empty means everywhere. */
  readonly allocations: readonly PeerId[]
  /** How deep the DAG is pinned: -1 for a recursive pin, 0 for a direct pin, and 1 or 2 for shards. */
  readonly maxDepth: number
  readonly reference?: CID | undefined
  /** The time at which the pin was submitted, in Unix ms. Stored with second precision. */
  readonly timestamp?: number | undefined
  /** True if the content comes from outside the cluster, so that it may be requested on the public IPFS network. */
  readonly external?: boolean | undefined
}

export const defaultPinOptions: PinOptions = {
  replicationFactorMin: 0,
  replicationFactorMax: 0,
  name: '',
  mode: 'recursive',
  shardSize: 0,
  userAllocations: nilList,
  metadata: {},
  origins: nilList
}

export const depthOf = (mode: PinMode): number => mode === 'direct' ? 0 : -1
/** Derives the pin mode from the depth. Stored pins need this, because the pinset does not store the mode. */
export const modeOf = (maxDepth: number): PinMode => maxDepth === 0 ? 'direct' : 'recursive'

/** Creates an ordinary pin (type `pin`) for `cid` with the given options. */
export const pinWith = (cid: CID, options: Partial<PinOptions> = {}): Pin => {
  const merged = { ...defaultPinOptions, ...options }
  return { ...merged, cid, type: 'pin', allocations: [], maxDepth: depthOf(merged.mode) }
}

/** Checks whether a pin is replicated on every peer, which is the case if both replication factors are negative. */
export const isEverywhere = (pin: Pick<Pin, 'replicationFactorMin' | 'replicationFactorMax'>): boolean =>
  pin.replicationFactorMin < 0 && pin.replicationFactorMax < 0

/** Checks whether `peer` should hold the pin: it is allocated, or the pin is replicated everywhere. */
export const isAllocatedTo = (
  pin: Pick<Pin, 'allocations' | 'replicationFactorMin' | 'replicationFactorMax'>,
  peer: PeerId
): boolean => isEverywhere(pin) || pin.allocations.some((allocation) => allocation.equals(peer))

/** The pin options of a request. `Partial<PinOptions>` is assignable to this type. */
export interface PinRequest {
  /** Minimum number of replicas; 0 = the cluster's default, -1 = everywhere. @default 0 */
  readonly replicationFactorMin?: number | undefined
  /** Maximum number of replicas; 0 = the cluster's default, -1 = everywhere. @default 0 */
  readonly replicationFactorMax?: number | undefined
  readonly name?: string | undefined
  /** @default 'recursive' */
  readonly mode?: 'recursive' | 'direct' | undefined
  readonly shardSize?: number | undefined
  readonly userAllocations?: readonly Identifier[] | undefined
  /** Expiry time in Unix ms. If omitted, the pin never expires. */
  readonly expireAt?: number | undefined
  readonly metadata?: Readonly<Record<string, string>> | undefined
  readonly pinUpdate?: Identifier | undefined
  readonly origins?: readonly Identifier[] | undefined
}

/** A value that converts to an identifier string: a CID, a PeerId, a Multiaddr, or a string. */
export interface Identifier {
  readonly toString: () => string
}
