/**
 * Reads gossip from a peer only as fast as it is processed. libp2p streams buffer without limit when they are read as
 * async iterables.
 */
import type { Stream } from '@libp2p/interface'
import { asError } from '../../../../base/component.ts'

export interface Frame {
  readonly byteLength: number
}

/** The stream is paused when its unread bytes reach the high mark, and resumed when they fall to the low mark. */
const high = 262_144
const low = 65_536
/** A buffer with this many unread bytes always contains at least one complete frame. */
const whole = 1_048_576 + 8

type Source = Pick<Stream, 'addEventListener' | 'readStatus' | 'pause' | 'resume' | 'abort'>

export class Intake {
  readonly #stream: Source
  #unread = 0
  /** Whether the reader is waiting for the rest of a frame, in which case the stream must keep flowing. */
  #needsMore = false

  readonly #onBytes: () => void

  /** Create this object before anything reads from the stream. */
  constructor (stream: Source, onBytes: () => void = () => {}) {
    this.#stream = stream
    this.#onBytes = onBytes
  }

  /** Number of bytes received but not yet processed. */
  get unread (): number {
    return this.#unread
  }

  /**
   * Yields the stream's frames. Before yielding a frame, it calls `allow` with the frame's size and waits for the
   * result. If a frame is too large, it aborts the stream, because gossipsub would merely stop reading while the remote
   * peer kept writing.
   */
  async *frames<T extends Frame> (
    source: AsyncIterable<T>,
    allow: (bytes: number) => Promise<void>
  ): AsyncGenerator<T> {
    const iterator = source[Symbol.asyncIterator]()
    let first: Promise<IteratorResult<T, unknown>> | undefined = iterator.next()
    // Add this listener only after starting the iterator. The stream delivers its buffered data to the first listener,
    // which must be the iterator.
    this.#stream.addEventListener('message', ({ data }) => {
      this.#unread += data.byteLength
      this.#pause()
      this.#onBytes()
    })
    try {
      while (true) {
        const coming = first ?? iterator.next()
        first = undefined
        // Resume the stream only if no complete frame is buffered. A buffered frame arrives before this timer fires and
        // cancels it.
        const timer = setTimeout(() => {
          this.#needsMore = true
          this.#resume()
        }, 0)
        const next = await coming.finally(() => {
          clearTimeout(timer)
        })
        this.#needsMore = false
        if (next.done === true) return
        this.#unread -= next.value.byteLength + prefixLength(next.value.byteLength)
        this.#pause()
        await allow(next.value.byteLength)
        yield next.value
        if (this.#unread <= low) this.#resume()
      }
    } catch (error) {
      this.#stream.abort(asError(error))
      throw error
    } finally {
      await iterator.return?.(undefined)
    }
  }

  #pause (): void {
    if (this.#unread >= (this.#needsMore ? whole : high) && this.#stream.readStatus === 'readable') this.#stream.pause()
  }

  #resume (): void {
    if (this.#stream.readStatus === 'paused') this.#stream.resume()
  }
}

/** Returns the size of a frame's varint length prefix, in bytes. */
const prefixLength = (length: number): number => length < 0x80 ? 1 : length < 0x4000 ? 2 : length < 0x20_0000 ? 3 : 4
