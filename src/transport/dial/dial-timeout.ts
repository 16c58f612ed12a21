/**
 * How long an address may take. libp2p has one limit for all of them. A dead address should soon make way for the next
 * one, while a peer that is met at a relay takes several handshakes.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { withTimeout } from '../../async/signals.ts'
import { systemClock } from '../../component.ts'
import { isRelayed } from '../addresses.ts'
import type { Libp2pComponents } from '../libp2p-options.ts'

type TransportFactory = Libp2pComponents['transports'][number]

/** For a peer behind a relay, in ms. */
const relayedTime = 8_000

/** The longest of all, where a direct way may take `direct` ms. */
export const longestDial = (direct: number): number => Math.max(direct, relayedTime)

export const dialTime = (address: Multiaddr, direct: number): number =>
  isRelayed(address) ? longestDial(direct) : direct

/** The same transport, which gives each address up after its time. */
export const inTime = (create: TransportFactory, direct: number): TransportFactory => (components) => {
  const transport = create(components)
  const dial = transport.dial.bind(transport)
  transport.dial = async (address, options) =>
    await withTimeout(
      systemClock,
      dialTime(address, direct),
      options,
      async ({ signal }) => await dial(address, { ...options, signal })
    )
  return transport
}
