/** Parses LevelDB table files directly, to detect and skip damaged blocks. LevelDB itself does not verify checksums. */
import { varint } from 'multiformats'
import { DecodeError } from '../../src/base/errors.ts'
import { uncompress } from './snappy.ts'

export interface Table {
  /** Yields the entries of the intact blocks in order, without deleted keys. */
  readonly entries: () => Generator<readonly [key: Uint8Array, value: Uint8Array]>
  /** True if every block is intact. */
  readonly isWhole: boolean
}

const footerLength = 48
const magic = 0xdb4775248b80fb57n
/** Bytes after each block: its compression type and checksum. */
const trailerLength = 5
/** Bytes after each key: a sequence number and the operation type (put or delete). */
const suffixLength = 8
const maxBlockLength = 1 << 30

/** Parses a table. Throws DecodeError if its index is unreadable, since no entry can be found without it. */
export function readTable (file: Uint8Array): Table {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.byteLength)
  if (bytes.length < footerLength || bytes.readBigUInt64LE(bytes.length - 8) !== magic) {
    throw new DecodeError('not a LevelDB table')
  }
  const footer = bytes.subarray(bytes.length - footerLength)
  const meta = readHandle(footer)
  const index = blockAt(bytes, readHandle(footer.subarray(meta.end)))
  if (index === undefined) throw new DecodeError('the index of the table is damaged')
  const handles = [...entriesIn(index)].map(([, value]) => readHandle(value))
  return {
    isWhole: [...handles, ...metaHandles(bytes, meta)].every((handle) => isIntact(bytes, handle)),
    entries: function* () {
      for (const handle of handles) {
        const block = blockAt(bytes, handle)
        if (block === undefined) continue
        for (const [key, value] of entriesIn(block)) {
          if (key.length >= suffixLength && key[key.length - suffixLength] === 1) {
            yield [key.subarray(0, -suffixLength), value]
          }
        }
      }
    }
  }
}

/**
 * Returns the locations of the table's metaindex block and of the blocks that it lists. Those blocks hold the filter
 * that LevelDB uses to skip lookups.
 */
function metaHandles (bytes: Buffer, meta: Handle): readonly Handle[] {
  const block = blockAt(bytes, meta)
  return block === undefined ? [meta] : [meta, ...[...entriesIn(block)].map(([, value]) => readHandle(value))]
}

interface Handle {
  readonly offset: number
  readonly size: number
  readonly end: number
}

function readHandle (bytes: Uint8Array): Handle {
  const [offset, first] = number(bytes, 0)
  const [size, second] = number(bytes, first)
  return { offset, size, end: first + second }
}

function number (bytes: Uint8Array, at: number): readonly [value: number, length: number] {
  try {
    return varint.decode(bytes, at)
  } catch (error) {
    throw new DecodeError('invalid varint', { cause: error })
  }
}

function isIntact (bytes: Buffer, { offset, size }: Handle): boolean {
  const end = offset + size
  return end + trailerLength <= bytes.length && bytes.readUInt32LE(end + 1) === checksumOf(bytes, offset, end + 1)
}

function blockAt (bytes: Buffer, handle: Handle): Buffer | undefined {
  if (!isIntact(bytes, handle)) return undefined
  const block = bytes.subarray(handle.offset, handle.offset + handle.size)
  return bytes[handle.offset + handle.size] === 0 ? block : Buffer.from(uncompress(block, maxBlockLength))
}

function* entriesIn (block: Buffer): Generator<readonly [key: Uint8Array, value: Uint8Array]> {
  if (block.length < 4) throw new DecodeError('truncated block')
  const end = block.length - 4 - 4 * block.readUInt32LE(block.length - 4)
  let key = new Uint8Array(0)
  for (let at = 0; at < end;) {
    const [shared, first] = number(block, at)
    const [own, second] = number(block, at + first)
    const [length, third] = number(block, at + first + second)
    at += first + second + third
    if (shared > key.length || at + own + length > end) {
      throw new DecodeError('a LevelDB table entry extends past the end of its block')
    }
    key = Buffer.concat([key.subarray(0, shared), block.subarray(at, at + own)])
    yield [key, block.subarray(at + own, at + own + length)]
    at += own + length
  }
}

const table = Uint32Array.from({ length: 256 }, (_, value) => {
  let crc = value
  for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ 0x82f63b78
  return crc
})

/**
 * Computes CRC-32C (Castagnoli), which Node's zlib lacks. The result is masked as in LevelDB, so that checksums stay
 * reliable over data that itself contains checksums.
 */
export function checksumOf (bytes: Uint8Array, from = 0, to = bytes.length): number {
  let crc = 0xffffffff
  for (let at = from; at < to; at++) crc = (crc >>> 8) ^ (table[(crc ^ (bytes[at] ?? 0)) & 255] ?? 0)
  crc ^= 0xffffffff
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0
}
