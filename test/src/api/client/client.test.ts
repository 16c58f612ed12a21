import * as fc from 'fast-check'
import type { MultihashDigest } from 'multiformats'
import { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import type { ClientResponse, Transport } from '../../../../src/api/client.ts'
import { ApiError, ClusterClient, localTransport } from '../../../../src/api/client.ts'
import type { TrackerStatus } from '../../../../src/model/pin/status.ts'
import { parseStatusFilter } from '../../../../src/model/pin/status.ts'
import { candidates } from '../../../contract/rest-api-cases.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { alpha, beta, MemoryCluster } from '../memory-cluster.ts'

const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'
const other = 'QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke'

function setup () {
  const cluster = new MemoryCluster()
  return { cluster, client: new ClusterClient({ transport: localTransport(createApi(cluster)) }) }
}

const textOf = async (chunks: AsyncIterable<Uint8Array>): Promise<string> =>
  await new Blob((await collect(chunks)) as BlobPart[]).text()

/** Creates a transport that returns this response to every request. */
const responding =
  (status: number, body: string, type = 'application/json'): Transport => async (): Promise<ClientResponse> => ({
    status,
    header: (name) => name === 'content-type' ? type : null,
    body: (async function* () {
      yield new TextEncoder().encode(body)
    })()
  })

test('returns typed results for every call', async () => {
  const { client } = setup()
  expect((await client.id()).id.equals(alpha)).toBe(true)
  expect(await client.version()).toBe('1.1.6')
  expect((await collect(client.peers())).map(({ peerName }) => peerName)).toEqual(['alpha', 'beta'])
  expect((await client.peerAdd(beta)).id.equals(beta)).toBe(true)
  await expect(client.peerRemove(beta)).rejects.toThrow('cannot remove peers')
  const pin = await client.pin(cid, {
    name: 'ñ & +',
    replicationFactorMin: 1,
    replicationFactorMax: 1,
    metadata: { 'a=b': '?&#' },
    userAllocations: [alpha],
    expireAt: Date.now() + 3_600_000
  })
  expect(pin).toMatchObject({ name: 'ñ & +', metadata: { 'a=b': '?&#' }, replicationFactorMin: 1 })
  expect(pin.allocations.map(String)).toEqual([alpha.toString()])
  expect((await client.pinGet(pin.cid)).cid.equals(pin.cid)).toBe(true)
  await client.pin(`/ipfs/${other}`, { mode: 'direct' })
  expect((await collect(client.pins())).map((each) => each.cid.toString())).toEqual([cid, other])
  expect(await collect(client.pins({ types: ['shard-pin'] }))).toEqual([])
  expect((await client.status(cid)).peerMap.get(beta.toString())?.status).toBe('remote')
  expect((await client.status(cid, { local: true })).peerMap.size).toBe(1)
  expect(await collect(client.statusAll({ filter: parseStatusFilter('pinned') }))).toHaveLength(2)
  expect(await collect(client.statusAll({ filter: parseStatusFilter('error') }))).toHaveLength(0)
  expect(await collect(client.statusAll({ cids: [cid] }))).toHaveLength(1)
  expect((await client.recover(cid)).cid.toString()).toBe(cid)
  expect(await collect(client.recoverAll())).toEqual([])
  expect((await client.unpin(cid)).cid.toString()).toBe(cid)
  expect((await client.repoGc()).size).toBe(2)
  expect((await client.graph()).clusterLinks.size).toBe(2)
  expect(await client.alerts()).toEqual([])
  expect((await client.bandwidth()).get('/ipfs/bitswap/1.2.0')?.totalOut).toBe(2n ** 60n + 1n)
  expect(await client.metricNames()).toContain('ping')
  expect((await client.metrics('freespace'))[0]?.weight).toBe(4999978492n)
})

test('filters lists on the server, or in the client if the server does not support filters', async () => {
  const { cluster, client } = setup()
  for (let number = 0; number < 40; number++) {
    const { multihash } = testCid(number)
    await cluster.pin(
      number % 3 === 0 ? CID.createV0(multihash as MultihashDigest<0x12>) : CID.createV1(0x55, multihash),
      { name: `${number % 2}/${number}`, metadata: { owner: number % 5 === 0 ? 'ana' : 'bob', k: '' } }
    )
  }
  const pinned = [...cluster.pinset.values()]
  // Emulates a Go peer: it ignores the filters, sends no closing status line, and lists pins in a different order.
  const inProcess = localTransport(createApi(cluster))
  const go = new ClusterClient({
    transport: async (request) => {
      const url = new URL(request.url)
      url.search = new URLSearchParams(
        [...url.searchParams].filter(([name]) => ['filter', 'local', 'cids'].includes(name))
      ).toString()
      const response = await inProcess({ ...request, url: url.toString(), headers: {} })
      return {
        ...response,
        body: (async function* () {
          yield new TextEncoder().encode((await textOf(response.body)).trim().split('\n').toReversed().join('\n'))
        })()
      }
    }
  })
  const selection = fc.record(
    {
      name: fc.constantFrom('1/7', ''),
      namePrefix: fc.constantFrom('1/', '0/1', ''),
      owner: fc.constantFrom('ana', 'nobody', ''),
      metadata: fc.constantFrom({ k: '' }, { k: 'v' }, {}),
      after: fc.constantFrom(...pinned.map((pin) => pin.cid)),
      limit: fc.integer({ min: 1, max: 12 })
    },
    { requiredKeys: [] }
  )
  await fc.assert(fc.property(selection, async (wanted) => {
    const lists = await Promise.all(
      [client, go].flatMap((each) => [each.pins(wanted), each.statusAll(wanted)]).map(async (list) =>
        (await collect<{ readonly cid: CID }>(list)).map((item) => item.cid.toString())
      )
    )
    const inOrder = wanted.limit === undefined ? lists.map((list) => list.toSorted()) : lists
    for (const list of inOrder) expect(list).toEqual(inOrder[0])
  }))
  expect((await collect(client.pins({ owner: 'ana', namePrefix: '0/' }))).map(({ name }) => name).toSorted()).toEqual([
    '0/0',
    '0/10',
    '0/20',
    '0/30'
  ])
})

test('adds and reads back files, blobs and streams', async () => {
  const { client } = setup()
  let uploaded = 0
  const stream = async function* (): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode('from ')
    yield new TextEncoder().encode('a stream')
  }
  const added = await collect(client.add([
    { kind: 'file', path: 'd/blob.txt', content: new Blob(['a blob']) },
    { kind: 'file', path: 'd/sub dir/€.txt', content: stream() },
    { kind: 'symlink', path: 'd/link', target: 'blob.txt' }
  ], {
    name: 'mine',
    onUpload: (bytes) => {
      uploaded = bytes
    }
  }))
  const root = added.at(-1)?.cid
  if (root === undefined) throw new Error('nothing was added')
  expect(added.map(({ name }) => name)).toEqual(['d/blob.txt', 'd/sub dir/€.txt', 'd/link', 'd/sub dir', 'd'])
  expect(uploaded).toBeGreaterThan(300)
  expect((await client.pinGet(root)).name).toBe('mine')
  expect(await textOf(client.cat(`${root.toString()}/sub dir/€.txt`))).toBe('from a stream')
  expect(await textOf(client.cat(`${root.toString()}/blob.txt`, { offset: 2 }))).toBe('blob')
  const directory = await client.get(root)
  expect(directory.kind === 'directory' ? (await collect(directory.entries)).map(({ name, type }) => [name, type]) : [])
    .toEqual([['blob.txt', 'file'], ['link', 'symlink'], ['sub dir', 'directory']])
  expect(await client.get(`${root.toString()}/link`)).toEqual({ kind: 'symlink', target: 'blob.txt' })
  await expect(collect(client.cat(root))).rejects.toThrow('is a directory')
  expect((await collect(client.add([{ kind: 'file', path: 'x', content: new Blob(['one blob']) }]))).length).toBe(1)
})

test('throws errors with the status code and message from the API', async () => {
  const { client } = setup()
  await expect(client.pinGet(cid)).rejects.toEqual(
    new ApiError(404, 'pin is not part of the pinset', { errorCode: 'pin_not_found' })
  )
  await expect(client.pin(cid, { replicationFactorMin: 5 })).rejects.toMatchObject({
    code: 500,
    message: expect.stringContaining('not enough peers') as string
  })
  await expect(collect(client.add([{ kind: 'file', path: 'a', content: new Blob(['x']) }], { chunker: 'nope' })))
    .rejects
    .toEqual(new ApiError(500, 'unrecognized chunker option: nope'))
  const strange = new ClusterClient({ transport: responding(502, '<html>Bad gateway</html>') })
  await expect(strange.id()).rejects.toEqual(new ApiError(502, '<html>Bad gateway</html>'))
  await expect(new ClusterClient({ transport: responding(502, '{"error":"bad gateway"}') }).id()).rejects.toEqual(
    new ApiError(502, '{"error":"bad gateway"}')
  )
  await expect(new ClusterClient({ transport: responding(429, '{"message":"slowly"}') }).id()).rejects.toEqual(
    new ApiError(429, 'slowly')
  )
  await expect(new ClusterClient({ transport: responding(503, '<html>') }).lacking()).rejects.toEqual(
    new ApiError(503, 'invalid JSON: <html>')
  )
  await expect(new ClusterClient({ transport: responding(200, '{') }).id()).rejects.toBeInstanceOf(ApiError)
  const down = new ClusterClient({
    transport: async () => {
      throw new TypeError('fetch failed', { cause: new Error('ECONNREFUSED') })
    }
  })
  await expect(down.id()).rejects.toEqual(new ApiError(0, 'GET "http://127.0.0.1:9094/id": fetch failed: ECONNREFUSED'))
})

test('includes the candidate peers in a "not enough peers" error from both pin and add', async () => {
  const { cluster, client } = setup()
  cluster.candidates = candidates
  const error = { code: 500, message: expect.stringContaining('not enough peers') as string, candidates }
  await expect(client.pin(cid, { replicationFactorMin: 5 })).rejects.toMatchObject(error)
  await expect(
    collect(client.add([{ kind: 'file', path: 'a', content: new Blob(['x']) }], { replicationFactorMin: 5 }))
  )
    .rejects.toMatchObject(error)
})

test('throws if a list is truncated', async () => {
  const { cluster, client } = setup()
  await client.pin(cid)
  await client.pin(other)
  cluster.breakAfter = 1
  const seen: string[] = []
  await expect((async () => {
    for await (const pin of client.pins()) seen.push(pin.cid.toString())
  })()).rejects.toEqual(new ApiError(500, 'the listing broke'))
  expect(seen).toEqual([cid])
  const withLine = 'application/x-ndjson; status=line'
  const cut = new ClusterClient({ transport: responding(200, '{"id":"x"}\n', withLine) })
  await expect(collect(cut.json.peers())).rejects.toThrow('the response was truncated')
  const complete = new ClusterClient({
    transport: responding(200, '{"id":"x"}\n{"stream_status":"complete"}\n', withLine)
  })
  expect(await collect(complete.json.peers())).toEqual([{ id: 'x' }])
  // A server that does not send a closing status line reports failures in trailers. The client uses them if the
  // transport can read trailers.
  const trailed: Transport = async (request) => ({
    ...await responding(200, '{"id":"x"}\n')(request),
    trailers: Promise.resolve([['X-Stream-Error', ''], ['X-Stream-Error', 'one'], ['X-Stream-Error', 'two']])
  })
  await expect(collect(new ClusterClient({ transport: trailed }).json.peers())).rejects.toEqual(
    new ApiError(500, 'one; two')
  )
})

test('rejects truncated content and directory entries with unsafe names', async () => {
  const short: Transport = async (request) => ({
    ...await responding(200, 'abc')(request),
    header: (name) => name === 'content-length' ? '10' : 'text/plain'
  })
  await expect(collect(new ClusterClient({ transport: short }).cat(cid))).rejects.toThrow(
    'truncated after 3 of 10 bytes'
  )
  for (const name of ['..', '.', '', 'a/b', 'a\\u0000']) {
    const node = await new ClusterClient({
      transport: responding(
        200,
        `{"name":"${name}","cid":"${cid}","size":1,"type":"file"}\n`,
        'application/x-ndjson; kind=directory'
      )
    }).get(cid)
    await expect(node.kind === 'directory' ? collect(node.entries) : undefined, name).rejects.toThrow(
      'invalid directory entry name'
    )
  }
})

test('cancels the response body when cat is called on a directory', async () => {
  let isCancelled = false
  const body: AsyncIterable<Uint8Array> = {
    [Symbol.asyncIterator]: () => ({
      next: async () => ({ value: new Uint8Array(1) }),
      return: async () => {
        isCancelled = true
        return { done: true, value: undefined }
      }
    })
  }
  const directory: Transport = async () => ({
    status: 200,
    header: (name) => name === 'content-type' ? 'application/x-ndjson; kind=directory' : null,
    body
  })
  await expect(collect(new ClusterClient({ transport: directory }).cat(cid))).rejects.toThrow('is a directory')
  expect(isCancelled).toBe(true)
})

const calls: Readonly<Record<string, (client: ClusterClient, signal?: AbortSignal) => Promise<unknown>>> = {
  value: async (client, signal) => await client.id({ signal }),
  list: async (client, signal) => await client.alerts({ signal }),
  listing: async (client, signal) => await collect(client.peers({ signal })),
  content: async (client, signal) => await collect(client.cat(cid, { signal })),
  events: async (client, signal) => await collect(client.events({ signal }))
}

test.each(Object.entries(calls))(
  'rejects with the abort reason when aborted, and with an ApiError when the response is truncated: %s',
  async (_, call) => {
    const reason = new Error('enough')
    await expect(call(setup().client, AbortSignal.abort(reason))).rejects.toBe(reason)
    const abort = new AbortController()
    const broken = (before: () => void): Transport => async () => ({
      status: 200,
      header: () => null,
      body: (async function* () {
        yield new Uint8Array([123])
        before()
        throw new TypeError('terminated')
      })()
    })
    await expect(call(
      new ClusterClient({
        transport: broken(() => {
          abort.abort(reason)
        })
      }),
      abort.signal
    )).rejects.toBe(reason)
    await expect(call(new ClusterClient({ transport: broken(() => {}) }))).rejects.toMatchObject({
      name: 'ApiError',
      code: 0,
      message: expect.stringMatching(/^GET "http:.*: terminated$/) as string
    })
  }
)

test('waits until a pin reaches a status', async () => {
  const { cluster, client } = setup()
  await client.pin(cid, { replicationFactorMin: 1, replicationFactorMax: 1 })
  const polls: number[] = []
  const clock = {
    now: () => 0,
    sleep: async (ms: number) => {
      polls.push(ms)
      cluster.statusOfPins = 'pinned'
    }
  }
  cluster.statusOfPins = 'pinning'
  expect((await client.waitFor(cid, 'pinned', { clock })).peerMap.get(beta.toString())?.status).toBe('pinned')
  expect(polls).toEqual([1000])
  cluster.statusOfPins = 'pin_error'
  await expect(client.waitFor(cid, 'pinned', { clock })).rejects.toMatchObject({
    name: 'WaitFailedError',
    message: 'error has occurred while attempting to reach status: pinned'
  })
  await client.unpin(cid)
  await client.waitFor(cid, 'unpinned', { clock })
  cluster.statusOfPins = 'pinning'
  await client.pin(cid)
  const signal = AbortSignal.abort(new Error('enough'))
  await expect(client.waitFor(cid, 'pinned', { signal })).rejects.toThrow('enough')
})

test('waitFor with `durable` waits until a server has the pin, and ignores browser tabs and offline servers', async () => {
  const { cluster, client } = setup()
  await client.pin(cid)
  const status = cluster.status.bind(cluster)
  /** Calls `waitFor` and returns the number of polls. Each poll receives the next [alpha, beta] pair of statuses. */
  const countPolls = async (
    statuses: ReadonlyArray<readonly [TrackerStatus, TrackerStatus]>,
    limit?: number
  ): Promise<number> => {
    let polls = 0
    cluster.status = async (...args) => {
      const info = await status(...args)
      const current = statuses[polls++]
      if (current === undefined) throw new Error('polled too often')
      return {
        ...info,
        peerMap: new Map(
          [...info.peerMap].map((
            [peer, short]
          ) => [peer, { ...short, status: current[peer === alpha.toString() ? 0 : 1] }])
        )
      }
    }
    await client.waitFor(cid, 'pinned', { durable: true, limit, clock: { now: () => 0, sleep: async () => {} } })
    return polls
  }
  // Without a member list, every peer counts as a server. The mock has no such list yet, and Go peers never have one.
  expect(await countPolls([['pinning', 'cluster_error'], ['pinned', 'pin_error']])).toBe(2)
  expect(await countPolls([['pinned', 'pinning'], ['pinned', 'pinned']], 2)).toBe(2)
  Object.assign(cluster, {
    members: () =>
      [alpha, beta].map((id) => ({ id, name: '', kind: id === alpha ? 'tab' : 'server', state: 'present' }))
  })
  expect(
    await countPolls([['pinned', 'remote'], ['pinned', 'cluster_error'], ['pinned', 'pinning'], ['remote', 'pinned']])
  )
    .toBe(4)
  await expect(countPolls([['pinned', 'pin_error']])).rejects.toMatchObject({ name: 'WaitFailedError' })
  // A peer that is not listed, or has never sent a ping, may be a tab.
  for (const unknown of [[], [{ id: alpha, name: '', kind: 'server', state: 'awaited' }]]) {
    Object.assign(cluster, { members: () => [...unknown, { id: beta, name: '', kind: 'server', state: 'present' }] })
    expect(await countPolls([['pinned', 'pinning'], ['pinned', 'pinned']])).toBe(2)
  }
})

test('prevents Vue from wrapping the client in a reactive proxy', async () => {
  // Vue proxies plain objects, arrays and collections, which it identifies by their `Object.prototype.toString` tag.
  // Private members do not work through a proxy.
  const wrapped: ReadonlySet<string> = new Set(['[object Object]', '[object Array]'])
  const { client } = setup()
  for (const part of [client, client.json]) expect(wrapped.has(Object.prototype.toString.call(part))).toBe(false)
  class Named extends ClusterClient {
    readonly title = 'mine'
  }
  expect(new Named().title).toBe('mine')
})
