/** Transports that deliver client requests to a peer: fetch, in-process, or a custom one. */
import { chunksOf } from '../../../base/async/stream-chunks.ts'
import type { Api } from '../../api.ts'
import type { ApiResponse, HeaderList } from '../../http/response.ts'
import { toStream } from '../../http/response.ts'
import { withLikelyCause } from '../browser/cors.ts'
import { sendWithXhr } from './xhr.ts'

export interface ClientRequest {
  readonly method: 'GET' | 'POST' | 'DELETE'
  /** Absolute URL. */
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: string | Blob | AsyncIterable<Uint8Array> | undefined
  readonly signal: AbortSignal
}

export interface ClientResponse {
  readonly status: number
  readonly header: (name: string) => string | null
  readonly body: AsyncIterable<Uint8Array>
  /** The response trailers, if the transport can read them. Settles after the body ends. */
  readonly trailers?: Promise<HeaderList> | undefined
}

/** Sends a request. Rejects only if no response was received. */
export type Transport = (request: ClientRequest) => Promise<ClientResponse>

/**
 * Returns the options of fetch for a body that is a stream. Without `redirect` and `window`, Node.js keeps a copy of the
 * whole body in memory, although it never sends a stream a second time.
 */
const streamInit = (body: AsyncIterable<Uint8Array>) =>
  ({ body: toStream(body), duplex: 'half', redirect: 'error', window: null }) as const

/**
 * Creates a transport based on fetch. It cannot read trailers. In a browser, an upload that reports its progress or
 * contains a stream is sent with XMLHttpRequest, unless `fetchLike` replaces fetch.
 */
export const webTransport = (fetchLike?: typeof fetch): Transport => {
  const send = fetchLike ?? globalThis.fetch
  return async (request) => {
    const { method, url, headers, body, signal } = request
    const isStream = typeof body === 'object' && !(body instanceof Blob)
    if (isStream && fetchLike === undefined && 'XMLHttpRequest' in globalThis) return await sendWithXhr(request, body)
    const init = { method, headers, signal, ...body === undefined ? {} : isStream ? streamInit(body) : { body } }
    const response = await send(url, init).catch(async (error: unknown) => {
      throw await withLikelyCause(error, url)
    })
    return { status: response.status, header: (name) => response.headers.get(name), body: chunksOf(response.body) }
  }
}

/** Passes the body through, converting any error with `toError`. */
export async function* failingAs (
  body: AsyncIterable<Uint8Array>,
  toError: (cause: unknown) => unknown
): AsyncGenerator<Uint8Array> {
  try {
    yield* body
  } catch (cause) {
    throw toError(cause)
  }
}

const encoder = new TextEncoder()
const once = async function* (text: string | Uint8Array): AsyncGenerator<Uint8Array> {
  yield typeof text === 'string' ? encoder.encode(text) : text
}

function bodyOf (body: ClientRequest['body'] | ApiResponse['body']): AsyncIterable<Uint8Array> {
  if (body === undefined) return once('')
  if (typeof body === 'string' || body instanceof Uint8Array) return once(body)
  return body instanceof Blob ? chunksOf(body.stream()) : body
}

/** Creates a transport that calls an API in the same process, without using the network. */
export const localTransport = (api: Api): Transport => async ({ method, url, headers, body, signal }) => {
  const lower = new Map(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]))
  const response = await api.fetch({
    method,
    url,
    headers: { get: (name) => lower.get(name.toLowerCase()) ?? null },
    body: body === undefined ? null : bodyOf(body),
    isInProcess: true,
    signal
  })
  return {
    status: response.status,
    header: (name) => response.headers.find(([known]) => known.toLowerCase() === name.toLowerCase())?.[1] ?? null,
    body: bodyOf(response.body),
    trailers: response.trailers
  }
}
