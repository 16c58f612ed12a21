/** Adapts a push-based libp2p stream to a pull-based ByteStream with backpressure in both directions. */
import type { Connection, PeerId, Stream } from '@libp2p/interface'
import type { Uint8ArrayList } from 'uint8arraylist'
import { raceSignal } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { ByteCounter } from '../bandwidth.ts'
import { StreamResetError } from '../errors.ts'
import type { ByteStream } from '../transport.ts'

/**
 * Maximum bytes per write to the muxer. Larger writes are split so that backpressure applies between the parts. A
 * block of the default size fits in one part.
 */
const writeSize = 5 * 65_519 - 12
/** The stream is paused when its unread bytes reach the high mark, and resumed when they fall to the low mark. */
const readHigh = 262_144
const readLow = 65_536

const uncounted: ByteCounter = { in: () => {}, out: () => {} }
const unread = new WeakMap<Stream, () => number>()

/** Returns the number of bytes that libp2p has delivered but the consumer has not read. */
export const unreadBytes = (stream: Stream): number => unread.get(stream)?.() ?? 0

/** A libp2p service that changes how streams carry their bytes. `counter` is for the bytes that bypass `inner`. */
export interface StreamWrapper {
  wrap: (inner: ByteStream, stream: Stream, connection: Connection, counter: ByteCounter) => ByteStream
}

export class Libp2pByteStream implements ByteStream {
  readonly remotePeer: PeerId
  readonly source: AsyncIterable<Uint8Array>
  readonly #stream: Stream
  readonly #counter: ByteCounter
  readonly #closed = new AbortController()
  #received: Uint8Array[] = []
  #unread = 0
  #isResuming = false
  /** Whether the remote peer closed its side gracefully, as opposed to the connection being lost. */
  #remoteClosed = false
  #ended = false
  #failure: Error | undefined
  #changed = Promise.withResolvers<void>()

  constructor (stream: Stream, remotePeer: PeerId, counter = uncounted) {
    this.#stream = stream
    this.remotePeer = remotePeer
    this.#counter = counter
    unread.set(stream, () => this.#unread)
    this.source = this.#read()
    this.#remoteClosed = stream.remoteWriteStatus === 'closed' && stream.status === 'open'
    this.#ended = this.#atEnd()
    if (stream.status !== 'open') this.#finish(new StreamResetError())
    stream.addEventListener('message', ({ data }) => {
      this.#receive(data instanceof Uint8Array ? [data] : [...data], data.byteLength)
    })
    stream.addEventListener('remoteCloseWrite', () => {
      this.#remoteClosed = true
    })
    stream.addEventListener('end', () => {
      if (this.#remoteClosed) this.#ended = true
      this.#notify()
    })
    stream.addEventListener('close', (event) => {
      this.#finish(event.error ?? (this.#remoteClosed ? undefined : new StreamResetError('connection lost')))
    })
    for (const event of ['drain', 'idle'] as const) {
      stream.addEventListener(event, () => {
        this.#notify()
      })
    }
  }

  get closed (): AbortSignal {
    return this.#closed.signal
  }

  async write (bytes: Uint8Array | Uint8ArrayList, { signal }: AbortOptions = {}): Promise<void> {
    for (let start = 0; start < bytes.byteLength; start += writeSize) {
      signal?.throwIfAborted()
      this.#throwIfFailed()
      const end = Math.min(start + writeSize, bytes.byteLength)
      const part = bytes instanceof Uint8Array ? bytes.subarray(start, end) : bytes.sublist(start, end)
      this.#stream.send(part)
      this.#counter.out(part.byteLength)
      while (this.#stream.writableNeedsDrain || this.#stream.writeBufferLength > 0) {
        await this.#change(signal)
        this.#throwIfFailed()
      }
    }
  }

  async closeWrite ({ signal }: AbortOptions = {}): Promise<void> {
    await this.#stream.close(signal === undefined ? {} : { signal })
  }

  abort (reason: Error): void {
    this.#stream.abort(reason)
  }

  async *#read (): AsyncGenerator<Uint8Array> {
    while (true) {
      if (this.#failure !== undefined) throw this.#failure
      const part = this.#received.shift()
      if (part !== undefined) {
        this.#unread -= part.byteLength
        if (this.#unread <= readLow && this.#stream.readStatus === 'paused') this.#resume()
        this.#counter.in(part.byteLength)
        yield part
      } else if (this.#ended) {
        return
      } else {
        await this.#changed.promise
      }
    }
  }

  /**
   * Returns true if the remote peer has closed its side and all data has been received. The read buffer is checked too,
   * because protocol negotiation may push excess bytes back into it after the stream has ended.
   */
  #atEnd (): boolean {
    return this.#remoteClosed && this.#stream.readableEnded && this.#stream.readBufferLength === 0
  }

  #receive (parts: readonly Uint8Array[], size: number): void {
    this.#received.push(...parts)
    this.#unread += size
    if (this.#atEnd()) this.#ended = true
    if (!this.#isResuming) this.#pauseIfFull()
    this.#notify()
  }

  #pauseIfFull (): void {
    if (this.#unread >= readHigh && this.#stream.readStatus === 'readable') this.#stream.pause()
  }

  /**
   * Resumes the stream, and pauses it again afterwards if too much data is unread. Pausing during `resume` would have
   * no effect, because libp2p first emits the buffered data and only then tells the remote peer to continue.
   */
  #resume (): void {
    this.#isResuming = true
    try {
      this.#stream.resume()
    } finally {
      this.#isResuming = false
    }
    this.#pauseIfFull()
  }

  #finish (failure: Error | undefined): void {
    if (failure !== undefined) {
      this.#failure ??= failure
      this.#received = []
      this.#unread = 0
    }
    this.#closed.abort()
    this.#notify()
  }

  #throwIfFailed (): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.closed.aborted) throw new StreamResetError('stream is closed')
  }

  /** Waits for the next data, drain or end event. */
  async #change (signal: AbortSignal | undefined): Promise<void> {
    await raceSignal(this.#changed.promise, signal)
  }

  #notify (): void {
    const { resolve } = this.#changed
    this.#changed = Promise.withResolvers<void>()
    resolve()
  }
}
