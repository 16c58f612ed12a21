/** Reads the web streams, Node.js streams and iterables that an application passes as content. */

export type Readable = ReadableStream<unknown> | AsyncIterable<unknown> | Iterable<unknown>

/** The needed parts of a Node.js `Readable`. */
interface NodeStream extends AsyncIterable<unknown> {
  readonly readableEnded?: boolean
  /** A string only in a request that an HTTP server has received. */
  readonly method?: unknown
  readonly on: (event: 'error', listener: () => void) => unknown
  readonly pause: () => unknown
  readonly destroy: () => unknown
}

type Step<T = unknown> = IteratorResult<T, unknown>

interface Reader {
  readonly next: () => Step | Promise<Step>
  readonly cancel: (reason: unknown) => unknown
}

const hasMethods = (value: unknown, ...keys: readonly PropertyKey[]): boolean =>
  keys.every((key) => typeof Reflect.get(Object(value) as object, key) === 'function')

const isIterator = (value: unknown): boolean => hasMethods(value, 'next')
const isWebStream = (value: unknown): value is ReadableStream<unknown> => hasMethods(value, 'getReader')
const isNodeStream = (value: unknown): value is NodeStream =>
  hasMethods(value, Symbol.asyncIterator, 'on', 'pause', 'destroy')

/** Returns true for a stream or an async iterable. Safari cannot iterate over a ReadableStream. */
export const isAsyncReadable = (value: unknown): value is ReadableStream<unknown> | AsyncIterable<unknown> =>
  isWebStream(value) || hasMethods(value, Symbol.asyncIterator)

const usedError = (): TypeError =>
  new TypeError(
    'the stream is locked or has already been read. Create a new one for each upload, and in each call of an updater'
  )

/** Returns true if the stream has been read or canceled. Only the constructors of the fetch API reveal that. */
function isDisturbed (stream: ReadableStream<unknown>): boolean {
  try {
    void new Response(stream)
    return false
  } catch {
    return true
  }
}

function webReader (stream: ReadableStream<unknown>): Reader {
  if (stream.locked) throw usedError()
  // The application may have read a header. But if nothing remains, the stream must not become an empty file.
  let needsItem = isDisturbed(stream)
  const reader = stream.getReader()
  return {
    next: async () => {
      const step = await reader.read()
      if (step.done && needsItem) throw usedError()
      needsItem = false
      return step as Step
    },
    cancel: async (reason) => await reader.cancel(reason)
  }
}

function iterableReader (items: AsyncIterable<unknown> | Iterable<unknown>): Reader {
  const open = () => Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items[Symbol.iterator]()
  // Create a new iterator only when it is needed, because that may open a file.
  let iterator = isIterator(items) ? open() : undefined
  return { next: () => (iterator ??= open()).next(), cancel: () => iterator?.return?.() }
}

function nodeReader (stream: NodeStream): Reader {
  if (stream.readableEnded === true) throw usedError()
  // Until the stream is read, an error would end the process, and a 'data' listener would drain it.
  stream.on('error', () => {})
  stream.pause()
  const { next, cancel } = iterableReader(stream)
  return {
    next,
    cancel: (reason) => {
      // The iterator destroys a server's request without closing its socket, which the application needs to respond.
      if (typeof stream.method !== 'string') stream.destroy()
      return cancel(reason)
    }
  }
}

/** The streams and iterators that have been passed as content. A second upload would store only their remainder. */
const used = new WeakMap<object, InputStream>()

/** A stream that is read once, and that can be canceled at any time, even while it waits for an item. */
export class InputStream<T = unknown> implements AsyncIterable<T> {
  /** False for a plain iterable. */
  readonly isStream: boolean
  readonly #reader: Reader
  readonly #convert: (item: unknown) => T
  #state: 'open' | 'ended' | 'failed' | 'canceled' = 'open'
  /** The error or the reason for the cancellation. */
  #reason: unknown
  #isTaken = false
  #peeked: Promise<Step<T>> | undefined
  #interrupt: ((reason: unknown) => void) | undefined

  /**
   * Throws if the source is locked or used: its own error if it has failed, and otherwise a TypeError. Reads nothing
   * yet. An error of `convert`, which receives each item as it arrives, counts as an error of the source.
   */
  constructor (source: Readable, convert: (item: unknown) => T) {
    const earlier = used.get(source)
    if (earlier !== undefined) throw earlier.failure?.error ?? usedError()
    this.#convert = convert
    this.isStream = isWebStream(source) || isNodeStream(source)
    this.#reader = isWebStream(source)
      ? webReader(source)
      : isNodeStream(source)
      ? nodeReader(source)
      : iterableReader(source)
    if (this.isStream || isIterator(source)) used.set(source, this)
  }

  get hasEnded (): boolean {
    return this.#state === 'ended'
  }

  /** Set if the source itself has failed, and not if it was canceled. */
  get failure (): { readonly error: unknown } | undefined {
    return this.#state === 'failed' ? { error: this.#reason } : undefined
  }

  /** Returns the first item without consuming it. */
  async peek (): Promise<Step<T>> {
    return await (this.#peeked ??= this.#next())
  }

  async *[Symbol.asyncIterator] (): AsyncGenerator<T> {
    if (this.#isTaken) throw usedError()
    this.#isTaken = true
    try {
      for (let step = await this.peek(); step.done !== true; step = await this.#next()) yield step.value
    } finally {
      if (this.#state === 'open') this.cancel(new Error('the upload has ended'))
    }
  }

  /** Releases the source, unless it has ended. Reading then fails, so that a part is never taken for the whole. */
  cancel (reason: unknown): void {
    this.#close('canceled', reason)
  }

  throwIfUsed (): void {
    if (this.#isTaken || this.#state === 'canceled') throw this.failure?.error ?? usedError()
  }

  async #next (): Promise<Step<T>> {
    if (this.#state !== 'open') throw this.#reason
    try {
      const step = await new Promise<Step>((resolve, reject) => {
        this.#interrupt = reject
        Promise.resolve(this.#reader.next()).then(resolve, reject)
      })
      if (step.done !== true) return { value: this.#convert(step.value) }
      if (this.#state === 'open') this.#state = 'ended'
      return step
    } catch (error) {
      this.#close('failed', error)
      throw error
    }
  }

  #close (state: 'failed' | 'canceled', reason: unknown): void {
    if (this.#state !== 'open') return
    this.#state = state
    this.#reason = reason
    this.#interrupt?.(reason)
    // Do not wait, because a generator that is waiting for its next item returns only after it has that item.
    new Promise((resolve) => resolve(this.#reader.cancel(reason))).catch(() => {})
  }
}
