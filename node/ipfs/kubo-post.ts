/**
 * Sends POST requests to kubo with Node's HTTP client, over keep-alive connections and without timeouts. `fetch` is
 * unsuitable, because it fails after 5 minutes without a response and unpinning can take hours.
 */
import type { IncomingMessage } from 'node:http'
import { Agent, request as httpRequest } from 'node:http'
import { Agent as SecureAgent, request as httpsRequest } from 'node:https'
import type { KuboPost, KuboPostAll, KuboRequest } from '../../src/ipfs/kubo/http.ts'
import { headersOf, unixProtocol } from '../../src/ipfs/kubo/http.ts'
import { nodeKuboPipeline } from './kubo-pipeline.ts'

export interface KuboPoster {
  readonly post: KuboPost
  readonly ask: KuboPostAll
  /** Closes idle connections. */
  readonly close: () => void
}

export function nodeKuboPost (): KuboPoster {
  const settings = { keepAlive: true, timeout: 0 }
  const agent = new Agent(settings)
  const secureAgent = new SecureAgent(settings)
  const pipeline = nodeKuboPipeline()
  const attempt = async (url: string, init: KuboRequest, retry: boolean): Promise<IncomingMessage> => {
    const { body = [], signal } = init
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    const target = new URL(url)
    const { protocol, host, pathname, search } = target
    const secure = protocol === 'https:'
    const send = secure ? httpsRequest : httpRequest
    // Over a Unix socket, send `localhost` as the host, because kubo accepts only local host names.
    const where = protocol === unixProtocol
      ? { socketPath: decodeURIComponent(host), path: pathname + search, host: 'localhost' }
      : {}
    const request = send(protocol === unixProtocol ? 'http://localhost' : target, {
      ...where,
      method: 'POST',
      signal,
      agent: secure ? secureAgent : agent,
      headers: { 'Content-Length': body.reduce((length, part) => length + part.length, 0), ...headersOf(init) }
    }, resolve)
    request.on('error', (error: NodeJS.ErrnoException) => {
      // The keep-alive connection was stale, for example because kubo restarted. Retry once: kubo may be up again.
      if (retry && request.reusedSocket && (error.code === 'ECONNRESET' || error.code === 'EPIPE')) {
        resolve(attempt(url, init, false))
      } else reject(error)
    })
    // Cork the request, so that small parts of the body are not sent in separate writes.
    request.cork()
    for (const part of body) request.write(part)
    request.uncork()
    request.end()
    return await promise
  }
  return {
    post: async (url, request) => {
      request.signal.throwIfAborted()
      const response = await attempt(url, request, true)
      return {
        status: response.statusCode ?? 0,
        body: plain(response),
        streamError: () => response.trailers['x-stream-error']
      }
    },
    ask: pipeline.ask,
    close: () => {
      agent.destroy()
      secureAgent.destroy()
      pipeline.close()
    }
  }
}

/** Converts the response's Buffers to plain Uint8Arrays, which the platform-independent code expects. */
async function* plain (response: IncomingMessage): AsyncGenerator<Uint8Array> {
  for await (const chunk of response as AsyncIterable<Buffer>) {
    yield new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength)
  }
}
