/** Reads a CARv1 stream one block at a time, with size limits. */
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { concat } from '../../base/encoding/bytes.ts'
import { DecodeError } from '../../base/errors.ts'
import { maxBlockSize } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'

const maxHeader = 64 * 1024
const maxCid = 512
/** Maximum size of a varint in bytes, enough for any allowed length. */
const maxVarint = 5

/** Reads exact byte counts from a stream of chunks. */
class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>
  #rest: Uint8Array = new Uint8Array()

  constructor (source: AsyncIterable<Uint8Array>) {
    this.#chunks = source[Symbol.asyncIterator]()
  }

  /** Reads the next chunk. Returns false at the end of the stream. */
  async #more (): Promise<boolean> {
    const next = await this.#chunks.next()
    if (next.done === true) return false
    this.#rest = next.value
    return true
  }

  /** Returns a copy, because the caller's buffer could change after a block has been verified. */
  async take (length: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = []
    for (let missing = length; missing > 0;) {
      if (this.#rest.length === 0 && !await this.#more()) throw new DecodeError('CAR: unexpected end of data')
      const part = this.#rest.subarray(0, missing)
      this.#rest = this.#rest.subarray(part.length)
      missing -= part.length
      parts.push(part)
    }
    const bytes = concat(parts)
    return parts.length === 1 ? new Uint8Array(bytes) : bytes
  }

  /** Reads a varint. Returns undefined if the stream ends before its first byte. */
  async varint (): Promise<number | undefined> {
    while (this.#rest.length === 0) if (!await this.#more()) return undefined
    let value = 0
    for (let index = 0; index < maxVarint; index++) {
      const [byte = 0] = await this.take(1)
      value += (byte & 0x7f) * 2 ** (7 * index)
      if (byte < 0x80) return value
    }
    throw new DecodeError('CAR: invalid section length')
  }

  /**
   * Skips the trailing zeros that some programs add to a CAR as padding. Throws if there is any other trailing data,
   * because it would be silently lost.
   */
  async skipPadding (): Promise<void> {
    do {
      if (this.#rest.some((byte) => byte !== 0)) throw new DecodeError('CAR: unexpected data after an empty section')
    } while (await this.#more())
  }

  async close (): Promise<void> {
    await this.#chunks.return?.()
  }
}

function decodeRoots (header: Uint8Array): readonly CID[] {
  let value: unknown
  try {
    value = dagCbor.decode(header)
  } catch (error) {
    throw new DecodeError('CAR: invalid header', { cause: error })
  }
  const { version, roots } = typeof value === 'object' && value !== null
    ? value as { readonly version?: unknown, readonly roots?: unknown }
    : {}
  if (version !== 1) throw new DecodeError(`CAR: version ${String(version)} is not supported, only 1`)
  if (!Array.isArray(roots)) throw new DecodeError('CAR: no roots')
  return roots.map((root: unknown) => {
    const cid = CID.asCID(root)
    if (cid === null) throw new DecodeError('CAR: a root is not a CID')
    return cid
  })
}

const tooLarge = (length: number): DecodeError =>
  new DecodeError(`CAR: a section of ${length} bytes exceeds the block size limit of ${maxBlockSize} bytes`)

function decodeBlock (section: Uint8Array): Block {
  try {
    const [cid, bytes] = CID.decodeFirst(section)
    if (cid.bytes.length > maxCid) throw new Error(`CID exceeds ${maxCid} bytes`)
    return { cid, bytes }
  } catch (error) {
    throw new DecodeError('CAR: a section does not begin with a CID', { cause: error })
  }
}

export interface CarContent {
  readonly roots: readonly CID[]
  /** The blocks in file order, not verified against their CIDs. */
  readonly blocks: AsyncIterable<Block>
}

/** Reads the header of a CAR. Invalid input throws DecodeError, either here or while the blocks are iterated. */
export async function readCar (source: AsyncIterable<Uint8Array>): Promise<CarContent> {
  const reader = new ByteReader(source)
  const length = await reader.varint()
  if (length === undefined || length === 0 || length > maxHeader) {
    throw new DecodeError('CAR: missing or oversized header')
  }
  const roots = decodeRoots(await reader.take(length))
  return { roots, blocks: sections(reader) }
}

async function* sections (reader: ByteReader): AsyncGenerator<Block> {
  try {
    for (let length = await reader.varint(); length !== undefined; length = await reader.varint()) {
      if (length === 0) return await reader.skipPadding()
      if (length > maxBlockSize + maxCid) throw tooLarge(length)
      const block = decodeBlock(await reader.take(length))
      if (block.bytes.length > maxBlockSize) throw tooLarge(length)
      yield block
    }
  } finally {
    await reader.close()
  }
}
