/** Tests the pages and content types of websites. */
import type { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { TestContent } from './content.ts'

const visit = { headers: { host: 'example.com' } }

async function publish (peer: TestContent, files: Record<string, string | CID>): Promise<CID> {
  const root = await peer.share(await peer.directory(files))
  peer.config = { ...peer.config, sites: { 'example.com': root.toString() } }
  return root
}

it('finds .html pages before the rules, and 404.html after them, on the host of a site only', async () => {
  const peer = new TestContent()
  const root = await publish(peer, {
    '_redirects': '/blog/* /about 200\n/broken /nothing 200',
    '404.html': 'lost',
    'about.html': 'about',
    'blog.html': 'blog',
    'blog': await peer.directory({ 'one.html': 'one' }),
    'docs.html': 'hidden',
    'docs': await peer.directory({ 'index.html': 'docs' }),
    'long': await peer.file(['a', 'b']),
    'long.html': 'hidden'
  })
  const expected = {
    '/about': '200 about',
    '/about?format=webp': '200 about',
    '/blog': '200 blog',
    '/blog/one': '200 one',
    '/blog/two': '200 about',
    '/docs': '301 ',
    '/long': '200 ab',
    '/long/x': '404 lost',
    '/about.html/x': '404 lost',
    '/broken': '404 lost',
    '/nothing?format=car': '404 lost'
  }
  for (const [path, text] of Object.entries(expected)) expect(await peer.text(path, visit), path).toBe(text)
  const { headers } = await peer.get('/about', visit)
  expect([headers.get('content-type'), headers.get('vary')]).toEqual([
    'text/html; charset=utf-8',
    'Accept-Encoding, Accept'
  ])
  expect(await peer.text(`/ipfs/${root}/about`)).toMatch(/^404 not found/)
})

it('follows links within a site, finds blog.html for /blog/, and hides _headers', async () => {
  const peer = new TestContent()
  const links = async (targets: Record<string, string>): Promise<Record<string, CID>> =>
    Object.fromEntries(
      await Promise.all(Object.entries(targets).map(async ([name, to]) => [name, await peer.symlink(to)] as const))
    )
  const site = async (home: string): Promise<CID> =>
    await publish(peer, {
      '404.html': 'lost',
      '_headers': '/*\n  X-Frame-Options: DENY',
      'home.html': home,
      'blog.html': 'blog',
      'blog': await peer.directory({ 'one.html': 'one' }),
      'linked': await peer.directory(await links({ 'index.html': '../home.html' })),
      'docs': await peer.directory({
        v2: await peer.directory({ 'index.html': 'v2', 'page.html': 'page' }),
        ...await links({
          latest: 'v2',
          stable: './latest/',
          up: '../../home.html',
          absolute: '/home.html',
          loop: 'loop',
          headers: '../_headers'
        })
      })
    })
  const root = await site('home')
  const expected = {
    '/docs/latest/': '200 v2',
    '/docs/stable/page': '200 page',
    '/linked/': '200 home',
    '/docs/up': '404 lost',
    '/docs/absolute': '404 lost',
    '/docs/loop': '404 lost',
    '/docs/%2E%2E/home.html': '404 lost',
    '/docs/headers': '404 lost',
    '/_headers': '404 lost',
    '/_headers?format=raw': '404 lost'
  }
  for (const [path, text] of Object.entries(expected)) expect(await peer.text(path, visit), path).toBe(text)
  const header = async (path: string, name: string) => (await peer.get(path, visit)).headers.get(name)
  expect([await header('/docs/latest', 'location'), await header('/blog/?a=1', 'location')]).toEqual([
    '/docs/latest/',
    '/blog?a=1'
  ])
  expect(await header('/docs/latest?format=raw', 'etag')).toBe(`"${await peer.symlink('v2')}.raw"`)
  expect(await peer.text(`/ipfs/${root}/docs/latest`)).toBe('200 v2')

  const etag = await header('/linked/', 'etag')
  await site('changed')
  expect(await peer.text('/linked/', { headers: { ...visit.headers, 'if-none-match': etag ?? '' } })).toBe(
    '200 changed'
  )
})

it.each<[string, string, string | Uint8Array]>([
  ['a.vtt', 'text/vtt; charset=utf-8', 'WEBVTT'],
  ['a.M3U8', 'application/vnd.apple.mpegurl', '#EXTM3U'],
  ['a.rss', 'application/rss+xml', '<rss/>'],
  ['rss', 'text/plain; charset=utf-8', 'not an extension'],
  ['index.html', 'text/html', '<meta http-equiv="Content-Type" content="text/html; charset=ISO-8859-1">'],
  ['a.html', 'text/html; charset=utf-8', '<meta charset="UTF-8">é'],
  ['b.html', 'text/html', Uint8Array.of(0x61, 0xe9)],
  ['a.css', 'text/css', '@charset "iso-8859-15";'],
  ['a.txt', 'text/plain; charset=utf-8', `a${'é'.repeat(40_000)}`]
])('serves %s as %s', async (name, type, content) => {
  const peer = new TestContent()
  await publish(peer, { [name]: await peer.block(content) })
  expect((await peer.get(`/${name.replace('index.html', '')}`, visit)).headers.get('content-type')).toBe(type)
})
