/** The protobuf encoding of a pin in the pinset, byte-for-byte identical to the Go implementation's. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import type { CID } from 'multiformats/cid'
import { cidOfBytes } from '../encoding/cid-bytes.ts'
import { decoding } from '../encoding/decoding.ts'
import { nilList, nilMap } from '../encoding/go/nil.ts'
import { maxTime } from '../encoding/go/time.ts'
import { allocationsFromBytes, multiaddrFromBytes, peerIdToBytes } from '../encoding/peer-ids.ts'
import { DecodeError } from '../errors.ts'
import { modeOf, type Pin, pinTypes } from './pin.ts'
import {
  MetadataSchema,
  type Pin_PinType,
  type PinOptions as PinOptionsMessage,
  PinOptionsSchema,
  PinSchema
} from './pin_pb.ts'

const maxPinBytes = 2 * 1024 * 1024
const maxEntries = 65_536
/** The last second of the year 9999, in Unix seconds. Later times cannot be written in RFC 3339. */
const maxSeconds = Math.floor(maxTime / 1000)

const noBytes = new Uint8Array(0)
const textEncoder = new TextEncoder()
const seconds = (ms: number | undefined): bigint => ms === undefined || ms < 0 ? 0n : BigInt(Math.floor(ms / 1000))

/** Compares strings by their UTF-8 bytes, as Go does. */
export function compareText (a: string, b: string): number {
  const [left, right] = [textEncoder.encode(a), textEncoder.encode(b)]
  for (let i = 0; i < left.length && i < right.length; i++) {
    const difference = (left[i] as number) - (right[i] as number)
    if (difference !== 0) return difference
  }
  return left.length - right.length
}

/** Encodes a pin. The mode and user allocations are not stored, and times are truncated to whole seconds. */
export function encodePin (pin: Pin): Uint8Array {
  const metadata = Object.entries(pin.metadata)
  if (metadata.length > 1) metadata.sort(([a], [b]) => compareText(a, b))
  return toBinary(
    PinSchema,
    create(PinSchema, {
      Cid: pin.cid.bytes,
      Type: pinTypes.indexOf(pin.type) as Pin_PinType,
      Allocations: pin.allocations.map(peerIdToBytes),
      MaxDepth: pin.maxDepth,
      Reference: pin.reference?.bytes ?? noBytes,
      Options: {
        ReplicationFactorMin: pin.replicationFactorMin,
        ReplicationFactorMax: pin.replicationFactorMax,
        Name: pin.name,
        ShardSize: BigInt(pin.shardSize),
        PinUpdate: pin.pinUpdate?.bytes ?? noBytes,
        ExpireAt: seconds(pin.expireAt),
        Origins: pin.origins.map((origin) => origin.bytes),
        SortedMetadata: metadata.map(([Key, Value]) => create(MetadataSchema, { Key, Value }))
      },
      Timestamp: seconds(pin.timestamp)
    })
  )
}

export interface DecodePinOptions {
  /**
   * The CID from the pin's key in the pinset. If given, it replaces the CID inside the encoded pin, so that the pin can
   * be decoded even if its own CID is invalid or absent.
   */
  readonly cid?: CID | undefined
}

/** Decodes a pin. Throws DecodeError. */
export function decodePin (bytes: Uint8Array, options: DecodePinOptions = {}): Pin {
  if (bytes.length > maxPinBytes) throw new DecodeError(`pin is too large (${bytes.length} bytes)`)
  const message = decoding('failed to decode pin', () => fromBinary(PinSchema, bytes, { readUnknownFields: false }))
  const pinOptions = message.Options ?? create(PinOptionsSchema)
  for (const list of [message.Allocations, pinOptions.Origins, pinOptions.SortedMetadata]) {
    if (list.length > maxEntries) throw new DecodeError(`pin has a list with too many entries (${list.length})`)
  }
  return {
    replicationFactorMin: pinOptions.ReplicationFactorMin,
    replicationFactorMax: pinOptions.ReplicationFactorMax,
    name: pinOptions.Name,
    mode: modeOf(message.MaxDepth),
    shardSize: safeNumber(pinOptions.ShardSize, Number.MAX_SAFE_INTEGER, 'shard size'),
    userAllocations: nilList,
    expireAt: milliseconds(pinOptions.ExpireAt, 'expiry'),
    metadata: metadataOf(pinOptions),
    pinUpdate: cidOrUnset(pinOptions.PinUpdate),
    origins: pinOptions.Origins.map(multiaddrFromBytes),
    cid: options.cid ?? cidOf(message.Cid),
    type: pinTypes[message.Type] ?? 'bad-type',
    allocations: allocationsFromBytes(message.Allocations),
    maxDepth: message.MaxDepth,
    reference: cidOrUnset(message.Reference),
    timestamp: milliseconds(message.Timestamp, 'timestamp')
  }
}

/** Decodes a CID from a copy of the bytes, so that it does not keep the whole message in memory. */
function cidOf (bytes: Uint8Array): CID {
  return decoding('pin has an invalid CID', () => cidOfBytes(bytes.slice()))
}

function cidOrUnset (bytes: Uint8Array): CID | undefined {
  if (bytes.length === 0) return undefined
  try {
    return cidOfBytes(bytes.slice())
  } catch {
    return undefined
  }
}

function safeNumber (value: bigint, max: number, what: string): number {
  if (value > BigInt(max)) throw new DecodeError(`pin ${what} is out of range`)
  return Number(value)
}

const milliseconds = (value: bigint, what: string): number | undefined =>
  value === 0n ? undefined : safeNumber(value, maxSeconds, what) * 1000

/**
 * Merges the two metadata fields of a protobuf pin. Entries in `SortedMetadata` override entries in the deprecated
 * `Metadata` map.
 */
function metadataOf (options: PinOptionsMessage): Readonly<Record<string, string>> {
  const entries: Array<[string, string]> = Object.entries(options.Metadata)
  for (const { Key, Value } of options.SortedMetadata) entries.push([Key, Value])
  return entries.length === 0 ? nilMap : Object.fromEntries(entries)
}
