/**
 * Streaming responses with one JSON line per item. The status code depends on whether the first item can be produced,
 * and an HTTP trailer reports any later failure.
 *
 * Browsers cannot read trailers. A client that sends `Accept: application/x-ndjson; status=line` gets that content type
 * and one extra final line, `{"stream_status":"complete"}` or `{"stream_status":"failed","code":500,"message":"…"}`. A
 * response without that line was truncated.
 */
import { errorText } from '../../base/component.ts'
import type { Json } from '../../base/encoding/go/json.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import type { ApiRequest, HeaderList } from './response.ts'
import { ApiResponse, errorToJson, failure, noContent } from './response.ts'

export const statusLineType = 'application/x-ndjson; status=line'
/**
 * Returns true if an Accept or Content-Type header has `status=line`, which means that the stream's last line reports
 * success or failure.
 */
export const hasStatusLine = (header: string | null): boolean =>
  header !== null && /application\/x-ndjson\s*;(?:[^,]*;)?\s*status=line/i.test(header)

const streamError: HeaderList = [['Trailer', 'X-Stream-Error']]
const encoder = new TextEncoder()
const newline = 10

/** Encodes one item as a JSON line. */
const jsonLine = (value: Json): Uint8Array => encoder.encode(`${encodeJson(value)}\n`)

/** Joins lines into one chunk, appending a newline to each. */
export function joinLines (lines: readonly Uint8Array[]): Uint8Array {
  let length = lines.length
  for (const line of lines) length += line.length
  const joined = new Uint8Array(length)
  let at = 0
  for (const line of lines) {
    joined.set(line, at)
    at += line.length
    joined[at++] = newline
  }
  return joined
}

export interface StreamSettings {
  readonly headers?: HeaderList
  /** Whether a successful response ends with an empty `X-Stream-Error` trailer. @default true */
  readonly emptyTrailer?: boolean
}

const closingLine = (failed: unknown): Uint8Array =>
  jsonLine(failed === undefined ? { stream_status: 'complete' } : { stream_status: 'failed', ...errorToJson(failed) })

/**
 * Creates a 200 response that streams `source`, whose chunks must be whole lines. If the source fails, the error is
 * reported after the last chunk.
 */
export function streamed (
  request: Pick<ApiRequest, 'headers'>,
  source: AsyncIterable<Uint8Array>,
  { headers = [], emptyTrailer = true }: StreamSettings = {}
): ApiResponse {
  const closing = hasStatusLine(request.headers.get('accept'))
  const { promise: trailers, resolve } = Promise.withResolvers<HeaderList>()
  const body = async function* (): AsyncGenerator<Uint8Array> {
    let failed: unknown
    try {
      yield* source
    } catch (error) {
      failed = error ?? new Error('unknown failure')
    } finally {
      resolve(
        failed === undefined ? emptyTrailer ? [['X-Stream-Error', '']] : [] : [['X-Stream-Error', errorText(failed)]]
      )
    }
    if (closing) yield closingLine(failed)
  }
  return new ApiResponse({
    status: 200,
    headers: [['Content-Type', closing ? statusLineType : 'application/json'], ...streamError, ...headers],
    body: body(),
    trailers
  })
}

/** Like `streamed`, but returns an error response if the first item fails, and 204 if there are no items. */
export async function listing (request: ApiRequest, source: AsyncIterable<Uint8Array>): Promise<ApiResponse> {
  const iterator = source[Symbol.asyncIterator]()
  let first: IteratorResult<Uint8Array>
  try {
    first = await iterator.next()
  } catch (error) {
    return failure(error, streamError)
  }
  if (first.done === true) return noContent(streamError)
  return streamed(request, continued(first.value, iterator))
}

/** Yields an item that was already read, then the rest of the iterator. Closes the iterator on early exit. */
export async function* continued<T> (first: T, iterator: AsyncIterator<T>): AsyncGenerator<T> {
  try {
    yield first
    for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) yield next.value
  } finally {
    await iterator.return?.()
  }
}

/** Encodes each item as a JSON line. */
export async function* linesOf<T> (
  items: AsyncIterable<T> | Iterable<T>,
  encode: (item: T) => Json
): AsyncGenerator<Uint8Array> {
  for await (const item of items) yield jsonLine(encode(item))
}

/** Encodes each batch of strings as one chunk of newline-terminated lines. */
export async function* textChunksOf (chunks: AsyncIterable<readonly string[]>): AsyncGenerator<Uint8Array> {
  for await (const lines of chunks) if (lines.length > 0) yield encoder.encode(`${lines.join('\n')}\n`)
}

/** Joins each batch of serialized lines into one chunk, skipping empty batches. */
export async function* chunksOf (chunks: AsyncIterable<readonly Uint8Array[]>): AsyncGenerator<Uint8Array> {
  for await (const lines of chunks) if (lines.length > 0) yield joinLines(lines)
}

/** Returns the errors that the `X-Stream-Error` trailers report. */
export const streamErrorsIn = (trailers: HeaderList): readonly string[] =>
  trailers.flatMap(([name, value]) => name.toLowerCase() === 'x-stream-error' && value !== '' ? [value] : [])
