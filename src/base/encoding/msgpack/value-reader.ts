/** Splits a stream of bytes into msgpack values, which have no length prefix. */
import { DecodeError } from '../../errors.ts'
import { concat } from '../bytes.ts'
import { ValueScanner } from './scanner.ts'

/** Reads complete values from a byte stream in a single pass, holding one value in memory at a time. */
export class ValueReader {
  readonly #source: AsyncIterator<Uint8Array>
  #chunk: Uint8Array = new Uint8Array(0)
  #at = 0
  readonly #onHeld: (bytes: number) => void

  /**
   * `onHeld` lets the caller track the memory used for an incomplete value. It is called with each increase or decrease
   * in the number of buffered bytes, and may throw.
   */
  constructor (source: AsyncIterable<Uint8Array>, onHeld: (bytes: number) => void = () => {}) {
    this.#source = source[Symbol.asyncIterator]()
    this.#onHeld = onHeld
  }

  /**
   * Returns the bytes of the next value, or undefined at the end of the stream. `onBytes` is called whenever part of
   * the value arrives. Throws DecodeError if the value is malformed, truncated or larger than `maxBytes`.
   */
  async next (maxBytes: number, onBytes: () => void = () => {}): Promise<Uint8Array | undefined> {
    const parts: Uint8Array[] = []
    try {
      return await this.#collect(parts, maxBytes, onBytes)
    } finally {
      this.#onHeld(-sizeOf(parts))
    }
  }

  /** Returns the next value if it is already fully buffered. Throws DecodeError like `next`. */
  ready (maxBytes: number): Uint8Array | undefined {
    const end = new ValueScanner().scan(this.#chunk, this.#at)
    if (end === -1) return undefined
    if (end - this.#at > maxBytes) throw new DecodeError(`msgpack: value exceeds ${maxBytes} bytes`)
    return this.#chunk.slice(this.#at, this.#at = end)
  }

  /**
   * Reads only the header of a list or map, and returns its number of items or key-value pairs (0 for nil). Subsequent
   * reads return the items, or the keys and values, one at a time.
   */
  async open (kind: 'list' | 'map'): Promise<number> {
    const [short, long] = kind === 'list' ? [0x90, 0xdc] : [0x80, 0xde]
    const tag = await this.#byte()
    if (tag === 0xc0) return 0
    if (tag >= short && tag <= short + 15) return tag - short
    if (tag !== long && tag !== long + 1) {
      throw new DecodeError(`msgpack: expected a ${kind}, got 0x${tag.toString(16)}`)
    }
    let count = 0
    for (let left = tag === long ? 2 : 4; left > 0; left--) count = count * 256 + await this.#byte()
    return count
  }

  /** Reads between 1 and `maxBytes` raw bytes, ignoring value boundaries. */
  async raw (maxBytes: number): Promise<Uint8Array> {
    while (this.#at >= this.#chunk.length) {
      if (!await this.#pull()) throw new DecodeError('msgpack: the stream ended in the middle of a value')
    }
    return this.#chunk.subarray(this.#at, this.#at = Math.min(this.#chunk.length, this.#at + maxBytes))
  }

  async #byte (): Promise<number> {
    return (await this.raw(1))[0] as number
  }

  async #collect (parts: Uint8Array[], maxBytes: number, onBytes: () => void): Promise<Uint8Array | undefined> {
    const scanner = new ValueScanner()
    let length = 0
    for (;;) {
      if (this.#at >= this.#chunk.length && !await this.#pull()) {
        if (length > 0) throw new DecodeError('msgpack: the stream ended in the middle of a value')
        return undefined
      }
      const end = scanner.scan(this.#chunk, this.#at)
      const part = this.#chunk.subarray(this.#at, end === -1 ? this.#chunk.length : end)
      this.#at += part.length
      length += part.length
      if (length + scanner.needed > maxBytes) throw new DecodeError(`msgpack: value exceeds ${maxBytes} bytes`)
      onBytes()
      parts.push(part)
      this.#onHeld(part.length)
      if (end !== -1) return concat(parts)
    }
  }

  /** Discards the rest of the stream. Throws if the stream is reset. */
  async drain (): Promise<void> {
    do {
      this.#at = this.#chunk.length
    } while (await this.#pull())
  }

  async #pull (): Promise<boolean> {
    const { done = false, value } = await this.#source.next() as IteratorResult<Uint8Array, undefined>
    if (done || value === undefined) return false
    this.#chunk = value
    this.#at = 0
    return true
  }
}

const sizeOf = (parts: readonly Uint8Array[]): number => parts.reduce((size, part) => size + part.length, 0)
