/**
 * Pipelines calls over one long-lived stream. Responses arrive in call order, each as an error string followed by a
 * body.
 */
import { Mutex } from '../../../../base/async/mutex.ts'
import { onAbort, startTimer, TimeoutError, withTimeout } from '../../../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../../base/component.ts'
import { errorText } from '../../../../base/component.ts'
import { concat } from '../../../../base/encoding/bytes.ts'
import { decode, encode, str } from '../../../../base/encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../../../base/encoding/msgpack/value-reader.ts'
import { RpcError } from '../../../../base/errors.ts'
import { codeOfText } from '../../../../base/foreign-errors.ts'
import type { ByteStream } from '../../../../network/transport/transport.ts'
import { NotAcceptedError } from '../errors.ts'

const maxResponseBytes = 64 << 10
/** Maximum number of calls handled concurrently per stream. Further calls are not read until one finishes. */
const maxPending = 64
const [noError, noBody] = [encode(str, ''), Uint8Array.of(0xc0)]

/** Requests are written in slices of this many bytes, so that progress can be reported after each slice. */
const sliceBytes = 32 << 10
/**
 * The timeout of a request grows with its size: one network timeout per this many bytes, as in the Go implementation.
 */
const timeoutScale = 256 << 10
/**
 * Upper estimate of how many written bytes the network buffers can hold. The timeout of a partly sent request grows
 * with the bytes written, but only up to this size.
 */
const maxBuffered = 2 << 20

interface PendingCall extends PromiseWithResolvers<Uint8Array> {
  written: number
  isComplete: boolean
}

/**
 * Sends pipelined calls over one stream. Any failure closes the pipeline and rejects all pending calls. The timeout
 * applies only to the oldest call and restarts whenever that call makes progress, so a slow connection does not time
 * out.
 */
export class RpcPipeline {
  readonly #clock: Clock
  readonly #timeout: number
  readonly #ended = new AbortController()
  readonly #stream: Promise<ByteStream>
  readonly #writes = new Mutex()
  readonly #waiting: PendingCall[] = []
  #stopTimer: (() => void) | undefined

  constructor (clock: Clock, timeout: number, open: (options: AbortOptions) => Promise<ByteStream>) {
    this.#clock = clock
    this.#timeout = timeout
    this.#stream = withTimeout(clock, timeout, this.#ended, open)
    this.#read().catch((error: unknown) => this.end(error))
  }

  get hasEnded (): boolean {
    return this.#ended.signal.aborted
  }

  /**
   * Sends a request and returns the response body. Throws NotAcceptedError if nothing was sent, and RpcError if the
   * peer responded with an error. `onProgress` is called for each slice of a long request, and ends the pipeline if it
   * throws.
   */
  async call (parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<Uint8Array> {
    let stream: ByteStream
    try {
      stream = await this.#stream
      this.#ended.signal.throwIfAborted()
    } catch (cause) {
      throw new NotAcceptedError(errorText(cause), { cause })
    }
    const call = { ...Promise.withResolvers<Uint8Array>(), written: 0, isComplete: false }
    if (this.#waiting.push(call) === 1) this.#restartTimer()
    const progressed = (): void => {
      if (call.written <= sliceBytes) return
      onProgress?.()
      if (this.#waiting[0] === call) this.#restartTimer()
    }
    this.#writes.run(async () => {
      for await (const part of parts) {
        for (let at = 0; at < part.length; at += sliceBytes) {
          await stream.write(part.subarray(at, at + sliceBytes))
          call.written += Math.min(sliceBytes, part.length - at)
          progressed()
        }
      }
      call.isComplete = true
      progressed()
    }).catch((error: unknown) => this.end(error))
    return await call.promise
  }

  /** Closes the stream gracefully after the last response. Go logs an error if the stream is reset instead. */
  close (): void {
    this.#stream.then(async (stream) => await stream.closeWrite()).catch((error: unknown) => this.end(error))
  }

  end (reason: unknown): void {
    this.#ended.abort(reason)
    for (const { reject } of this.#waiting.splice(0)) reject(reason)
    this.#stopTimer?.()
  }

  /**
   * Restarts the timeout of the oldest call. Larger requests get more time, because their bytes may still be in
   * transit, and because a Go peer restores a snapshot before it responds.
   */
  #restartTimer (): void {
    this.#stopTimer?.()
    const [oldest] = this.#waiting
    if (oldest === undefined) return
    const bytes = oldest.isComplete ? oldest.written : Math.min(oldest.written, maxBuffered)
    const ms = this.#timeout * Math.max(1, bytes / timeoutScale)
    this.#stopTimer = startTimer(this.#clock, ms, () => this.end(new TimeoutError()))
  }

  async #read (): Promise<never> {
    const stream = await this.#stream
    onAbort(this.#ended.signal, (reason) => stream.abort(new Error(errorText(reason))))
    const reader = new ValueReader(stream.source)
    for (;;) {
      const [error, body] = [await reader.next(maxResponseBytes), await reader.next(maxResponseBytes)]
      if (error === undefined || body === undefined) throw new Error('the remote peer closed the stream')
      const text = decode(str, error)
      const waiting = this.#waiting.shift()
      if (waiting === undefined) throw new Error('received a response without a pending request')
      this.#restartTimer()
      if (text === '') waiting.resolve(body)
      else waiting.reject(new RpcError(text, 'application', { errorCode: codeOfText(text) }))
    }
  }
}

/** Reads one call and starts handling it. Returns undefined at the end of the stream. */
export type CallReader = (reader: ValueReader) => Promise<{ readonly response: Promise<Uint8Array> } | undefined>

/** Serves a pipeline. Keeps reading while responses are pending, so that many appends share one disk write. */
export async function servePipeline (stream: ByteStream, reader: ValueReader, next: CallReader): Promise<void> {
  const reset = (error: unknown): void => stream.abort(new Error(errorText(error)))
  const writes = new Mutex()
  const pending: Array<Promise<void>> = []
  try {
    for (let call = await next(reader); call !== undefined; call = await next(reader)) {
      const parts = call.response.then(
        (body) => [noError, body],
        (error: unknown) => [encode(str, errorText(error)), noBody]
      )
      pending.push(writes.run(async () => await stream.write(concat(await parts))).catch(reset))
      if (pending.length >= maxPending) await pending.shift()
    }
    await pending.at(-1)
    await stream.closeWrite()
  } catch (error) {
    reset(error)
  }
}
