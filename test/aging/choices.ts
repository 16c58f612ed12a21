import assert from 'node:assert/strict'
import { seededRandom } from '../doubles/random.ts'

/** The random choices of one seed. */
export class Choices {
  readonly #random: () => number

  constructor (seed: number) {
    this.#random = seededRandom(seed)
  }

  below (limit: number): number {
    return Math.floor(this.#random() * limit)
  }

  oneOf<T> (items: readonly T[]): T {
    return items[this.below(items.length)] ?? assert.fail('there is nothing to choose from')
  }

  bytes (length: number): Buffer<ArrayBuffer> {
    return Buffer.from(Uint8Array.from({ length }, () => this.below(256)))
  }
}
