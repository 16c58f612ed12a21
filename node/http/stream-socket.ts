/** Adapts a libp2p stream to the socket interface that Node's HTTP module expects. */
import { Duplex } from 'node:stream'
import { asError } from '../../src/base/component.ts'
import type { ByteStream } from '../../src/network/transport/transport.ts'

/** How long the remote peer has to read the remaining data and close its side, in ms. */
const lingerTime = 5000

export class StreamSocket extends Duplex {
  /** The client's peer ID, because a libp2p stream does not expose an IP address. */
  readonly remoteAddress: string
  readonly #stream: ByteStream
  readonly #source: AsyncIterator<Uint8Array>
  #idleTime = 0
  #idle: NodeJS.Timeout | undefined

  constructor (stream: ByteStream) {
    super({ allowHalfOpen: true })
    this.remoteAddress = stream.remotePeer.toString()
    this.#stream = stream
    this.#source = stream.source[Symbol.asyncIterator]()
  }

  /** Emits `timeout` after `ms` of inactivity, like `net.Socket`. 0 disables the timeout. */
  setTimeout (ms: number): this {
    this.#idleTime = ms
    clearTimeout(this.#idle)
    this.#idle = ms === 0 || this.destroyed ? undefined : setTimeout(() => {
      this.emit('timeout')
    }, ms)
    return this
  }

  override _read (): void {
    void this.#pull()
  }

  async #pull (): Promise<void> {
    try {
      const { done, value } = await this.#source.next()
      this.#touch()
      this.push(done === true ? null : value)
    } catch (error) {
      this.destroy(asError(error))
    }
  }

  override _write (chunk: Uint8Array, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#touch()
    void settle(this.#stream.write(chunk), done)
  }

  override _final (done: (error?: Error | null) => void): void {
    void settle(this.#stream.closeWrite(), done)
  }

  #touch (): void {
    if (this.#idleTime > 0) this.#idle?.refresh()
  }

  override _destroy (error: Error | null, done: (error: Error | null) => void): void {
    this.setTimeout(0)
    if (error !== null || !this.writableFinished) this.#stream.abort(error ?? new Error('closed'))
    else if (!this.readableEnded) void this.#linger()
    done(error)
  }

  /** Gives the remote peer time to close its side before resetting the stream, because a reset discards unread data. */
  async #linger (): Promise<void> {
    const timer = setTimeout(() => {
      this.#stream.abort(new Error('closed'))
    }, lingerTime)
    try {
      while ((await this.#source.next()).done !== true) { /* Discard the remaining data. */ }
    } catch {
      /* The stream was reset, so there is nothing left to read. */
    } finally {
      clearTimeout(timer)
    }
  }

  /** Destroys the socket once all written data is flushed, like `net.Socket`. */
  destroySoon (): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else {
      this.once('finish', () => {
        this.destroy()
      })
    }
  }
}

async function settle (work: Promise<void>, done: (error?: Error) => void): Promise<void> {
  try {
    await work
  } catch (error) {
    done(asError(error))
    return
  }
  done()
}
