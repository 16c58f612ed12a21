/** Tests which versions of a name are public, and how the gateway serves them. */
import type { CID } from 'multiformats/cid'
import { expect, it, vi } from 'vitest'
import { defaultConfig } from '../../../../src/config/config.ts'
import { readConfig } from '../../../../src/config/decode.ts'
import { encodeConfig } from '../../../../src/config/encode.ts'
import { recordKey, versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { TestContent, type Visit } from './content.ts'

const missing = '404 not found: this content does not exist or is not shared\n'
const at = (host: string, headers = {}): Visit => ({ headers: { host, ...headers } })

it('serves each new version at once, and makes browsers revalidate it', async () => {
  const peer = new TestContent({ siteHosts: ['blog.test'] })
  const first = await peer.directory({ 'index.html': 'one' })
  peer.publish('site:blog.test', first)
  const [site, path] = [await peer.get('/', at('blog.test')), await peer.get('/name/site%3Ablog.test/')]
  for (const { headers } of [site, path]) {
    expect([headers.get('cache-control'), headers.get('x-ipfs-path')]).toEqual(['no-cache', `/ipfs/${first}/`])
  }
  expect([site, path].map(({ headers }) => headers.has('content-security-policy'))).toEqual([false, true])
  const again = at('blog.test', { 'if-none-match': site.headers.get('etag') })
  expect(await peer.text('/', again)).toBe('304 ')
  const { root } = peer.publish('site:blog.test', await peer.directory({ 'index.html': 'two' }))
  expect(await peer.text('/', again)).toBe('200 two')
  peer.unpin(root)
  expect(await peer.text('/', at('blog.test'))).toBe('200 one')
})

it('decodes and normalizes a name, and takes the type of a single file from it', async () => {
  const peer = new TestContent()
  peer.publish('a/é', await peer.directory({ b: 'c' }))
  peer.publish('a/style.css', await peer.block('b {}'))
  expect(await peer.text('/name/a%2Fe%CC%81/b')).toBe('200 c')
  expect((await peer.get('/name/a%2F%C3%A9')).headers.get('location')).toBe('/name/a%2F%C3%A9/')
  expect((await peer.get('/name/a%2Fstyle.css/')).headers.get('content-type')).toMatch(/^text\/css/)
})

it('serves and announces only the content of the current version', async () => {
  const peer = new TestContent()
  const changed = new Set<string>()
  peer.content.onNameChange((cid) => changed.add(cid.toString()))
  const [kept, dropped] = [await peer.block('kept'), await peer.block('dropped')]
  const [old, current] = [await peer.directory({ kept, dropped }), await peer.directory({ kept })]
  const cids = [kept, current, dropped, old]
  for (const content of [old, current]) {
    changed.clear()
    const { root, record } = peer.publish('docs', content)
    cids.push(root, root.toV0(), record)
    await peer.indexed(root)
  }
  const matching = async (test: (cid: CID) => Promise<boolean>): Promise<CID[]> => {
    const results = await Promise.all(cids.map(test))
    return cids.filter((_, index) => results[index])
  }
  const isServed = async (cid: CID): Promise<boolean> => await peer.text(`/ipfs/${cid}?format=raw`) !== missing
  expect(await matching(isServed)).toEqual([kept, current])
  expect(await matching(async (cid) => await peer.content.holds(cid, 'shared', {}))).toEqual([current])
  expect((await collect(peer.content.roots('shared', {}))).flat().join()).toBe(current.toString())
  expect([...changed]).toEqual([old, current].map(String))
  peer.publish('docs', current, { shared: false })
  expect(await matching(isServed)).toEqual([])
})

it('serves neither a private name nor one with an unknown format, even on a mirror', async () => {
  const peer = new TestContent({ serve: 'all', siteHosts: ['blog.test'] })
  const content = await peer.block('text')
  peer.publish('site:blog.test', content, { shared: false })
  peer.publish('future', content)
  expect(await peer.text('/name/future')).toBe('200 text')
  peer.pin(testCid(1), { name: `${versionPrefix}future`, metadata: { [recordKey]: '{"format":4}' } })
  for (const name of ['site:blog.test', 'future', 'unknown', '']) expect(await peer.text(`/name/${name}`)).toBe(missing)
  expect(await peer.text('/', at('blog.test'))).toBe(missing)
})

it.each([false, true])('ends a download only if its own version is removed (%s)', async (isRemoved) => {
  const peer = new TestContent()
  const file = await peer.file(Array.from({ length: 40 }, (_, index) => String(index).padEnd(20_000)))
  const { root } = peer.publish('film', file)
  const responses = [await peer.get('/name/film'), await peer.get(`/ipfs/${file}`)]
  peer.publish('film', await peer.block('next'))
  if (isRemoved) peer.unpin(root)
  await peer.clock.advance(1000)
  for (const response of responses) {
    expect(await response.text().then(({ length }) => length, () => 'ended')).toBe(isRemoved ? 'ended' : 800_000)
  }
})

it('serves a published site only on an allowed host that is not in use otherwise', async () => {
  const peer = new TestContent({
    siteHosts: ['*.a.test', 'localhost', '10.0.0.1'],
    url: 'https://files.a.test',
    subdomainHost: 'gw.a.test'
  })
  peer.config = { ...peer.config, sites: { 'fixed.a.test': String(await peer.share(await peer.block('fixed'))) } }
  const refused = ['a.test', 'xa.test', 'x.y.a.test', 'files.a.test', 'gw.a.test', 'localhost', '10.0.0.1']
  for (const host of ['x.a.test', 'fixed.a.test', ...refused]) peer.publish(`site:${host}`, await peer.block('site'))
  expect(await peer.text('/', at('X.a.test.:80'))).toBe('200 site')
  expect(await peer.text('/', at('fixed.a.test'))).toBe('200 fixed')
  for (const host of refused) expect(await peer.text('/', at(host)), host).toMatch(/^404/)
})

it('reports each kind of configured site until it is served', async () => {
  const peer = new TestContent({ siteHosts: ['c.test', 'd.test', '*.e.test'], ipns: ['b.test'] })
  const content = await peer.block('page')
  peer.config = { ...peer.config, sites: { 'a.test': content.toString() } }
  const reports = async (text: unknown): Promise<void> =>
    await vi.waitFor(async () => expect(await peer.gateway.unservedSites({})).toEqual(text))
  peer.resolveName.mockRejectedValue(new Error('no record'))
  await reports(expect.stringMatching(/a\.test.*pinswarm share.*b\.test.*no record.*--site c\.test.*1 other website/))
  for (const host of ['c.test', 'd.test']) peer.publish(`site:${host}`, content)
  peer.resolveName.mockResolvedValue({ path: `/ipfs/${content}`, ttl: 0, expiresAt: Infinity })
  await peer.clock.advance(60_000)
  await reports(undefined)
})

it.each([
  [{ site_hosts: ['*.a.test'] }, '', /^$/],
  [{ site_hosts: ['a.test'] }, '*', /^warning.*trusted_peers is "\*"/],
  [{ site_hosts: ['localhost'] }, '', /^warning.*no effect/],
  [{ site_hosts: ['a.test'], ipns: ['a.test'] }, '', /^warning.*also in/],
  [{ site_hosts: ['*'] }, '', /^error.*a pattern such as/],
  [{ ipns: ['/ipns/a.test'] }, '', /^error.*without \/ipns\//],
  [{ subdomain_host: 'a.test:80' }, '', /^error.*without a scheme or port/]
])('checks the settings %j with the trusted peers "%s"', (gateway, trusted, expected) => {
  const initial = encodeConfig(defaultConfig({ peername: 'a', secret: 'ab'.repeat(32), ipfs: 'helia' }))
  const consensus = { crdt: { trusted_peers: trusted === '' ? [] : [trusted] } }
  const { all } = readConfig({ ...initial, gateway, consensus }, {}, { peername: 'a' }).findings
  expect(all.filter(({ key }) => key.startsWith('gateway')).map(({ level, text }) => level + text).join()).toMatch(
    expected
  )
})
