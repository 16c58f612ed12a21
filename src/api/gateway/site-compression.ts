/**
 * Compresses the small text files of websites once, and caches the result. The HTTP server compresses the files that
 * this module leaves, again for each request.
 */
import type { CID } from 'multiformats/cid'
import type { Compress, Encoding } from '../http/content-encoding.ts'
import { accepts, encodedHeaders, isCompressibleFile, minCompressedSize } from '../http/content-encoding.ts'
import type { ApiRequest } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'
import type { ValueKind } from './content-cache.ts'
import type { File } from './outline.ts'
import { startOf } from './outline.ts'
import type { Read } from './reader.ts'

/** The size of the largest file, in bytes. A paused download keeps its compressed file, even after an eviction. */
const maxSize = 262_144
/** The maximum number of files that are read and compressed at once. */
const maxRunning = 16

const forms: Readonly<Record<Encoding, ValueKind<Uint8Array | undefined>>> = {
  br: { name: 'br', sizeOf: (bytes) => bytes?.length ?? 0 },
  gzip: { name: 'gzip', sizeOf: (bytes) => bytes?.length ?? 0 }
}

async function* chunksOf (cid: CID, bytes: Uint8Array, read: Read): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length;) {
    await read.allow(cid)
    const chunk = read.chunk(bytes.subarray(at))
    at += chunk.length
    yield chunk
  }
}

export class SiteCompression {
  readonly #compress: Compress
  #running = 0

  constructor (compress: Compress) {
    this.#compress = compress
  }

  /** Returns the response to a GET request for `file`, with a compressed body if that is possible and worthwhile. */
  async apply (
    response: ApiResponse,
    file: File & { readonly type: string },
    { headers, read }: { readonly headers: ApiRequest['headers'], readonly read: Read }
  ): Promise<ApiResponse> {
    const { cid, size, type } = file
    if (response.status !== 200 || size < minCompressedSize || size > maxSize) return response
    const encoding = (['br', 'gzip'] as const).find((each) => accepts(headers, each))
    if (encoding === undefined || !isCompressibleFile(type)) return response
    const bytes = await read.cached(forms[encoding], cid, async () => await this.#compressed(file, encoding))
    if (bytes === undefined) return response
    return new ApiResponse({
      status: 200,
      headers: [...encodedHeaders(response.headers, encoding), ['Content-Length', String(bytes.length)]],
      body: chunksOf(cid, bytes, read)
    })
  }

  /** Returns undefined if too many files are being compressed. */
  async #compressed (file: File, encoding: Encoding): Promise<Uint8Array | undefined> {
    if (this.#running >= maxRunning) return undefined
    this.#running++
    try {
      // Copy the result, because it may be a view of a much larger buffer.
      return new Uint8Array(await this.#compress(await startOf(file, maxSize), encoding))
    } finally {
      this.#running--
    }
  }
}
