/** The protobuf encoding of a pin in the pinset (pin.proto), byte-for-byte identical to the Go implementation's. */
import type { BinaryReader } from '@bufbuild/protobuf/wire'
import type { CID } from 'multiformats/cid'
import { cidOfBytes } from '../../base/encoding/cid-bytes.ts'
import { decoding } from '../../base/encoding/decoding.ts'
import { nilList, nilMap } from '../../base/encoding/go/nil.ts'
import { maxTime } from '../../base/encoding/go/time.ts'
import { allocationsFromBytes, multiaddrFromBytes, peerIdToBytes } from '../../base/encoding/peer-ids.ts'
import { MessageWriter, noBytes, readEmbedded, readMessage, readString } from '../../base/encoding/protobuf.ts'
import { DecodeError } from '../../base/errors.ts'
import { withExternalEntry, withoutExternalEntry } from './external.ts'
import { modeOf, type Pin, pinTypes } from './pin.ts'

const maxPinBytes = 2 * 1024 * 1024
const maxEntries = 65_536
/** The last second of the year 9999, in Unix seconds. Later times cannot be written in RFC 3339. */
const maxSeconds = Math.floor(maxTime / 1000)

const textEncoder = new TextEncoder()
const seconds = (ms: number | undefined): number => ms === undefined || ms < 0 ? 0 : Math.floor(ms / 1000)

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
  const metadata = Object.entries(withExternalEntry(pin).metadata)
  if (metadata.length > 1) metadata.sort(([a], [b]) => compareText(a, b))
  const writer = new MessageWriter()
  return writer
    .bytes(1, pin.cid.bytes)
    .int32(2, pinTypes.indexOf(pin.type))
    .repeatedBytes(3, pin.allocations.map(peerIdToBytes))
    .sint32(4, pin.maxDepth)
    .bytes(5, pin.reference?.bytes)
    .messages(6, [pin], (options) =>
      writer
        .sint32(1, options.replicationFactorMin)
        .sint32(2, options.replicationFactorMax)
        .string(3, options.name)
        .uint64(4, options.shardSize)
        .bytes(7, options.pinUpdate?.bytes)
        .uint64(8, seconds(options.expireAt))
        .repeatedBytes(9, options.origins.map((origin) => origin.bytes))
        .messages(10, metadata, ([key, value]) => writer.string(1, key).string(2, value)))
    .uint64(7, seconds(pin.timestamp))
    .finish()
}

/** The fields of `Pin` and `PinOptions`, with their default values. */
class PinMessage {
  cid = noBytes
  type = 0
  allocations: Uint8Array[] = []
  maxDepth = 0
  reference = noBytes
  timestamp = 0n
  min = 0
  max = 0
  name = ''
  shardSize = 0n
  deprecatedMetadata: Array<[string, string]> = []
  pinUpdate = noBytes
  expireAt = 0n
  origins: Uint8Array[] = []
  metadata: Array<[string, string]> = []

  read (field: number, reader: BinaryReader): void {
    if (field === 1) this.cid = reader.bytes()
    else if (field === 2) this.type = reader.int32()
    else if (field === 3) append(this.allocations, reader.bytes())
    else if (field === 4) this.maxDepth = reader.sint32()
    else if (field === 5) this.reference = reader.bytes()
    else if (field === 6) readEmbedded(reader, (option) => this.#readOption(option, reader))
    else if (field === 7) this.timestamp = BigInt(reader.uint64())
  }

  #readOption (field: number, reader: BinaryReader): void {
    if (field === 1) this.min = reader.sint32()
    else if (field === 2) this.max = reader.sint32()
    else if (field === 3) this.name = readString(reader)
    else if (field === 4) this.shardSize = BigInt(reader.uint64())
    else if (field === 6) this.deprecatedMetadata.push(readEntry(reader))
    else if (field === 7) this.pinUpdate = reader.bytes()
    else if (field === 8) this.expireAt = BigInt(reader.uint64())
    else if (field === 9) append(this.origins, reader.bytes())
    else if (field === 10) append(this.metadata, readEntry(reader))
  }
}

function append<T> (list: T[], entry: T): void {
  if (list.push(entry) > maxEntries) throw new DecodeError(`pin has a list with too many entries (over ${maxEntries})`)
}

function readEntry (reader: BinaryReader): [key: string, value: string] {
  const entry: [string, string] = ['', '']
  readEmbedded(reader, (field) => {
    if (field <= 2) entry[field - 1] = readString(reader)
  })
  return entry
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
  const message = new PinMessage()
  decoding('failed to decode pin', () => readMessage(bytes, (field, reader) => message.read(field, reader)))
  // Entries in `SortedMetadata` override entries in the deprecated `Metadata` map.
  const metadata = [...message.deprecatedMetadata, ...message.metadata]
  return withoutExternalEntry({
    replicationFactorMin: message.min,
    replicationFactorMax: message.max,
    name: message.name,
    mode: modeOf(message.maxDepth),
    shardSize: safeNumber(message.shardSize, Number.MAX_SAFE_INTEGER, 'shard size'),
    userAllocations: nilList,
    expireAt: milliseconds(message.expireAt, 'expiry'),
    metadata: metadata.length === 0 ? nilMap : Object.fromEntries(metadata),
    pinUpdate: cidOrUnset(message.pinUpdate),
    origins: message.origins.map(multiaddrFromBytes),
    cid: options.cid ?? cidOf(message.cid),
    type: pinTypes[message.type] ?? 'bad-type',
    allocations: allocationsFromBytes(message.allocations),
    maxDepth: message.maxDepth,
    reference: cidOrUnset(message.reference),
    timestamp: milliseconds(message.timestamp, 'timestamp')
  })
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
