/** Checks that slow, silent, flooding or vanished clients use only limited resources and do not block other clients. */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { HttpServerOptions } from '../../../node/http/server.ts'
import { createHttpServer } from '../../../node/http/server.ts'
import type { Api } from '../../../src/api/api.ts'
import { createApi } from '../../../src/api/api.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { createPinsvcApi } from '../../../src/api/pinsvc/pinsvc.ts'
import { createProxy } from '../../../src/api/proxy/proxy.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { cid, multipart, unknown, upload } from '../../contract/rest-api-cases.ts'
import { sleep } from '../../contract/waiting.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { certificate } from './certificate.ts'
import { sendRequest } from './send-request.ts'

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void
/** Returns the bytes retained in buffers after a garbage collection. */
const held = (): number => {
  collectGarbage()
  return process.memoryUsage().arrayBuffers
}

const waitOptions = { timeout: 20_000, interval: 20 }

async function serve (options: Partial<HttpServerOptions> = {}, create: (cluster: MemoryCluster) => Api = createApi) {
  const cluster = new MemoryCluster()
  const server = createHttpServer(
    { api: create(cluster), logger: silentLogger },
    { listen: ['/ip4/127.0.0.1/tcp/0'], accessLog: () => {}, stopTimeout: 200, ...options }
  )
  await server.start()
  const port = Number(server.addresses()[0]?.split('/')[4])
  const sockets: Socket[] = []
  onTestFinished(async () => {
    for (const socket of sockets) socket.destroy()
    await server.stop()
  })
  const open = (begin = ''): Socket => {
    const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true }).on('error', () => {})
    socket.write(begin)
    sockets.push(socket)
    return socket
  }
  return {
    cluster,
    port,
    open,
    ask: async (path: string) => await sendRequest({ host: '127.0.0.1', port }, false, { method: 'GET', path })
  }
}

describe('a client that reads slowly', () => {
  test('applies backpressure to a long listing without blocking other clients', async () => {
    const { cluster, open, ask: get } = await serve()
    const line = new Uint8Array(1000).fill(0x20)
    const lines = Array.from({ length: 100 }, () => line)
    let [taken, reading] = [0, 0]
    cluster.pinLines = async function* () {
      reading++
      try {
        for (;;) {
          taken += 100_000
          yield lines
        }
      } finally {
        reading--
      }
    }
    const before = held()
    const sockets = Array.from({ length: 30 }, () => open('GET /allocations HTTP/1.1\r\nHost: x\r\n\r\n').pause())
    await vi.waitFor(() => {
      expect(reading).toBe(30)
    }, waitOptions)
    // The listing stalls once the operating system's buffers are full.
    await vi.waitFor(async () => {
      const seen = taken
      for (let count = 0; count < 20; count++) expect((await get('/version')).status).toBe(200)
      expect(taken).toBe(seen)
    }, waitOptions)
    await vi.waitFor(() => {
      expect(held() - before).toBeLessThan(30 * 2 ** 19)
    }, waitOptions)
    for (const socket of sockets) socket.destroy()
    await vi.waitFor(() => {
      expect(reading).toBe(0)
    }, waitOptions)
  })

  test('is disconnected at the stall timeout, which ends its response', async () => {
    const { cluster, open } = await serve({ stallTimeout: 300 })
    let hasEnded = false
    cluster.pinLines = async function* () {
      try {
        for (;;) yield [new Uint8Array(100_000).fill(0x20)]
      } finally {
        hasEnded = true
      }
    }
    open('GET /allocations HTTP/1.1\r\nHost: x\r\n\r\n').pause()
    await vi.waitFor(() => expect(hasEnded).toBe(true))
  })
})

describe('a client that sends nothing or sends slowly', () => {
  test('is disconnected at the header timeout, and a thousand such clients do not block others', async () => {
    const { open, ask: get } = await serve({ readHeaderTimeout: 1500 })
    const sockets = Array.from({ length: 1000 }, () => open())
    const closed = Promise.all(sockets.map(async (socket) => await text(socket)))
    expect((await get('/version')).status).toBe(200)
    expect(new Set(await closed)).toEqual(new Set(['HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n']))
  })

  test('is disconnected at the header timeout if it stays silent on a TLS connection', async () => {
    const { open } = await serve({ readHeaderTimeout: 1000, tls: certificate() })
    expect(await text(open())).toBe('')
    expect(await text(open('GET'))).toBe('')
  })

  test('cannot extend the header timeout by sending headers byte by byte', async () => {
    const { open } = await serve({ readHeaderTimeout: 1000 })
    const socket = open('GET /version HTTP/1.1\r\nX: ')
    const timer = setInterval(() => socket.write('x'), 50)
    onTestFinished(() => {
      clearInterval(timer)
    })
    // Ignore socket errors: a byte that arrives after the response makes the operating system reset the connection.
    socket.on('error', () => {})
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1\.1 408 /)
  })

  test('has its keep-alive connection closed after the idle timeout', async () => {
    const { open } = await serve({ idleTimeout: 300 })
    expect(await text(open('GET /version HTTP/1.1\r\nHost: x\r\n\r\n'))).toMatch(/^HTTP\/1\.1 200 /)
  })

  test('has its upload aborted at the read timeout, and nothing is stored', async () => {
    const { cluster, open } = await serve({ readTimeout: 1500, readHeaderTimeout: 1000 })
    const socket = open(
      `POST /add HTTP/1.1\r\nHost: x\r\nContent-Type: ${
        multipart['content-type']
      }\r\nContent-Length: 100000\r\n\r\n--B\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\nabc`
    )
    expect(await text(socket)).not.toMatch(/\r\n0\r\n/)
    expect([cluster.pinset.size, cluster.contents.size]).toEqual([0, 0])
  })

  test.runIf(process.platform === 'linux')(
    'is probed with TCP keep-alive, so that the server notices if the client is gone',
    async () => {
      const { open, port } = await serve({ readHeaderTimeout: 0 })
      const socket = open('POST /add HTTP/1.1\r\n')
      await once(socket, 'ready')
      const hex = (value: number): string => `0100007F:${value.toString(16).toUpperCase().padStart(4, '0')}`
      // In the timer column of /proc/net/tcp, 02 means that the keep-alive timer is running.
      await vi.waitFor(async () => {
        const row = (await readFile('/proc/net/tcp', 'utf8')).split('\n').map((line) => line.trim().split(/\s+/)).find((
          [, local, remote]
        ) => local === hex(port) && remote === hex(socket.localPort ?? 0))
        expect(row?.[5]).toMatch(/^02:/)
      }, waitOptions)
    }
  )
})

describe('a client that disconnects during an upload', () => {
  const proxyApi = (seen: string[]): (cluster: MemoryCluster) => Api => (cluster) => createProxy(cluster, {
    resolve: async () => {
      throw new Error('unexpected resolve call')
    },
    forward: async ({ url, body }) => {
      if (!url.includes('/put')) return new ApiResponse({ status: 200 })
      try {
        for await (const _ of body ?? []) { /* Read and discard the body, as kubo would read it. */ }
      } catch (error) {
        seen.push('broken')
        throw error
      }
      return new ApiResponse({ status: 200, body: `{"Key":"${cid}","Size":1,"Cid":{"/":"${cid}"}}\n` })
    }
  })
  const file = '--B\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\nabc'
  const json = `{"cid":"${cid}"`

  test.each([
    ['the proxy', '/api/v0/add', file],
    ['the proxy', '/api/v0/add?stream-channels=false', file],
    ['the proxy', '/api/v0/block/put?pin=true', file],
    ['the proxy', '/api/v0/dag/put?pin=true', file],
    ['the pinning service', '/pins', json],
    ['the pinning service', `/pins/${unknown}`, json]
  ])('leaves the pinset unchanged (%s, %s)', async (where, path, begun) => {
    const seen: string[] = []
    const { cluster, open, ask: get } = await serve({}, where === 'the proxy' ? proxyApi(seen) : createPinsvcApi)
    for (const leave of ['end', 'destroy'] as const) {
      for (const framing of ['Content-Length: 100000', 'Transfer-Encoding: chunked']) {
        const socket = open(
          `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Type: ${multipart['content-type']}\r\n${framing}\r\n\r\n${
            framing.startsWith('T') ? `${begun.length.toString(16)}\r\n${begun}\r\n` : begun
          }`
        )
        await once(socket, 'ready')
        const closed = once(socket, 'close')
        socket.resume()[leave]()
        await closed
      }
    }
    if (path.includes('/put')) {
      await vi.waitFor(() => {
        expect(seen.length).toBeGreaterThan(1)
      }, waitOptions)
    }
    expect((await get('/health')).status).toBeLessThan(300)
    expect([cluster.pinset.size, cluster.contents.size]).toEqual([0, 0])
  })
})

describe('a client that pipelines requests', () => {
  test('receives the responses in request order', async () => {
    const { cluster, open } = await serve()
    const pin = cluster.pin.bind(cluster)
    cluster.pin = async (...args) => {
      await sleep(100)
      return await pin(...args)
    }
    const requests = [`POST /pins/${cid}`, `DELETE /pins/${cid}`, `POST /pins/${unknown}`, 'GET /allocations'].map((
      line
    ) => `${line} HTTP/1.1\r\nHost: x\r\n\r\n`)
    const response = await text(open(`${requests.join('')}GET /nope HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`))
    expect([...response.matchAll(/^HTTP\/1\.1 (\d+) /gm)].map(([, status]) => status)).toEqual([
      '200',
      '200',
      '200',
      '200',
      '404'
    ])
    expect([...cluster.pinset.keys()]).toEqual([unknown])
  })

  test('has its requests run one at a time, and the remaining ones are dropped when it disconnects', async () => {
    const { cluster, open, ask: get } = await serve({ readHeaderTimeout: 1000 })
    const socket = open(`${'GET /events?types=pin:added HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(20_000)}GET`)
    await once(socket, 'data')
    expect((await get('/version')).status).toBe(200)
    expect(cluster.listeners).toBe(1)
    socket.destroy()
    await vi.waitFor(() => {
      expect(cluster.listeners).toBe(0)
    }, waitOptions)
  })

  test('has its remaining requests ignored once a response has closed the connection', async () => {
    const { cluster, open, ask: get } = await serve()
    const file = upload(['a.txt', 'abc'])
    const response = await text(
      open(
        `POST /add?no-pin=true HTTP/1.1\r\nHost: x\r\nContent-Type: ${
          multipart['content-type']
        }\r\nContent-Length: ${file.length}\r\n\r\n${file}POST /pins/${unknown} HTTP/1.1\r\nHost: x\r\n\r\n`
      )
    )
    expect([...response.matchAll(/^HTTP\/1\.1 (\d+) /gm)].map(([, status]) => status)).toEqual(['200'])
    expect((await get('/version')).status).toBe(200)
    expect(cluster.pinset.size).toBe(0)
  })
})
