/** Tests when a Node peer makes a relay reservation automatically. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { OwnAddress } from '../../../../src/network/transport/own-addresses.ts'
import type { RelayReservationsComponents } from '../../../../src/network/transport/relay-reservations.ts'
import { relayHop, relayReservations } from '../../../../src/network/transport/relay-reservations.ts'
import { testPeer } from '../../../contract/values.ts'

const relay = testPeer(1)
const atHome = '/ip4/192.168.1.2/tcp/1'
const remote = '/ip4/11.0.0.1/tcp/1'

it.each<[string, string, OwnAddress['type'], string, 'inbound' | 'outbound', boolean]>([
  ['behind NAT', atHome, 'transport', remote, 'outbound', true],
  ['with an unverified port mapping', '/ip4/11.0.0.2/tcp/1', 'ip-mapping', remote, 'outbound', true],
  ['with only IPv6', '/ip6/2a00::2/tcp/1', 'transport', '/ip6/2a00::1/tcp/1', 'outbound', true],
  ['with a public IPv4 address', '/ip4/11.0.0.2/tcp/1', 'transport', remote, 'outbound', false],
  ['with an announced name', '/dns4/peer.example/tcp/1', 'announce', remote, 'outbound', false],
  ['in the same LAN as the relay', atHome, 'transport', '/ip4/192.168.1.3/tcp/1', 'outbound', false],
  ['that was dialed by the relay', atHome, 'transport', remote, 'inbound', false],
  ['with an inbound WebRTC connection', atHome, 'transport', `/webrtc/p2p/${relay.toString()}`, 'inbound', false]
])(
  'decides whether to make a relay reservation for a peer %s',
  async (_, own, type, remoteAddress, direction, reserves) => {
    const addRelay = vi.fn<() => Promise<void>>(async () => {})
    const pendingReservations: string[] = []
    const reservationStore = Object.assign(new EventTarget(), { pendingReservations, addRelay })
    const events = new EventTarget()
    const service = relayReservations({ automatic: true })({
      events,
      addressManager: {
        getListenAddrs: () => [],
        getAddressesWithMetadata: () => [{ multiaddr: multiaddr(own), type }]
      },
      connectionManager: {
        getConnections: () => [{ remotePeer: relay, remoteAddr: multiaddr(remoteAddress), direction }]
      },
      peerStore: { get: async () => ({ protocols: [relayHop] }) },
      transportManager: {
        getTransports: () => [{ reservationStore, [Symbol.toStringTag]: '@libp2p/circuit-relay-v2-transport' }],
        listen: async () => pendingReservations.push('wanted')
      }
    } as unknown as RelayReservationsComponents)
    await service.start()
    onTestFinished(async () => await service.stop())
    events.dispatchEvent(new Event('peer:identify'))
    await new Promise((resolve) => setTimeout(resolve))
    expect(addRelay.mock.calls).toEqual(reserves ? [[relay, 'discovered']] : [])
  }
)
