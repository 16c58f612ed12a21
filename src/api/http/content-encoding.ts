/** The rules for compressed responses that the HTTP server and the gateway share. */
import type { ApiRequest, HeaderList } from './response.ts'

export type Encoding = 'br' | 'gzip'

/** Compresses a whole body. */
export type Compress = (bytes: Uint8Array, encoding: Encoding) => Promise<Uint8Array>

/** Bodies below this many bytes are not compressed, because they fit in one packet anyway. */
export const minCompressedSize = 1024

export const isCompressibleFile = (type: string): boolean =>
  /^(?:text\/|application\/(?:json|xml|wasm)$|[^;]+\+(?:json|xml)$)/.test(type)

/** Returns true if the request accepts the encoding. Browsers accept Brotli only over HTTPS and on localhost. */
export const accepts = (headers: ApiRequest['headers'], encoding: Encoding): boolean =>
  (headers.get('accept-encoding') ?? '').split(',').some((item) => {
    const [name, quality = '1'] = item.replaceAll(' ', '').toLowerCase().split(';q=')
    return name === encoding && Number(quality) > 0
  })

/** Returns the headers for the compressed form of a response, without `Content-Length`. */
export const encodedHeaders = (headers: HeaderList, encoding: Encoding): HeaderList => [
  ...headers.filter(([name]) => name !== 'Content-Length')
    // A strong ETag would promise the same bytes as the uncompressed response.
    .map(([name, value]) => [name, /^etag$/i.test(name) ? value.replace(/^"/, 'W/"') : value] as const),
  ['Content-Encoding', encoding]
]
