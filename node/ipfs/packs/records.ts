/** The format of a pack, which is a CARv1 file, and a scanner that finds its intact records despite damage. */
import { varint } from 'multiformats'
import { CID } from 'multiformats/cid'
import { carHeader } from '../../../src/content/ipfs/dag/car-writer.ts'
import { matchesCid, maxBlockSize } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { hashOf, hasLength } from '../../../src/model/blocks/hashes.ts'
import { type OpenFile, readRange } from '../disks/file-system.ts'

export const packHeader = carHeader([CID.parse('bafkqaaa')])

/** Returns the ID of the pack with this file name, or undefined for any other file. */
export const packIdOf = (name: string): string | undefined => /^([0-9a-f]{16})\.car$/.exec(name)?.[1]

/** A block in a pack. `offset` and `length` include the length prefix and the CID. */
export interface PackRecord extends Block {
  readonly offset: number
  readonly length: number
}

/** An upper bound for the bytes that precede the block in a record. */
export const maxPrefixLength = 160
/** The number of bytes that a scan reads at a time. */
export const readSize = 4 << 20
export const pageSize = 4096

function isKnownHash (code: number, length: number): boolean {
  const hash = hashOf(code)
  return hash !== undefined && hasLength(hash, length)
}

/**
 * Returns true if a block can be stored in a pack. A scan would not accept one that is too large, or whose hash
 * function is unknown.
 */
export const fitsInRecord = ({ cid: { multihash }, bytes }: Block): boolean =>
  bytes.length <= maxBlockSize && isKnownHash(multihash.code, multihash.size)

export function recordLength ({ cid, bytes }: Block): number {
  const rest = cid.bytes.length + bytes.length
  return varint.encodingLength(rest) + rest
}

/**
 * Encodes blocks as consecutive records, and returns the buffers to write. Small blocks are copied into a shared
 * buffer, because each additional buffer makes the write more expensive. Large blocks are not copied.
 */
export function encodeRecords (blocks: readonly Block[]): readonly Uint8Array[] {
  const isLarge = ({ bytes }: Block): boolean => bytes.length > pageSize
  const size = blocks.reduce((sum, block) => sum + recordLength(block) - (isLarge(block) ? block.bytes.length : 0), 0)
  const buffer = Buffer.allocUnsafe(size)
  const parts: Uint8Array[] = []
  let [start, at] = [0, 0]
  for (const block of blocks) {
    const { cid, bytes } = block
    varint.encodeTo(cid.bytes.length + bytes.length, buffer, at)
    at += recordLength(block) - bytes.length
    buffer.set(cid.bytes, at - cid.bytes.length)
    if (isLarge(block)) {
      parts.push(buffer.subarray(start, at), bytes)
      start = at
    } else {
      buffer.set(bytes, at)
      at += bytes.length
    }
  }
  return start < size ? [...parts, buffer.subarray(start)] : parts
}

/** The positions within a record at which its CID and its block start, and its total length. */
interface Layout {
  readonly cid: number
  readonly block: number
  readonly length: number
}

/**
 * Parses the length prefix and the CID of the record at `start`. Returns undefined if they are invalid. It does not
 * throw, because a scan calls it for every damaged byte.
 */
export function parseLayout (bytes: Uint8Array, start: number): Layout | undefined {
  let at = start
  /** Reads a varint. Returns NaN if it is incomplete, or is not in its shortest encoding. */
  const nextVarint = (): number => {
    for (let index = 0, value = 0; index < 8; index++) {
      const byte = bytes[at++]
      if (byte === undefined || (byte === 0 && index > 0)) break
      value += (byte & 0x7f) * 128 ** index
      if (byte < 0x80) return value
    }
    return NaN
  }
  const rest = nextVarint()
  const cid = at - start
  const isVersion0 = bytes[at] === 0x12 && bytes[at + 1] === 32
  if (!isVersion0 && (bytes[at++] !== 1 || !Number.isSafeInteger(nextVarint()))) return undefined
  const [hash, digestLength] = [nextVarint(), nextVarint()]
  const [block, length] = [at - start + digestLength, cid + rest]
  const isValid = isKnownHash(hash, digestLength) && length >= block && length - block <= maxBlockSize
  return isValid ? { cid, block, length } : undefined
}

export interface ScanOptions {
  /** The offset of the record at which the scan starts. @default the first record */
  readonly from?: number | undefined
  /** The lengths of the records to skip, by offset. @default none */
  readonly marks?: ReadonlyMap<number, number> | undefined
  readonly signal?: AbortSignal | undefined
}

export class RecordScanner {
  /** True once the scan has met bytes that belong to no intact or skipped record. */
  isDamaged = false
  /** A checksum of the damaged bytes, which shows whether two scans have read identical bytes. */
  checksum = 0
  /** The error of the first range that could not be read. The scan continues after such a range. */
  readError: unknown
  readonly #file: OpenFile
  readonly #size: number
  #window: Uint8Array = new Uint8Array()
  #windowStart = 0

  constructor (file: OpenFile, size: number) {
    this.#file = file
    this.#size = size
  }

  /** Yields the records whose blocks match their CIDs. Their bytes are views into buffers of several megabytes. */
  async *records ({ from = 0, marks, signal }: ScanOptions = {}): AsyncGenerator<PackRecord> {
    /**
     * The offset of the latest record, if the scan has already passed damaged bytes. Such a record may be a false
     * match: a block can itself contain a pack, and a record of that inner pack may overlap the next real record. So if
     * no valid record follows, the scan goes back and resumes one byte after this offset.
     */
    let doubtful: number | undefined
    for (let offset = Math.max(from, packHeader.length); offset < this.#size;) {
      signal?.throwIfAborted()
      let length = marks?.get(offset)
      if (length === undefined) {
        if (!this.#covers(offset, maxPrefixLength)) await this.#load(offset, readSize)
        const layout = parseLayout(this.#window, offset - this.#windowStart)
        const record = layout && await this.#verified(offset, layout)
        if (record === undefined) {
          this.isDamaged = true
          this.checksum = (Math.imul(this.checksum, 31) + (this.#window[offset - this.#windowStart] ?? 0) + 1) | 0
          offset = (doubtful ?? offset) + 1
          doubtful = undefined
          continue
        }
        yield record
        length = record.length
      }
      doubtful = this.isDamaged && marks?.has(offset) !== true ? offset : undefined
      offset += length
    }
  }

  async #verified (offset: number, layout: Layout): Promise<PackRecord | undefined> {
    const { length } = layout
    if (offset + length > this.#size) return undefined
    if (!this.#covers(offset, length)) await this.#load(offset, Math.max(length, readSize))
    const record = this.#window.subarray(offset - this.#windowStart)
    const cid = CID.decode(record.slice(layout.cid, layout.block))
    const bytes = record.subarray(layout.block, length)
    return await matchesCid(cid, bytes) ? { cid, bytes, offset, length } : undefined
  }

  #covers (offset: number, length: number): boolean {
    const end = Math.min(offset + length, this.#size)
    return offset >= this.#windowStart && end <= this.#windowStart + this.#window.length
  }

  async #load (start: number, length: number): Promise<void> {
    const end = Math.min(start + length, this.#size)
    this.#window = await readRange(this.#file, start, end - start).catch(async () => await this.#readPages(start, end))
    this.#windowStart = start
  }

  /**
   * Reads a range one page at a time, and fills unreadable pages with zeros, so that a bad sector affects only the
   * records on it.
   */
  async #readPages (start: number, end: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(end - start)
    for (let at = start; at < end;) {
      const length = Math.min(pageSize - at % pageSize, end - at)
      try {
        bytes.set(await readRange(this.#file, at, length), at - start)
      } catch (error) {
        this.readError ??= error
      }
      at += length
    }
    return bytes
  }
}
