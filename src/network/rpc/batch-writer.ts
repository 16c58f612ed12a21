/** Joins small values into larger writes, so that a listing of a million entries does not take a million packets. */
import { Uint8ArrayList } from 'uint8arraylist'
import type { AbortOptions } from '../../base/component.ts'
import { concat } from '../../base/encoding/bytes.ts'
import type { ByteStream } from '../transport/transport.ts'

const flushBytes = 16 * 1024
/** Average buffer size in bytes at which buffers are written one by one instead of being concatenated. */
const largePart = 4096

/** Writes values from one producer to a stream. Flushes after `flushBytes` bytes or one event loop turn. */
export class BatchWriter {
  readonly #stream: Pick<ByteStream, 'write'>
  readonly #options: AbortOptions
  #waiting: Uint8Array[] = []
  #bytes = 0
  #timer: ReturnType<typeof setTimeout> | undefined
  #writing: Promise<void> = Promise.resolve()
  #failure: { readonly error: unknown } | undefined

  constructor (stream: Pick<ByteStream, 'write'>, options: AbortOptions = {}) {
    this.#stream = stream
    this.#options = options
  }

  /** Whether a write to the stream has failed. */
  get failed (): boolean {
    return this.#failure !== undefined
  }

  /** Queues bytes and waits if there is backpressure. Throws if an earlier write failed. */
  async write (...parts: readonly Uint8Array[]): Promise<void> {
    this.#check()
    for (const part of parts) {
      this.#waiting.push(part)
      this.#bytes += part.length
    }
    if (this.#bytes >= flushBytes) await this.#flush()
    else {
      this.#timer ??= setTimeout(() => {
        // A write error is recorded, and thrown by the next `write` or `end`.
        void this.#flush().catch(() => {})
      }, 0)
    }
  }

  /** Flushes the buffered bytes. */
  async end (): Promise<void> {
    this.#check()
    await this.#flush()
  }

  /** Discards the buffered bytes. */
  discard (): void {
    clearTimeout(this.#timer)
    this.#waiting = []
    this.#bytes = 0
  }

  #check (): void {
    if (this.#failure !== undefined) throw this.#failure.error
  }

  async #flush (): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#writing = this.#writing.then(async () => {
      await this.#writeWaiting()
    })
    // Prevents an unhandled rejection when the flush was started by the timer. The `await` below still throws.
    this.#writing.catch(() => {})
    await this.#writing
  }

  async #writeWaiting (): Promise<void> {
    const parts = this.#waiting
    const length = this.#bytes
    this.#waiting = []
    this.#bytes = 0
    if (length === 0) return
    try {
      await this.#stream.write(
        length >= parts.length * largePart ? new Uint8ArrayList(...parts) : concat(parts),
        this.#options
      )
    } catch (error) {
      this.#failure = { error }
      throw error
    }
  }
}
