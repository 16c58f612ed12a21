import { multiaddr } from '@multiformats/multiaddr'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { Clock } from '../../../../../src/base/component.ts'
import { silentLogger } from '../../../../../src/base/component.ts'
import { concat } from '../../../../../src/base/encoding/bytes.ts'
import type { KuboPost, KuboRequest } from '../../../../../src/content/ipfs/kubo/http.ts'
import { KuboHttp, lineChunks } from '../../../../../src/content/ipfs/kubo/http.ts'
import type { KuboOptions } from '../../../../../src/content/ipfs/kubo/kubo.ts'
import { KuboConnector, originOf } from '../../../../../src/content/ipfs/kubo/kubo.ts'
import type { Block, IpfsConnector } from '../../../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { each, rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect, ManualClock, settle } from '../../../../contract/values.ts'

const utf8 = new TextEncoder()
const node = multiaddr('/ip4/127.0.0.1/tcp/5001')
type MockResponse =
  | string
  | Error
  | ((request: KuboRequest, path: string) => string | Error | AsyncIterable<Uint8Array> | Promise<never>)

/**
 * Creates a mock kubo with a canned response per path. To return a status other than 200, prefix the body with it: `500
 * {…}`.
 */
const mockPost =
  (responses: Readonly<Record<string, MockResponse>>, requested: string[] = []): KuboPost => async (url, request) => {
    const path = url.replace('http://127.0.0.1:5001/api/v0/', '')
    // The connector reads kubo's configuration once, before its first pin.
    if (!path.startsWith('config?')) requested.push(path)
    const found = responses[path.split('?')[0] ?? ''] ?? '404 404 page not found'
    const response = typeof found === 'function' ? await found(request, path) : found
    if (response instanceof Error) throw response
    if (typeof response !== 'string') return { status: 200, body: response }
    const status = /^\d{3} /.exec(response)
    return {
      status: status === null ? 200 : Number(status[0]),
      body: each([utf8.encode(status === null ? response : response.slice(4))])
    }
  }

const notPinned = '500 {"Message":"path is not pinned","Code":0,"Type":"error"}'
/** Returns a connector to a mock kubo that has no pins by default. */
const kubo = (
  responses: Readonly<Record<string, MockResponse>>,
  options: KuboOptions = {},
  requested: string[] = []
): IpfsConnector =>
  new KuboConnector(
    node,
    { logger: silentLogger },
    { post: mockPost({ 'pin/ls': notPinned, ...responses }, requested), ...options }
  )

/** Never responds, and rejects when the request is aborted. */
const hang = async ({ signal }: KuboRequest): Promise<never> => {
  const { promise, reject } = Promise.withResolvers<never>()
  signal.addEventListener('abort', () => {
    reject(signal.reason)
  })
  return await promise
}

it.each([
  ['/ip4/127.0.0.1/tcp/5001', 'http://127.0.0.1:5001'],
  ['/ip6/::1/tcp/5001', 'http://[::1]:5001'],
  ['/dns4/kubo.example/tcp/443/https', 'https://kubo.example:443'],
  ['/dns/kubo/tcp/5001/http', 'http://kubo:5001'],
  ['/unix/%2Frun%2Fmy%20kubo.sock', 'http+unix://%2Frun%2Fmy%20kubo.sock']
])('converts %s to the origin %s', (address, origin) => {
  expect(originOf(multiaddr(address))).toBe(origin)
})

it('rejects an address without a TCP port and names the configuration key', () => {
  expect(() => originOf(multiaddr('/ip4/127.0.0.1/udp/5001'))).toThrow('ipfs_connector.ipfshttp.node_multiaddress')
})

it('formats kubo errors as the Go implementation does', async () => {
  const { cid } = await rawBlock('x')
  const ipfs = kubo({
    'pin/add': '500 {"Message":"pin: broken","Code":0,"Type":"error"}',
    'pin/rm': '500 {"Message":"not pinned or pinned indirectly"}'
  })
  await expect(ipfs.pin(pinWith(cid))).rejects.toThrow(
    `IPFS error (pin/add?arg=${cid}&recursive=true&progress=true). Code: 500. Message: pin: broken`
  )
  expect(await ipfs.pinStatus(pinWith(cid))).toBe('unpinned')
  await ipfs.unpin(cid)
  await expect(ipfs.repoStat()).rejects.toThrow(
    'IPFS error (repo/stat?size-only=true). Code: 404. Message: 404 page not found'
  )
})

it('pins several CIDs in one call, and fails if kubo confirms a different number of pins', async () => {
  const cids = (await Promise.all(['x', 'y'].map(rawBlock))).map(({ cid }) => cid)
  const requested: string[] = []
  await kubo({ 'pin/add': '{"Pins":["x","y"]}\n' }, {}, requested).pinLocal?.(cids)
  expect(requested).toEqual([
    ...cids.map((cid) => `pin/ls?stream=true&arg=${cid}&type=recursive`),
    `pin/add?arg=${cids[0]}&arg=${cids[1]}&recursive=true&offline=true`
  ])
  for (const response of ['', '{"Pins":["x"]}\n', '{"Pins":7}', '{}']) {
    await expect(kubo({ 'pin/add': response }).pinLocal?.(cids)).rejects.toMatchObject({ name: 'IpfsUnreachableError' })
  }
})

it('formats a refused connection as the Go implementation does', async () => {
  const refused = Object.assign(new TypeError('fetch failed'), {
    cause: Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' })
  })
  await expect(kubo({ id: refused }).id()).rejects.toThrow(
    'Post "http://127.0.0.1:5001/api/v0/id": dial tcp 127.0.0.1:5001: connect: connection refused'
  )
})

it('passes the depth of a pin to kubo', async () => {
  const { cid } = await rawBlock('x')
  const requested: string[] = []
  const ipfs = kubo({ 'pin/add': '{"Pins":["x"]}\n' }, {}, requested)
  for (const maxDepth of [-1, 0, 2]) await ipfs.pin({ ...pinWith(cid), maxDepth })
  expect(requested).toEqual([
    `pin/ls?stream=true&arg=${cid}&type=recursive`,
    `pin/add?arg=${cid}&recursive=true&progress=true`,
    `pin/ls?stream=true&arg=${cid}&type=direct`,
    `pin/add?arg=${cid}&recursive=false&progress=true`,
    `pin/ls?stream=true&arg=${cid}&type=recursive`,
    `pin/add?arg=${cid}&recursive=true&max-depth=2&progress=true`
  ])
})

it('reports pin progress, and times out when the pin makes no progress', async () => {
  const { cid } = await rawBlock('x')
  const stuck = async function* ({ signal }: KuboRequest): AsyncGenerator<Uint8Array> {
    yield utf8.encode('{"Progress":1}\n{"Progress":5,"Bytes":100}\n')
    yield utf8.encode('{"Progress":5}\n')
    yield await hang({ signal })
  }
  const seen: Array<[number, number | undefined]> = []
  await expect(
    kubo({ 'pin/add': (request) => stuck(request) }, { pinTimeout: 30 }).pin(pinWith(cid), {
      onProgress: (blocks, bytes) => {
        seen.push([blocks, bytes])
      }
    })
  ).rejects.toMatchObject({ name: 'PinTimeoutError' })
  expect(seen).toEqual([[1, undefined], [5, 100]])
})

it('fails a pin if the response is truncated or contains an error', async () => {
  const { cid } = await rawBlock('x')
  await expect(kubo({ 'pin/add': '{"Progress":1}\n' }).pin(pinWith(cid))).rejects.toMatchObject({
    name: 'IpfsUnreachableError'
  })
  await expect(
    kubo({ 'pin/add': '{"Progress":1}\n{"Message":"disk full","Code":0,"Type":"error"}\n' }).pin(pinWith(cid))
  ).rejects.toThrow('Message: disk full')
})

it('asks kubo to connect to at most ten pin origins, and does not wait for the connections', async () => {
  const { cid } = await rawBlock('x')
  const requested: string[] = []
  const origins = Array.from(
    { length: 12 },
    (_, index) =>
      multiaddr(`/ip4/192.0.2.${index + 1}/tcp/4001/p2p/12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H`)
  )
  const ipfs = kubo({ 'pin/add': '{"Pins":[]}', 'swarm/connect': hang }, {}, requested)
  await ipfs.pin(pinWith(cid, { origins }))
  expect(requested.filter((path) => path.startsWith('swarm/connect'))).toHaveLength(10)
  await ipfs.stop()
})

it('rejects unpinning with `unpinDisable`', async () => {
  await expect(kubo({}, { unpinDisable: true }).unpin((await rawBlock('x')).cid)).rejects.toThrow(
    'ipfs unpinning is disallowed by configuration on this peer'
  )
})

it('batches blocks that arrive during a request into the next request', async () => {
  const requested: string[] = []
  const ipfs = kubo(
    {
      'block/put': ({ body }) =>
        each(
          (new TextDecoder().decode(concat(body ?? [])).match(/block-\d+/g) ?? []).map((name) =>
            utf8.encode(`{"Key":"${keys.get(name)}","Size":1}\n`)
          )
        )
    },
    {},
    requested
  )
  const blocks = await Promise.all(Array.from({ length: 50 }, (_, index) => rawBlock(`block-${index}`)))
  const keys = new Map(blocks.map(({ cid }, index) => [`block-${index}`, cid.toString()]))
  expect((await collect(ipfs.blockPutStream(each(blocks)))).map(String)).toEqual(
    blocks.map(({ cid }) => cid.toString())
  )
  expect(requested.length).toBeLessThan(10)
  expect(requested[0]).toBe('block/put?allow-big-block=true&cid-codec=raw&mhlen=32&mhtype=sha2-256&pin=false')
})

/** Returns small blocks and a mock `block/put` handler for them. */
async function smallBlocks (): Promise<
  {
    readonly blocks: readonly Block[],
    readonly keys: ReadonlyMap<string, string>,
    readonly put: (request: KuboRequest) => AsyncIterable<Uint8Array>
  }
> {
  const blocks = await Promise.all(Array.from({ length: 100 }, (_, index) => rawBlock(`small-${index}`)))
  const keys = new Map(blocks.map(({ cid }, index) => [`small-${index}`, cid.toString()]))
  return {
    blocks,
    keys,
    put: ({ body }) =>
      each(
        (new TextDecoder().decode(concat(body ?? [])).match(/small-\d+/g) ?? []).map((name) =>
          utf8.encode(`{"Key":"${keys.get(name)}","Size":1}\n`)
        )
      )
  }
}

it.each([
  ['403 forbidden', 1],
  ['404 404 page not found', 1],
  ['500 {"Message":"empty car, no roots"}', 1],
  ['500 {"Message":"import failed at block"}', 2]
])('falls back to block/put if kubo responds to a CAR import with %s', async (errorResponse, imports) => {
  const requested: string[] = []
  const { blocks, keys, put } = await smallBlocks()
  const ipfs = kubo({ 'dag/import': errorResponse, 'block/put': put }, {}, requested)
  for (let times = 0; times < 2; times++) {
    expect(new Set((await collect(ipfs.blockPutStream(each(blocks)))).map(String))).toEqual(new Set(keys.values()))
  }
  expect(requested.filter((path) => path === 'dag/import?pin-roots=false').length).toBeGreaterThanOrEqual(imports)
  if (imports === 1) expect(requested.filter((path) => path.startsWith('dag/import'))).toHaveLength(1)
})

it('stores blocks with block/put instead of dag/import during a pin, so that the pin finds them', async () => {
  const requested: string[] = []
  const { blocks, put } = await smallBlocks()
  const ipfs = kubo({ 'pin/add': hang, 'dag/import': '', 'block/put': put }, {}, requested)
  const controller = new AbortController()
  const pinning = ipfs.pin(pinWith((await rawBlock('x')).cid), { signal: controller.signal }).catch(() => {})
  await collect(ipfs.blockPutStream(each(blocks)))
  expect(requested.filter((path) => path.startsWith('dag/import'))).toEqual([])
  controller.abort()
  await pinning
  expect(await collect(ipfs.blockPutStream(each(blocks)))).toHaveLength(100)
  expect(requested).toContain('dag/import?pin-roots=false')
})

it('throttles requests after ten failures until one succeeds', async () => {
  let now = 0
  const slept: number[] = []
  const clock: Clock = {
    now: () => now,
    sleep: async (ms) => {
      slept.push(ms)
      now += ms
    }
  }
  let down = true
  const http = new KuboHttp('http://127.0.0.1:5001', {
    clock,
    post: async () => {
      if (down) throw new TypeError('fetch failed')
      return { status: 200, body: each([utf8.encode('{}')]) }
    }
  })
  const requestId = async (): Promise<unknown> => await http.value('id', { timeout: 1000 }).catch(() => undefined)
  for (let index = 0; index < 14; index++) await requestId()
  expect(slept).toEqual([1000, 1000])
  now -= 3_600_000 // Set the clock back by one hour.
  await requestId()
  expect(slept).toEqual([1000, 1000])
  down = false
  await requestId()
  await requestId()
  await requestId()
  expect(slept).toEqual([1000, 1000, 1000])
})

it('stops throttling within a second after kubo recovers, even if many waiting requests were aborted', async () => {
  const clock = new ManualClock()
  let down = true
  const http = new KuboHttp('http://127.0.0.1:5001', {
    clock,
    post: async () => {
      if (down) throw new TypeError('fetch failed')
      return { status: 200, body: each([utf8.encode('{}')]) }
    }
  })
  const requestId = async (signal?: AbortSignal): Promise<unknown> =>
    await http.value('id', { timeout: 60_000, signal }).catch(() => 'failed')
  for (let index = 0; index < 11; index++) await requestId()
  const controller = new AbortController()
  const abandoned = Array.from({ length: 1000 }, () => requestId(controller.signal))
  await clock.advance(15_000)
  controller.abort(new Error('the client has gone'))
  await Promise.all(abandoned)
  down = false
  const response = requestId()
  await clock.advance(1000)
  expect(await Promise.race([response, settle().then(() => 'waits')])).toEqual({})
})

it('times out if kubo does not respond', async () => {
  await expect(kubo({ id: hang }, { requestTimeout: 20 }).id()).rejects.toThrow(
    'IPFS request (id) timed out: no response within 0.02 s'
  )
})

it('throws only typed errors for arbitrary kubo responses', async () => {
  const { cid } = await rawBlock('x')
  const names = ['DecodeError', 'IpfsError', 'IpfsUnreachableError', 'InvalidValueError']
  const run = async (text: string): Promise<void> => {
    const everything = {
      id: text,
      'pin/ls': text,
      'pin/add': text,
      'repo/stat': text,
      'repo/gc': text,
      'swarm/peers': text,
      resolve: text,
      'block/put': text
    }
    const ipfs = kubo(everything)
    const calls = [
      ipfs.id(),
      ipfs.pin(pinWith(cid)),
      collect(ipfs.pins()),
      ipfs.repoStat(),
      collect(ipfs.repoGc()),
      ipfs.swarmPeers(),
      ipfs.resolve('/ipfs/x'),
      collect(ipfs.blockPutStream(each([{ cid, bytes: utf8.encode('x') }])))
    ]
    for (const result of await Promise.allSettled(calls)) {
      if (result.status === 'rejected') {
        expect([...names, 'BlockMismatchError']).toContain((result.reason as Error).name)
      }
    }
  }
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string(),
        fc.json(),
        fc.constantFrom(
          '{"ID":1}',
          '{"ID":"x","Addresses":[1,"/ip4"]}',
          '{"Cid":"x","Type":"recursive"}',
          '{"RepoSize":-1}',
          '{"Key":{"/":"x"}}',
          '{"Peers":[{}]}',
          '{"Path":"/ipfs"}',
          '{"Key":"x"}'
        )
      ),
      run
    ),
    { numRuns: 100 }
  )
})

it('splits lines across chunk boundaries, and rejects an endless line', async () => {
  expect(
    (await collect(lineChunks(each(['{"a', '":"ä', '"}\n\n{}', '\n', 'x'].map((part) => utf8.encode(part)))))).flat()
  ).toEqual(['{"a":"ä"}', '{}', 'x'])
  const endless = async function* (): AsyncGenerator<Uint8Array> {
    for (;;) yield new Uint8Array(65_536).fill(65)
  }
  await expect(collect(lineChunks(endless()))).rejects.toMatchObject({ name: 'DecodeError' })
})
