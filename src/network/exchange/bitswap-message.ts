/** Bitswap message types and their wire encoding (bitswap.proto). */
import type { BinaryReader } from '@bufbuild/protobuf/wire'
import type { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { cidOfBytes } from '../../base/encoding/cid-bytes.ts'
import { decoding } from '../../base/encoding/decoding.ts'
import { MessageWriter, noBytes, readCheckedMessage, readEmbedded } from '../../base/encoding/protobuf.ts'
import { DecodeError } from '../../base/errors.ts'
import { digestOf, hashOf } from '../../model/blocks/hashes.ts'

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
/** Maximum number of blocks and block presences in a received message. */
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

const wantType = { block: 0, have: 1, cancel: 0 } as const
const presenceType = { have: 0, dontHave: 1 } as const

/** Encodes a message for a protocol version. Presences and `HAVE` wants need 1.2.0, and block prefixes need 1.1.0. */
export function encodeMessage (
  message: BitswapMessage,
  protocol: BitswapProtocol = bitswapProtocols[0]
): Uint8Array<ArrayBuffer> {
  const current = protocol === '/ipfs/bitswap/1.2.0'
  const prefixed = current || protocol === '/ipfs/bitswap/1.1.0'
  const writer = new MessageWriter()
  const writeWant = ({ cid, want, sendDontHave = false, priority = defaultPriority }: WantEntry): void => {
    writer.bytes(1, cid.bytes).int32(2, want === 'cancel' ? 0 : priority).bool(3, want === 'cancel')
    if (current) writer.int32(4, wantType[want]).bool(5, sendDontHave)
  }
  writer.messages(1, [message], ({ wants, full }) => writer.messages(1, wants, writeWant).bool(2, full))
  if (prefixed) writer.messages(3, message.blocks, ({ prefix, data }) => writer.bytes(1, prefix).bytes(2, data))
  else writer.repeatedBytes(2, message.blocks.map(({ data }) => data))
  if (current) {
    writer.messages(4, message.haves, (cid) => writer.bytes(1, cid.bytes).int32(2, presenceType.have))
    writer.messages(4, message.dontHaves, (cid) => writer.bytes(1, cid.bytes).int32(2, presenceType.dontHave))
  }
  return writer.finish()
}

/** Decodes a message. Throws DecodeError if it is malformed or exceeds a limit. */
export function decodeMessage (bytes: Uint8Array): BitswapMessage {
  const [bare, prefixed, haves, dontHaves]: [BlockEntry[], BlockEntry[], CID[], CID[]] = [[], [], [], []]
  let wantlist = { wants: emptyMessage.wants, full: false }
  let [wantlists, entries] = [0, 0]
  decoding('bitswap message: invalid protobuf', () =>
    readCheckedMessage(bytes, (field, reader) => {
      if (field > 4) return
      if (field === 1 ? ++wantlists > 1 : ++entries > maxBlocks) throw tooManyEntries()
      if (field === 1) wantlist = readWantlist(reader)
      else if (field === 2) bare.push({ prefix: prefixV0, data: reader.bytes() })
      else if (field === 3) prefixed.push(readBlock(reader))
      else {
        const { cid, type } = readPresence(reader)
        if (type === presenceType.have) haves.push(decodeCid(cid))
        else if (type === presenceType.dontHave) dontHaves.push(decodeCid(cid))
      }
    }))
  return { ...wantlist, blocks: [...bare, ...prefixed], haves, dontHaves }
}

const tooManyEntries = (): DecodeError => new DecodeError('bitswap message: too many entries')

function readWantlist (reader: BinaryReader): Pick<BitswapMessage, 'wants' | 'full'> {
  const wantlist = { wants: [] as WantEntry[], full: false }
  let entries = 0
  readEmbedded(reader, (field) => {
    if (field === 2) wantlist.full = reader.bool()
    if (field !== 1) return
    if (++entries > maxEntries) throw tooManyEntries()
    if (entries <= maxWants) wantlist.wants.push(readWant(reader))
  })
  return wantlist
}

function readWant (reader: BinaryReader): WantEntry {
  const entry = { cid: noBytes, priority: 0, cancel: false, type: 0, sendDontHave: false }
  readEmbedded(reader, (field) => {
    if (field === 1) entry.cid = reader.bytes()
    else if (field === 2) entry.priority = reader.int32()
    else if (field === 3) entry.cancel = reader.bool()
    else if (field === 4) entry.type = reader.int32()
    else if (field === 5) entry.sendDontHave = reader.bool()
  })
  const { cid, priority, cancel, type, sendDontHave } = entry
  const want = cancel ? 'cancel' : type === wantType.have ? 'have' : 'block'
  return { cid: decodeCid(cid), want, sendDontHave, priority }
}

function readBlock (reader: BinaryReader): BlockEntry {
  const block = { prefix: noBytes, data: noBytes }
  readEmbedded(reader, (field) => {
    if (field === 1) block.prefix = reader.bytes()
    else if (field === 2) block.data = reader.bytes()
  })
  return block
}

function readPresence (reader: BinaryReader): { readonly cid: Uint8Array, readonly type: number } {
  const presence = { cid: noBytes, type: 0 }
  readEmbedded(reader, (field) => {
    if (field === 1) presence.cid = reader.bytes()
    else if (field === 2) presence.type = reader.int32()
  })
  return presence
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
