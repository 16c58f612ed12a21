import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { urlReach } from '../../../src/api/client/url-reach.ts'
import { dialedHost } from '../../../web/features/sharing/gateway-choice.ts'
import { testPeer } from '../../contract/values.ts'

it.each(Object.entries({
  machine: ['localhost', 'a.localhost', '127.0.0.2:8090', '[::1]', '0.0.0.0:1', ''],
  network: ['10.0.0.1', '172.31.0.1', '192.168.1.5:8090', '100.64.0.1', '[fd00::1]', '[fe80::1]', 'nas', 'nas.local'],
  internet: ['172.32.0.1', '100.128.0.1', '[2001:db8::1]:8090', 'files.example.com', '10.example.com']
}))('finds the URLs whose reach is the %s', (reach, hosts) => {
  expect(hosts.filter((host) => urlReach(`http://${host}`) !== reach)).toEqual([])
})

it('takes the host of a direct connection, and not that of a relay', () => {
  const hostOf = (...addresses: readonly string[]): string =>
    dialedHost(addresses.map((address) => ({ remoteAddr: multiaddr(address) })))
  const relayed = `/ip4/192.0.2.1/tcp/1/ws/p2p/${testPeer(1).toString()}/p2p-circuit`
  expect(hostOf(relayed, '/webrtc')).toBe('')
  expect(hostOf(relayed, '/dns4/nas.example.com/tcp/443/wss')).toBe('nas.example.com')
  expect(hostOf('/ip6/fd00::1/udp/1/webrtc-direct')).toBe('[fd00::1]')
})
