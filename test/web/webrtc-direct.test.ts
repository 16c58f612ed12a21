import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { dependsOnWebRtcDirect, whyBlocked } from '../../web/transport/webrtc-direct.ts'

const direct = '/ip4/203.0.113.7/udp/9098/webrtc-direct'
const plain = '/ip4/203.0.113.7/tcp/9098/ws'

it.each([
  { addresses: [direct], page: 'http', depends: true },
  { addresses: [direct, plain], page: 'http', depends: false },
  { addresses: [direct, plain], page: 'https', depends: true },
  { addresses: [direct, '/ip4/127.0.0.1/tcp/9098/ws'], page: 'https', depends: true },
  { addresses: [direct, '/dns4/peer.example.org/tcp/443/tls/ws'], page: 'https', depends: false },
  { addresses: [direct, '/dns4/peer.example.org/tcp/443/wss'], page: 'https', depends: false },
  { addresses: [direct, '/dnsaddr/example.org'], page: 'https', depends: false },
  { addresses: [plain], page: 'https', depends: false }
])('an $page page with $addresses depends on webrtc-direct: $depends', ({ addresses, page, depends }) => {
  expect(dependsOnWebRtcDirect(addresses.map((text) => multiaddr(text)), page === 'https')).toBe(depends)
})

it('does not report a browser that accepts replaced ICE credentials', async () => {
  expect(await whyBlocked([multiaddr(direct)])).toBeUndefined()
})
