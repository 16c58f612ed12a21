/** The caller's side of a stream call: it sends the arguments, and gives up on a peer that neither reads nor answers. */
import { asError, type Clock } from '../component.ts'
import { encodeParts } from '../encoding/msgpack/msgpack.ts'
import type { ByteStream } from '../transport/transport.ts'
import { BatchWriter } from './batch-writer.ts'
import { orReset } from './finish.ts'
import { callHeader, type MethodSchema, methodSchemas } from './method-schemas.ts'
import type { RpcMethods, RpcStreamName } from './methods.ts'

export type Arguments<M extends RpcStreamName> =
  | Iterable<RpcMethods[M]['argument']>
  | AsyncIterable<RpcMethods[M]['argument']>

/**
 * How long a peer may send nothing once it has all arguments of a stream call, in ms. Its IPFS may need a while to list
 * all that it holds.
 */
const longestSilence = 300_000
/** Bytes of arguments that a peer must take in that time. */
const partSize = 262_144
/** Bytes of arguments that go together. */
const messageSize = 16_384
const bytesIn = (parts: readonly Uint8Array[], from: number): number =>
  parts.slice(from).reduce((sum, { length }) => sum + length, 0)

/** Sends the arguments of a stream call while replies come in. */
export class Sending<M extends RpcStreamName> {
  readonly #stream: ByteStream
  readonly #clock: Clock
  readonly #writer: BatchWriter
  readonly #iterator: Iterator<RpcMethods[M]['argument']> | AsyncIterator<RpcMethods[M]['argument']>
  /** The next argument, where it is here already and the source can tell. */
  readonly #ready: () => RpcMethods[M]['argument'] | undefined
  /** Ends, never rejecting, when nothing more is sent. */
  readonly outcome: Promise<{ readonly error?: unknown }>
  #sourceFailure: unknown
  #stopped = false

  constructor (stream: ByteStream, clock: Clock, method: M, args: Arguments<M>, signal: AbortSignal | undefined) {
    this.#stream = stream
    this.#clock = clock
    this.#writer = new BatchWriter(
      {
        write: async (bytes, options) => {
          for (let start = 0; start < bytes.byteLength; start += partSize) {
            const end = Math.min(start + partSize, bytes.byteLength)
            const part = bytes instanceof Uint8Array ? bytes.subarray(start, end) : bytes.sublist(start, end)
            await this.#taken(async () => {
              await stream.write(part, options)
            })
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
      // When a write was refused, the reading side sees a reply or a reset. When the source of arguments failed, nobody
      // else tells the peer.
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
        // Sends along what is ready, so that thousands of small blocks take few messages.
        for (let bytes = bytesIn(parts, 0), from = parts.length; bytes < messageSize; from = parts.length) {
          const more = this.#ready()
          if (more === undefined) break
          parts.push(...encodeParts(schema.argument, more))
          bytes += bytesIn(parts, from)
        }
        await this.#writer.write(...parts)
      } catch (error) {
        this.#leaveSource()
        throw error
      }
    }
    if (this.#stopped) return
    await this.#writer.end()
    await this.#taken(async () => {
      await this.#stream.closeWrite()
    })
  }

  /** A peer that reads nothing for too long is treated like a silent one. */
  async #taken (write: () => Promise<void>): Promise<void> {
    await orReset(this.#clock, longestSilence, this.#stream, write)
  }

  /** Resolves when everything is sent, and throws the reason when it cannot be. */
  async done (): Promise<void> {
    const outcome = await this.outcome
    if ('error' in outcome) throw outcome.error
  }

  /** What the arguments' source threw, if it did. */
  sourceFailure (): unknown {
    return this.#sourceFailure
  }

  /** Takes no more arguments. */
  stop (): void {
    this.#stopped = true
    this.#writer.discard()
    this.#leaveSource()
  }

  #leaveSource (): void {
    void (async () => {
      await this.#iterator.return?.()
    })().catch(() => {})
  }
}

/**
 * What the peer sends. The stream is reset when the peer is silent for too long. Time counts only once everything is
 * `sent`, because an upload may take hours.
 */
export async function* unlessSilent (
  stream: ByteStream,
  clock: Clock,
  sent: Promise<unknown>
): AsyncGenerator<Uint8Array> {
  const source = stream.source[Symbol.asyncIterator]()
  let isSent = false
  let goOn = (): void => {}
  void sent.then(() => {
    isSent = true
    goOn()
  })
  try {
    while (true) {
      const reading = source.next()
      // `Promise.race` with `sent` would keep the result of every read in memory until `sent` settles.
      if (!isSent) {
        await new Promise<void>((resolve) => {
          goOn = resolve
          reading.then(() => {
            resolve()
          }, () => {
            resolve()
          })
        })
      }
      const next = await orReset(clock, longestSilence, stream, async () => await reading)
      if (next.done === true) return
      yield next.value
    }
  } finally {
    await source.return?.(undefined)
  }
}
