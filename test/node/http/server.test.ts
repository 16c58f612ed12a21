/** Tests behavior of the API on Node's HTTP server that requires a real connection. */
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { stat } from 'node:fs/promises'
import type { IncomingMessage, RequestOptions } from 'node:http'
import { request } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { duplexPair } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Endpoint } from '../../../node/http/client-transport.ts'
import { nodeTransport } from '../../../node/http/client-transport.ts'
import type { HttpServerOptions } from '../../../node/http/server.ts'
import type { Api } from '../../../src/api/api.ts'
import { createApi } from '../../../src/api/api.ts'
import { ClusterClient, type UploadEntry } from '../../../src/api/client.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { createPinsvcApi, pinsvcProblem } from '../../../src/api/pinsvc/pinsvc.ts'
import { collect } from '../../contract/values.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { certificate } from './certificate.ts'
import { serveApi } from './serve-api.ts'

const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'

async function serve (options: Partial<HttpServerOptions> = {}, api?: Pick<Api, 'fetch'>) {
  const cluster = new MemoryCluster()
  const log: string[] = []
  const served = await serveApi(
    { close: () => {}, ...api ?? createApi(cluster) },
    {
      accessLog: (line) => {
        log.push(line)
      },
      ...options
    }
  )
  return { ...served, cluster, log }
}

/** Writes raw text to a socket, and returns everything received until the server closes it. */
async function raw (port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  socket.on('error', () => {})
  socket.write(text)
  let reply = ''
  for await (const data of socket) reply += String(data)
  return reply
}

async function call (
  port: number,
  options: RequestOptions,
  body?: string
): Promise<IncomingMessage & { text: string }> {
  const outgoing = request({ host: '127.0.0.1', port, ...options })
  outgoing.end(body)
  const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
  let text = ''
  for await (const data of incoming) text += String(data)
  return Object.assign(incoming, { text })
}

test('a listing over HTTP/1.0 has no trailers and ends when the connection closes', async () => {
  const { port, cluster } = await serve()
  await cluster.pin(CID.parse(cid))
  const reply = await raw(port, 'GET /allocations HTTP/1.0\r\n\r\n')
  expect(reply).toMatch(/^HTTP\/1\.1 200 OK\r\n/)
  expect(reply).not.toMatch(/^(?:trailer|transfer-encoding|x-stream-error):/im)
  expect(JSON.parse(reply.slice(reply.indexOf('\r\n\r\n')))).toMatchObject({ cid })
})

test.each(['mid-stream', 'in its trailers'])(
  'resets the connection if a listing over HTTP/1.0 fails %s, so that it does not look complete',
  async (where) => {
    const body = async function* (): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(100)
      if (where === 'mid-stream') throw new Error('broken')
    }
    const { port } = await serve(
      {},
      {
        fetch: async () =>
          new ApiResponse({
            status: 200,
            headers: [['Trailer', 'X-Stream-Error']],
            body: body(),
            trailers: Promise.resolve([['X-Stream-Error', 'broken']])
          })
      }
    )
    const socket = connect(port, '127.0.0.1').resume()
    socket.write('GET /allocations HTTP/1.0\r\n\r\n')
    await expect(once(socket, 'close')).rejects.toMatchObject({ code: 'ECONNRESET' })
  }
)

test('uses chunked encoding for listings and Content-Length for small responses on the same connection', async () => {
  const { port } = await serve()
  const reply = await raw(
    port,
    `POST /pins/${cid}?name=a HTTP/1.1\r\nHost: x\r\n\r\nGET /allocations HTTP/1.1\r\nHost: x\r\n\r\nGET /health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`
  )
  const [pin = '', list = '', health = ''] = reply.split(/(?=HTTP\/1\.1)/)
  expect(pin).toMatch(/^HTTP\/1\.1 200 OK\r\nContent-Type: application\/json\r\n[^]*Content-Length: \d+\r\n/)
  expect(list).toMatch(
    /Trailer: X-Stream-Error\r\n[^]*Transfer-Encoding: chunked\r\n\r\n[0-9a-f]+\r\n\{[^]*\}\n\r\n0\r\nX-Stream-Error: \r\n\r\n$/
  )
  expect(health).toMatch(/^HTTP\/1\.1 204 No Content\r\n/)
  expect(health).not.toContain('Content-Length')
})

test('a listing without items responds with no body', async () => {
  const { port } = await serve()
  for (const path of ['/allocations', '/pins/recover']) {
    const reply = await call(port, { method: path === '/allocations' ? 'GET' : 'POST', path })
    expect([reply.statusCode, reply.text]).toEqual([204, ''])
  }
})

test('an empty listing responds with 204, the JSON content type and no body', async () => {
  const { port } = await serve()
  for (const [method, path] of [['GET', '/allocations'], ['GET', '/pins'], ['POST', '/pins/recover']] as const) {
    const reply = await call(port, { method, path })
    expect([reply.statusCode, reply.headers['content-type'], reply.text]).toEqual([204, 'application/json', ''])
  }
})

test('encodes trailer values as UTF-8 and removes line breaks', async () => {
  const { port, cluster } = await serve()
  await cluster.pin((await import('multiformats/cid')).CID.parse(cid))
  cluster.pinLines = async function* () {
    yield [new TextEncoder().encode('{}')]
    throw new Error('broken\r\nX-Injected: höher €')
  }
  const reply = await call(port, { path: '/allocations' })
  expect(Buffer.from(reply.trailers['x-stream-error'] ?? '', 'latin1').toString()).toBe('broken X-Injected: höher €')
  await expect(
    collect(
      new ClusterClient({ transport: nodeTransport({ endpoints: [{ protocol: 'http', host: '127.0.0.1', port }] }) })
        .json.allocations()
    )
  ).rejects.toMatchObject({ code: 500, message: 'broken\r\nX-Injected: höher €' })
})

test('streams the response during the upload if progress is requested', async () => {
  const { port } = await serve()
  const outgoing = request({
    host: '127.0.0.1',
    port,
    method: 'POST',
    path: '/add?progress=true',
    headers: { 'content-type': 'multipart/form-data; boundary=B' }
  })
  const part = (name: string): string =>
    `--B\r\nContent-Disposition: form-data; name="file"; filename="${name}"\r\n\r\n${name}\r\n`
  outgoing.write(part('one') + part('two'))
  const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
  const lines: Array<{ name: string }> = []
  incoming.on(
    'data',
    (data: Buffer) =>
      lines.push(
        ...data.toString().trim().split('\n').map((line) => JSON.parse(line) as { name: string }).filter(({ name }) =>
          name !== ''
        )
      )
  )
  await vi.waitFor(() => {
    expect(lines.map(({ name }) => name)).toEqual(['one'])
  })
  outgoing.end('--B--\r\n')
  await once(incoming, 'end')
  expect(lines.map(({ name }) => name)).toEqual(['one', 'two'])
})

test('applies backpressure to an upload', async () => {
  let release = (): void => {}
  const held = new Promise<void>((resolve) => {
    release = resolve
  })
  let taken = 0
  const { port } = await serve(
    {},
    {
      fetch: async ({ body }) => {
        for await (const chunk of body ?? []) {
          taken += chunk.length
          if (taken > 1_000_000) await held
        }
        return new ApiResponse({ status: 200, body: String(taken) })
      }
    }
  )
  const outgoing = request({ host: '127.0.0.1', port, method: 'POST', path: '/add' })
  const reply = once(outgoing, 'response') as Promise<[IncomingMessage]>
  const chunk = Buffer.alloc(1 << 20)
  let sent = 0
  while (sent < 256 && outgoing.write(chunk)) sent++
  // Backpressure leaves the remaining data in the kernel's socket buffers, so the server reads only a little more than
  // 1 MB.
  await vi.waitFor(() => {
    expect(taken).toBeGreaterThan(1_000_000)
  })
  expect(taken).toBeLessThan(2_000_000)
  release()
  for (; sent < 64; sent++) if (!outgoing.write(chunk)) await once(outgoing, 'drain')
  outgoing.end()
  const [incoming] = await reply
  expect(String(await collect(incoming as AsyncIterable<Buffer>).then((parts) => Buffer.concat(parts)))).toBe(
    String(outgoing.writableEnded ? (sent + 1) * 2 ** 20 : 0)
  )
})

test('the client fails over from an unresponsive host within its timeout', async () => {
  const { port } = await serve()
  const silent = {
    protocol: 'libp2p',
    peer: 'x',
    open: async (signal: AbortSignal) => {
      await once(signal, 'abort')
      throw signal.reason
    }
  } as const
  const client = (...endpoints: readonly Endpoint[]): ClusterClient =>
    new ClusterClient({ transport: nodeTransport({ endpoints, timeout: 2000 }) })
  expect(await client(silent, { protocol: 'http', host: '127.0.0.1', port }).version()).toBe('1.1.6')
  await expect(client({ protocol: 'http', host: '127.0.0.1', port: 1 }, silent).version()).rejects.toThrow(
    'no response within 2 seconds'
  )
})

test('stop() does not wait for a client that never starts the TLS handshake', async () => {
  const { port, server } = await serve({ tls: certificate(), readHeaderTimeout: 0 })
  const silent = connect(port, '127.0.0.1').on('error', () => {}).resume()
  await once(silent, 'ready')
  const closed = once(silent, 'close')
  await server.stop()
  await closed
})

test('the client receives an error response that is sent before the upload ends', async () => {
  const { port, log } = await serve()
  const client = new ClusterClient({
    transport: nodeTransport({ endpoints: [{ protocol: 'http', host: '127.0.0.1', port }] })
  })
  const endless = async function* (): AsyncGenerator<Uint8Array> {
    for (;;) yield new Uint8Array(65_536)
  }
  await expect(
    collect(client.json.add([{ kind: 'file', path: 'x', content: endless() }], { layout: 'zigzag' as 'balanced' }))
  ).rejects.toMatchObject({ code: 400, message: 'layout parameter is invalid' })
  await expect(collect(client.json.add([{ kind: 'file', path: 'x', content: endless() }], { chunker: 'nope' }))).rejects
    .toMatchObject({ code: 500, message: 'unrecognized chunker option: nope' })
  await vi.waitFor(() => {
    expect(log).toHaveLength(2)
  })
})

test('cancels the request when the client disconnects', async () => {
  let ended = 0
  const { port } = await serve(
    {},
    {
      fetch: async ({ signal, url }) => {
        if (url.endsWith('/wait')) {
          await once(signal, 'abort')
          ended++
          throw signal.reason
        }
        return new ApiResponse({
          status: 200,
          body: (async function* () {
            try {
              for (;;) {
                yield new Uint8Array(100_000)
                await new Promise(setImmediate)
              }
            } finally {
              ended++
            }
          })()
        })
      }
    }
  )
  for (const path of ['/wait', '/stream']) {
    const socket: Socket = connect(port, '127.0.0.1')
    socket.write(`GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`)
    if (path === '/stream') await once(socket, 'data')
    else await once(socket, 'ready')
    const before = ended
    socket.destroy()
    await vi.waitFor(() => {
      expect(ended).toBe(before + 1)
    })
  }
})

test('destroys the connection if the response body fails, so that it never looks complete', async () => {
  const { port } = await serve(
    {},
    {
      fetch: async () =>
        new ApiResponse({
          status: 200,
          body: (async function* () {
            yield new Uint8Array(10)
            throw new Error('broken')
          })()
        })
    }
  )
  await expect(fetch(`http://127.0.0.1:${port}/`).then(async (response) => await response.arrayBuffer())).rejects
    .toThrow()
})

test('responds with a 431 that states the limits if the URL or headers are too large', async () => {
  const { port } = await serve()
  const sendWithSizes = async (urlBytes: number, headerBytes: number): Promise<string> =>
    await raw(
      port,
      `GET ${'/version?x='.padEnd(urlBytes, 'y')} HTTP/1.1\r\nHost: x\r\nConnection: close\r\nX: ${
        'y'.repeat(headerBytes - 21)
      }\r\n\r\n`
    )
  expect(await sendWithSizes(131_072, 8192)).toMatch(/^HTTP\/1\.1 200 /)
  for (const [url, headers] of [[131_073, 100], [100, 8193], [2 ** 20, 100], [100, 2 ** 20]] as const) {
    const [head, body = ''] = (await sendWithSizes(url, headers)).split('\r\n\r\n')
    expect(head).toMatch(/^HTTP\/1\.1 431 /)
    expect(JSON.parse(body)).toEqual({
      code: 431,
      message: expect.stringMatching(/131072 bytes .* 8192 bytes .*max_header_bytes/) as string
    })
  }
  expect(await raw(port, 'not http\r\n\r\n')).toMatch(/^HTTP\/1\.1 400 /)
})

test('a Pinning Service query accepts 1,000 CIDs, and rejects more with an error that states the limit', async () => {
  const { base } = await serve({ problem: pinsvcProblem }, createPinsvcApi(new MemoryCluster()))
  const query = async (count: number): Promise<readonly [number, unknown]> => {
    // Pad the digests to 64 bytes, so that each CID is as long as a CID with a 512-bit hash.
    const cids = Array.from(
      { length: count },
      (_, index) => CID.createV1(0x55, identity.digest(Buffer.from(String(index).padEnd(64))))
    )
    const response = await fetch(`${base}/pins?${new URLSearchParams({ cid: cids.join() }).toString()}`)
    return [response.status, await response.json()]
  }
  expect(await query(1000)).toEqual([200, { count: 0, results: [] }])
  expect(await query(1001)).toEqual([400, { error: { reason: expect.stringContaining('1000 CIDs') as string } }])
  expect(await query(5000)).toEqual([431, { error: { reason: expect.stringContaining('131072 bytes') as string } }])
})

test('responds with 408 if the headers do not arrive in time', async () => {
  const { port } = await serve({ readHeaderTimeout: 300 })
  expect(await raw(port, 'GET /id HTTP/1.1\r\nHost')).toMatch(/^HTTP\/1\.1 408 /)
})

test('responds to headers that arrived in time, although the process was too busy to read them', async () => {
  const { port } = await serve({ readHeaderTimeout: 300 })
  const socket = connect(port, '127.0.0.1')
  socket.write('GET /version HTTP/1.1\r\nConnection: close\r\n')
  await raw(port, 'GET /version HTTP/1.0\r\n\r\n')
  await new Promise(setImmediate)
  socket.write('Host: x\r\n\r\n')
  // Block the event loop until the server looks for expired connections, which it does once a second.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100)
  expect(await text(socket)).toMatch(/^HTTP\/1\.1 200 /)
})

test.each([
  { readTimeout: 3000 },
  { readTimeout: 1500.5, readHeaderTimeout: 0 },
  { readHeaderTimeout: 0.5, idleTimeout: 0.25 }
])('accepts any timeouts that the configuration allows: %o', async (times) => {
  const { port } = await serve(times)
  expect((await call(port, { path: '/version' })).statusCode).toBe(200)
})

test('rejects a request without waiting for its body, and keeps the connection usable', async () => {
  const { port } = await serve()
  const socket = connect(port, '127.0.0.1')
  socket.write('POST /version HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n')
  expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1\.1 405 /)
  socket.write('0123456789GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n')
  expect(await text(socket)).toContain('{"version":"1.1.6"}')
})

test('accepts an absolute URL as the request target', async () => {
  const { port } = await serve()
  for (const target of ['http://peer.example:9094/version?x=1', 'HTTPS://peer.example/version']) {
    expect(await raw(port, `GET ${target} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`)).toContain(
      '{"version":"1.1.6"}'
    )
  }
  expect(await raw(port, 'GET http://peer.example HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n')).toMatch(
    /^HTTP\/1\.1 404 /
  )
})

test('closes a connection immediately if accept() receives it after the server has stopped', async () => {
  const { server } = await serve()
  await server.stop()
  const [socket] = duplexPair()
  server.accept(socket)
  expect(socket.destroyed).toBe(true)
})

test('listens on a Unix socket alongside TCP, replaces a stale socket file, and fails if the socket is in use', async () => {
  const folder = await temporaryFolder()
  const path = join(folder, 'api')
  // A killed process leaves its socket file behind.
  spawnSync(process.execPath, [
    '-e',
    'require("net").createServer().listen(process.argv[1], () => process.kill(process.pid, "SIGKILL"))',
    path
  ])
  expect((await stat(path)).isSocket()).toBe(true)
  const { server, log } = await serve({ listen: ['/ip4/127.0.0.1/tcp/0', `/unix/${path}`] })
  expect(server.addresses()).toEqual([expect.stringMatching(/^\/ip4\/127\.0\.0\.1\/tcp\/\d+$/), `/unix${path}`])
  const client = new ClusterClient({
    transport: nodeTransport({ endpoints: [{ protocol: 'http', socketPath: path }] })
  })
  expect(await client.version()).toBe('1.1.6')
  await vi.waitFor(() => {
    expect(log.at(-1)).toMatch(/^@ - - \[/)
  })
  await expect(serve({ listen: [`/unix/${path}`] })).rejects.toMatchObject({
    name: 'InvalidConfigError',
    key: 'api.restapi.http_listen_multiaddress',
    message: expect.stringContaining('already in use') as string
  })
  expect(await client.version()).toBe('1.1.6')
})

test('reports the configuration key for an address that it cannot listen on', async () => {
  const { port } = await serve()
  const refused: Readonly<Record<string, string>> = {
    [`/ip4/127.0.0.1/tcp/${port}`]: `127.0.0.1:${port} is already in use`,
    nonsense: 'not a multiaddr',
    '/ip4/127.0.0.1/udp/9094': 'must be',
    '/ip4/127.0.0.1': 'must be',
    '/ip4/127.0.0.1/tcp/0/ws': 'must be',
    '/p2p/12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay': 'must be'
  }
  for (const [address, reason] of Object.entries(refused)) {
    await expect(serve({ listen: ['/ip4/127.0.0.1/tcp/0', address] }), address).rejects.toMatchObject({
      name: 'InvalidConfigError',
      key: 'api.restapi.http_listen_multiaddress',
      message: expect.stringContaining(reason) as string
    })
  }
})

test('stop() waits for running requests, and cancels them after the timeout', async () => {
  const begun = Promise.withResolvers<void>()
  const finish = Promise.withResolvers<void>()
  const { server, base } = await serve(
    { stopTimeout: 10_000 },
    {
      fetch: async () => {
        begun.resolve()
        await finish.promise
        return new ApiResponse({ status: 200, body: 'done' })
      }
    }
  )
  const reply = fetch(base)
  await begun.promise
  const stopped = server.stop()
  finish.resolve()
  expect(await (await reply).text()).toBe('done')
  await stopped
  await expect(fetch(base)).rejects.toThrow()
  await server.stop()

  const entered = Promise.withResolvers<void>()
  const hanging = await serve(
    { stopTimeout: 50 },
    {
      fetch: async ({ signal }) => {
        entered.resolve()
        await once(signal, 'abort')
        throw signal.reason
      }
    }
  )
  const failed = expect(fetch(hanging.base)).rejects.toThrow()
  await entered.promise
  await hanging.server.stop()
  await failed
})

test('the access log is in the Common Log Format and holds no secrets', async () => {
  const { port, log } = await serve()
  await call(port, {
    path: '/id?x="y',
    headers: { authorization: `Basic ${Buffer.from('ana:secret').toString('base64')}` }
  })
  await vi.waitFor(() => {
    expect(log).toHaveLength(1)
  })
  expect(log[0]).toMatch(
    /^127\.0\.0\.1 - ana \[\d\d\/[A-Z][a-z]{2}\/\d{4}:\d\d:\d\d:\d\d \+0000\] "GET \/id\?x=\\"y HTTP\/1\.1" 200 \d+$/
  )
})

test('the client fails over to the next address only if connecting fails', async () => {
  const { port } = await serve()
  const closed = createServer().listen(0, '127.0.0.1')
  await once(closed, 'listening')
  const dead = (closed.address() as AddressInfo).port
  closed.close()
  await once(closed, 'close')
  const http = (at: number) => ({ protocol: 'http' as const, host: '127.0.0.1', port: at })
  const client = new ClusterClient({ transport: nodeTransport({ endpoints: [http(dead), http(port)] }) })
  expect(await client.version()).toBe('1.1.6')
  // The client reads an upload body only after it has connected, so failing over loses no data.
  const content = async function* (): AsyncGenerator<Uint8Array> {
    yield Buffer.from('once')
  }
  expect(await collect(client.add([{ kind: 'file', path: 'x', content: content() }]))).toHaveLength(1)
  await expect(client.pinGet(cid)).rejects.toMatchObject({ code: 404 })
  await expect(new ClusterClient({ transport: nodeTransport({ endpoints: [http(dead)] }) }).version()).rejects
    .toMatchObject({ code: 0, message: expect.stringContaining('ECONNREFUSED') as string })
  const silent = createServer(() => {}).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => {
    silent.close()
  })
  await expect(
    new ClusterClient({
      transport: nodeTransport({ endpoints: [http((silent.address() as AddressInfo).port)], timeout: 200 })
    }).version()
  ).rejects.toMatchObject({ code: 0, message: expect.stringContaining('no response within 0.2 seconds') as string })
  const halting = createServer((socket) => {
    socket.on('error', () => {}).write('HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{')
  }).listen(0, '127.0.0.1')
  await once(halting, 'listening')
  onTestFinished(() => {
    halting.close()
  })
  await expect(
    new ClusterClient({
      transport: nodeTransport({ endpoints: [http((halting.address() as AddressInfo).port)], timeout: 2000 })
    }).version()
  ).rejects.toMatchObject({
    code: 0,
    message: expect.stringContaining('the response did not complete within 2 seconds') as string
  })
})

test('serves over TLS with a curve that the Go client supports', async () => {
  const { port } = await serve({ tls: certificate() })
  const endpoints = [{ protocol: 'https' as const, host: '127.0.0.1', port }]
  expect(await new ClusterClient({ transport: nodeTransport({ endpoints, checkCertificate: false }) }).version()).toBe(
    '1.1.6'
  )
  await expect(new ClusterClient({ transport: nodeTransport({ endpoints }) }).version()).rejects.toMatchObject({
    code: 0
  })
})

test('an upload whose first bytes come late does not run into the timeout for headers', async () => {
  const { port } = await serve({ readHeaderTimeout: 300 })
  const transport = nodeTransport({ endpoints: [{ protocol: 'http', host: '127.0.0.1', port }] })
  // The server looks for expired connections once a second.
  async function* entries (): AsyncGenerator<UploadEntry> {
    await sleep(2000)
    yield { kind: 'file', path: 'late', content: new Uint8Array(1) }
  }
  expect(await collect(new ClusterClient({ transport }).add(entries()))).toMatchObject([{ name: 'late' }])
})
