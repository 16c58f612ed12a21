/** Tests the handling of addresses without any network access. `public-fetch-run` covers names and redirects. */
import type { DialTransportOptions, Transport } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, vi } from 'vitest'
import { type AddressGuard, addressGuard, dialOrder } from '../../../../node/ipfs/dht/address-guard.ts'
import { decodeProviders } from '../../../../node/ipfs/public/providers.ts'
import { testPeer } from '../../../contract/values.ts'

it('allows only public and configured addresses', () => {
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
    expect(guard.allows(multiaddr(address)), address).toBe(allowed.includes(address))
  }
})

it('separates the HTTP and libp2p addresses of providers, and skips invalid ones', () => {
  const ID = testPeer(1).toString()
  const Providers = [
    { ID, Addrs: ['/dns/a.test/tcp/443/https', '/ip6/2600::1/tcp/8080/http', 'nonsense', 7] },
    { ID, Addrs: ['/ip4/11.0.0.1/tcp/4001'] },
    null
  ]
  expect(decodeProviders(JSON.stringify({ Providers }))).toEqual([
    { peer: undefined, addresses: [], urls: ['https://a.test', 'http://[2600::1]:8080'] },
    { peer: testPeer(1), addresses: [multiaddr('/ip4/11.0.0.1/tcp/4001')], urls: [] }
  ])
})

it('uses no DNS before it has tried the IP addresses of a peer', async () => {
  const guard = addressGuard([])
  const [named, plain] = [multiaddr('/dns4/name.test/tcp/1'), multiaddr('/ip4/11.0.0.1/tcp/1')]
  expect(guard.allows(named)).toBe(true)
  expect(dialOrder({ multiaddr: plain, isCertified: false }, { multiaddr: named, isCertified: true })).toBe(-1)
})

it('checks a name when it is dialed', async () => {
  const [address, dial] = [multiaddr('/ip4/11.0.0.1/tcp/1/tls/sni/localhost/ws'), vi.fn()]
  const transportOf = (guard: AddressGuard) => guard.checkingNames(() => ({ dial }) as unknown as Transport)({})
  const options = { signal: new AbortController().signal } as DialTransportOptions
  await expect(transportOf(addressGuard([])).dial(address, options)).rejects.toThrow('localhost has no public address')
  await transportOf(addressGuard([address])).dial(address, options)
  expect(dial).toHaveBeenCalledTimes(1)
})
