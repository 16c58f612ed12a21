/** Exposes a request body to the API as an async iterable. */
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { largeChunks } from '../system/large-chunks.ts'

const proxyHeaders = ['via', 'forwarded', 'x-forwarded-for'] as const

export class Upload implements AsyncIterable<Uint8Array> {
  readonly #incoming: IncomingMessage
  readonly #sendContinue: (() => void) | undefined
  #isStarted = false

  /** `sendContinue` sends `100 Continue` to a client that is waiting for it (`Expect: 100-continue`). */
  constructor (incoming: IncomingMessage, sendContinue: (() => void) | undefined) {
    this.#incoming = incoming
    this.#sendContinue = sendContinue
  }

  /**
   * Reads from the socket with backpressure. If the consumer stops early, the connection stays open and the rest of the
   * body is discarded.
   */
  [Symbol.asyncIterator] (): AsyncIterator<Uint8Array> {
    if (!this.#isStarted) this.#sendContinue?.()
    this.#isStarted = true
    const chunks = largeChunks(this.#incoming)
    return {
      next: async () => await chunks.next(),
      return: async () => {
        await chunks.return(undefined)
        this.#incoming.resume()
        return { done: true, value: undefined }
      }
    }
  }

  /** Whether the API has started reading the body. */
  get isStarted (): boolean {
    return this.#isStarted
  }
  /** Whether more of the body is still to be received. */
  get isReceiving (): boolean {
    return !this.#incoming.complete && !this.#incoming.destroyed
  }
  /** Whether the client is still waiting for `100 Continue` because the API has not read the body. */
  get isAwaitingContinue (): boolean {
    return this.#sendContinue !== undefined && !this.#isStarted
  }

  /**
   * Whether the request came through a proxy. Every HTTP/1.0 request is assumed to come from a proxy, because by
   * default nginx uses HTTP/1.0 and adds no proxy headers.
   */
  get isForwarded (): boolean {
    const { httpVersion, headers } = this.#incoming
    return httpVersion === '1.0' || proxyHeaders.some((name) => headers[name] !== undefined)
  }

  /** Resolves when the body has been fully read or the request has closed. */
  async ended (): Promise<void> {
    if (this.#incoming.readableEnded || this.#incoming.destroyed) return
    await Promise.race([once(this.#incoming, 'end'), once(this.#incoming, 'close')]).catch(() => {})
  }
}

/** Maximum number of upload bytes to drain after the response is sent, so that the client can read the response. */
const maxDrain = 16 * 2 ** 20
const maxDrainTime = 5000
/** Time in ms for which the connection stays open, without being read, after `maxDrain` bytes. */
const lingerTime = 1000

/**
 * Reads and discards the rest of an upload, for a limited time, when the response is ready before the upload ends.
 * Closing the connection immediately would make the client lose the response.
 */
export async function drainUpload (incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  const { promise: enough, resolve } = Promise.withResolvers<void>()
  let read = 0
  let timer = setTimeout(resolve, maxDrainTime)
  // Remove the listener of a consumer that stopped early, because it would pause the stream again.
  incoming.removeAllListeners('data')
  incoming.on('data', (data: Uint8Array) => {
    if ((read += data.length) <= maxDrain) return
    // Apply backpressure before closing. nginx reads the response only after a write blocks, and returns 502 if the
    // connection closes first.
    incoming.pause()
    clearTimeout(timer)
    timer = setTimeout(resolve, lingerTime)
  })
  incoming.once('end', resolve)
  incoming.once('close', resolve)
  outgoing.once('close', resolve)
  incoming.resume()
  await enough
  clearTimeout(timer)
  if (!incoming.complete) {
    outgoing.once('finish', () => {
      incoming.socket.destroySoon()
    })
  }
}
