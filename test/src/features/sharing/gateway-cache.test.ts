/** Tests what the gateway's cache saves, and that it never takes the place of a permission or a limit. */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { expect, it, vi } from 'vitest'
import { cacheSize, ContentCache, type ValueKind } from '../../../../src/api/gateway/content-cache.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { TestContent, type Visit } from './content.ts'

const host = 'example.com'
const onSite = (headers: Record<string, string> = {}): Visit => ({ headers: { host, ...headers } })
const cidOf = (key: number): CID => CID.createV1(raw.code, identity.digest(Uint8Array.of(key)))

async function publish (peer: TestContent, files: Record<string, string | CID>): Promise<CID> {
  const root = await peer.share(await peer.directory(files))
  peer.config = { ...peer.config, sites: { [host]: root.toString() } }
  return root
}

/** Returns the number of blocks that `work` reads from the store. */
async function readsOf (peer: TestContent, work: () => Promise<unknown>): Promise<number> {
  peer.reads = 0
  await work()
  return peer.reads
}

it('reads a folder and a small file once, and the chunks of a large file for each request', async () => {
  const peer = new TestContent()
  const large = await peer.file(['a'.repeat(100_000), 'b'.repeat(100_000)])
  const folder = await peer.directory({ 'a.txt': 'a', 'b.txt': 'b', 'large.zip': large })
  await publish(peer, { '_redirects': '/old /new 301', folder })
  const reads = async (path: string): Promise<number> =>
    await readsOf(peer, async () => expect(await peer.text(path, onSite())).toMatch(/^200 /))
  expect([await reads('/folder/a.txt'), await reads('/folder/a.txt'), await reads('/folder/b.txt')]).toEqual([4, 0, 1])
  expect([await reads('/folder/large.zip'), await reads('/folder/large.zip')]).toEqual([3, 2])
})

it('reads no content for a revalidation, even with an empty cache', async () => {
  const peer = new TestContent()
  const [page, leaf] = [await peer.file(['<p>', 'page']), await peer.block('leaf')]
  const docs = await peer.directory({ 'index.html': page })
  const root = await publish(peer, {
    '_redirects': '/app/* /about 200',
    'about.html': page,
    'leaf.txt': leaf,
    'link': await peer.symlink('about.html'),
    docs
  })
  const paths = ['/about.html', '/about', '/leaf.txt', '/link', '/docs/', '/app/x']
  const requests = [...paths.map((path) => [path, host]), [`/ipfs/${root}/about.html`, 'gateway']] as const
  const tags = await Promise.all(requests.map(async ([path, host]) => (await peer.get(path, onSite({ host }))).headers))
  for (const cid of [page, leaf, docs]) peer.local.delete(blockKey(cid))
  peer.gateway.clearCache()
  for (const [at, [path, host]] of requests.entries()) {
    const [etag = '', cacheControl] = [tags[at]?.get('etag') ?? undefined, tags[at]?.get('cache-control')]
    const { status, headers } = await peer.get(path, onSite({ host, 'if-none-match': `W/${etag}` }))
    expect([status, headers.get('etag'), headers.get('cache-control')], path).toEqual([304, etag, cacheControl])
  }
})

it('revalidates only the form that the entity tag names, and leaves the sandbox of a cached copy as it is', async () => {
  const peer = new TestContent()
  const [pdf, lost] = [await peer.block('%PDF-1.7'), await peer.symlink('lost.html')]
  const root = await publish(peer, { 'doc': pdf, '404.html': lost, 'lost.html': 'lost' })
  const visit = { headers: { 'if-none-match': `"${pdf}"` } }
  const { status, headers } = await peer.get(`/ipfs/${root}/doc`, visit)
  expect([status, headers.get('content-security-policy')]).toEqual([304, null])
  expect(await peer.text(`/ipfs/${root}/doc?format=raw`, visit)).toBe('200 %PDF-1.7')
  expect(await peer.text('/nothing', onSite({ 'if-none-match': `"${lost}"` }))).toBe('404 lost')
})

it('stops serving cached content as soon as it is unshared or replaced', async () => {
  const peer = new TestContent()
  const file = await peer.block('secret')
  const root = await peer.share(await peer.directory({ file }))
  const statuses = async (): Promise<number[]> =>
    await Promise.all(
      [`/ipfs/${root}/file`, `/ipfs/${file}`].flatMap((path) => [
        peer.get(path),
        peer.get(path, { headers: { 'if-none-match': `"${file}"` } })
      ]).map(async (response) => (await response).status)
    )
  expect(await statuses()).toEqual([200, 304, 200, 304])
  // A pin without depth makes only the folder's own block public.
  peer.pin(root, { mode: 'direct', metadata: { [shareKey]: root.toString() } })
  expect(await statuses()).toEqual([404, 404, 404, 404])
  peer.pin(root)
  expect(await statuses()).toEqual([404, 404, 404, 404])

  for (const text of ['one', 'two']) {
    peer.publish('notes', await peer.directory({ 'a.txt': text }))
    expect(await peer.text('/name/notes/a.txt')).toBe(`200 ${text}`)
  }
})

it('serves no cached form of a file if only its root block is public', async () => {
  const peer = new TestContent()
  const root = await peer.share(await peer.file(['<html>'.padEnd(2000), 'secret']))
  peer.config = { ...peer.config, sites: { [host]: root.toString() } }
  const visit = onSite({ 'accept-encoding': 'gzip' })
  expect((await peer.get('/', visit)).headers.get('content-encoding')).toBe('gzip')
  peer.pin(root, { mode: 'direct', metadata: { [shareKey]: root.toString() } })
  expect((await peer.get('/', visit)).status).toBe(404)
})

it('responds to only-if-cached from the store, not from the cache', async () => {
  const peer = new TestContent()
  const cid = await peer.share(await peer.block('moved'))
  const status = async (headers = {}): Promise<number> => (await peer.get(`/ipfs/${cid}`, { headers })).status
  expect(await status()).toBe(200)
  peer.local.delete(blockKey(cid))
  expect([await status(), await status({ 'cache-control': 'only-if-cached' })]).toEqual([200, 412])
})

it('applies the request rate and the upload limit to cached content', async () => {
  const peer = new TestContent({ clientRate: 0.2 })
  const path = `/ipfs/${await peer.share(await peer.block('x'.repeat(10_000)))}`
  await peer.text(path)
  peer.upload.rate = 10_000
  const [response, ended] = [await peer.get(path), vi.fn()]
  expect((await peer.get(path)).status).toBe(429)
  const reading = response.text().then(ended)
  await peer.clock.advance(500)
  expect(ended).not.toHaveBeenCalled()
  await peer.clock.advance(500)
  await reading
})

it('forgets everything when it is cleared, including what a running request is reading', async () => {
  const peer = new TestContent()
  const [early, late] = [await peer.block('early'), await peer.block('late')]
  const root = await peer.share(await peer.directory({ early, late }))
  await peer.text(`/ipfs/${root}/early`)
  vi.spyOn(peer.connector, 'blockGetLocal').mockImplementationOnce(async (cid) => {
    peer.gateway.clearCache()
    return peer.local.get(blockKey(cid))
  })
  expect(await peer.text(`/ipfs/${root}/late`)).toBe('200 late')
  for (const cid of [early, late]) peer.local.delete(blockKey(cid))
  for (const name of ['early', 'late']) expect((await peer.get(`/ipfs/${root}/${name}`)).status).toBe(502)
})

it('compresses a small text file of a site once for each encoding', async () => {
  const peer = new TestContent()
  const text = await peer.block('t'.repeat(100_000))
  const root = await publish(peer, {
    'a.css': text,
    'index.html': text,
    'a.png': text,
    'short.css': 'short',
    'long.css': 'l'.repeat(300_000)
  })
  const describe = async (path: string, visit: Visit): Promise<unknown[]> => {
    const response = await peer.get(path, visit)
    const { length } = await response.bytes()
    expect(response.headers.get('content-length')).toBe(String(length))
    return [response.headers.get('content-encoding'), length, response.headers.get('etag')]
  }
  const both = onSite({ 'accept-encoding': 'gzip, br' })
  expect(await describe('/a.css', both)).toEqual(['br', 25_000, `W/"${text}"`])
  expect(await readsOf(peer, async () => await describe('/a.css', both))).toBe(0)
  expect(await describe('/', both)).toEqual(['br', 25_000, `W/"${root}"`])
  expect(await describe('/a.css', onSite({ 'accept-encoding': 'gzip, br;q=0' }))).toEqual([
    'gzip',
    50_000,
    `W/"${text}"`
  ])
  expect(await describe('/a.css', onSite())).toEqual([null, 100_000, `"${text}"`])
  expect(await describe('/a.css', onSite({ 'accept-encoding': 'br', 'range': 'bytes=0-9' }))).toEqual([
    null,
    10,
    `"${text}"`
  ])
  for (const path of ['/a.png', '/short.css', '/long.css']) expect((await describe(path, both))[0], path).toBeNull()
  expect((await describe(`/ipfs/${root}/a.css`, { headers: { 'accept-encoding': 'br' } }))[0]).toBeNull()
  expect(peer.compress.mock.calls.map(([, encoding]) => encoding)).toEqual(['br', 'gzip'])
})

it('ends the download of a compressed file when the site is unshared', async () => {
  const peer = new TestContent()
  const root = await publish(peer, { 'a.css': 't'.repeat(200_000) })
  const response = await peer.get('/a.css', onSite({ 'accept-encoding': 'gzip' }))
  peer.pin(root)
  await peer.clock.advance(1000)
  await expect(response.bytes()).rejects.toThrow('not shared')
})

it('stays within its size, and keeps the entry that is used most', async () => {
  const capacity = 100_000
  const sizes: ValueKind<number> = { name: 'size', sizeOf: (size) => size }
  const entries = fc.uniqueArray(fc.tuple(fc.integer({ min: 1, max: 255 }), fc.nat(2 * capacity)), {
    selector: ([key]) => key,
    size: 'medium'
  })
  await fc.assert(fc.property(entries, (added) => {
    const cache = new ContentCache(capacity).view()
    cache.set(sizes, cidOf(0), 10)
    for (const [key, size] of added) {
      cache.set(sizes, cidOf(key), size)
      expect(cache.get(sizes, cidOf(key))).toBeOneOf(size < capacity / 4 ? [size] : [size, undefined])
      expect(cache.get(sizes, cidOf(0))).toBe(10)
    }
    expect(added.reduce((sum, [key]) => sum + (cache.get(sizes, cidOf(key)) ?? 0), 0)).toBeLessThan(capacity)
  }))
})

it('compresses each file once in repeated crawls of a site that is larger than the cache', async () => {
  const peer = new TestContent()
  const size = 60_000
  const names = Array.from({ length: Math.ceil(1.2 * cacheSize / size) }, (_, at) => `${at}.css`)
  await publish(peer, Object.fromEntries(names.map((name) => [name, name.padEnd(size)])))
  for (const name of [...names, ...names]) {
    await (await peer.get(`/${name}`, onSite({ 'accept-encoding': 'br' }))).bytes()
  }
  expect(peer.compress.mock.calls.length).toBe(names.length)
})

it('evicts the least recently used entry, and takes copies first while they fill more than a quarter', async () => {
  const [slots, size] = [8, 100_000]
  const kindOf = (isCopy: boolean): ValueKind<number> => ({ name: String(isCopy), isCopy, sizeOf: () => size })
  const uses = fc.array(fc.tuple(fc.boolean(), fc.nat(slots + 2)), { size: 'large' })
  await fc.assert(fc.property(uses, (used) => {
    // The extra half of an entry leaves room for the keys.
    const cache = new ContentCache((slots + 0.5) * size)
    const [copies, computed] = [new Set<number>(), new Set<number>()]
    for (const [isCopy, key] of used) {
      const expected = isCopy ? copies : computed
      const isCached = expected.delete(key)
      expect(cache.view().get(kindOf(isCopy), cidOf(key))).toBe(isCached ? key : undefined)
      // Two requests offer the value, so that a full cache admits it.
      if (!isCached) { for (const view of [cache.view(), cache.view()]) view.set(kindOf(isCopy), cidOf(key), key) }
      expected.add(key)
      const shrinking = copies.size > slots / 4 ? copies : computed
      if (copies.size + computed.size > slots) shrinking.delete([...shrinking][0] ?? -1)
    }
  }))
})

it('admits a copy to a full cache only when a second request offers it', () => {
  const kind: ValueKind<number> = { name: 'copy', isCopy: true, sizeOf: () => 100_000 }
  const cache = new ContentCache(250_000)
  const cached = (): unknown => [0, 1, 2].map((key) => cache.view().get(kind, cidOf(key)))
  const first = cache.view()
  for (const key of [0, 1, 2, 2]) first.set(kind, cidOf(key), key)
  expect(cached()).toEqual([0, 1, undefined])
  cache.view().set(kind, cidOf(2), 2)
  expect(cached()).toEqual([undefined, 1, 2])
})
