/**
 * Per-address dial timeouts. libp2p uses one timeout for every address, but a dead direct address should fail quickly,
 * while a relayed dial needs time for several handshakes.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { withTimeout } from '../../../base/async/signals.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { systemClock } from '../../../base/component.ts'
import { isRelayed } from '../addresses.ts'
import type { Libp2pComponents } from '../libp2p-options.ts'

type TransportFactory = Libp2pComponents['transports'][number]

/** Dial timeout for a relayed address, in ms. */
const relayedTime = 8_000
/** Maximum number of timed-out addresses to remember. */
const maxSlow = 1000

/** Returns the longest per-address timeout, given the timeout for direct addresses in ms. */
export const longestDial = (direct: number): number => Math.max(direct, relayedTime)

export const dialTime = (address: Multiaddr, direct: number): number =>
  isRelayed(address) ? longestDial(direct) : direct

/**
 * Wraps a transport factory so that each dial gets a timeout that depends on whether its address is relayed. An address
 * that has timed out before gets the longest timeout, because its peer may only be slow. The caller's signal can still
 * end the dial earlier.
 */
export const withDialTimeout = (create: TransportFactory, direct: number): TransportFactory => (components) => {
  const transport = create(components)
  const dial = transport.dial.bind(transport)
  const slow = new LruMap<string, true>(maxSlow)
  transport.dial = async (address, options) => {
    const name = address.toString()
    const time = slow.has(name) ? longestDial(direct) : dialTime(address, direct)
    return await withTimeout(systemClock, time, options, async ({ signal }) => {
      try {
        return await dial(address, { ...options, signal })
      } catch (error) {
        if (signal.aborted && !options.signal.aborted) slow.set(name, true)
        throw error
      }
    })
  }
  return transport
}
