/** Mutates inputs with small edits, values that often break parsers, and fragments of other inputs. */
import { seededRandom } from '../doubles/random.ts'

/** Returns a pseudorandom integer in [0, `below`). The sequence is determined by the seed (Mulberry32). */
export type Random = (below: number) => number

export function randomOf (seed: number): Random {
  const random = seededRandom(seed)
  return (below) => Math.floor(random() * below)
}

/** Bytes that often break parsers: range limits, signs, zeros, separators and quotes. */
const interesting = new TextEncoder().encode('\0\u0001\u0002\u007F\r\n "\'\\%,;:{}[]/-.09aZ')
/** Maximum number of bytes to insert, remove or repeat in one mutation. */
const maxEdit = 32

export class Mutator {
  readonly #random: Random
  readonly #limit: number
  readonly #bytes: Uint8Array
  readonly #part = new Uint8Array(maxEdit)
  #length = 0

  /** `limit` is the maximum length of an input. */
  constructor (random: Random, limit: number) {
    this.#random = random
    this.#limit = limit
    this.#bytes = new Uint8Array(limit + maxEdit)
  }

  /** Returns a mutated copy of the bytes. `other` is another input to splice from. */
  changed (bytes: Uint8Array, other: Uint8Array): Uint8Array {
    this.#bytes.set(bytes)
    this.#length = bytes.length
    for (let left = 1 + this.#random(2) * this.#random(6); left > 0; left--) this.#change(other)
    return this.#bytes.slice(0, this.#length)
  }

  #change (other: Uint8Array): void {
    const [random, bytes] = [this.#random, this.#bytes]
    const at = random(this.#length + 1)
    switch (random(11)) {
      case 0:
        bytes[at] = (bytes[at] ?? 0) ^ (1 << random(8))
        break
      case 1:
        bytes[at] = random(256)
        break
      case 2:
        bytes[at] = interesting[random(interesting.length)] ?? 0
        break
      case 3:
        bytes[at] = (bytes[at] ?? 0) + random(17) - 8
        break
      case 4:
        // Write a run of 0xff or 0x00 bytes to create an extreme number.
        bytes.fill(random(2) === 0 ? 0xff : 0, at, Math.min(this.#length, at + 1 + random(8)))
        break
      case 5:
        this.#replace(at, random(maxEdit), this.#part, 0, 0)
        break
      case 6:
        this.#part[0] = interesting[random(interesting.length)] ?? 0
        this.#replace(at, 0, this.#part, 0, 1)
        break
      case 7:
        for (let index = 0; index < 4; index++) this.#part[index] = random(256)
        this.#replace(at, 0, this.#part, 0, 1 + random(4))
        break
      case 8: {
        // Duplicate a range.
        const from = random(this.#length + 1)
        this.#part.set(bytes.subarray(from, from + maxEdit))
        this.#replace(at, 0, this.#part, 0, random(Math.min(maxEdit, this.#length - from) + 1))
        break
      }
      case 9: {
        const from = random(other.length + 1)
        const length = random(Math.min(maxEdit, other.length - from) + 1)
        this.#replace(at, random(2) * length, other, from, length)
        break
      }
      default:
        this.#length = at
    }
  }

  /** Replaces `removed` bytes at `at` with a range of `from`. */
  #replace (at: number, removed: number, from: Uint8Array, start: number, length: number): void {
    const behind = Math.min(this.#length, at + removed)
    this.#bytes.copyWithin(at + length, behind, this.#length)
    this.#bytes.set(from.subarray(start, start + length), at)
    this.#length = Math.min(this.#limit, at + length + this.#length - behind)
  }
}
