/** Client side of a streaming call: sends the arguments, and times out if the peer neither reads nor responds. */
import { asError, type Clock } from '../../base/component.ts'
import { encodeParts } from '../../base/encoding/msgpack/msgpack.ts'
import type { ByteStream } from '../transport/transport.ts'
import { BatchWriter } from './batch-writer.ts'
import { resetOnStall } from './finish.ts'
import { callHeader, type MethodSchema, methodSchemas } from './method-schemas.ts'
import type { RpcMethods, RpcStreamName } from './methods.ts'

export type Arguments<M extends RpcStreamName> =
  | Iterable<RpcMethods[M]['argument']>
  | AsyncIterable<RpcMethods[M]['argument']>

/**
 * How long a peer may stay silent after receiving all arguments, in ms. The timeout is long because the peer may be
 * waiting for IPFS to list its pins.
 */
const idleTimeout = 300_000
/** Number of argument bytes that the peer must read within `idleTimeout`. */
const partSize = 262_144
/** Target size of a batch of arguments, in bytes. */
const messageSize = 16_384
const bytesIn = (parts: readonly Uint8Array[], from: number): number =>
  parts.slice(from).reduce((sum, { length }) => sum + length, 0)

/** Sends the arguments of a streaming call concurrently with receiving the replies. */
export class ArgumentSender<M extends RpcStreamName> {
  readonly #stream: ByteStream
  readonly #clock: Clock
  readonly #writer: BatchWriter
  readonly #iterator: Iterator<RpcMethods[M]['argument']> | AsyncIterator<RpcMethods[M]['argument']>
  /** Returns the next argument if it is already available and the source supports `takeReady`. */
  readonly #ready: () => RpcMethods[M]['argument'] | undefined
  /** Resolves when sending has finished or failed. Never rejects. */
  readonly outcome: Promise<{ readonly error?: unknown }>
  #sourceFailure: unknown
  #stopped = false

  constructor (
    stream: ByteStream,
    clock: Clock,
    method: M,
    args: Arguments<M>,
    signal: AbortSignal | undefined,
    onSent?: () => void
  ) {
    this.#stream = stream
    this.#clock = clock
    this.#writer = new BatchWriter(
      {
        write: async (bytes, options) => {
          for (let start = 0; start < bytes.byteLength; start += partSize) {
            const end = Math.min(start + partSize, bytes.byteLength)
            const part = bytes instanceof Uint8Array ? bytes.subarray(start, end) : bytes.sublist(start, end)
            await this.#timedWrite(async () => {
              await stream.write(part, options)
            })
            onSent?.()
          }
        }
      },
      { signal }
    )
    this.#ready = () =>
      'takeReady' in args && typeof args.takeReady === 'function'
        ? args.takeReady() as RpcMethods[M]['argument'] | undefined
        : undefined
    this.#iterator = Symbol.asyncIterator in args ? args[Symbol.asyncIterator]() : args[Symbol.iterator]()
    this.outcome = this.#run(method).then(() => ({}), (error: unknown) => {
      // If the argument source failed, reset the stream to notify the peer. A failed write needs no reset, because the
      // peer's reply or reset will still be received.
      if (!this.#writer.failed && !this.#stopped) {
        this.#sourceFailure = error
        stream.abort(asError(error))
      }
      return { error }
    })
  }

  async #run (method: M): Promise<void> {
    const schema: MethodSchema<M> = methodSchemas[method]
    await this.#writer.write(callHeader(method))
    for (let next = await this.#iterator.next(); next.done !== true; next = await this.#iterator.next()) {
      if (this.#stopped) return
      try {
        const parts = [...encodeParts(schema.argument, next.value)]
        // Batch the available arguments, so that thousands of small blocks need only a few messages.
        for (let bytes = bytesIn(parts, 0), from = parts.length; bytes < messageSize; from = parts.length) {
          const more = this.#ready()
          if (more === undefined) break
          parts.push(...encodeParts(schema.argument, more))
          bytes += bytesIn(parts, from)
        }
        await this.#writer.write(...parts)
      } catch (error) {
        this.#closeSource()
        throw error
      }
    }
    if (this.#stopped) return
    await this.#writer.end()
    await this.#timedWrite(async () => {
      await this.#stream.closeWrite()
    })
  }

  /** Runs a write, and resets the stream if the peer does not read within `idleTimeout`. */
  async #timedWrite (write: () => Promise<void>): Promise<void> {
    await resetOnStall(this.#clock, idleTimeout, this.#stream, write)
  }

  /** Resolves when all arguments are sent, and rejects if sending fails. */
  async done (): Promise<void> {
    const outcome = await this.outcome
    if ('error' in outcome) throw outcome.error
  }

  /** Returns the error thrown by the argument source, if any. */
  sourceFailure (): unknown {
    return this.#sourceFailure
  }

  /** Stops sending and closes the argument source. */
  stop (): void {
    this.#stopped = true
    this.#writer.discard()
    this.#closeSource()
  }

  #closeSource (): void {
    // Ignore errors from closing the source, because the call has already ended.
    void (async () => {
      await this.#iterator.return?.()
    })().catch(() => {})
  }
}

/**
 * Yields the data received on the stream, and resets the stream if the peer is silent for too long. The timeout starts
 * only after `sent` resolves, because an upload may take hours.
 */
export async function* readWithTimeout (
  stream: ByteStream,
  clock: Clock,
  sent: Promise<unknown>
): AsyncGenerator<Uint8Array> {
  const source = stream.source[Symbol.asyncIterator]()
  let isSent = false
  let wake = (): void => {}
  void sent.then(() => {
    isSent = true
    wake()
  })
  try {
    while (true) {
      const reading = source.next()
      // Avoid `Promise.race` with `sent` here: it would keep the result of every read in memory until `sent` settles.
      if (!isSent) {
        await new Promise<void>((resolve) => {
          wake = resolve
          reading.then(() => {
            resolve()
          }, () => {
            resolve()
          })
        })
      }
      const next = await resetOnStall(clock, idleTimeout, stream, async () => await reading)
      if (next.done === true) return
      yield next.value
    }
  } finally {
    await source.return?.(undefined)
  }
}
