import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import {
  hiddenBy,
  isLocal,
  isLoopback,
  isQuic,
  isReachable,
  listenOrder,
  peerOf,
  withoutPeer,
  withPeer
} from '../../../../src/network/transport/addresses.ts'

const id = '12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5'
const all = (test: (address: ReturnType<typeof multiaddr>) => boolean, texts: readonly string[]): boolean[] =>
  texts.map((text) => test(multiaddr(text)))

it('treats DNS names and global unicast addresses, including private ranges, as reachable', () => {
  const yes = [
    '/ip4/192.168.1.2/tcp/1',
    '/ip4/10.0.0.1/udp/1',
    '/ip4/8.8.8.8/tcp/1',
    '/dns4/example.com/tcp/1',
    '/dnsaddr/example.com',
    '/ip6/2001:db8::1/tcp/1',
    '/ip6/fc00::1/tcp/1'
  ]
  const no = [
    '/ip4/127.0.0.1/tcp/1',
    '/ip4/127.9.9.9/tcp/1',
    '/ip4/169.254.1.1/tcp/1',
    '/ip4/0.0.0.0/tcp/1',
    '/ip4/224.0.0.1/tcp/1',
    '/ip4/255.255.255.255/tcp/1',
    '/ip6/::1/tcp/1',
    '/ip6/::/tcp/1',
    '/ip6/fe80::1/tcp/1',
    '/ip6/ff02::1/tcp/1',
    '/ip6/::ffff:127.0.0.1/tcp/1',
    '/unix/tmp',
    `/p2p/${id}`
  ]
  expect(all(isReachable, yes)).toEqual(yes.map(() => true))
  expect(all(isReachable, no)).toEqual(no.map(() => false))
})

it('distinguishes loopback, local network and public addresses', () => {
  expect(
    all(isLocal, [
      '/ip4/127.0.0.1/tcp/1',
      '/ip4/172.31.0.1/tcp/1',
      '/ip4/100.64.0.1/tcp/1',
      '/ip6/fd00::1/tcp/1',
      '/dns4/localhost/tcp/1'
    ])
  ).toEqual([true, true, true, true, true])
  expect(all(isLocal, ['/ip4/172.32.0.1/tcp/1', '/ip4/9.9.9.9/tcp/1', '/ip6/2606::1/tcp/1', '/dns4/example.com/tcp/1']))
    .toEqual([false, false, false, false])
  expect(all(isLoopback, ['/ip4/127.0.0.1/tcp/1', '/ip6/::1/tcp/1', '/ip4/10.0.0.1/tcp/1', '/ip4/0.0.0.0/tcp/1']))
    .toEqual([true, true, false, false])
})

it('matches the addresses to hide by exact address or by IP range', () => {
  const hidden = hiddenBy(
    ['/ip4/1.2.3.4/tcp/9096', '/ip4/10.0.0.0/ipcidr/8', '/ip6/fc00::/ipcidr/7', '/ip4/192.168.129.0/ipcidr/17'].map((
      text
    ) => multiaddr(text))
  )
  expect(
    all(hidden, [
      '/ip4/1.2.3.4/tcp/9096',
      `/ip4/1.2.3.4/tcp/9096/p2p/${id}`,
      '/ip4/10.200.0.1/tcp/5',
      '/ip6/fdff::1/tcp/5',
      '/ip4/192.168.255.1/tcp/1'
    ])
  ).toEqual([true, true, true, true, true])
  expect(
    all(hidden, [
      '/ip4/1.2.3.4/tcp/9097',
      '/ip4/11.0.0.1/tcp/5',
      '/ip6/fe00::1/tcp/5',
      '/ip4/192.168.1.1/tcp/1',
      '/dns4/example.com/tcp/1'
    ])
  ).toEqual([false, false, false, false, false])
})

it('extracts, appends and strips the peer ID of an address, and detects QUIC', () => {
  const bare = multiaddr('/ip4/1.2.3.4/tcp/1')
  const peer = peerOf(multiaddr(`/ip4/1.2.3.4/tcp/1/p2p/${id}`))
  if (peer === undefined) throw new Error('no peer')
  expect(peerOf(bare)).toBeUndefined()
  expect(withPeer(withPeer(bare, peer), peer).toString()).toBe(`/ip4/1.2.3.4/tcp/1/p2p/${id}`)
  expect(withoutPeer(withPeer(bare, peer))).toBe(bare.toString())
  expect(all(isQuic, ['/ip4/1.2.3.4/udp/1/quic', '/ip4/1.2.3.4/udp/1/quic-v1', '/ip4/1.2.3.4/tcp/1/ws'])).toEqual([
    true,
    true,
    false
  ])
})

it('orders the dual-stack webrtc-direct address before the IPv4 one, and drops QUIC', () => {
  const order = (...texts: string[]): string[] => listenOrder(texts.map((text) => multiaddr(text))).map(String)
  const [four, six, tcp] = [
    '/ip4/0.0.0.0/udp/9098/webrtc-direct',
    '/ip6/::/udp/9098/webrtc-direct',
    '/ip4/0.0.0.0/tcp/9096'
  ]
  expect(order(tcp, four, '/ip4/0.0.0.0/udp/9096/quic-v1', six)).toEqual([tcp, six, four])
  // The order of these addresses is unchanged, because loopback addresses do not share a dual-stack socket.
  const local = ['/ip4/127.0.0.1/udp/1/webrtc-direct', '/ip6/::1/udp/1/webrtc-direct']
  expect(order(...local)).toEqual(local)
})
