/** Streams API requests unchanged to an upstream HTTP server, and its responses unchanged back to the client. */
import type { IncomingMessage, OutgoingHttpHeaders, RequestOptions } from 'node:http'
import { Agent, request as httpRequest } from 'node:http'
import { Agent as SecureAgent, request as httpsRequest } from 'node:https'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { ApiRequest, HeaderList } from '../../src/api/http/response.ts'
import { ApiResponse } from '../../src/api/http/response.ts'
import { allowLateAbort } from './late-abort.ts'
import { pairsOf } from './request.ts'

/** Address of the upstream server: a host and port, or a Unix socket. */
export type Upstream = { readonly host: string, readonly port: number, readonly secure: boolean } | {
  readonly socketPath: string
}

export interface Forwarder {
  /**
   * Forwards a request, and rejects if the upstream server does not respond. Aborting the request's signal also aborts
   * the upstream request.
   */
  readonly forward: (request: ApiRequest) => Promise<ApiResponse>
  /** Closes idle connections. */
  readonly close: () => void
}

/** Hop-by-hop headers, which apply to a single connection and are not forwarded. */
const hopByHop = new Set([
  'connection',
  'proxy-connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'te',
  'transfer-encoding',
  'upgrade'
])

function endToEnd (headers: HeaderList, dropped: readonly string[] = []): HeaderList {
  const named = headers.flatMap(([name, value]) =>
    name.toLowerCase() === 'connection' ? value.toLowerCase().split(',').map((item) => item.trim()) : []
  )
  const all = new Set([...hopByHop, ...named, ...dropped])
  return headers.filter(([name]) => !all.has(name.toLowerCase()))
}

/** Converts headers for Node's HTTP client: repeated headers become arrays, and values are UTF-8 encoded. */
function grouped (headers: HeaderList): OutgoingHttpHeaders {
  const found = new Map<string, { readonly name: string, readonly values: string[] }>()
  for (const [name, value] of headers) {
    found.getOrInsert(name.toLowerCase(), { name, values: [] }).values.push(Buffer.from(value).toString('latin1'))
  }
  return Object.fromEntries(
    [...found.values()].map(({ name, values }) => [name, values.length === 1 ? values[0] : values])
  )
}

function requestHeaders ({ headerList = [], body, remoteAddress, method }: ApiRequest): OutgoingHttpHeaders {
  const headers = grouped(endToEnd(headerList, ['expect', 'trailer', ...body === null ? ['content-length'] : []]))
  const names = new Set(Object.keys(headers).map((name) => name.toLowerCase()))
  const length = body !== null
    ? names.has('content-length') ? {} : { 'Transfer-Encoding': 'chunked' }
    : method === 'POST' || method === 'PUT'
    ? { 'Content-Length': '0' }
    : {}
  const chain = [
    ...headerList.flatMap(([name, value]) => name.toLowerCase() === 'x-forwarded-for' ? [value] : []),
    ...remoteAddress === undefined ? [] : [remoteAddress]
  ]
  const others = Object.entries(headers).filter(([name]) => name.toLowerCase() !== 'x-forwarded-for')
  return {
    ...Object.fromEntries(others),
    ...length,
    ...chain.length === 0 ? {} : { 'X-Forwarded-For': chain.join(', ') }
  }
}

/** Returns the path and query of a URL without normalizing them. */
const targetOf = (url: string): string => url.replace(/^[a-z]+:\/\/[^/?#]*/i, '') || '/'

function responseOf (message: IncomingMessage, method: string): ApiResponse {
  const status = message.statusCode ?? 502
  const headers = endToEnd(pairsOf(message.rawHeaders))
  const hasBody = method !== 'HEAD' && status !== 204 && status !== 304
  // Only a body without a Content-Length can have trailers.
  const hasTrailers = hasBody && message.headers['content-length'] === undefined
  const { promise: trailers, resolve } = Promise.withResolvers<HeaderList>()
  const body = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of message as AsyncIterable<Buffer>) yield chunk
    } finally {
      resolve(pairsOf(message.rawTrailers))
    }
  }
  return new ApiResponse({
    status,
    headers: hasTrailers ? headers : headers.filter(([name]) => name.toLowerCase() !== 'trailer'),
    body: body(),
    trailers: hasTrailers ? trailers : undefined
  })
}

export function createForwarder (upstream: Upstream): Forwarder {
  const secure = 'secure' in upstream && upstream.secure
  // The number of connections has no limit, because each subscription keeps one open.
  const agent = secure ? new SecureAgent({ keepAlive: true }) : new Agent({ keepAlive: true })
  const where: RequestOptions = 'socketPath' in upstream
    ? { socketPath: upstream.socketPath }
    : { host: upstream.host, port: upstream.port }
  const send = async (request: ApiRequest, retry: boolean): Promise<IncomingMessage> => {
    const { method, url, body, signal } = request
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    const outgoing = (secure ? httpsRequest : httpRequest)({
      // An upload cannot be retried, so use a new connection instead of a pooled one that the server may have closed.
      ...where,
      agent: body === null ? agent : false,
      method,
      path: targetOf(url),
      headers: requestHeaders(request),
      signal
    }, resolve)
    allowLateAbort(outgoing)
    outgoing.on('error', (error: NodeJS.ErrnoException) => {
      if (retry && body === null && outgoing.reusedSocket && error.code === 'ECONNRESET') resolve(send(request, false))
      else reject(error)
    })
    if (body === null) outgoing.end()
    // Errors after the response are ignored: the upstream may respond without reading the whole upload.
    else pipeline(Readable.from(body, { objectMode: false }), outgoing).catch(reject)
    return await promise
  }
  return {
    forward: async (request) => {
      request.signal.throwIfAborted()
      return responseOf(await send(request, true), request.method)
    },
    close: () => {
      agent.destroy()
    }
  }
}
