/** Request and response types for routes. Unlike the web Response, an ApiResponse can carry trailers. */
import { errorText } from '../../base/component.ts'
import type { Json, JsonObject } from '../../base/encoding/go/json.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import { type ErrorCode, errorCodeOf } from '../../base/error-codes.ts'
import type { Candidates } from '../../base/errors.ts'
import { candidatesIn } from '../../base/errors.ts'
import { ApiError, statusOf } from '../errors.ts'

export type HeaderList = ReadonlyArray<readonly [name: string, value: string]>
export type Body = string | Uint8Array | AsyncIterable<Uint8Array>

export const isStream = (body: Body | undefined): body is AsyncIterable<Uint8Array> =>
  typeof body === 'object' && !(body instanceof Uint8Array)

async function* countedStream (body: AsyncIterable<Uint8Array>, onSent: (bytes: number) => void) {
  for await (const chunk of body) {
    onSent(chunk.length)
    yield chunk
  }
}

/** Returns a body that reports its bytes as the HTTP server takes them. */
export function counted (body: Body | undefined, onSent: (bytes: number) => void): Body | undefined {
  if (isStream(body)) return countedStream(body, onSent)
  if (body !== undefined) onSent((typeof body === 'string' ? new TextEncoder().encode(body) : body).length)
  return body
}

/** The subset of a web Request that routes use. A Request satisfies this interface. */
export interface ApiRequest {
  readonly method: string
  /** Absolute URL. */
  readonly url: string
  readonly headers: { readonly get: (name: string) => string | null }
  /** All request headers as received, including repeated headers. Not every HTTP server adapter provides this list. */
  readonly headerList?: HeaderList | undefined
  readonly body: AsyncIterable<Uint8Array> | null
  /** The client's IP address, for requests received over a network. */
  readonly remoteAddress?: string | undefined
  /**
   * True if the client runs in the same process (see `localTransport`) and therefore already has full access to the
   * peer. A network server must never set this.
   * @default false
   */
  readonly isInProcess?: boolean | undefined
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal
  /** Closes the client's connection at once. Not every HTTP server adapter provides this function. */
  readonly disconnect?: (() => void) | undefined
}

export interface ResponseParts {
  readonly status: number
  readonly headers?: HeaderList | undefined
  readonly body?: Body | undefined
  readonly trailers?: Promise<HeaderList> | undefined
}

/**
 * An API response. HTTP server adapters read its fields directly. Other callers use `response` to get a web Response.
 */
export class ApiResponse {
  readonly status: number
  readonly headers: HeaderList
  readonly body: Body | undefined
  /** The HTTP trailers. The promise settles when the body has ended. */
  readonly trailers: Promise<HeaderList> | undefined
  #response: Response | undefined

  constructor ({ status, headers = [], body, trailers }: ResponseParts) {
    this.status = status
    this.headers = headers
    this.body = body
    this.trailers = trailers
  }

  /** Returns this response with additional headers. */
  with (headers: HeaderList): ApiResponse {
    return headers.length === 0
      ? this
      : new ApiResponse({
        status: this.status,
        headers: [...this.headers, ...headers],
        body: this.body,
        trailers: this.trailers
      })
  }

  /** The equivalent web Response. It is cached, because the body can be read only once. */
  get response (): Response {
    this.#response ??= new Response(isStream(this.body) ? toStream(this.body) : this.body as BodyInit | undefined, {
      status: this.status,
      headers: this.headers.map(([name, value]) => [name, value] as [string, string])
    })
    return this.#response
  }
}

/** Converts an iterable to a pull-based stream. Cancelling the stream closes the iterator. */
export function toStream (source: AsyncIterable<Uint8Array>): ReadableStream<Uint8Array> {
  const iterator = source[Symbol.asyncIterator]()
  return new ReadableStream(
    {
      pull: async (controller) => {
        const { done, value } = await iterator.next()
        if (done === true) controller.close()
        else controller.enqueue(value)
      },
      cancel: async () => {
        await iterator.return?.()
      }
    },
    { highWaterMark: 0 }
  )
}

export const jsonType: HeaderList = [['Content-Type', 'application/json']]

export const jsonText = (text: string, status = 200, headers: HeaderList = []): ApiResponse =>
  new ApiResponse({ status, headers: [...jsonType, ...headers], body: `${text}\n` })
export const json = (value: Json, status = 200): ApiResponse => jsonText(encodeJson(value), status)
export const noContent = (headers: HeaderList = []): ApiResponse =>
  new ApiResponse({ status: 204, headers: [...jsonType, ...headers] })
export const empty = (status: number): ApiResponse => new ApiResponse({ status })

/** Maps an HTTP status to the code for errors that have none of their own. The Go API never sends these statuses. */
const generalCodes: Readonly<Record<number, ErrorCode>> = { 403: 'forbidden', 409: 'conflict' }

/**
 * The codes of errors that also exist in the Go implementation. These errors are sent without `error_code`, so that
 * their JSON is identical to Go's.
 */
const goCodes = new Set<ErrorCode | undefined>([
  'pin_not_found',
  'invalid_pin',
  'follower_mode',
  'not_enough_peers',
  'unpin_disabled'
])

/** Returns the JSON form of an error. */
export function errorToJson (error: unknown): JsonObject {
  const code = statusOf(error)
  const errorCode = errorCodeOf(error) ?? generalCodes[code]
  return {
    code,
    message: errorText(error),
    error_code: goCodes.has(errorCode) ? undefined : errorCode,
    candidates: candidatesIn(error)
  }
}

export const failure = (error: unknown, headers: HeaderList = []): ApiResponse =>
  jsonText(encodeJson(errorToJson(error)), statusOf(error), headers)
export const failureWith = (
  code: number,
  message: string,
  headers: HeaderList = [],
  candidates?: readonly Candidates[],
  errorCode?: ErrorCode
): ApiResponse => failure(new ApiError(code, message, { candidates, errorCode }), headers)
