/** Converts an application's streams to the bytes of a file or to entries, and releases them after an upload. */
import { onAbort } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { UploadEntry } from '../../multipart/writer.ts'
import type { UploadEntries } from '../requests/upload.ts'
import { InputStream, isAsyncReadable, type Readable } from './input-stream.ts'

/** A part of a file. A string is stored as UTF-8. */
export type StreamChunk = string | ArrayBuffer | ArrayBufferView

export const isChunk = (value: unknown): value is StreamChunk =>
  typeof value === 'string' || value instanceof ArrayBuffer || ArrayBuffer.isView(value)

function asChunk (item: unknown): StreamChunk {
  if (isChunk(item)) return item
  throw new TypeError('the stream of a file must yield only bytes or strings')
}

const encoder = new TextEncoder()

function bytesOf (chunk: ArrayBuffer | ArrayBufferView): Uint8Array {
  if (chunk instanceof Uint8Array) return chunk
  return ArrayBuffer.isView(chunk)
    ? new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength)
    : new Uint8Array(chunk)
}

/** The bytes of one file. */
export class FileStream implements AsyncIterable<Uint8Array> {
  readonly input: InputStream<StreamChunk>

  constructor (source: Readable) {
    this.input = source instanceof InputStream ? source as InputStream<StreamChunk> : new InputStream(source, asChunk)
  }

  async *[Symbol.asyncIterator] (): AsyncGenerator<Uint8Array> {
    /** The first half of a surrogate pair, whose second half may start the next string. */
    let half = ''
    for await (const chunk of this.input) {
      const isText = typeof chunk === 'string'
      const text = isText ? half + chunk : half
      half = isText && /[\uD800-\uDBFF]/.test(text.slice(-1)) ? text.slice(-1) : ''
      if (text !== half) yield encoder.encode(text.slice(0, text.length - half.length))
      if (!isText) yield bytesOf(chunk)
    }
    if (half !== '') yield encoder.encode(half)
  }
}

const inputOf = (entry: UploadEntry): readonly InputStream[] =>
  entry.kind === 'file' && entry.content instanceof FileStream ? [entry.content.input] : []

/** The entries of a stream that yields either entries, or the chunks of one file. Its first item decides. */
export class EntryStream implements AsyncIterable<UploadEntry> {
  readonly input: InputStream<StreamChunk | UploadEntry>
  /** The streams of the files that have arrived, starting with the first one that has not ended. */
  readonly #files: InputStream[] = []
  #hasChunks: boolean | undefined

  constructor (source: Readable, entryOf: (item: unknown) => UploadEntry) {
    // A synchronous iterable of strings is more likely a list of paths than the text of a file.
    if (!isAsyncReadable(source)) this.#hasChunks = false
    this.input = new InputStream(source, (item) => {
      this.#hasChunks ??= isChunk(item)
      if (this.#hasChunks) return asChunk(item)
      const entry = entryOf(item)
      while (this.#files[0]?.hasEnded === true) this.#files.shift()
      this.#files.push(...inputOf(entry))
      return entry
    })
  }

  get inputs (): readonly InputStream[] {
    return [...this.#files, this.input]
  }

  /** Returns true if this is one file. An empty stream is an empty file, and an empty iterable is an empty list. */
  async isFile (): Promise<boolean> {
    await this.input.peek()
    return this.#hasChunks ?? this.input.isStream
  }

  async *[Symbol.asyncIterator] (): AsyncGenerator<UploadEntry> {
    if (await this.isFile()) yield { kind: 'file', path: 'content', content: new FileStream(this.input) }
    else yield* this.input as AsyncIterable<UploadEntry>
  }
}

const failures = new WeakSet<object>()

/** Returns true if an application's stream has thrown this error. The upload was then incomplete, and had no effect. */
export const isStreamFailure = (error: unknown): boolean => failures.has(Object(error) as object)

/** Controls the streams that one upload reads. */
function streamsOf (entries: UploadEntries, { signal }: AbortOptions) {
  const inputs = (): readonly InputStream[] =>
    entries instanceof EntryStream ? entries.inputs : Symbol.asyncIterator in entries ? [] : entries.flatMap(inputOf)
  const cancel = (reason: unknown): void => {
    for (const input of inputs()) input.cancel(reason)
  }
  const removeListener = onAbort(signal, cancel)
  return {
    /** Cancels the streams, and returns the error that the caller should get. */
    fail: (error: unknown): unknown => {
      cancel(error)
      const failure = inputs().find((input) => input.failure !== undefined)?.failure
      // A peer in this process reports a canceled stream as a failed request.
      const isAborted = signal?.aborted === true && inputs().some((input) => !input.hasEnded)
      if (failure === undefined) return isAborted ? signal.reason : error
      failures.add(Object(failure.error) as object)
      return failure.error
    },
    release: (): void => {
      removeListener()
      cancel(new Error('the upload has ended'))
    }
  }
}

/**
 * Runs an upload that reads the entries. Cancels their streams if the signal aborts or the upload ends before they do.
 * If a stream fails, throws its error in place of the one that the transport or the server reports.
 */
export async function withStreams<T> (
  given: UploadEntries | Promise<UploadEntries>,
  options: AbortOptions,
  upload: (entries: UploadEntries) => Promise<T>
): Promise<T> {
  const entries = await given
  const streams = streamsOf(entries, options)
  try {
    return await upload(entries)
  } catch (error) {
    throw streams.fail(error)
  } finally {
    streams.release()
  }
}

/** Like `withStreams`, for an upload that yields its results. */
export async function* yieldWithStreams<T> (
  given: UploadEntries | Promise<UploadEntries>,
  options: AbortOptions,
  upload: (entries: UploadEntries) => AsyncIterable<T>
): AsyncGenerator<T> {
  const entries = await given
  const streams = streamsOf(entries, options)
  try {
    yield* upload(entries)
  } catch (error) {
    throw streams.fail(error)
  } finally {
    streams.release()
  }
}
