/**
 * Orders a peer's addresses for dialing. libp2p tries them sequentially within one timeout, so an unresponsive address
 * at the front would block the others every time. Failed addresses therefore go last, with the most recent failure at
 * the end.
 */
import type { Address } from '@libp2p/interface'
import {
  circuitRelayAddressesLast,
  loopbackAddressLast,
  publicAddressesFirst,
  reliableTransportsFirst
} from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { withoutPeer } from '../addresses.ts'
import type { Libp2pComponents } from '../libp2p-options.ts'

type TransportFactory = Libp2pComponents['transports'][number]

/** Maximum number of failed addresses to remember. */
const maxFailed = 1000

const ascending = (one: number, other: number): -1 | 0 | 1 => one === other ? 0 : one < other ? -1 : 1

export class DialOrder {
  /** Sequence number of each address's last failure. Higher is more recent. */
  readonly #failed = new LruMap<string, number>(maxFailed)
  #failures = 0

  /** Comparator for libp2p's `addressSorter` option. */
  readonly compare = (
    { multiaddr: one, isCertified }: Address,
    { multiaddr: other, isCertified: isOtherCertified }: Address
  ): -1 | 0 | 1 =>
    circuitRelayAddressesLast(one, other) || ascending(this.#failure(one), this.#failure(other))
    // Break any remaining ties with libp2p's default address order.
    || loopbackAddressLast(one, other) || publicAddressesFirst(one, other)
    || ascending(Number(isOtherCertified), Number(isCertified)) || reliableTransportsFirst(one, other)

  /** Wraps a transport factory to record failed dials. */
  watch (create: TransportFactory): TransportFactory {
    return (components) => {
      const transport = create(components)
      const dial = transport.dial.bind(transport)
      transport.dial = async (address, options) => {
        const name = withoutPeer(address)
        this.#failed.delete(name)
        try {
          return await dial(address, options)
        } catch (error) {
          this.#failed.set(name, ++this.#failures)
          throw error
        }
      }
      return transport
    }
  }

  #failure (address: Multiaddr): number {
    return this.#failed.get(withoutPeer(address)) ?? 0
  }
}
