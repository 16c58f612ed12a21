/**
 * Encodes DAG-PB nodes exactly as the Go implementation does. `@ipld/dag-pb` accepts only string names and is slow for
 * thousands of small nodes.
 */
import type { CID } from 'multiformats/cid'
import { compareBytes } from '../../base/encoding/bytes.ts'

export interface NodeLink {
  readonly name: Uint8Array
  readonly cid: CID
  /** Cumulative size in bytes. */
  readonly size: number
}

/** Returns the size of a value's varint encoding in bytes. */
function sizeOf (value: number): number {
  let size = 1
  for (let left = value; left > 127; left = Math.floor(left / 128)) size++
  return size
}

const fieldSize = ({ length }: Uint8Array): number => 1 + sizeOf(length) + length

class Writer {
  readonly bytes: Uint8Array
  #at = 0

  constructor (size: number) {
    this.bytes = new Uint8Array(size)
  }

  /**
   * Writes a protobuf field key followed by a varint. The varint is the value of a numeric field, or the length of a
   * bytes field.
   */
  number (key: number, value: number): void {
    this.bytes[this.#at++] = key
    let left = value
    for (; left > 127; left = Math.floor(left / 128)) this.bytes[this.#at++] = left % 128 | 128
    this.bytes[this.#at++] = left
  }

  field (key: number, value: Uint8Array): void {
    this.number(key, value.length)
    this.bytes.set(value, this.#at)
    this.#at += value.length
  }
}

const linkSize = ({ name, cid, size }: NodeLink): number => fieldSize(cid.bytes) + fieldSize(name) + 1 + sizeOf(size)

/** Encodes a directory or HAMT node: the links sorted by name, then the UnixFS data. */
export function encodeDirectory (data: Uint8Array, links: readonly NodeLink[]): Uint8Array {
  const sizes = links.map(linkSize)
  const writer = new Writer(sizes.reduce((sum, size) => sum + 1 + sizeOf(size) + size, fieldSize(data)))
  for (const link of links.toSorted((one, other) => compareBytes(one.name, other.name))) {
    writer.number(0x12, linkSize(link))
    writer.field(0x0a, link.cid.bytes)
    writer.field(0x12, link.name)
    writer.number(0x18, link.size)
  }
  writer.field(0x0a, data)
  return writer.bytes
}

/** Encodes a node without links: a file that fits in a single node, or a leaf of a larger file. */
export function encodeFile (content: Uint8Array, type: 'file' | 'raw' = 'file'): Uint8Array {
  const unixfs = 2 + (content.length === 0 ? 0 : fieldSize(content)) + 1 + sizeOf(content.length)
  const writer = new Writer(1 + sizeOf(unixfs) + unixfs)
  writer.number(0x0a, unixfs)
  writer.number(0x08, type === 'file' ? 2 : 0)
  if (content.length > 0) writer.field(0x12, content)
  writer.number(0x18, content.length)
  return writer.bytes
}
