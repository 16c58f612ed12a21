/** Uploads with progress reporting. `XMLHttpRequest` can report the bytes sent over HTTP/1.1, but `fetch` cannot. */
import type { ClientRequest, ClientResponse, Transport } from '../../../src/api/client.ts'
import { webTransport } from '../../../src/api/client.ts'
import { onAbort } from '../../../src/base/async/signals.ts'

/**
 * Returns a transport that sends requests with a Blob body through XMLHttpRequest and all other requests through fetch.
 * Responses are streamed in both cases.
 */
export function uploadTransport (onUpload: ((bytes: number) => void) | undefined): Transport {
  const plain = webTransport()
  return async (request) => request.body instanceof Blob ? await send(request, onUpload) : await plain(request)
}

async function send (
  { method, url, headers, body, signal }: ClientRequest,
  onUpload: ((bytes: number) => void) | undefined
): Promise<ClientResponse> {
  const request = new XMLHttpRequest()
  request.open(method, url)
  for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value)
  const response = new TransformStream<Uint8Array, Uint8Array>(undefined, undefined, { highWaterMark: Infinity })
  // Errors from the writer are ignored, because they only mean that the caller has stopped reading the response.
  const writer = response.writable.getWriter()
  const encoder = new TextEncoder()
  const { promise: opened, resolve, reject } = Promise.withResolvers<undefined>()
  let read = 0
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
    onUpload?.(loaded)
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
    fail(new TypeError('the connection was interrupted'))
  })
  request.addEventListener('abort', () => {
    fail(signal.reason)
  })
  request.addEventListener('loadend', removeListener)
  request.send(body as Blob)
  await opened
  return {
    status: request.status,
    header: (name) => request.getResponseHeader(name),
    body: response.readable as unknown as AsyncIterable<Uint8Array>
  }
}
