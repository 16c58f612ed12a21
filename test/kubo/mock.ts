/** A mock kubo HTTP server that handles a cluster peer's API calls from memory. */
import { base58btc } from 'multiformats/bases/base58'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { createHash, randomBytes } from 'node:crypto'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import { createServer } from 'node:http'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { KuboResponse, Walk } from './pins.ts'
import { errorResponse, KuboPins, okResponse } from './pins.ts'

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
  const id = base58btc.encode(Uint8Array.of(0x00, 0x24, 0x08, 0x01, 0x12, 0x20, ...randomBytes(32))).slice(1)
  const pins = new KuboPins(walk)
  let repoSize = 0

  async function handleCall (call: string, query: URLSearchParams, signal: AbortSignal): Promise<KuboResponse> {
    switch (call) {
      case 'id':
        return okResponse({ ID: id, Addresses: [], AgentVersion: 'stand-in' })
      case 'repo/stat':
        return okResponse({ RepoSize: repoSize, StorageMax: 1e15, NumObjects: 0 })
      case 'swarm/peers':
        return okResponse({ Peers: [] })
      case 'stand-in/pins':
        return okResponse({ Pins: pins.size })
      default:
        return await pins.handle(call, query, signal)
          ?? { ...errorResponse(`the stand-in has no ${call}`), status: 404 }
    }
  }

  async function serve (request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '/', 'http://stand-in')
    const call = pathname.replace('/api/v0/', '')
    const disconnect = new AbortController()
    response.once('close', () => {
      if (!response.writableEnded) disconnect.abort(new Error('context canceled'))
    })
    const override = await before?.(call, searchParams)
    if (override === undefined && call === 'block/put') {
      await putBlocks(request, response, searchParams, (size) => {
        repoSize += size
      })
      return
    }
    if (override === undefined && call === 'dag/import') {
      for await (const data of request) repoSize += (data as Buffer).length
      response.writeHead(200, { 'content-type': 'application/json' }).end()
      return
    }
    request.resume()
    const { status, lines } = override ?? await handleCall(call, searchParams, disconnect.signal)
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
  return { server, pins }
}

/** Responds with one line per multipart part, as kubo does. Parts are split at their boundary as the data arrives. */
async function putBlocks (
  request: IncomingMessage,
  response: ServerResponse,
  query: URLSearchParams,
  onBlock: (size: number) => void
): Promise<void> {
  const boundary = Buffer.from(`--${/boundary="?([^";]+)/.exec(request.headers['content-type'] ?? '')?.[1] ?? ''}`)
  const codec = { 'dag-pb': 0x70, raw: 0x55, 'dag-cbor': 0x71 }[query.get('cid-codec') ?? 'raw'] ?? 0x55
  response.writeHead(200, { 'content-type': 'application/json' })
  let pending = Buffer.alloc(0)
  let started = false
  let searched = 0
  for await (const data of request) {
    pending = Buffer.concat([pending, data as Buffer])
    for (;;) {
      const end = pending.indexOf(boundary, searched)
      searched = end < 0 ? Math.max(0, pending.length - boundary.length) : 0
      if (end < 0) break
      if (started) {
        const head = pending.indexOf('\r\n\r\n')
        const body = pending.subarray(head + 4, end - 2)
        onBlock(body.length)
        const cid = CID.createV1(codec, Digest.create(0x12, createHash('sha256').update(body).digest()))
        response.write(JSON.stringify({ Key: cid.toString(), Size: body.length }) + '\n')
      }
      started = true
      pending = pending.subarray(end + boundary.length)
    }
  }
  response.end()
}
