/** Records which servers have responded over webrtc-direct, so that a tab can tell why it does not connect. */
import type { Upgrader } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Libp2pComponents } from '../../src/network/transport/libp2p/libp2p.ts'

type TransportFactory = Libp2pComponents['transports'][number]

/** The certificate hashes of the servers that have responded to this page. */
const responded = new Set<string | undefined>()
const certhashOf = (address: Multiaddr): string | undefined =>
  address.getComponents().find(({ name }) => name === 'certhash')?.value

/** Returns true if a dial from this page has reached the server, even if that server then refused the tab. */
export const hasResponded = (address: Multiaddr): boolean => responded.has(certhashOf(address))

/** Wraps the webrtc-direct transport factory. */
export const directDialer = (create: TransportFactory): TransportFactory => (components) => {
  const transport = create(components)
  const dial = transport.dial.bind(transport)
  transport.dial = async (address, options) => {
    const upgrader = Object.create(options.upgrader) as Upgrader
    upgrader.upgradeOutbound = async (connection, upgrade) => {
      responded.add(certhashOf(address))
      return await options.upgrader.upgradeOutbound(connection, upgrade)
    }
    return await dial(address, { ...options, upgrader })
  }
  return transport
}
