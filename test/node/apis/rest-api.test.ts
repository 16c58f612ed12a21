/** Runs the REST API contract over TCP, TLS and a Unix socket, and tests connection-level behavior. */
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import type { RequestOptions } from 'node:http'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { HttpServerOptions } from '../../../node/http/server.ts'
import { createHttpServer } from '../../../node/http/server.ts'
import { createApi } from '../../../src/api/api.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { cid, multipart, upload } from '../../contract/rest-api-cases.ts'
import type { OpenApiTransport } from '../../contract/rest-api.ts'
import { restApiContract } from '../../contract/rest-api.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { certificate } from '../http/certificate.ts'
import { sendRequest } from '../http/send-request.ts'
import { serveApi } from '../http/serve-api.ts'

const waitOptions = { timeout: 20_000, interval: 20 }
let folder = ''
const tls = certificate()

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-contract-'))
})
afterAll(async () => {
  await rm(folder, { recursive: true, force: true })
})

const over =
  (
    options: () => Partial<HttpServerOptions> & { readonly listen: readonly string[] },
    where: (address: string) => RequestOptions
  ): OpenApiTransport =>
  async (api) => {
    const settings = options()
    const server = createHttpServer(
      { api, logger: silentLogger },
      { accessLog: () => {}, stopTimeout: 200, ...settings }
    )
    await server.start()
    const target = where(server.addresses()[0] ?? '')
    return {
      stop: async () => {
        await server.stop()
      },
      send: async (request) => await sendRequest(target, settings.tls !== undefined, request)
    }
  }
const tcp = (address: string): RequestOptions => ({ host: '127.0.0.1', port: Number(address.split('/')[4]) })

restApiContract('over TCP', over(() => ({ listen: ['/ip4/127.0.0.1/tcp/0'] }), tcp))
restApiContract('over TLS', over(() => ({ listen: ['/ip4/127.0.0.1/tcp/0'], tls }), tcp))
restApiContract(
  'over a Unix socket',
  over(
    () => ({ listen: [`/unix/${join(folder, 'api')}`] }),
    (address) => ({ socketPath: address.slice('/unix'.length) })
  )
)

describe('misbehaving clients', () => {
  async function serve () {
    const cluster = new MemoryCluster()
    const { server } = await serveApi(createApi(cluster))
    const where = tcp(server.addresses()[0] ?? '')
    const open = (): Socket => {
      const socket = connect({ host: '127.0.0.1', port: Number(where.port), allowHalfOpen: true })
      socket.on('error', () => {})
      return socket
    }
    const isResponsive = async (): Promise<boolean> =>
      (await sendRequest(where, false, { method: 'GET', path: '/version' })).status === 200
    return { cluster, open, isResponsive }
  }
  const endpointsWithBodies = [
    ['POST', '/peers'],
    ['POST', '/add'],
    ['POST', '/add?stream-channels=false'],
    ['POST', `/pins/${cid}`]
  ] as const

  test('responds to a client that half-closes the connection after its request', async () => {
    const { cluster, open, isResponsive } = await serve()
    for (
      const [head, status] of [
        ['GET /version', 200],
        [`POST /pins/${cid}`, 200],
        ['GET /allocations', 200],
        ['GET /nope', 404],
        ['PUT /id', 405]
      ] as const
    ) {
      const socket = open()
      socket.end(`${head} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`)
      expect(await text(socket), head).toMatch(new RegExp(`^HTTP/1\\.1 ${status} `))
    }
    const body = upload(['a.txt', 'abc'])
    const socket = open()
    socket.end(
      `POST /add?no-pin=true HTTP/1.1\r\nHost: x\r\nContent-Type: ${
        multipart['content-type']
      }\r\nContent-Length: ${body.length}\r\n\r\n${body}`
    )
    expect(await text(socket)).toMatch(/^HTTP\/1\.1 200 [^]*"name":"a\.txt"/)
    expect(cluster.pinset.size).toBe(1)
    expect(await isResponsive()).toBe(true)
  })

  test('changes nothing if the client disconnects in the middle of a request', async () => {
    const { cluster, open, isResponsive } = await serve()
    for (const [method, path] of endpointsWithBodies.slice(0, 3)) {
      for (const framing of ['Content-Length: 100000', 'Transfer-Encoding: chunked']) {
        for (const end of ['end', 'destroy'] as const) {
          const socket = open()
          const part = upload(['a.txt', 'abc']).slice(0, -5)
          const begun = framing.startsWith('T') ? `${part.length.toString(16)}\r\n${part}\r\n` : part
          socket.write(
            `${method} ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: ${
              multipart['content-type']
            }\r\n${framing}\r\n\r\n${begun}`
          )
          await once(socket, 'ready')
          if (end === 'end') {
            socket.end()
            // The response to a truncated request must not look like a complete, successful response.
            expect(await text(socket)).not.toMatch(/^HTTP\/1\.1 200 [^]*\r\n0\r\n(?:X-Stream-Error: )?\r\n\r\n$/)
          } else socket.destroy()
        }
      }
    }
    for (const half of ['GET /ver', 'POST /pins/', `POST /pins/${cid} HTTP/1.1\r\nHost`]) {
      const socket = open()
      socket.end(half)
      expect(await text(socket), half).toMatch(/^(?:HTTP\/1\.1 400 [^]*)?$/)
    }
    expect(cluster.pinset.size).toBe(0)
    expect(await isResponsive()).toBe(true)
  })

  test('removes the event listeners when a client disconnects from the event stream', async () => {
    const { cluster, open } = await serve()
    const socket = open()
    socket.write('GET /events HTTP/1.1\r\nHost: x\r\n\r\n')
    await once(socket, 'data')
    await vi.waitFor(() => {
      expect(cluster.listeners).toBeGreaterThan(0)
    }, waitOptions)
    socket.destroy()
    await vi.waitFor(() => {
      expect(cluster.listeners).toBe(0)
    }, waitOptions)
  })

  test('rejects invalid HTTP and oversized headers', async () => {
    const { cluster, open, isResponsive } = await serve()
    const bad: ReadonlyArray<readonly [string, number]> = [
      [`GET /pins?x=${'y'.repeat(140_000)} HTTP/1.1\r\nHost: x\r\n\r\n`, 431],
      [`POST /pins/${cid} HTTP/1.1\r\nHost: x\r\nX: ${'y'.repeat(9000)}\r\n\r\n`, 431],
      ['nonsense\r\n\r\n', 400],
      [`POST /pins/${cid} HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n`, 400],
      [`POST /pins/${cid} HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n`, 400],
      [`POST /pins/${cid} HTTP/1.1\r\nHost: x\r\nX: a\u0000b\r\n\r\n`, 400],
      ['POST /peers HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n', 400]
    ]
    for (const [head, status] of bad) {
      const socket = open()
      socket.write(head)
      expect(await text(socket), JSON.stringify(head.slice(0, 80))).toMatch(new RegExp(`^HTTP/1\\.1 ${status} `))
    }
    expect(cluster.pinset.size).toBe(0)
    expect(await isResponsive()).toBe(true)
  })
})
