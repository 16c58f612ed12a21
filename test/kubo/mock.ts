/** A mock kubo HTTP server that handles a cluster peer's API calls from memory. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { createServer } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { MockKuboApi } from './mock-api.ts'
import type { KuboPins, KuboResponse, Walk } from './pins.ts'

export interface MockKuboOptions {
  /** Simulates the DAG walk of a pin. @default resolves immediately */
  readonly walk?: Walk | undefined
  /** Runs before each API call. If it returns a response, the mock sends that response instead of handling the call. */
  readonly before?: ((call: string, query: URLSearchParams) => Promise<KuboResponse | undefined>) | undefined
}

export interface MockKubo {
  readonly server: Server
  readonly pins: KuboPins
}

export function mockKubo ({ walk, before }: MockKuboOptions = {}): MockKubo {
  const api = new MockKuboApi(walk)

  async function serve (request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://stand-in')
    const call = pathname.replace('/api/v0/', '')
    const disconnect = new AbortController()
    response.once('close', () => {
      if (!response.writableEnded) disconnect.abort(new Error('context canceled'))
    })
    const override = await before?.(call, searchParams)
    const upload = api.upload(call, searchParams, request.headers['content-type'] ?? '')
    if (override === undefined && upload !== undefined) {
      response.writeHead(200, { 'content-type': 'application/json' })
      for await (const data of request) {
        const text = upload(data as Buffer)
        if (text !== '') response.write(text)
      }
      response.end()
      return
    }
    request.resume()
    const { status, lines } = override ?? await api.handle(call, searchParams, disconnect.signal)
    response.writeHead(status, { 'content-type': 'application/json' })
    // Stream with backpressure, so that a million lines are not buffered in memory.
    if (Array.isArray(lines)) response.end(lines.join(''))
    else await pipeline(Readable.from(lines), response)
  }

  const server = createServer((request, response) => {
    serve(request, response).catch(() => {
      response.destroy()
    })
  })
  server.keepAliveTimeout = 120_000
  return { server, pins: api.pins }
}
