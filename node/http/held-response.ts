/**
 * Delays the response to an upload until the upload has been fully read. A proxy stops sending the upload once the
 * response starts, which would deadlock both sides.
 */
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises'
import type { ApiResponse } from '../../src/api/http/response.ts'
import { isStream } from '../../src/api/http/response.ts'
import { UploadResponse, withBody } from '../../src/api/http/upload-response.ts'
import { Spool } from './spool.ts'
import type { Upload } from './upload.ts'

/**
 * How long to delay the response after an upload through a proxy ends, in ms. A failure during this time can still be
 * sent as an error response. A later failure can only be sent as an HTTP trailer, which proxies drop.
 */
const failureWait = 1000

/**
 * How long a proxy gets to finish sending a request body, in ms. After the last byte, a proxy written in Go, such as
 * Caddy, reads the body once more. If it has forwarded the response by then, that read fails and cuts the response off.
 */
const proxyWait = 25

/**
 * Reads a response body into a buffer without waiting for the consumer. After `release` is called, it reads only as
 * fast as the consumer does.
 */
class ReadAhead {
  readonly #source: AsyncIterator<Uint8Array>
  readonly #spool = new Spool()
  #isAhead = true
  #isEnded = false
  #changed = Promise.withResolvers<void>()
  /** Settles when buffering stops. Rejects with the error that stopped it, if any. */
  readonly taken: Promise<void>
  #isBuffered = false

  constructor (source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]()
    this.taken = this.#buffer()
    this.taken.catch(() => {})
  }

  async #buffer (): Promise<void> {
    try {
      while (this.#isAhead) {
        const { done, value } = await this.#source.next()
        if (done === true) {
          this.#isEnded = true
          return
        }
        await this.#spool.push(value)
        this.#notify()
      }
    } finally {
      this.#isBuffered = true
      this.#notify()
    }
  }

  #notify (): void {
    this.#changed.resolve()
    this.#changed = Promise.withResolvers()
  }

  release (): void {
    this.#isAhead = false
  }

  async *read (): AsyncGenerator<Uint8Array> {
    try {
      for (;;) {
        const [isLast, { promise: changed }] = [this.#isBuffered, this.#changed]
        const chunk = await this.#spool.take()
        if (chunk.length > 0) yield chunk
        else if (isLast) break
        else await changed
      }
      await this.taken
      while (!this.#isEnded) {
        const { done, value } = await this.#source.next()
        if (done === true) this.#isEnded = true
        else yield value
      }
    } finally {
      await this.close()
    }
  }

  /**
   * Discards the buffer and closes the source without waiting for it, because the source may be busy for a long time.
   */
  async close (): Promise<void> {
    this.release()
    if (!this.#isEnded) this.#source.return?.().catch(() => {})
    await this.#spool.close()
  }
}

/** Resolves with the response once it is safe to start sending it. */
export async function whenUploaded (response: ApiResponse, upload: Upload | null): Promise<ApiResponse> {
  if (upload === null) return response
  const held = await holdDuring(upload, response)
  if (upload.isForwarded && upload.isStarted && !upload.isReceiving) await sleep(proxyWait)
  return held
}

/** Holds a streamed response back. Its output is buffered in memory, and in a temporary file beyond a few MB. */
async function holdDuring (upload: Upload, response: ApiResponse): Promise<ApiResponse> {
  const { body } = response
  const { isEarly, errorResponse } = response instanceof UploadResponse
    ? response
    : { isEarly: false, errorResponse: undefined }
  if (!isStream(body)) return response
  // Wait one event loop turn, so that a small upload that arrived together with its headers counts as complete.
  if (upload.isReceiving) await turn()
  const isAwaited = errorResponse !== undefined && upload.isForwarded
  // Do not delay a response that is forwarded from kubo, unless the client's upload comes through an HTTP proxy.
  const isUploading = upload.isReceiving && (errorResponse !== undefined || (upload.isStarted && upload.isForwarded))
  if (!isUploading && !isAwaited) return response
  const ahead = new ReadAhead(body)
  if (isEarly && !upload.isForwarded) {
    void upload.ended().then(() => {
      ahead.release()
    })
    return withBody(response, ahead.read())
  }
  let failure: unknown
  const taken = ahead.taken.catch((error: unknown) => {
    failure = error
  })
  await Promise.race([upload.ended(), taken])
  if (isAwaited) await Promise.race([taken, sleep(failureWait, undefined, { ref: false })])
  ahead.release()
  const other = errorResponse?.(failure)
  if (other === undefined) return withBody(response, ahead.read())
  await ahead.close()
  return other
}
