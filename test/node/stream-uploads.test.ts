/** Tests uploads of Node.js streams through the REST client and through a peer in Node.js. */
import { once } from 'node:events'
import { createReadStream } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough, Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { NodePeer } from '../../node/node-peer.ts'
import { createNodePeer } from '../../node/peer.ts'
import { ApiError, ClusterClient } from '../../src/api/client.ts'
import type { AddInput } from '../../src/api/client/add-input.ts'
import { ApiResponse } from '../../src/api/http/response.ts'
import type { AbortOptions } from '../../src/base/component.ts'
import { collect } from '../contract/values.ts'
import { serveApi } from './http/serve-api.ts'

let folder: string
let peer: NodePeer
let url: string
let client: ClusterClient

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-streams-'))
  peer = await createNodePeer({
    folder,
    environment: {
      CLUSTER_MDNSINTERVAL: '0s',
      CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
      CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
      CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
      CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:secret'
    }
  })
  await peer.start()
  await peer.ready()
  url = `http://127.0.0.1:${peer.restAddresses()[0]?.split('/')[4]}`
  client = new ClusterClient({ url, credentials: { user: 'ana', password: 'secret' } })
})

afterAll(async () => {
  await peer.stop()
  await rm(folder, { recursive: true, force: true })
})

type Store = (input: AddInput, options?: AbortOptions) => Promise<string>

const newName = (): string => crypto.randomUUID()
const callsOf = (target: () => ClusterClient | NodePeer): Readonly<Record<'add' | 'publish' | 'update', Store>> => ({
  add: async (input, options) => String((await collect(target().add(input, options))).at(-1)?.cid),
  publish: async (input, options) => (await target().names.publish(newName(), input, options)).version.content,
  update: async (input, options) => (await target().names.update(newName(), () => input, options)).version.content
})
const calls: ReadonlyArray<readonly [string, Store]> = [
  ...Object.entries(callsOf(() => client)).map(([name, store]) => [`${name} of the client`, store] as const),
  ...Object.entries(callsOf(() => peer)).map(([name, store]) => [`${name} of the peer`, store] as const),
  ['put of the peer', async (input, options) => String(await peer.put(input, options))]
]

const pinCount = async (): Promise<number> => (await collect(peer.pins())).length
const mebibyte = 2 ** 20

describe.each(calls)('%s', (_, store) => {
  test('stores a stream of bytes or strings, and an empty one', async () => {
    const inputs = [Readable.from(['é', Buffer.from('a')]), new PassThrough().end('éb').setEncoding('utf8')]
    const stored: string[] = []
    for (const input of [...inputs, new PassThrough().end()]) stored.push(await text(client.cat(await store(input))))
    expect(stored).toEqual(['éa', 'éb', ''])
    for (const input of inputs) await expect(store(input)).rejects.toThrow('has already been read')
  })

  test('stores nothing of a stream that fails, and throws its error', async () => {
    // This is the error of an interrupted download, which must not be taken for a lost response.
    const [before, error] = [await pinCount(), new ApiError(0, 'the response was truncated')]
    async function* failing () {
      yield new Uint8Array(mebibyte)
      throw error
    }
    await expect(store(Readable.from(failing()))).rejects.toBe(error)
    await expect(store([{ kind: 'file', path: 'a/b', content: failing() }])).rejects.toBe(error)
    expect(await pinCount()).toBe(before)
  })

  test.for([0, mebibyte])('destroys a stream that waits after %d bytes if the signal aborts', async (size) => {
    const [before, abort, reason] = [await pinCount(), new AbortController(), new Error('enough')]
    const stream = new Readable({ highWaterMark: 0, read: () => setImmediate(() => abort.abort(reason)) })
    if (size > 0) stream.push(new Uint8Array(size))
    await expect(store(stream, abort)).rejects.toBe(reason)
    expect([stream.destroyed, await pinCount()]).toEqual([true, before])
  })
})

test('keeps the data and the error of a stream until its entry is reached', async () => {
  const watched = new PassThrough().end('watched').on('data', () => {})
  const cid = await peer.put([{ kind: 'file', path: 'a', content: watched }])
  expect(await text(client.cat(`${String(cid)}/a`))).toBe('watched')
  const missing = createReadStream(join(folder, 'missing'))
  async function* slow () {
    await new Promise((resolve) => missing.on('close', () => resolve(undefined)))
    yield 'a'
  }
  await expect(peer.put([{ kind: 'file', path: 'a', content: slow() }, { kind: 'file', path: 'b', content: missing }]))
    .rejects.toMatchObject({ code: 'ENOENT' })
})

test('refuses a stream that the application has read to its end', async () => {
  const stream = Readable.from(['a'])
  await text(stream)
  await expect(peer.put(stream)).rejects.toThrow('has already been read')
})

test('destroys a stream if the upload is refused', async () => {
  const stranger = callsOf(() => new ClusterClient({ url }))
  const refusals: ReadonlyArray<readonly [(input: AddInput) => Promise<unknown>, string]> = [
    [stranger.add, 'unauthorized'],
    [stranger.publish, 'unauthorized'],
    [async (input) => await client.names.publish('', input), 'name'],
    [async (input) => await peer.put(input, { replicationFactorMin: 9, replicationFactorMax: 9 }), 'not enough peers']
  ]
  for (const [upload, message] of refusals) {
    const stream = new PassThrough()
    stream.write(new Uint8Array(message === 'not enough peers' ? 8 * mebibyte : 1))
    await expect(upload(stream)).rejects.toThrow(message)
    expect(stream.destroyed).toBe(true)
  }
})

test('lets an HTTP server respond after it has passed on a request whose upload is refused', async () => {
  const server = createServer((request, response) => {
    client.names.publish('', request).catch(() => response.writeHead(400).end())
  }).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const body = new ReadableStream({ start: (controller) => controller.enqueue(new Uint8Array(1)) })
  const init = { method: 'POST', body, duplex: 'half' }
  expect((await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, init)).status).toBe(400)
})

test('takes a new stream in each call of an updater, and never sends a used one', async () => {
  /** Runs an update whose first attempt conflicts with another version. */
  const update = async (create: () => AddInput): Promise<string> => {
    const name = newName()
    const { version } = await client.names.update(name, async (heads) => {
      if (heads.length === 0) await peer.names.publish(name, 'other')
      return create()
    })
    return await (await client.names.read(version)).text()
  }
  expect(await update(() => Readable.from(['new']))).toBe('new')
  const once = (async function* () {
    yield 'once'
  })()
  await expect(update(() => once)).rejects.toThrow('in each call of an updater')
})

describe('a stream of 96 MiB', () => {
  const [size, limit] = [96 * mebibyte, 32 * mebibyte]

  /** Returns a stream that records how far it is read ahead of `counts.consumed`. */
  function measured (onEnd?: () => void) {
    const counts = { consumed: 0, ahead: 0 }
    async function* chunks () {
      for (let read = 0; read < size; read += 65_536) {
        counts.ahead = Math.max(counts.ahead, read - counts.consumed)
        yield new Uint8Array(65_536)
      }
      onEnd?.()
    }
    return { counts, stream: Readable.from(chunks(), { objectMode: false }) }
  }

  test('is read only as fast as the server receives it, and is not kept in memory', async () => {
    setFlagsFromString('--expose-gc')
    const gc = runInNewContext('gc') as () => void
    const liveBytes = (): number => {
      // The second collection waits until the buffers of the first have been freed.
      gc()
      gc()
      return process.memoryUsage().arrayBuffers
    }
    const before = liveBytes()
    let kept = Infinity
    const { counts, stream } = measured(() => kept = liveBytes() - before)
    const { base } = await serveApi({
      close: () => {},
      fetch: async ({ body }) => {
        for await (const chunk of body ?? []) counts.consumed += chunk.length
        return new ApiResponse({ status: 204 })
      }
    })
    const sent: number[] = []
    await collect(new ClusterClient({ url: base }).add(stream, { onUpload: (bytes) => sent.push(bytes) }))
    expect([counts.consumed > size, sent.at(-1)]).toEqual([true, counts.consumed])
    expect(counts.ahead).toBeLessThan(limit)
    expect(kept).toBeLessThan(limit)
  })

  test('is read only as fast as the peer stores it', async () => {
    const { counts, stream } = measured()
    await peer.put(stream, { onProgress: ({ loaded }) => counts.consumed = loaded })
    expect(counts.consumed).toBe(size)
    expect(counts.ahead).toBeLessThan(limit)
  })
})
