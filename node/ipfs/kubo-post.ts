/**
 * Posts to kubo by Node's own HTTP, with kept-alive connections. It has no time limits: `fetch` gives up after 5
 * minutes without an answer, and unpinning may take hours.
 */
import type { IncomingMessage } from 'node:http'
import { Agent, request as httpRequest } from 'node:http'
import { Agent as SecureAgent, request as httpsRequest } from 'node:https'
import type { KuboAsk, KuboPost, KuboRequest } from '../../src/ipfs/kubo/http.ts'
import { headersOf, unixProtocol } from '../../src/ipfs/kubo/http.ts'
import type { KuboAsker } from './kubo-ask.ts'

export interface KuboPoster {
  readonly post: KuboPost
  readonly ask: KuboAsk
  /** Ends idle connections. */
  readonly close: () => void
}

export function nodeKuboPost (): KuboPoster {
  const settings = { keepAlive: true, timeout: 0 }
  const agent = new Agent(settings)
  const secureAgent = new SecureAgent(settings)
  let asker: Promise<KuboAsker> | undefined
  const attempt = async (url: string, asked: KuboRequest, again: boolean): Promise<IncomingMessage> => {
    const { body = [], signal } = asked
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    const target = new URL(url)
    const { protocol, host, pathname, search } = target
    const secure = protocol === 'https:'
    const send = secure ? httpsRequest : httpRequest
    // Kubo accepts only host names of this machine.
    const where = protocol === unixProtocol
      ? { socketPath: decodeURIComponent(host), path: pathname + search, host: 'localhost' }
      : {}
    const request = send(protocol === unixProtocol ? 'http://localhost' : target, {
      ...where,
      method: 'POST',
      signal,
      agent: secure ? secureAgent : agent,
      headers: { 'Content-Length': body.reduce((length, part) => length + part.length, 0), ...headersOf(asked) }
    }, resolve)
    request.on('error', (error: NodeJS.ErrnoException) => {
      // The kept connection was closed earlier, for instance when kubo restarted. That says nothing about kubo now.
      if (again && request.reusedSocket && (error.code === 'ECONNRESET' || error.code === 'EPIPE')) {
        resolve(attempt(url, asked, false))
      } else reject(error)
    })
    // Corked, so that small parts go with the large ones.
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
    ask: async (urls, request) => {
      // Its library takes a while to load.
      asker ??= import('./kubo-ask.ts').then(({ nodeKuboAsk }) => nodeKuboAsk())
      return await (await asker).ask(urls, request)
    },
    close: () => {
      agent.destroy()
      secureAgent.destroy()
      void asker?.then(({ close }) => {
        close()
      })
    }
  }
}

/** Turns Buffers into plain Uint8Arrays, which the core expects. */
async function* plain (response: IncomingMessage): AsyncGenerator<Uint8Array> {
  for await (const chunk of response as AsyncIterable<Buffer>) {
    yield new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength)
  }
}
