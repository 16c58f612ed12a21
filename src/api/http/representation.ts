/** Serves content with conditional and range requests (RFC 9110 §13, §14), for the REST API, gateway and dashboard. */
import { concat } from '../../base/encoding/bytes.ts'
import type { ByteRange } from './range.ts'
import { parseRange } from './range.ts'
import type { ApiRequest, HeaderList, ResponseParts } from './response.ts'
import { ApiResponse } from './response.ts'
import { continued } from './stream.ts'

/** Content of a known size that can be read from any offset. */
export interface Seekable {
  readonly size: bigint
  readonly content: (range?: ByteRange) => AsyncIterable<Uint8Array>
}

export interface Representation {
  readonly type: string
  /** The entity tag, with its quotes. It must be strong if the body is seekable. */
  readonly etag?: string | undefined
  readonly cacheControl?: string | undefined
  /** The Content-Disposition header. */
  readonly saveAs?: string | undefined
  /**
   * The content, or a function that produces it. Only `Seekable` content supports range requests. The function is not
   * called if the client's cached copy is current.
   */
  readonly body: Seekable | (() => Omit<ResponseParts, 'status'>)
}

export const seekable = (bytes: Uint8Array): Seekable => ({
  size: BigInt(bytes.length),
  async *content (range) {
    yield range === undefined ? bytes : bytes.subarray(Number(range.offset), Number(range.offset + range.length))
  }
})

/** Returns a list with the header, or an empty list if it has no value. */
export const optionalHeader = (name: string, value: string | undefined): HeaderList =>
  value === undefined ? [] : [[name, value]]

/**
 * Returns the Content-Security-Policy header that sandboxes content of this type. PDFs are exempt, because PDF viewers
 * do not work in a sandbox. The exemption is safe only if the response also has `X-Content-Type-Options: nosniff`,
 * which keeps browsers from running a PDF as a web page.
 */
export const sandboxHeader = (type: string | undefined, policy: string): HeaderList =>
  type === 'application/pdf' ? [] : [['Content-Security-Policy', policy]]

const opaqueTag = (etag: string): string => etag.trim().replace(/^W\//, '')

/** Returns true if the request's If-None-Match header names this entity tag. */
export const hasCopyOf = (request: ApiRequest['headers'], etag: string): boolean =>
  request.get('if-none-match')?.split(',').some((tag) => opaqueTag(tag) === opaqueTag(etag)) === true

/** Responds with 200, 206, 304 or 416. `wanted` takes the place of the request's Range header. */
export function respondWith (
  { type, etag, cacheControl, saveAs, body }: Representation,
  request: ApiRequest['headers'],
  wanted = request.get('range')
): ApiResponse {
  const validator = optionalHeader('Etag', etag)
  const headers: HeaderList = [
    ...validator,
    ['Content-Type', type],
    ['Accept-Ranges', typeof body === 'function' ? 'none' : 'bytes'],
    ...optionalHeader('Cache-Control', cacheControl),
    ...optionalHeader('Content-Disposition', saveAs)
  ]
  if (hasCopyOf(request, '*') || (etag !== undefined && hasCopyOf(request, etag))) {
    return new ApiResponse({ status: 304, headers })
  }
  if (typeof body === 'function') return new ApiResponse({ status: 200, ...body() }).with(headers)

  const { size } = body
  const range = (request.get('if-range') ?? etag) === etag ? parseRange(wanted, size) : undefined
  if (range === 'unsatisfiable') {
    return new ApiResponse({ status: 416, headers: [...validator, ['Content-Range', `bytes */${size}`]] })
  }
  return new ApiResponse({
    status: range === undefined ? 200 : 206,
    headers: [
      ...headers,
      ...optionalHeader('Content-Range', range && `bytes ${range.offset}-${range.offset + range.length - 1n}/${size}`),
      ['Content-Length', String(range?.length ?? size)]
    ],
    body: body.content(range)
  })
}

/**
 * Reads ahead at least `length` bytes of a body, so that the response status can still report an early failure. Returns
 * the whole body, including those bytes.
 */
export async function started (body: AsyncIterable<Uint8Array>, length: number): Promise<AsyncIterable<Uint8Array>> {
  const rest = body[Symbol.asyncIterator]()
  const first: Uint8Array[] = []
  for (let size = 0; size < length;) {
    const next = await rest.next()
    if (next.done === true) break
    first.push(next.value)
    size += next.value.length
  }
  return continued(concat(first), rest)
}

/** Yields the chunks of a body, and calls `end` when the body ends, fails or is abandoned by its reader. */
export async function* followedBy (body: AsyncIterable<Uint8Array>, end: () => void): AsyncGenerator<Uint8Array> {
  try {
    yield* body
  } finally {
    end()
  }
}
