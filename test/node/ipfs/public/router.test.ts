/** Tests the router client against mock routers on loopback. `public-fetch-run` has a slow one. */
import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { format } from 'node:util'
import { expect, it, onTestFinished, vi } from 'vitest'
import { HttpClient } from '../../../../node/ipfs/public/http-client.ts'
import { Router } from '../../../../node/ipfs/public/router.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { ManualClock, testCid, testPeer } from '../../../contract/values.ts'

const { signal } = new AbortController()
const record = { ID: testPeer(1).toString(), Addrs: ['/ip4/11.0.0.1/tcp/4001'] }

async function serve (respond: RequestListener): Promise<string> {
  const server = createServer(respond).listen(0, '127.0.0.1')
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function open (respond: RequestListener) {
  const [clock, requests, warn] = [new ManualClock(), vi.fn(respond), vi.fn(format)]
  const [url, otherUrl] = [await serve(requests), await serve((_, response) => response.end('other'))]
  const http = new HttpClient([url, otherUrl], clock)
  const router = new Router({ http, clock, log: { ...silentLogger.forComponent('test'), warn } }, url)
  const ask = async () => await toArray(router.providers(testCid(1), signal))
  const get = async (from: string) => await http.get(new URL(from), { accept: '*/*', maxBytes: 10, signal })
  return { clock, requests, warn, url, otherUrl, router, ask, get }
}

it('reports a provider while the router is still searching', async () => {
  const { router, requests } = await open((_, response) =>
    response.writeHead(200, { 'content-type': 'application/x-ndjson' }).write(`${JSON.stringify(record)}\n{"ID`)
  )
  expect(await router.providers(testCid(1), signal)[Symbol.asyncIterator]().next())
    .toMatchObject({ value: { peer: testPeer(1) } })
  expect(requests.mock.lastCall?.[0].headers.accept).toMatch(/^application\/x-ndjson/)
})

it('asks for usable protocols, and skips Filecoin records if the router ignores that', async () => {
  const filecoin = { ...record, ID: testPeer(2).toString(), Protocols: ['transport-graphsync-filecoinv1'] }
  const Providers = [...Array.from({ length: 100 }, () => filecoin), { ...record, Protocols: ['transport-bitswap'] }]
  const { ask, requests } = await open((_, response) => response.end(JSON.stringify({ Providers })))
  expect(await ask()).toMatchObject([{ peer: testPeer(1) }])
  expect(requests.mock.lastCall?.[0].url).toContain('?filter-protocols=unknown,transport-bitswap,')
})

it.each(['seconds', 'a date'])('pauses all requests to one server for a Retry-After with %s', async (form) => {
  const after = form === 'seconds' ? '120' : new Date(new ManualClock().now() + 120_000).toUTCString()
  const { clock, requests, url, otherUrl, ask, get } = await open((_, response) =>
    response.writeHead(429, { 'retry-after': after }).end()
  )
  await ask()
  await clock.advance(118_000)
  await ask()
  await expect(get(url)).rejects.toThrow('asked for a pause')
  expect(await get(otherUrl)).toBeDefined()
  expect(requests).toHaveBeenCalledTimes(1)
  await clock.advance(2_000)
  await ask()
  expect(requests).toHaveBeenCalledTimes(2)
})

it('backs off from a failing router, and names the setting once', async () => {
  const { clock, requests, warn, ask } = await open((_, response) => response.writeHead(502).end())
  for (let second = 0; second < 20; second++) await ask().then(async () => await clock.advance(1000))
  // The attempts are at 0, 2, 6 and 14 s.
  expect(requests).toHaveBeenCalledTimes(4)
  expect(warn.mock.results).toMatchObject([{ value: expect.stringMatching(/status 502.*helia\.delegated_routers/) }])
})

it('still asks a router for providers if it cannot list DHT servers', async () => {
  const { router, ask } = await open(({ url = '' }, response) =>
    response.writeHead(url.includes('/dht/') ? 501 : 200).end(JSON.stringify({ Providers: [record] }))
  )
  expect(await toArray(router.dhtServers(testPeer(2), signal))).toEqual([])
  expect(await ask()).toHaveLength(1)
})
