/**
 * Sends an upload with XMLHttpRequest. A browser's fetch reports no progress, and accepts a stream only in Chrome and
 * only over HTTP/2.
 */
import { onAbort } from '../../../base/async/signals.ts'
import { chunksOf } from '../../../base/async/stream-chunks.ts'
import { withLikelyCause } from '../browser/cors.ts'
import { blobOf } from '../media/blobs.ts'
import { CountedBody } from './counted-body.ts'

interface XhrRequest {
  readonly method: string
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly signal: AbortSignal
}

/** Sends the body as one Blob, and streams the response. Content that is a stream is read completely first. */
export async function sendWithXhr ({ method, url, headers, signal }: XhrRequest, body: AsyncIterable<Uint8Array>) {
  const { chunks = body, blob, onUpload } = body instanceof CountedBody ? body : {}
  const content = blob ?? await blobOf(chunks, { onBytes: () => signal.throwIfAborted() })
  signal.throwIfAborted()
  const request = new XMLHttpRequest()
  request.open(method, url)
  for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value)
  const response = new TransformStream<Uint8Array, Uint8Array>(undefined, undefined, { highWaterMark: Infinity })
  // Errors from the writer are ignored, because they only mean that the caller has stopped reading the response.
  const writer = response.writable.getWriter()
  const encoder = new TextEncoder()
  const { promise: opened, resolve, reject } = Promise.withResolvers<undefined>()
  let read = 0
  let hasSent = false
  const forward = (): void => {
    const text = request.responseText
    if (text.length > read) void writer.write(encoder.encode(text.slice(read))).catch(() => {})
    read = text.length
  }
  const fail = (reason: unknown): void => {
    reject(reason)
    void writer.abort(reason).catch(() => {})
  }
  const removeListener = onAbort(signal, () => {
    request.abort()
  })
  request.upload.addEventListener('progress', ({ loaded }) => {
    hasSent ||= loaded > 0
    onUpload?.(loaded, content.size)
  })
  request.addEventListener('readystatechange', () => {
    if (request.readyState === XMLHttpRequest.HEADERS_RECEIVED) resolve(undefined)
  })
  request.addEventListener('progress', forward)
  request.addEventListener('load', () => {
    forward()
    void writer.close().catch(() => {})
  })
  request.addEventListener('error', () => {
    // The browser sends the body only after the server has allowed the page's origin.
    if (hasSent) fail(new TypeError('the connection was interrupted'))
    else void withLikelyCause(new TypeError('the request could not be sent'), url).then(fail)
  })
  request.addEventListener('abort', () => {
    fail(signal.reason)
  })
  request.addEventListener('loadend', removeListener)
  request.send(content)
  await opened
  return {
    status: request.status,
    header: (name: string) => request.getResponseHeader(name),
    body: chunksOf(response.readable)
  }
}
