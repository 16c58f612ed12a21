/** Bitswap message types and their wire encoding. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import type { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { cidOfBytes } from '../encoding/cid-bytes.ts'
import { decoding } from '../encoding/decoding.ts'
import { countFields } from '../encoding/protobuf-fields.ts'
import { DecodeError } from '../errors.ts'
import { digestOf, hashOf } from '../ipfs/hashes.ts'
import type { Message } from './bitswap_pb.ts'
import {
  Message_BlockPresenceSchema,
  Message_BlockPresenceType,
  Message_BlockSchema,
  Message_Wantlist_EntrySchema,
  Message_Wantlist_WantType,
  Message_WantlistSchema,
  MessageSchema
} from './bitswap_pb.ts'

/** Protocol versions in order of preference. */
export const bitswapProtocols = [
  '/ipfs/bitswap/1.2.0',
  '/ipfs/bitswap/1.1.0',
  '/ipfs/bitswap/1.0.0',
  '/ipfs/bitswap'
] as const
export type BitswapProtocol = typeof bitswapProtocols[number]

/** Maximum size of a sent or received message, in bytes. */
export const maxMessageSize = 4_194_304
/** Maximum number of wants that are sent in, or accepted from, one message. */
export const maxWants = 1024
const maxPresences = 16_384
const maxBlocks = 16_384
/** Maximum number of entries in a received wantlist. Entries beyond `maxWants` are ignored and must be resent. */
const maxEntries = 16_384
/** Maximum size of a received CID, in bytes. */
const maxCidBytes = 168

export interface WantEntry {
  readonly cid: CID
  /** `block` requests the block, `have` only asks whether the peer has it, and `cancel` withdraws an earlier want. */
  readonly want: 'block' | 'have' | 'cancel'
  readonly sendDontHave?: boolean | undefined
  readonly priority?: number | undefined
}

export interface BlockEntry {
  /** The CID without its digest: version, codec, hash function, digest length. */
  readonly prefix: Uint8Array
  readonly data: Uint8Array
}

export interface BitswapMessage {
  readonly wants: readonly WantEntry[]
  /** Whether `wants` is the sender's complete wantlist and replaces all its earlier wants. */
  readonly full: boolean
  readonly blocks: readonly BlockEntry[]
  readonly haves: readonly CID[]
  readonly dontHaves: readonly CID[]
}

export const emptyMessage: BitswapMessage = { wants: [], full: false, blocks: [], haves: [], dontHaves: [] }

/** The highest priority, which the Go implementation uses for its wants. */
const defaultPriority = 0x7fffffff

const wantType = {
  block: Message_Wantlist_WantType.BLOCK,
  have: Message_Wantlist_WantType.HAVE,
  cancel: Message_Wantlist_WantType.BLOCK
} as const

/** Encodes a message for a protocol version. Presences and `HAVE` wants need 1.2.0, and block prefixes need 1.1.0. */
export function encodeMessage (
  message: BitswapMessage,
  protocol: BitswapProtocol = bitswapProtocols[0]
): Uint8Array<ArrayBuffer> {
  const current = protocol === '/ipfs/bitswap/1.2.0'
  const prefixed = current || protocol === '/ipfs/bitswap/1.1.0'
  const presence = (type: Message_BlockPresenceType) => (cid: CID) =>
    create(Message_BlockPresenceSchema, { cid: cid.bytes, type })
  return toBinary(
    MessageSchema,
    create(MessageSchema, {
      wantlist: create(Message_WantlistSchema, {
        full: message.full,
        entries: message.wants.map(({ cid, want, sendDontHave = false, priority = defaultPriority }) =>
          create(Message_Wantlist_EntrySchema, {
            block: cid.bytes,
            cancel: want === 'cancel',
            priority: want === 'cancel' ? 0 : priority,
            ...current ? { wantType: wantType[want], sendDontHave } : {}
          })
        )
      }),
      ...prefixed
        ? { payload: message.blocks.map(({ prefix, data }) => create(Message_BlockSchema, { prefix, data })) }
        : { blocks: message.blocks.map(({ data }) => data) },
      ...current
        ? {
          blockPresences: [
            ...message.haves.map(presence(Message_BlockPresenceType.HAVE)),
            ...message.dontHaves.map(presence(Message_BlockPresenceType.DONT_HAVE))
          ]
        }
        : {}
    })
  ) as Uint8Array<ArrayBuffer>
}

/** Decodes a message. Throws DecodeError if it is malformed or exceeds a limit. */
export function decodeMessage (bytes: Uint8Array): BitswapMessage {
  checkCounts(bytes)
  const { wantlist, blocks, payload, blockPresences } = parse(bytes)
  if (blockPresences.length > maxPresences || payload.length + blocks.length > maxBlocks) {
    throw new DecodeError('bitswap message: too many entries')
  }
  return {
    full: wantlist?.full ?? false,
    wants: (wantlist?.entries ?? []).slice(0, maxWants).map(({ block, cancel, wantType, sendDontHave, priority }) => ({
      cid: decodeCid(block),
      want: cancel ? 'cancel' : wantType === Message_Wantlist_WantType.HAVE ? 'have' : 'block',
      sendDontHave,
      priority
    })),
    blocks: [
      ...blocks.map((data) => ({ prefix: prefixV0, data })),
      ...payload.map(({ prefix, data }) => ({ prefix, data }))
    ],
    haves: blockPresences.filter(({ type }) => type === Message_BlockPresenceType.HAVE).map(({ cid }) =>
      decodeCid(cid)
    ),
    dontHaves: blockPresences.filter(({ type }) => type === Message_BlockPresenceType.DONT_HAVE).map(({ cid }) =>
      decodeCid(cid)
    )
  }
}

/**
 * Enforces the limits on the number of entries in a message. This must happen before decoding, because the decoder
 * allocates an object for every entry, even one of only two bytes.
 */
function checkCounts (bytes: Uint8Array): void {
  const few = countFields(bytes, [1], 1) <= 1 && countFields(bytes, [2, 3, 4], maxBlocks) <= maxBlocks
  if (!few || countWants(bytes) > maxEntries) throw new DecodeError('bitswap message: too many entries')
}

function countWants (bytes: Uint8Array): number {
  const reader = new BinaryReader(bytes)
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag()
    if (field === 1 && wireType === WireType.LengthDelimited) return countFields(reader.bytes(), [1], maxEntries)
    reader.skip(wireType, field)
  }
  return 0
}

function parse (bytes: Uint8Array): Message {
  return decoding(
    'bitswap message: invalid protobuf',
    () => fromBinary(MessageSchema, bytes, { readUnknownFields: false })
  )
}

function decodeCid (bytes: Uint8Array): CID {
  if (bytes.byteLength > maxCidBytes) throw new DecodeError('bitswap message: CID is too long')
  try {
    // Copy the bytes so that a stored CID does not retain the whole message.
    return cidOfBytes(bytes.slice())
  } catch (error) {
    throw new DecodeError('bitswap message: invalid CID', { cause: error })
  }
}

const prefixV0 = Uint8Array.of(0, 0x70, 0x12, 0x20)

/** Returns the CID prefix that is sent with a block. For a CIDv0, the prefix includes the implied version and codec. */
export const prefixOf = (cid: CID): Uint8Array =>
  cid.version === 0 ? prefixV0 : cid.bytes.subarray(0, cid.bytes.byteLength - cid.multihash.digest.byteLength)

/**
 * Returns the block's multihash, using the hash function in its prefix, or undefined if that function is unsupported.
 */
export async function hashBlock ({ prefix, data }: BlockEntry): Promise<Uint8Array | undefined> {
  const parts = varints(prefix)
  const [, , code = 0, length] = parts
  const hash = hashOf(code)
  if (hash === undefined || length === undefined || parts.length !== 4) return undefined
  const digest = await digestOf(hash, data, length)
  return digest === undefined ? undefined : createDigest(code, digest).bytes
}

/** Decodes a sequence of unsigned varints. Returns an empty array if one is truncated or too long. */
function varints (bytes: Uint8Array): readonly number[] {
  const numbers: number[] = []
  let value = 0
  let factor = 1
  for (const byte of bytes) {
    value += (byte & 0x7f) * factor
    factor *= 128
    if (factor > 2 ** 42) return []
    if (byte < 0x80) {
      numbers.push(value)
      value = 0
      factor = 1
    }
  }
  return factor === 1 ? numbers : []
}
