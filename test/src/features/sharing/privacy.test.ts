/** Tests that the gateway serves nothing but public content. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { expect, it, vi } from 'vitest'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { TestContent } from './content.ts'

const missing = '404 not found: this content does not exist or is not shared\n'

it('responds to unknown, private, unshared, expired and removed content in the same way, without reading it', async () => {
  const peer = new TestContent()
  const cids = [testCid(1)]
  const changes: Array<(cid: CID) => unknown> = [
    (cid) => peer.pin(cid),
    (cid) => peer.pin(cid, { metadata: { [shareKey]: 'true' } }),
    (cid) => peer.pin(cid, { metadata: { [shareKey]: testCid(1).toString() } }),
    (cid) => peer.pin(cid, { metadata: { [shareKey]: cid.toString() }, expireAt: peer.clock.now() }),
    (cid) => peer.pins.delete(cid.toString())
  ]
  for (const [at, change] of changes.entries()) {
    const leaf = await peer.block(`leaf ${at}`)
    const root = await peer.share(await peer.directory({ leaf }))
    expect(await peer.text(`/ipfs/${leaf}`)).toBe(`200 leaf ${at}`)
    change(root)
    cids.push(root, root.toV0(), leaf)
  }
  peer.reads = 0
  for (const path of ['', '/leaf', '?format=raw', '?format=car', '?format=tar', '?format=nonsense']) {
    for (const headers of [{}, { 'if-none-match': '*' }, { 'cache-control': 'only-if-cached' }] as const) {
      const responses = await Promise.all(cids.map(async (cid) => {
        const response = await peer.get(`/ipfs/${cid}${path}`, { headers })
        return JSON.stringify([response.status, [...response.headers], await response.text()])
      }))
      expect([...new Set(responses)]).toEqual([expect.stringMatching(/^\[4(?:04|12),.*no-store/)])
    }
  }
  expect(peer.reads).toBe(0)
})

it('does not follow links that the shared pin itself does not have', async () => {
  const peer = new TestContent()
  const secret = await peer.block('secret')
  peer.pin(secret)
  const links = dagCbor.encode({ secret })
  const inline = CID.createV1(dagCbor.code, identity.digest(links))
  // The shared file is a raw block, whose bytes are also a valid dag-cbor block.
  const reinterpreted = CID.createV1(dagCbor.code, (await peer.share(await peer.block(links))).multihash)
  const direct = await peer.share(await peer.directory({ secret }))
  await peer.share(direct, { mode: 'direct' })
  for (const root of [inline, reinterpreted, direct]) {
    expect(await peer.text(`/ipfs/${root}/secret`)).toBe(missing)
    expect(await peer.text(`/ipfs/${root}?format=car`)).toBe(missing)
  }
  expect(await peer.text(`/ipfs/${secret}`)).toBe(missing)
  expect((await peer.get(`/ipfs/${direct}?format=raw`)).status).toBe(200)
})

it('serves a block by its CID while any shared pin of this peer contains it', async () => {
  const peer = new TestContent()
  const file = await peer.file(['ab', 'cd'])
  const [one, two] = [
    await peer.share(await peer.directory({ file })),
    await peer.share(await peer.directory({ b: file }))
  ]
  peer.pin(one)
  expect(await peer.text(`/ipfs/${file.toV0()}`)).toBe('200 abcd')
  expect((await peer.get(`/ipfs/${CID.createV1(raw.code, two.multihash)}`)).status).toBe(200)
  peer.pin(two)
  expect(await peer.text(`/ipfs/${file}`)).toBe(missing)

  // The daily scan removes the entries, and a later share writes them again.
  const stored = async (): Promise<readonly string[]> => (await collect(peer.store.keys({}))).flat()
  await vi.waitFor(async () => {
    await peer.clock.advance(86_400_000)
    expect(await stored()).toEqual([])
  })
  await peer.share(one)
  expect(await peer.text(`/ipfs/${file}`)).toBe('200 abcd')
})

it('relays a shared pin of other peers by its root only', async () => {
  const peer = new TestContent()
  const leaf = await peer.block('far away')
  const root = await peer.directory({ leaf })
  for (const [key, bytes] of peer.local) peer.remote.set(key, bytes)
  peer.local.clear()
  peer.pin(root, { metadata: { [shareKey]: root.toString() } })
  expect(await peer.text(`/ipfs/${root}/leaf`)).toBe('200 far away')
  expect(await peer.text(`/ipfs/${leaf}`)).toBe(missing)
  expect((await peer.get(`/ipfs/${root}/leaf`, { headers: { 'cache-control': 'only-if-cached' } })).status).toBe(412)
  peer.remote.delete(blockKey(leaf))
  peer.gateway.clearCache()
  expect((await peer.get(`/ipfs/${root}/leaf`)).status).toBe(502)
})

it('ends a running download when its pin is unshared', async () => {
  const peer = new TestContent()
  const root = await peer.share(await peer.file(Array.from({ length: 40 }, (_, at) => String(at).padEnd(20_000))))
  const response = await peer.get(`/ipfs/${root}`)
  peer.pin(root)
  await peer.clock.advance(1000)
  await expect(response.text()).rejects.toThrow('not shared')
})

it('serves all pins with `serve: "all"`, but not unpinned blocks', async () => {
  const peer = new TestContent({ serve: 'all' })
  const [leaf, loose] = [await peer.block('pinned'), await peer.block('only stored')]
  const root = await peer.directory({ leaf })
  peer.pin(root)
  await peer.indexed(root)
  expect([await peer.text(`/ipfs/${leaf}`), await peer.text(`/ipfs/${loose}`)]).toEqual(['200 pinned', missing])
  // Another listener of the same peer may serve only shared pins.
  expect(await peer.content.access(leaf, 'shared')).toBeUndefined()
  peer.pins.clear()
  expect(await peer.text(`/ipfs/${CID.createV1(dagPb.code, root.multihash)}/leaf`)).toBe(missing)
})

it('serves a website only while its pin is shared, and nothing else on its host', async () => {
  const peer = new TestContent()
  const [site, other] = [await peer.directory({ 'index.html': 'home' }), await peer.share(await peer.block('other'))]
  peer.config = { ...peer.config, sites: { 'example.com': site.toString() } }
  const visit = { headers: { host: 'Example.com.:8090' } }
  peer.pin(site)
  expect(await peer.text('/', visit)).toBe(missing)
  await peer.share(site)
  expect([await peer.text('/', visit), await peer.text(`/ipfs/${other}`, visit)]).toEqual(['200 home', missing])
})
