/**
 * Decompresses Snappy, which LevelDB uses for its blocks. The JavaScript libraries (snappyjs 0.7, and its copy in
 * hyparquet 1.35) are not used, because they loop forever on corrupt input such as `01 fc fa ff ff ff`.
 */
import { varint } from 'multiformats'
import { DecodeError } from '../../src/base/errors.ts'

/**
 * Decompresses `bytes`. Throws DecodeError if they are not valid Snappy data, or if the output would exceed `maxLength`
 * bytes.
 */
export function uncompress (bytes: Uint8Array, maxLength: number): Uint8Array {
  const [length, start] = lengthOf(bytes)
  // Reject impossible lengths: one input byte expands to at most 64 output bytes.
  if (length > maxLength || length > 64 * bytes.length) throw new DecodeError(`invalid Snappy length: ${length}`)
  const out = new Uint8Array(length)
  let to = 0
  for (let at = start; at < bytes.length;) {
    const tag = bytes[at] ?? 0
    const [size, distance, header] = (tag & 3) === 0 ? literal(bytes, at, tag) : copy(bytes, at, tag)
    at += header
    if (to + size > length || distance > to) throw new DecodeError('Snappy element is out of bounds')
    if (distance === 0) {
      if (at + size > bytes.length) throw new DecodeError('truncated Snappy data')
      out.set(bytes.subarray(at, at + size), to)
      at += size
      to += size
    } else for (const end = to + size; to < end; to++) out[to] = out[to - distance] ?? 0
  }
  if (to !== length) throw new DecodeError(`expected ${length} bytes, decompressed ${to}`)
  return out
}

type Piece = readonly [size: number, distance: number, header: number]

function lengthOf (bytes: Uint8Array): readonly [number, number] {
  try {
    return varint.decode(bytes)
  } catch (error) {
    throw new DecodeError('invalid Snappy length header', { cause: error })
  }
}

function little (bytes: Uint8Array, at: number, count: number): number {
  if (at + count > bytes.length) throw new DecodeError('truncated Snappy data')
  let value = 0
  for (let index = count - 1; index >= 0; index--) value = value * 256 + (bytes[at + index] ?? 0)
  return value
}

function literal (bytes: Uint8Array, at: number, tag: number): Piece {
  const short = tag >>> 2
  const more = Math.max(0, short - 59)
  return [1 + (more === 0 ? short : little(bytes, at + 1, more)), 0, 1 + more]
}

function copy (bytes: Uint8Array, at: number, tag: number): Piece {
  const kind = tag & 3
  const piece: Piece = kind === 1
    ? [4 + ((tag >>> 2) & 7), ((tag >>> 5) << 8) | little(bytes, at + 1, 1), 2]
    : [1 + (tag >>> 2), little(bytes, at + 1, kind === 2 ? 2 : 4), kind === 2 ? 3 : 5]
  if (piece[1] === 0) throw new DecodeError('Snappy copy has offset 0')
  return piece
}
