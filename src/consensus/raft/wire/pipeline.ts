/** Calls over one stream that stays open. Answers come in the order of the calls: an error's text, and then a body. */
import { Mutex } from '../../../async/mutex.ts'
import { alarm, onAbort, TimeoutError, withTimeout } from '../../../async/signals.ts'
import type { AbortOptions, Clock } from '../../../component.ts'
import { errorText } from '../../../component.ts'
import { concat } from '../../../encoding/bytes.ts'
import { decode, encode, str } from '../../../encoding/msgpack/msgpack.ts'
import { ValueReader } from '../../../encoding/msgpack/value-reader.ts'
import { RpcError } from '../../../errors.ts'
import type { ByteStream } from '../../../transport/transport.ts'
import { NotTakenError } from '../errors.ts'

const maxAnswerBytes = 64 << 10
/** Calls of one stream that are worked on at a time. Further ones are not read. */
const maxUnanswered = 64
const [noError, noBody] = [encode(str, ''), Uint8Array.of(0xc0)]

/** Requests are written in slices of this size, so that their progress is visible. */
const sliceBytes = 32 << 10
/** Bytes that a link must carry within one timeout, as in Go. */
const timeoutScale = 256 << 10
/** The most written bytes that are assumed to wait in buffers while a write is blocked. */
const maxBuffered = 2 << 20

interface PendingCall extends PromiseWithResolvers<Uint8Array> {
  written: number
  isComplete: boolean
}

/**
 * One failure ends the lane, and all calls that wait. Only the oldest call can time out, and only while it makes no
 * progress: a slow link may take any time.
 */
export class Lane {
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
   * The body of the answer. NotTakenError: nothing was sent. RpcError: the other side has answered with an error.
   * `onProgress` is called for each slice of a long request, and ends the lane if it throws.
   */
  async call (parts: Iterable<Uint8Array> | AsyncIterable<Uint8Array>, onProgress?: () => void): Promise<Uint8Array> {
    let stream: ByteStream
    try {
      stream = await this.#stream
      this.#ended.signal.throwIfAborted()
    } catch (cause) {
      throw new NotTakenError(errorText(cause), { cause })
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

  /** Once all is answered. Go logs an error for a stream that is reset instead. */
  close (): void {
    this.#stream.then(async (stream) => await stream.closeWrite()).catch((error: unknown) => this.end(error))
  }

  end (reason: unknown): void {
    this.#ended.abort(reason)
    for (const { reject } of this.#waiting.splice(0)) reject(reason)
    this.#stopTimer?.()
  }

  /** Written bytes may still be on their way, and Go restores a snapshot before it responds. Both extend the time. */
  #restartTimer (): void {
    this.#stopTimer?.()
    const [oldest] = this.#waiting
    if (oldest === undefined) return
    const bytes = oldest.isComplete ? oldest.written : Math.min(oldest.written, maxBuffered)
    const ms = this.#timeout * Math.max(1, bytes / timeoutScale)
    this.#stopTimer = alarm(this.#clock, ms, () => this.end(new TimeoutError()))
  }

  async #read (): Promise<never> {
    const stream = await this.#stream
    onAbort(this.#ended.signal, (reason) => stream.abort(new Error(errorText(reason))))
    const reader = new ValueReader(stream.source)
    for (;;) {
      const [error, body] = [await reader.next(maxAnswerBytes), await reader.next(maxAnswerBytes)]
      if (error === undefined || body === undefined) throw new Error('the member has closed the stream')
      const text = decode(str, error)
      const waiting = this.#waiting.shift()
      if (waiting === undefined) throw new Error('the member answers what nobody has asked')
      this.#restartTimer()
      if (text === '') waiting.resolve(body)
      else waiting.reject(new RpcError(text, 'application'))
    }
  }
}

/** Reads one call and begins to work on it. Undefined at the end of the stream. */
export type CallReader = (reader: ValueReader) => Promise<{ readonly answer: Promise<Uint8Array> } | undefined>

/** The other end. It reads on while answers are pending, so that many appends share one write to the disk. */
export async function serveLane (stream: ByteStream, reader: ValueReader, next: CallReader): Promise<void> {
  const reset = (error: unknown): void => stream.abort(new Error(errorText(error)))
  const writes = new Mutex()
  const pending: Array<Promise<void>> = []
  try {
    for (let call = await next(reader); call !== undefined; call = await next(reader)) {
      const parts = call.answer.then(
        (body) => [noError, body],
        (error: unknown) => [encode(str, errorText(error)), noBody]
      )
      pending.push(writes.run(async () => await stream.write(concat(await parts))).catch(reset))
      if (pending.length >= maxUnanswered) await pending.shift()
    }
    await pending.at(-1)
    await stream.closeWrite()
  } catch (error) {
    reset(error)
  }
}
