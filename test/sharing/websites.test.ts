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
