/** Tests the handling of addresses without any network access. `npm run test:public-fetch` covers names and redirects. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { addressGuard } from '../../../../node/ipfs/dht/address-guard.ts'
import { stayConnected } from '../../../../node/ipfs/public/bootstrap.ts'
import { decodeProviders } from '../../../../node/ipfs/public/providers.ts'
import { silentLogger } from '../../../../src/component.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

it('allows only public and configured addresses', async () => {
  const guard = addressGuard([multiaddr(`/ip4/10.0.0.1/tcp/4001/p2p/${testPeer(1)}`)])
  const allowed = ['/ip4/11.0.0.1/tcp/1', '/ip6/2600::1/tcp/1/ws', '/ip4/10.0.0.1/tcp/4001']
  const denied = [
    ...['127.0.0.2', '10.0.0.2', '169.254.1.1', '100.64.0.1', '0.0.0.0', '224.0.0.1'].map((ip) => `/ip4/${ip}/tcp/1`),
    ...['::1', 'fe80::1', 'fd00::1', '::ffff:a00:1', '64:ff9b::a00:1', '2002:a00:1::'].map((ip) => `/ip6/${ip}/tcp/1`),
    '/ip4/10.0.0.1/tcp/4001/ws',
    `/ip4/10.0.0.2/tcp/1/p2p/${testPeer(2)}/p2p-circuit`,
    '/dns4/name.test/tcp/80/ws',
    '/unix/socket'
  ]
  for (const address of [...allowed, ...denied]) {
    expect(await guard(multiaddr(address)), address).toBe(allowed.includes(address))
  }
})

it('separates the HTTP and libp2p addresses of providers, and skips invalid ones', () => {
  const ID = testPeer(1).toString()
  const Providers = [
    { ID, Addrs: ['/dns/a.test/tcp/443/https', '/ip6/2600::1/tcp/8080/http', 'nonsense', 7] },
    { ID, Addrs: ['/ip4/11.0.0.1/tcp/4001'] },
    null
  ]
  expect(decodeProviders(Buffer.from(JSON.stringify({ Providers })))).toEqual([
    { peer: undefined, addresses: [], urls: ['https://a.test', 'http://[2600::1]:8080'] },
    { peer: testPeer(1), addresses: [multiaddr('/ip4/11.0.0.1/tcp/4001')], urls: [] },
    { peer: undefined, addresses: [], urls: [] }
  ])
})

it('dials the DHT servers of an earlier run in addition to the bootstrappers', async () => {
  const [bootstrapper, ...servers] = [1, 2, 3, 4, 5].map((host) => multiaddr(`/ip4/11.0.0.${host}/tcp/4001`))
  let file = ''
  const run = async (connected: typeof servers): Promise<unknown[]> => {
    const [clock, stopped, dialed] = [new ManualClock(), new AbortController(), [] as unknown[]]
    const components = {
      servers: async () => connected,
      dial: async (address: unknown) => dialed.push(address),
      saved: { read: async () => file, write: async (text: string) => void (file = text) },
      log: silentLogger.forComponent('test'),
      clock
    }
    const running = stayConnected(components, bootstrapper === undefined ? [] : [bootstrapper], stopped.signal)
    await clock.advance(1)
    stopped.abort()
    await running
    return dialed
  }
  expect(await run(servers)).toEqual([])
  expect((await run([])).map(String)).toEqual([bootstrapper, ...servers].map(String))
})
