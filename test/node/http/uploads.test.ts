/**
 * Tests when the server starts its response to an upload. The timing matters because proxies stop forwarding the upload
 * once the response starts, and some clients read nothing until they have sent the whole upload.
 */
import { once } from 'node:events'
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { request } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { setImmediate as turn } from 'node:timers/promises'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { nodeTransport } from '../../../node/http/client-transport.ts'
import type { Api } from '../../../src/api/api.ts'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { createProxy } from '../../../src/api/proxy/proxy.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { ManualClock } from '../../contract/values.ts'
import { collect } from '../../contract/values.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { mockNginx } from './mock-nginx.ts'
import { serveApi } from './serve-api.ts'

async function serve (
  create: (cluster: MemoryCluster) => Pick<Api, 'fetch'> = createApi
): Promise<{ readonly cluster: MemoryCluster, readonly port: number }> {
  const cluster = new MemoryCluster()
  const { port } = await serveApi({ close: () => {}, ...create(cluster) })
  return { cluster, port }
}

const part = (name: string, content: string): string =>
  `--B\r\nContent-Disposition: form-data; name="file"; filename="${name}"\r\n\r\n${content}\r\n`
const end = '--B--\r\n'
const type = 'multipart/form-data; boundary=B'
/** An upload that is larger than the socket buffers. */
const files = Array.from({ length: 24 }, (_, index) => part(`d/${index}`, `${index}`.padEnd(600_000))).join('')
/** Returns the names of the added entries, skipping progress lines, which have no name. */
const namesIn = (response: string): readonly string[] =>
  response.trim().split('\n').flatMap((line) => {
    const { name, Name } = JSON.parse(line) as { readonly name?: string, readonly Name?: string }
    return name ?? Name ?? ''
  }).filter((name) => name !== '')
const allNames = [...Array.from({ length: 24 }, (_, index) => `d/${index}`), 'd']

async function upload (
  port: number,
  path: string,
  body: string,
  headers: OutgoingHttpHeaders = {}
): Promise<IncomingMessage> {
  const outgoing = request({
    host: '127.0.0.1',
    port,
    path,
    method: 'POST',
    agent: false,
    headers: { 'content-type': type, 'content-length': Buffer.byteLength(body), ...headers }
  })
  outgoing.on('error', () => {})
  outgoing.end(body)
  return (await once(outgoing, 'response') as [IncomingMessage])[0]
}

const settings = [
  { version: '1.0', isBuffering: true },
  { version: '1.0', isBuffering: false },
  { version: '1.1', isBuffering: true },
  { version: '1.1', isBuffering: false }
] as const

describe.each(settings)('behind nginx, HTTP/$version, buffering $isBuffering', (given) => {
  test('accepts an upload that is larger than any buffer', async () => {
    const { port, cluster } = await serve()
    const response = await upload(await mockNginx(port, given), '/add', files + end)
    expect([response.statusCode, namesIn(await text(response))]).toEqual([200, allNames])
    expect(cluster.pinset.size).toBe(1)
  })

  test('responds with an error status for both a small and a large failing upload', async () => {
    const { port } = await serve()
    for (const body of [part('a', 'x') + end, files + end]) {
      const response = await upload(await mockNginx(port, given), '/add?replication-min=9&replication-max=9', body, {
        'x-forwarded-for': '192.0.2.1'
      })
      expect([response.statusCode, JSON.parse(await text(response))]).toEqual([
        500,
        expect.objectContaining({ code: 500, message: expect.stringContaining('not enough peers') as string })
      ])
    }
  })

  test('responds with 401 without waiting for the upload', async () => {
    const { port } = await serve((cluster) => createApi(cluster, { login: loginWith(() => ({ ana: 'secret' })) }))
    const response = await upload(await mockNginx(port, given), '/add', files + end)
    expect([response.statusCode, JSON.parse(await text(response))]).toEqual([401, {
      code: 401,
      message: 'unauthorized: no auth provided'
    }])
  })
})

test.each([{}, { 'x-forwarded-for': '192.0.2.1' }, { via: '1.1 front' }])(
  "reports progress on kubo's add route behind a proxy that sends the headers %o",
  async (headers) => {
    const { port } = await serve((cluster) =>
      createProxy(
        cluster,
        {
          forward: async () => new ApiResponse({ status: 404 }),
          resolve: async () => {
            throw new Error('no path')
          }
        },
        { logger: silentLogger }
      )
    )
    const version = Object.keys(headers).length === 0 ? '1.0' : '1.1'
    const response = await upload(
      await mockNginx(port, { version, isBuffering: true }),
      '/api/v0/add?progress=true',
      files + end,
      headers
    )
    expect([response.statusCode, namesIn(await text(response))]).toEqual([200, allNames])
  }
)

test('uses the last line of the body to report a failure that occurs mid-response, even over HTTP/1.0', async () => {
  const { port, cluster } = await serve()
  const failed = Promise.withResolvers<void>()
  cluster.add = async function* (entries) {
    for await (const entry of entries) if (entry.kind === 'file') { for await (const _ of entry.content); }
    await failed.promise
    yield { name: 'a', allocations: [] }
    throw new Error('the disk is full')
  }
  const socket = connect(port, '127.0.0.1')
  const body = part('a', 'x') + end
  socket.write(
    `POST /add HTTP/1.0\r\nAccept: application/x-ndjson; status=line\r\nContent-Type: ${type}\r\nContent-Length: ${body.length}\r\n\r\n${body}`
  )
  // The response starts before the outcome is known.
  const [begin] = await once(socket, 'data') as [Buffer]
  expect(begin.toString()).toContain('200 OK')
  failed.resolve()
  expect(await text(socket)).toContain('{"stream_status":"failed","code":500,"message":"the disk is full"')
})

test('starts the response right after the last byte of the upload, and not before', async () => {
  const { port, cluster } = await serve()
  const added = Promise.withResolvers<void>()
  const add = cluster.add.bind(cluster)
  let read = 0
  cluster.add = async function* (entries, options) {
    for await (const one of add(entries, options)) {
      read++
      yield one
    }
    await added.promise
  }
  const outgoing = request({ host: '127.0.0.1', port, path: '/add', method: 'POST', headers: { 'content-type': type } })
  let response: IncomingMessage | undefined
  outgoing.once('response', (incoming) => {
    response = incoming
  })
  outgoing.write(files)
  await vi.waitFor(() => {
    expect(read).toBe(23)
  }, 20_000)
  expect(response).toBeUndefined()
  outgoing.end(end)
  await vi.waitFor(() => {
    expect(response?.statusCode).toBe(200)
  })
  added.resolve()
  if (response !== undefined) expect(namesIn(await text(response))).toEqual(allNames)
})

test('delivers a long response in full to a client that reads only after finishing its upload', async () => {
  const { port, cluster } = await serve()
  cluster.add = async function* (entries) {
    for await (const entry of entries) {
      if (entry.kind !== 'file') continue
      await collect(entry.content)
      for (let line = 0; line < 12; line++) yield { name: 'x'.repeat(65_536), allocations: [] }
    }
  }
  const socket = connect(port, '127.0.0.1').pause()
  const body = Buffer.from(files + end)
  socket.write(
    `POST /add?progress=true HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Type: ${type}\r\nContent-Length: ${body.length}\r\n\r\n`
  )
  for (let at = 0; at < body.length; at += 65_536) {
    if (!socket.write(body.subarray(at, at + 65_536))) await once(socket, 'drain')
  }
  const response = await text(socket)
  expect(response.length).toBeGreaterThan(16 * 2 ** 20)
  expect(response).toMatch(/\r\n0\r\n(?:.*\r\n)*\r\n$/)
})

test('sends a single response at the end if stream-channels is false', async () => {
  const urls: string[] = []
  const { port } = await serve((cluster) => {
    const api = createApi(cluster)
    return {
      fetch: async (given) => {
        urls.push(given.url)
        return await api.fetch(given)
      }
    }
  })
  const client = new ClusterClient({
    transport: nodeTransport({ endpoints: [{ protocol: 'http', host: '127.0.0.1', port }] })
  })
  const entries = [
    { kind: 'file', path: 'a', content: new Uint8Array(3) },
    { kind: 'file', path: 'b', content: new Uint8Array(4) }
  ] as const
  const streamed = await collect(client.add(entries))
  expect(await collect(client.add(entries, { streamChannels: false }))).toEqual(streamed)
  expect(urls.map((url) => new URL(url).searchParams.get('stream-channels'))).toEqual(['true', 'false'])
  await expect(
    collect(client.add(entries, { streamChannels: false, replicationFactorMin: 9, replicationFactorMax: 9 }))
  ).rejects.toMatchObject({ code: 500, message: expect.stringContaining('not enough peers') as string })
})

test('delivers an early error to a client that reads only when its writes block, and then disconnects it', async () => {
  const { port } = await serve()
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => {
    vi.useRealTimers()
  })
  const socket = connect(port, '127.0.0.1').on('error', () => {})
  await once(socket, 'connect')
  socket.write(`POST /add?layout=zigzag HTTP/1.0\r\nContent-Type: ${type}\r\nContent-Length: 1000000000\r\n\r\n`)
  while (socket.writableLength === 0 && !socket.destroyed) {
    socket.write(Buffer.alloc(32_768))
    await turn()
  }
  expect(socket.errored).toBeNull()
  expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1\.1 400 /)
  const closed = new Promise((resolve) => socket.once('close', resolve))
  vi.advanceTimersByTime(5000)
  await closed
})

test('with Expect: 100-continue, refuses an unauthorized upload up front and accepts an authorized one', async () => {
  const { port } = await serve((cluster) => createApi(cluster, { login: loginWith(() => ({ ana: 'secret' })) }))
  const startUpload = (headers: OutgoingHttpHeaders): ReturnType<typeof request> => {
    const outgoing = request({
      host: '127.0.0.1',
      port,
      path: '/add',
      method: 'POST',
      headers: { 'content-type': type, expect: '100-continue', ...headers }
    })
    outgoing.flushHeaders()
    return outgoing
  }
  const refused = startUpload({})
  const onContinue = vi.fn()
  refused.on('continue', onContinue).on('error', () => {})
  const [refusal] = await once(refused, 'response') as [IncomingMessage]
  expect([refusal.statusCode, refusal.headers.connection, onContinue.mock.calls.length]).toEqual([401, 'close', 0])
  refused.destroy()
  const authorized = startUpload({ authorization: `Basic ${btoa('ana:secret')}` })
  await once(authorized, 'continue')
  authorized.end(part('a', 'x') + end)
  const [response] = await once(authorized, 'response') as [IncomingMessage]
  expect(namesIn(await text(response))).toEqual(['a'])
})

test('sends keep-alive newlines while an add produces no output', async () => {
  const clock = new ManualClock()
  const { port, cluster } = await serve((given) => createApi(given, { clock }))
  const pinned = Promise.withResolvers<void>()
  cluster.add = async function* (entries) {
    for await (const entry of entries) if (entry.kind === 'file') { for await (const _ of entry.content); }
    await pinned.promise
    yield { name: 'a', allocations: [] }
  }
  const response = await upload(port, '/add', part('a', 'x') + end)
  const firstChunk = once(response, 'data')
  await vi.waitFor(async () => {
    await clock.advance(20_000)
  })
  expect(String((await firstChunk)[0])).toMatch(/^\n+$/)
  pinned.resolve()
  expect(namesIn(await text(response))).toEqual(['a'])
})
