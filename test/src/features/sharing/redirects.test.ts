/** Tests the `_redirects` file of websites. */
import { expect, it } from 'vitest'
import { TestContent } from './content.ts'

/** Returns a function that requests a path of the site, and returns the status with the location or the body. */
async function siteWith (rules: string) {
  const peer = new TestContent()
  const root = await peer.share(await peer.directory({ '_redirects': rules, 'index.html': 'app', 'gone.html': 'gone' }))
  peer.config = { ...peer.config, sites: { 'example.com': root.toString() } }
  const visit = async (path: string, headers: Record<string, string> = { host: 'example.com' }): Promise<string> => {
    const response = await peer.get(path, { headers })
    return `${response.status} ${response.headers.get('location') ?? await response.text()}`
  }
  return { peer, root, visit }
}

it('applies the first matching rule to paths that do not exist', async () => {
  const { peer, root, visit } = await siteWith(`# comment\r
/gone.html /elsewhere
/old  /new\r
/posts/:year/:title /articles/:title?year=:year&a=1#top 302
/docs/* https://docs.example.com:8443/:splat 308
/all/* /:splat
/removed/* /gone.html 410
/broken /nothing 200
/* /index.html 200
`)
  expect(await visit('/gone.html')).toBe('200 gone')
  expect(await visit('/old/')).toBe('301 /new')
  expect(await visit('/posts/2026/a%20b?a=2&b=3')).toBe('302 /articles/a%20b?year=2026&a=2&b=3#top')
  expect(await visit('/docs/a/b')).toBe('308 https://docs.example.com:8443/a/b')
  expect(await visit('/all//%5Cother.example/%2F')).toBe('301 /%5Cother.example/%2F')
  expect(await visit('/removed/x', { 'host': 'example.com', 'range': 'bytes=0-1', 'if-none-match': '*' })).toBe(
    '410 gone'
  )
  expect(await visit('/broken')).toMatch(/^404/)
  expect(await visit('/posts/2026')).toBe('200 app')
  // The rules do not apply on the shared host.
  expect(await visit(`/ipfs/${root}/old`, {})).toMatch(/^404/)

  const { headers } = await peer.get('/', { headers: { host: 'example.com' } })
  expect([headers.get('cache-control'), headers.get('content-security-policy')]).toEqual(['no-cache', null])
})

it('applies forced rules to files that exist, and skips redirects to the same page', async () => {
  const { visit } = await siteWith(`http://example.com/* https://example.com/:splat 301!
https://old.example.com/* https://example.com/:splat 301!
https://Example.com/moved https://example.org/ 302!
/gone /gone/ 301!
/_redirects /nothing 404!
/index.html /elsewhere 301
/* /index.html 200
/gone.html /index.html 200!
`)
  expect(
    await Promise.all(['/', '/index.html', '/gone', '/gone.html', '/moved'].map(async (path) => await visit(path)))
  )
    .toEqual(['200 app', '200 app', '200 gone', '200 app', '302 https://example.org/'])
  expect(await visit('/_redirects')).toMatch(/^404 not found/)
})

it.each([
  ['/a', 'line 1: the target is missing'],
  ['\n/a /b 301!!', 'line 2: the status must be one of'],
  ['https://*.example.com/* /b', 'a host cannot contain *'],
  ['/a /b 302 Country=de', 'conditions and query matches are not supported'],
  ['/a /b 418', 'the status must be one of'],
  ['a /b', '"from" must be a path'],
  ['/*/a /b', '* must be the last segment'],
  ['/:a/:a /b', 'a placeholder is repeated'],
  ['/a https://example.org 200', '"to" must be a path'],
  ['#'.repeat(65_537), 'cannot exceed 64 KiB']
])('reports invalid rules (%#), and still serves existing files', async (rules, message) => {
  const { visit } = await siteWith(rules)
  expect(await visit('/a')).toMatch(/^500 could not parse _redirects/)
  expect(await visit('/a')).toContain(message)
  expect(await visit('/')).toBe('200 app')
})
