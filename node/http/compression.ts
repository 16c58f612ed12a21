/**
 * Compresses listings and dashboard files for browsers, which may be on a slow link. Responses to other clients are not
 * compressed, although the HTTP clients of Go and Node.js accept gzip: they usually run on the same machine, where
 * compression only costs time. A response that declares `Vary: Accept-Encoding`, as website files do, is compressed for
 * every client.
 */
import { promisify } from 'node:util'
import { brotliCompress, constants, createGzip, gzip } from 'node:zlib'
import type { Compress } from '../../src/api/http/content-encoding.ts'
import { accepts, encodedHeaders, isCompressibleFile, minCompressedSize } from '../../src/api/http/content-encoding.ts'
import type { ApiRequest, HeaderList } from '../../src/api/http/response.ts'
import { ApiResponse, isStream } from '../../src/api/http/response.ts'
import { Semaphore } from '../../src/base/async/semaphore.ts'
import { drained } from './request.ts'

const compressible = /^(?:application\/(?:json|x-ndjson)|text\/(?:html|css|javascript)|image\/svg\+xml)\b/
/**
 * The maximum size of a file to compress. Larger files are sent uncompressed, so that their downloads show progress and
 * can resume.
 */
const maxFileSize = 16 * 1024 * 1024
/** The maximum number of streams compressed at once. Each needs about 400 kB. Further streams are sent uncompressed. */
const maxStreams = 32
/** A stream is compressed in batches of this many bytes, or of whatever arrives within `batchDelay` ms. */
const batchSize = 65_536
const batchDelay = 20

let runningStreams = 0

const variesByEncoding = ([name, value]: HeaderList[number]): boolean => name === 'Vary' && value === 'Accept-Encoding'

function isCompressible (request: ApiRequest, { status, headers }: ApiResponse): boolean {
  const valueOf = (name: string): string | undefined => headers.find(([known]) => known === name)?.[1]
  const type = valueOf('Content-Type') ?? ''
  if (status !== 200 || valueOf('Content-Encoding') !== undefined) return false
  if (headers.some(variesByEncoding)) {
    const size = Number(valueOf('Content-Length') ?? minCompressedSize)
    return isCompressibleFile(type) && size >= minCompressedSize && size <= maxFileSize
  }
  return request.headers.get('user-agent')?.startsWith('Mozilla/') === true && compressible.test(type)
    // Pinned files declare their length, which ranges and progress bars rely on.
    && valueOf('Content-Length') === undefined
    // Responses with secrets are marked no-store. Their compressed size could reveal parts of the secret.
    && valueOf('Cache-Control') !== 'no-store'
}

/** Compresses a stream. Each batch is flushed, so that a slow listing still shows its first lines at once. */
async function* gzipped (body: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const stream = createGzip({ level: constants.Z_BEST_SPEED, flush: constants.Z_SYNC_FLUSH })
  let batch: Uint8Array[] = []
  let size = 0
  let timer: NodeJS.Timeout | undefined
  const flush = (): void => {
    clearTimeout(timer)
    if (size > 0 && !stream.destroyed) stream.write(Buffer.concat(batch))
    ;[batch, size, timer] = [[], 0, undefined]
  }
  const pump = async (): Promise<void> => {
    for await (const chunk of body) {
      if (stream.destroyed) return
      batch.push(chunk)
      size += chunk.length
      if (size >= batchSize) flush()
      else timer ??= setTimeout(flush, batchDelay)
      if (stream.writableNeedDrain) await drained(stream)
    }
    flush()
    stream.end()
  }
  const pumping = pump().catch((error: unknown) => stream.destroy(error as Error))
  runningStreams++
  try {
    yield* stream
  } finally {
    runningStreams--
    stream.destroy()
    await pumping
  }
}

const [brotliWhole, gzipWhole] = [promisify(brotliCompress), promisify(gzip)]
/** Limits the bodies that are compressed at once. Brotli needs about 3 MB for each, which the allocator then keeps. */
const compressions = new Semaphore(2)

export const compress: Compress = async (bytes, encoding) => {
  // The higher qualities of Brotli are too slow for a client that waits.
  const params = { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length }
  await compressions.acquire()
  try {
    return await (encoding === 'br' ? brotliWhole(bytes, { params }) : gzipWhole(bytes))
  } finally {
    compressions.release()
  }
}

/** Returns the response with a compressed body if that is worthwhile, and otherwise unchanged. */
export async function compressed (request: ApiRequest, response: ApiResponse): Promise<ApiResponse> {
  const { status, body, trailers } = response
  if (request.method !== 'GET' || body === undefined || !accepts(request.headers, 'gzip')) return response
  if (!isCompressible(request, response)) return response
  if (isStream(body) ? runningStreams >= maxStreams : body.length < minCompressedSize) return response
  const encoding = !isStream(body) && accepts(request.headers, 'br') ? 'br' : 'gzip'
  const headers: HeaderList = [
    ...encodedHeaders(response.headers.filter((header) => !variesByEncoding(header)), encoding),
    ['Vary', 'Accept-Encoding']
  ]
  if (isStream(body)) return new ApiResponse({ status, headers, trailers, body: gzipped(body) })
  const bytes = typeof body === 'string' ? Buffer.from(body) : body
  return new ApiResponse({ status, headers, body: await compress(bytes, encoding) })
}
