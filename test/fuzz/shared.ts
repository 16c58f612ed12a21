/** Shared memory through which a busy fuzzer thread exposes its progress and current input. */

/** Maximum input lengths in bytes: `maxInput` for mutated inputs, and `maxLongInput` for all inputs. */
export const maxInput = 4096
export const maxLongInput = 65_536

/** Indexes of the counters in the header. */
const offsets = { done: 0, kept: 1, ran: 2, length: 3, begun: 4 } as const
const headerLength = 8 * Object.keys(offsets).length

export class Shared {
  readonly buffer: SharedArrayBuffer
  readonly #numbers: Float64Array
  readonly #bytes: Uint8Array

  constructor (buffer = new SharedArrayBuffer(headerLength + maxLongInput)) {
    this.buffer = buffer
    this.#numbers = new Float64Array(buffer, 0, Object.keys(offsets).length)
    this.#bytes = new Uint8Array(buffer, headerLength)
  }

  /** Records the start of an input. */
  begin (bytes: Uint8Array): void {
    this.#numbers[offsets.length] = bytes.length
    this.#bytes.set(bytes)
    this.#numbers[offsets.begun] = this.begun + 1
  }

  /** Records that the current input has finished. */
  end (): void {
    this.#numbers[offsets.done] = this.done + 1
  }

  /** Records new coverage: the corpus size and the number of covered branches. */
  found (kept: number, ran: number): void {
    this.#numbers[offsets.kept] = kept
    this.#numbers[offsets.ran] = ran
  }

  get begun (): number {
    return this.#numbers[offsets.begun] ?? 0
  }
  get done (): number {
    return this.#numbers[offsets.done] ?? 0
  }
  get kept (): number {
    return this.#numbers[offsets.kept] ?? 0
  }
  get ran (): number {
    return this.#numbers[offsets.ran] ?? 0
  }
  /** The current or most recent input. */
  get input (): Uint8Array {
    return this.#bytes.slice(0, this.#numbers[offsets.length])
  }
}
