/** Tests `GET` and `HEAD /ipfs/…` on an in-memory peer: formats, non-UTF-8 names and missing content. */
import { CarReader } from '@ipld/car'
import { CID } from 'multiformats/cid'
import { describe, expect, test } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { raceSignal } from '../../../src/base/async/signals.ts'
import { replacing } from '../../../src/base/collections/override-methods.ts'
import { percentEncode } from '../../../src/base/encoding/file-names.ts'
import type { Cluster } from '../../../src/cluster/cluster.ts'
import type { AddEntry } from '../../../src/content/adder/adder.ts'
import { readContent } from '../../../src/content/ipfs/dag/content-reader.ts'
import type { BlockGet } from '../../../src/content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { linksOf, matchesCid } from '../../../src/model/blocks/block.ts'
import { BlockNotFoundError } from '../../../src/model/blocks/errors.ts'
import { defaultPinOptions } from '../../../src/model/pin/pin.ts'
import { each } from '../../contract/ipfs-connector.ts'
import { collect, ManualClock } from '../../contract/values.ts'
import { runningCluster } from '../cluster/test-cluster.ts'

const file = (path: string, text: string): AddEntry => ({
  kind: 'file',
  path,
  content: each([new TextEncoder().encode(text)])
})
/** File content that splits into two identical 100-byte chunks and a third, different chunk. */
const chunked = `${'a'.repeat(200)}end`
const oddNames = ['M\udcfcller.txt', 'M\udcf6ller.txt', 'twin', '\ufefftwin']

async function setup (more: readonly AddEntry[] = []) {
  const { peer } = (await runningCluster(1)).at(0)
  const stored = async (cid: CID): Promise<Uint8Array> => await peer.block?.(cid) ?? new Uint8Array()
  const entries = [
    file('d/big', chunked),
    file('d/sub/x', 'x'),
    ...oddNames.map((name, index) => file(`d/${name}`, `${index}`)),
    ...more
  ]
  const added = await collect(peer.add(each(entries), { pin: defaultPinOptions, chunker: 'size-100' }))
  const cidOf = (path: string): CID => CID.parse(String(added.find(({ name }) => name === path)?.cid))
  const clock = new ManualClock()
  /** `stalled` holds the CIDs whose lookup never finishes. `absent` holds the CIDs that are reported as missing. */
  const [stalled, absent] = [new Set<string>(), new Set<string>()]
  const searching = Promise.withResolvers<AbortSignal | undefined>()
  const block: BlockGet = async (cid, { signal }) => {
    if (absent.has(cid.toString())) throw new BlockNotFoundError(cid)
    if (!stalled.has(cid.toString())) return await stored(cid)
    searching.resolve(signal)
    return await raceSignal(new Promise<never>(() => {}), signal)
  }
  const api = createApi(
    replacing<Cluster>(peer, {
      block: async (cid, options = {}) => await block(cid, options),
      content: async (path, options) => await readContent(path, block, options)
    }),
    { clock }
  )
  const root = cidOf('d')
  const send = async (path: string, init?: RequestInit): Promise<Response> => {
    const { method, url, headers, signal } = new Request(`http://peer/ipfs/${root}${path}`, init)
    return (await api.fetch({ method, url, headers, signal, body: null })).response
  }
  return { stored, root, cidOf, send, clock, stalled, absent, searching: searching.promise }
}

const bytesOf = async (response: Response): Promise<Uint8Array> => new Uint8Array(await response.arrayBuffer())

describe('formats', () => {
  test('returns the raw block if the format parameter or Accept header requests it', async () => {
    const { send, cidOf } = await setup()
    for (
      const response of [
        await send('/big?format=raw', { headers: { Accept: 'application/vnd.ipld.car' } }),
        await send('/big', { headers: { Accept: '*/*, application/vnd.ipld.raw' } }),
        await send('/big', {
          headers: { Accept: 'application/vnd.ipld.car;q=0.5, application/x-tar, application/vnd.ipld.raw;q=0.9' }
        })
      ]
    ) {
      expect(response.headers.get('content-type')).toBe('application/vnd.ipld.raw')
      expect(response.headers.get('etag')).toBe(`"${cidOf('d/big')}.raw"`)
      expect(await matchesCid(cidOf('d/big'), await bytesOf(response))).toBe(true)
    }
  })

  test("returns a CAR with the path's blocks first, then the DAG's blocks depth-first without duplicates", async () => {
    const { send, cidOf, root, stored } = await setup()
    const big = cidOf('d/big')
    const blocksOf = async (response: Response): Promise<readonly string[]> => {
      expect(response.headers.get('content-type')).toMatch(/^application\/vnd\.ipld\.car; version=1/)
      const car = await CarReader.fromBytes(await bytesOf(response))
      expect((await car.getRoots()).map(String)).toEqual([big.toString()])
      const blocks = await collect(car.blocks())
      for (const { cid, bytes } of blocks) expect(await matchesCid(cid, bytes)).toBe(true)
      return blocks.map(({ cid }) => cid.toString())
    }
    const all = [root, big, ...linksOf(big, await stored(big))].map(String)
    expect(all).toHaveLength(4)
    expect(await blocksOf(await send('/big?format=car'))).toEqual(all)
    expect(await blocksOf(await send('/big', { headers: { Accept: 'application/vnd.ipld.car; version=1' } }))).toEqual(
      all
    )
    expect(await blocksOf(await send('/big?format=car&dag-scope=block'))).toEqual(all.slice(0, 2))
  })

  test('the CAR stream fails with an error if a block is missing, instead of ending silently', async () => {
    const { send, cidOf, absent } = await setup()
    absent.add(cidOf('d/sub/x').toString())
    // Use `pipeTo`, because Chromium's `arrayBuffer()` would replace the stream's error with its own.
    await expect((await send('?format=car')).body?.pipeTo(new WritableStream())).rejects.toThrow('was not found')
  })

  test('rejects unsupported formats, and returns the file for ordinary Accept headers', async () => {
    const { send } = await setup()
    for (const query of [
      'tar',
      'dag-json',
      'nonsense',
      'car&dag-scope=entity',
      'car&entity-bytes=0:1',
      'car&car-version=2'
    ]) {
      expect((await send(`/big?format=${query}`)).status, query).toBe(400)
    }
    for (const Accept of ['application/x-tar', 'application/vnd.ipld.dag-cbor', 'application/vnd.ipfs.ipns-record']) {
      expect((await send('/big', { headers: { Accept } })).status, Accept).toBe(406)
    }
    for (const Accept of ['application/json', 'application/x-tar, */*;q=0.1', 'application/vnd.ipld.raw;q=0, */*']) {
      expect(await (await send('/big', { headers: { Accept } })).text(), Accept).toBe(chunked)
    }
  })
})

test('HEAD has the status and headers of GET, and no body', async () => {
  const { send } = await setup()
  for (const path of ['/big', '/sub', '/big?format=raw', '?format=car']) {
    const [head, get] = [await send(path, { method: 'HEAD' }), await send(path)]
    expect([head.status, [...head.headers], head.body]).toEqual([200, [...get.headers], null])
    await get.arrayBuffer()
  }
  expect((await send('/nope', { method: 'HEAD' })).status).toBe(404)
})

describe('conditional requests', () => {
  test.each(['/big', '/big?format=raw'])('%s honors Range only if If-Range is its strong Etag', async (path) => {
    const { send } = await setup()
    const whole = await send(path)
    const [etag, bytes] = [whole.headers.get('etag') ?? '', await bytesOf(whole)]
    const resume = async (validator: string): Promise<unknown> => {
      const response = await send(path, { headers: { 'Range': 'bytes=5-', 'If-Range': validator } })
      return [response.status, await bytesOf(response)]
    }
    expect(await resume(etag)).toEqual([206, bytes.slice(5)])
    for (const other of ['"other"', `W/${etag}`, 'Wed, 21 Oct 2015 07:28:00 GMT']) {
      expect(await resume(other), other).toEqual([200, bytes])
    }
  })

  test.each(['/big', '/sub', '/big?format=raw'])('%s compares each tag in If-None-Match weakly', async (path) => {
    const { send } = await setup()
    const etag = (await send(path, { method: 'HEAD' })).headers.get('etag') ?? ''
    const statusWith = async (tags: string): Promise<number> =>
      (await send(path, { headers: { 'If-None-Match': tags } })).status
    for (const tags of [etag, `"a", ${etag}`, `W/${etag},"b"`, '*']) expect(await statusWith(tags), tags).toBe(304)
    for (const tags of ['', '"a", "b"', etag.slice(1, -1)]) expect(await statusWith(tags), tags).toBe(200)
  })
})

test.for(
  [
    [200, {}],
    [206, { Range: 'bytes=0-0' }],
    [304, { 'If-None-Match': '*' }],
    [416, { Range: 'bytes=999-' }]
  ] as const
)('a %d response is sandboxed unless it is a PDF, and is never sniffed', async ([status, headers]) => {
  const { send } = await setup()
  const protectionOf = async (path: string): Promise<unknown> => {
    const response = await send(path, { headers })
    const policy = response.headers.get('content-security-policy')?.split('; ').slice(0, 2)
    return [response.status, response.headers.get('x-content-type-options'), policy]
  }
  const streams = 'Range' in headers ? [] : ['/sub', '?format=car']
  for (const path of ['/big?filename=a.html', '/big?format=raw&filename=a.pdf', ...streams]) {
    expect(await protectionOf(path), path).toEqual([status, 'nosniff', ['sandbox', "default-src 'none'"]])
  }
  expect(await protectionOf('/big?filename=a.pdf')).toEqual([status, 'nosniff', undefined])
})

describe('missing content', () => {
  test.each([
    ['GET', '/big', 20_000],
    ['HEAD', '/big', 20_000],
    ['GET', '/big?format=raw', 20_000],
    ['GET', '/big?format=car&timeout=3s', 3000]
  ])(
    '%s %s responds with 504 after %d ms and aborts the block lookup',
    async (method, path, timeout) => {
      const { send, cidOf, stalled, clock, searching } = await setup()
      stalled.add(cidOf('d/big').toString())
      const response = send(path, { method })
      const signal = await searching
      await clock.advance(timeout - 1)
      expect(signal?.aborted).toBe(false)
      await clock.advance(1)
      expect([(await response).status, signal?.aborted]).toEqual([504, true])
    }
  )

  test('responds with 404 if the root block or a leaf block of the content is missing', async () => {
    const { send, cidOf, absent, stored } = await setup()
    absent.add(cidOf('d/sub').toString())
    for (const leaf of linksOf(cidOf('d/big'), await stored(cidOf('d/big')))) absent.add(leaf.toString())
    for (const path of ['/sub', '/sub/x', '/sub?format=car', '/big']) expect((await send(path)).status, path).toBe(404)
  })

  test('the timeout does not limit a transfer that has begun', async () => {
    const { send, clock } = await setup()
    const response = await send('/big')
    await clock.advance(60_000)
    expect(await response.text()).toBe(chunked)
  })
})

test.each([['plain', 0], ['sharded', 1000]])(
  'a %s directory preserves non-UTF-8 file names and lists file sizes',
  async (_, count) => {
    const filler = Array.from({ length: count }, (_, index) => file(`d/${String(index).padEnd(250, '-')}`, ''))
    const { send, stored, root } = await setup(filler)
    expect(unixFsNode(root, await stored(root)).kind).toBe(count === 0 ? 'directory' : 'shard')
    const lines = (await (await send('')).text()).trim().split('\n').map((line) =>
      JSON.parse(line) as { name: string, size: number }
    )
    const sizes = Object.fromEntries(lines.map(({ name, size }) => [name, size]))
    expect(lines).toHaveLength(count + 6)
    expect(sizes).toMatchObject({
      big: chunked.length,
      sub: 0,
      ...Object.fromEntries(oddNames.map((name) => [name, 1]))
    })
    for (const [index, name] of oddNames.entries()) {
      expect(await (await send(`/${percentEncode(name)}`)).text()).toBe(`${index}`)
    }
    expect((await send(`/${percentEncode('M\ufffdller.txt')}`)).status).toBe(404)
  }
)
