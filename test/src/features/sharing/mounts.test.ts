/** Tests the gateway's IPNS names, DNSLink domains and subdomains. */
import { CarBlockIterator } from '@ipld/car'
import { base36 } from 'multiformats/bases/base36'
import { CID } from 'multiformats/cid'
import { sha512 } from 'multiformats/hashes/sha2'
import { expect, it } from 'vitest'
import { ApiError } from '../../../../src/api/errors.ts'
import type { GatewayConfig } from '../../../../src/config/sections/gateway.ts'
import { collect, testPeer } from '../../../contract/values.ts'
import { TestContent } from './content.ts'

const id = testPeer(1)
const key = id.toCID().toString(base36)
const domain = 'my-docs.example.org'

/** Returns a gateway whose listed names point to the folder `web` of a shared pin. */
async function gatewayWith (config: Partial<GatewayConfig> = {}) {
  const peer = new TestContent({ ipns: [id.toString(), domain], ...config })
  const root = await peer.share(await peer.directory({ web: await peer.directory({ 'a.html': 'page' }) }))
  const resolved = { path: `/ipfs/${root}/web`, ttl: 300_000, expiresAt: Infinity, record: Uint8Array.of(65) }
  peer.resolveName.mockResolvedValue(resolved)
  /** Returns the status, followed by the location or the body. */
  const visit = async (path: string, host = 'localhost', headers = {}): Promise<string> => {
    const response = await peer.get(path, { headers: { host, ...headers } })
    return `${response.status} ${response.headers.get('location') ?? await response.text()}`
  }
  const headersOf = async (path: string, host = 'localhost') =>
    Object.fromEntries((await peer.get(path, { method: 'HEAD', headers: { host } })).headers)
  return { peer, root, resolved, visit, headersOf }
}

it('serves a listed name in a sandbox, and a domain also as a site, while the content is shared', async () => {
  const { peer, root, visit, headersOf } = await gatewayWith()
  const all = async (): Promise<string[]> => [
    await visit(`/ipns/${key}/a.html`),
    await visit(`/ipns/${domain.toUpperCase()}./a.html`),
    await visit('/a', domain),
    await visit(`/ipns/${key}?format=ipns-record`),
    await visit(`/ipns/${key}`, 'localhost', { accept: 'application/vnd.ipfs.ipns-record' })
  ]
  expect(await all()).toEqual(['200 page', '200 page', '200 page', '200 A', '200 A'])
  expect(await headersOf(`/ipns/${key}/a.html`)).toMatchObject({
    'cache-control': 'public, max-age=300',
    'content-security-policy': expect.stringContaining('sandbox')
  })
  expect(await headersOf('/a', domain)).not.toHaveProperty('content-security-policy')
  expect(await visit(`/ipns/${key}/a.html?format=ipns-record`)).toMatch(/^400/)
  const car = await CarBlockIterator.fromBytes(await (await peer.get(`/ipns/${key}/a.html?format=car`)).bytes())
  expect((await collect(car)).map(({ cid }) => cid.equals(root))).toEqual([true, false, false])
  peer.pin(root)
  for (const text of await all()) expect(text).toMatch(/^404 not found/)
})

it('looks up no other name, and never turns the host of share links into a site', async () => {
  const { peer, root, visit } = await gatewayWith({
    ipns: [domain],
    url: `https://${domain}`,
    subdomainHost: 'gw.test'
  })
  expect(await visit(`/ipns/${key}`)).toMatch(/^501/)
  expect(await visit('/', 'other-org.ipns.gw.test')).toMatch(/^501/)
  expect(await visit('/', 'other.org')).toMatch(/^404/)
  expect(await visit(`/ipns/${id}/a%20b/?c=d`)).toBe(`302 /ipns/${key}/a%20b/?c=d`)
  expect(await visit(`/ipfs/${root}/web/a.html`, domain)).toBe('200 page')
  expect(peer.resolveName).not.toHaveBeenCalled()
})

it('caches results and failures for a minute, but no record beyond its expiry', async () => {
  const { peer, resolved, visit, headersOf } = await gatewayWith()
  const path = `/ipns/${key}/a.html`
  await Promise.all([visit(path), visit(path)])
  peer.resolveName.mockRejectedValue(new ApiError(404, '10.0.0.1 has no record'))
  await peer.clock.advance(59_000)
  expect(await visit(path)).toBe('200 page')
  await peer.clock.advance(1000)
  expect(await visit(path)).toMatch(/^502 (?!.*10\.0)/)
  peer.resolveName.mockResolvedValueOnce({ ...resolved, expiresAt: peer.clock.now() + 70_000 })
  expect(await visit(path)).toMatch(/^502/)
  expect(peer.resolveName).toHaveBeenCalledTimes(2)
  await peer.clock.advance(60_000)
  expect(await headersOf(path)).toMatchObject({ 'cache-control': 'public, max-age=10' })
  await peer.clock.advance(10_000)
  expect(await visit(path)).toMatch(/^502/)
})

const serverFailure = new ApiError(503, 'the DNS query failed (ESERVFAIL)')

it('serves the last result for up to a day while lookups fail, and does not wait for further lookups', async () => {
  const { peer, resolved, visit } = await gatewayWith()
  await visit('/a', domain)
  peer.resolveName.mockRejectedValue(serverFailure)
  await peer.clock.advance(60_000)
  expect(await visit('/a', domain)).toBe('200 page')
  peer.resolveName.mockReturnValueOnce(new Promise(() => {}))
  await peer.clock.advance(60_000)
  expect(await visit('/a', domain)).toBe('200 page')
  expect(peer.resolveName).toHaveBeenCalledTimes(3)
  await peer.clock.advance(24 * 3_600_000 - 121_000)
  expect(await visit('/a', domain)).toBe('200 page')
  await peer.clock.advance(1000)
  expect(await visit('/a', domain)).toMatch(/^502/)
  peer.resolveName.mockResolvedValue(resolved)
  await peer.clock.advance(5000)
  expect(await visit('/a', domain)).toBe('200 page')
})

it.each([
  ['the name no longer exists', Infinity, new ApiError(404, 'no DNSLink record')],
  ['its IPNS record has expired', 100_000, serverFailure]
])('stops serving the last result when %s', async (_, lifetime, failure) => {
  const { peer, resolved, visit } = await gatewayWith()
  peer.resolveName.mockResolvedValueOnce({ ...resolved, expiresAt: peer.clock.now() + lifetime })
    .mockRejectedValueOnce(serverFailure).mockRejectedValueOnce(failure).mockRejectedValue(serverFailure)
  const statuses: string[] = []
  for (let minute = 0; minute < 4; minute++) {
    // The first visit starts the lookup, which runs in the background if the result is stale.
    await visit('/a', domain)
    statuses.push((await visit('/a', domain)).slice(0, 3))
    await peer.clock.advance(60_000)
  }
  expect(statuses).toEqual(['200', '200', '502', '502'])
})

it('redirects paths to canonical subdomains, except for requests of IPFS nodes', async () => {
  const { root, visit } = await gatewayWith({ subdomainHost: 'gw.test' })
  expect(await visit(`/ipfs/${root.toV0()}/a+%252C?b=c`, 'gw.test:81')).toBe(
    `301 http://${root}.ipfs.gw.test:81/a+%252C?b=c`
  )
  expect(await visit(`/ipns/${id}`, 'gw.test', { 'x-forwarded-proto': 'https' })).toBe(
    `301 https://${key}.ipns.gw.test/`
  )
  expect(await visit(`/ipns/${domain}/`, 'gw.test')).toBe('301 http://my--docs-example-org.ipns.gw.test/')
  expect(await visit('/x', `${root.toString(base36)}.ipfs.gw.test`)).toBe(`301 http://${root}.ipfs.gw.test/x`)
  expect(await visit(`/ipfs/?uri=ipfs%3A%2F%2F${root}/web`, 'gw.test')).toBe(`301 /ipfs/${root}/web`)
  expect(await visit(`/ipfs/${root}/web/a.html?format=raw`, 'gw.test')).toBe('200 page')
  const tooLong = CID.createV1(0x55, await sha512.digest(new Uint8Array()))
  for (const path of [`/ipfs/${tooLong}`, '/ipfs/nothing', '/ipns/other%2F', '/ipfs/?uri=https://other.test']) {
    expect(await visit(path, 'gw.test')).toMatch(/^400/)
  }
})

it('serves only shared pins on subdomains, without a sandbox, also on a mirror', async () => {
  const { peer, root, visit, headersOf } = await gatewayWith({ subdomainHost: 'localhost', serve: 'all' })
  const host = `${root}.ipfs.localhost`
  const all = async (): Promise<string[]> => [
    await visit('/web/a', host),
    ...await Promise.all(
      [key, domain, 'my--docs-example-org'].map(async (name) => await visit('/a', `${name}.ipns.localhost`))
    )
  ]
  for (const text of await all()) expect(text).toBe('200 page')
  const headers = await headersOf('/web/a', host)
  expect(headers).toMatchObject({
    'referrer-policy': 'same-origin',
    'cache-control': expect.stringContaining('immutable')
  })
  expect(headers).not.toHaveProperty('content-security-policy')
  expect(await visit(`/ipfs/${root}/web/a.html`, host)).toMatch(/^404/)
  peer.pin(root)
  for (const text of await all()) expect(text).toMatch(/^404/)
  expect(await visit(`/ipfs/${root}/web/a.html`)).toBe('200 page')
})
