/**
 * The storage format of a key's record: its current value, and the precomputed data that listings need (the record's
 * "part").
 */
import { concat } from '../../base/encoding/bytes.ts'
import { readVarint, varintBytes } from '../../base/encoding/varint.ts'
import { DecodeError } from '../../base/errors.ts'
import type { Part } from './view.ts'

/** The current value of a key. In Raft, the ID is empty and the priority is the log index. */
export interface Stored {
  /** ID of the block that added the value. */
  readonly id: string
  readonly priority: number
  readonly value: Uint8Array
  /**
   * The greatest value, in byte order, that the same block wrote for this key. It is set only if the block wrote
   * several values and the greatest differs from `value`.
   */
  readonly greatest?: Uint8Array | undefined
}

export interface KeyRecord {
  readonly winner: Stored
  /** Number of other values of this key that lost a CRDT conflict to `winner` but have not been removed. */
  readonly others: number
  /** The precomputed listing data. Undefined if the value is left out of listings. */
  readonly part: Part | undefined
}

/** Header layout: flags (1 byte), tag (1 byte), offset of the part (4 bytes). */
const headerLength = 6
const hasPart = 1
const hasGreatest = 2

export function encodeRecord ({ winner, others, part }: KeyRecord): Uint8Array {
  const header = new Uint8Array(headerLength)
  const id = new TextEncoder().encode(winner.id)
  const fields = [
    header,
    varintBytes(winner.priority),
    varintBytes(others),
    varintBytes(id.length),
    id,
    varintBytes(winner.value.length),
    winner.value
  ]
  if (winner.greatest !== undefined) fields.push(varintBytes(winner.greatest.length), winner.greatest)
  header[0] = (part === undefined ? 0 : hasPart) | (winner.greatest === undefined ? 0 : hasGreatest)
  header[1] = part?.tag ?? 0
  new DataView(header.buffer).setUint32(2, fields.reduce((sum, field) => sum + field.length, 0))
  if (part !== undefined) fields.push(part.bytes)
  return concat(fields)
}

/**
 * Returns the precomputed listing data of a record, without decoding the record. Returns undefined if the record has
 * none, or if the bit mask `tags` does not include the record's category.
 */
export function partOf (record: Uint8Array, tags = -1): Uint8Array | undefined {
  const flags = record[0] ?? 0
  if ((flags & hasPart) === 0 || ((1 << (record[1] ?? 0)) & tags) === 0) return undefined
  return record.length < headerLength
    ? record.subarray(0, 0)
    : record.subarray(new DataView(record.buffer, record.byteOffset).getUint32(2))
}

/** Decodes a record, copying its values. Throws DecodeError if the bytes are not a valid record. */
export function decodeRecord (record: Uint8Array): KeyRecord {
  const reader = new Reader(record, headerLength)
  const flags = record[0] ?? 0
  const priority = reader.number()
  const others = reader.number()
  const id = new TextDecoder().decode(reader.bytes())
  const value = reader.bytes()
  const greatest = (flags & hasGreatest) === 0 ? undefined : reader.bytes()
  if (record.length < headerLength || new DataView(record.buffer, record.byteOffset).getUint32(2) !== reader.at) {
    throw new DecodeError('corrupt record in the datastore')
  }
  const bytes = partOf(record)
  return {
    winner: greatest === undefined ? { id, priority, value } : { id, priority, value, greatest },
    others,
    part: bytes === undefined ? undefined : { tag: record[1] ?? 0, bytes }
  }
}

/** Decodes a record, or returns undefined if the bytes are not a valid record. */
export function readRecord (record: Uint8Array): KeyRecord | undefined {
  try {
    return decodeRecord(record)
  } catch {
    return undefined
  }
}

class Reader {
  readonly #bytes: Uint8Array
  #at: number

  constructor (bytes: Uint8Array, at: number) {
    this.#bytes = bytes
    this.#at = at
  }

  get at (): number {
    return this.#at
  }

  number (): number {
    try {
      const [value, length] = readVarint(this.#bytes, this.#at)
      this.#at += length
      return value
    } catch (error) {
      throw new DecodeError('corrupt record in the datastore', { cause: error })
    }
  }

  bytes (): Uint8Array {
    const length = this.number()
    if (this.#at + length > this.#bytes.length) throw new DecodeError('corrupt record in the datastore')
    return this.#bytes.slice(this.#at, this.#at += length)
  }
}
