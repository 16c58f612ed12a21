/**
 * Encodes and decodes Merkle-CRDT blocks. Each block holds one delta, and links to the DAG heads at the time it was
 * written.
 */
import * as dagPb from '@ipld/dag-pb'
import { sha256 } from '@noble/hashes/sha2.js'
import { equals } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { errorText } from '../../base/component.ts'
import { compareBytes } from '../../base/encoding/bytes.ts'
import { decoding } from '../../base/encoding/decoding.ts'
import { MessageWriter, noBytes, readCheckedMessage, readEmbedded, readString } from '../../base/encoding/protobuf.ts'
import { DecodeError } from '../../base/errors.ts'
import { maxBlockBytes, maxDeltaEntries, maxLinks, maxPriority } from './limits.ts'
import { cleanId, cleanKey, multihashKey } from './names.ts'

/**
 * A key and value that a delta adds to the set. An element has no ID field, because it is identified by the block that
 * contains it.
 */
export interface Element {
  readonly key: string
  readonly value: Uint8Array
}

/** Records the removal of a key. It removes only the element that the block with ID `id` added for that key. */
export interface Tombstone {
  readonly key: string
  readonly id: string
}

/** The changes in one block. Its tombstones (removals) are applied before its elements (additions). */
export interface Delta {
  readonly elements: readonly Element[]
  readonly tombstones: readonly Tombstone[]
  /** Height of the block in the DAG, starting at 1 for a block without links. */
  readonly priority: number
}

export interface DeltaBlock {
  readonly cid: CID
  /** The block's ID, which also identifies the elements that it adds: `/` followed by its multihash in base32. */
  readonly id: string
  readonly links: readonly CID[]
  readonly delta: Delta
  readonly bytes: Uint8Array
}

const sha256Code = 0x12

/** Encodes a delta as protobuf (`Delta` in crdt.proto). */
export function encodeDelta ({ elements, tombstones, priority }: Delta): Uint8Array {
  const writer = new MessageWriter()
  return writer
    .messages(1, elements, ({ key, value }) => writer.string(1, key).bytes(3, value))
    .messages(2, tombstones, ({ key, id }) => writer.string(1, key).string(2, id))
    .uint64(3, priority)
    .finish()
}

/** Builds a block with this delta on top of these heads. */
export function encodeBlock (delta: Delta, heads: readonly CID[]): DeltaBlock {
  const links = heads.toSorted((one, other) => compareBytes(one.bytes, other.bytes))
  const bytes = dagPb.encode({ Data: encodeDelta(delta), Links: links.map((Hash) => ({ Hash, Name: '', Tsize: 0 })) })
  const cid = CID.createV1(dagPb.code, createDigest(sha256Code, sha256(bytes)))
  return { cid, id: multihashKey(cid), links, delta, bytes }
}

/**
 * Decodes a block and verifies it against `cid`. Throws DecodeError if it does not match, is malformed or exceeds a
 * limit.
 */
export function decodeBlock (cid: CID, bytes: Uint8Array): DeltaBlock {
  if (bytes.length > maxBlockBytes) throw new DecodeError(`block ${cid} is too large: ${bytes.length} bytes`)
  if (cid.code !== dagPb.code || cid.multihash.code !== sha256Code) {
    throw new DecodeError(`block ${cid} is not dag-pb with sha2-256`)
  }
  if (!equals(cid.multihash.digest, sha256(bytes))) throw new DecodeError(`block ${cid} does not match its hash`)
  return readVerified(cid, bytes)
}

/** Decodes a block and computes its CID. Throws DecodeError if it is malformed or exceeds a limit. */
export function readBlock (bytes: Uint8Array): DeltaBlock {
  if (bytes.length > maxBlockBytes) throw new DecodeError(`block is too large: ${bytes.length} bytes`)
  return readVerified(CID.createV1(dagPb.code, createDigest(sha256Code, sha256(bytes))), bytes)
}

function readVerified (cid: CID, bytes: Uint8Array): DeltaBlock {
  try {
    const node = dagPb.decode(bytes)
    if (node.Links.length > maxLinks) throw new DecodeError(`too many links: ${node.Links.length}`)
    // Copy each link's bytes, so that a retained CID does not keep the whole block in memory.
    const links = node.Links.map((link) => CID.decode(link.Hash.bytes.slice()))
    return { cid, id: multihashKey(cid), links, delta: decodeDelta(node.Data ?? noBytes), bytes }
  } catch (error) {
    throw new DecodeError(`block ${cid}: ${errorText(error)}`, { cause: error })
  }
}

/** Returns the priority of an encoded block, or undefined if the bytes are not a valid block. */
export function blockPriority (bytes: Uint8Array): number | undefined {
  try {
    return Number(parse(dagPb.decode(bytes).Data ?? noBytes).priority)
  } catch {
    return undefined
  }
}

/** Decodes a delta. Drops entries with an empty key or an invalid block ID, because they could never affect the set. */
export function decodeDelta (bytes: Uint8Array): Delta {
  const message = parse(bytes)
  if (message.priority > BigInt(maxPriority)) throw new DecodeError('delta priority is out of range')
  const elements: Element[] = []
  for (const element of message.elements) {
    const key = cleanKey(element.key)
    if (key !== undefined) elements.push({ key, value: element.value.slice() })
  }
  const tombstones: Tombstone[] = []
  for (const tombstone of message.tombstones) {
    const [key, id] = [cleanKey(tombstone.key), cleanId(tombstone.id)]
    if (key !== undefined && id !== undefined) tombstones.push({ key, id })
  }
  return { elements, tombstones, priority: Number(message.priority) }
}

type Entry = Element & Tombstone

function parse (bytes: Uint8Array): { elements: Entry[], tombstones: Entry[], priority: bigint } {
  const [elements, tombstones]: [Entry[], Entry[]] = [[], []]
  let priority = 0n
  decoding('invalid delta', () =>
    readCheckedMessage(bytes, (field, reader) => {
      if (field === 3) priority = BigInt(reader.uint64())
      if (field > 2) return
      if (elements.length + tombstones.length === maxDeltaEntries) throw new DecodeError('delta has too many entries')
      const entry = { key: '', id: '', value: noBytes }
      readEmbedded(reader, (inner) => {
        if (inner === 1) entry.key = readString(reader)
        else if (inner === 2) entry.id = readString(reader)
        else if (inner === 3) entry.value = reader.bytes()
      })
      const entries = field === 1 ? elements : tombstones
      entries.push(entry)
    }))
  return { elements, tombstones, priority }
}
