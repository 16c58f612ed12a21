/**
 * Which address of a peer is dialled first. libp2p tries one after another within one timeout, so an address that never
 * answers would hide the others for ever. Addresses that failed therefore come last, the latest failure at the very
 * end.
 */
import type { Address } from '@libp2p/interface'
import {
  circuitRelayAddressesLast,
  loopbackAddressLast,
  publicAddressesFirst,
  reliableTransportsFirst
} from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import { LruMap } from '../../collections/bounded-map.ts'
import { withoutPeer } from '../addresses.ts'
import type { Libp2pComponents } from '../libp2p-options.ts'

type TransportFactory = Libp2pComponents['transports'][number]

/** Addresses that are remembered. */
const maxFailed = 1000

const ascending = (one: number, other: number): -1 | 0 | 1 => one === other ? 0 : one < other ? -1 : 1

export class DialOrder {
  /** The later an address failed, the higher. */
  readonly #failed = new LruMap<string, number>(maxFailed)
  #failures = 0

  /** For the node's options. */
  readonly compare = (
    { multiaddr: one, isCertified }: Address,
    { multiaddr: other, isCertified: isOtherCertified }: Address
  ): -1 | 0 | 1 =>
    circuitRelayAddressesLast(one, other) || ascending(this.#failure(one), this.#failure(other))
    // As the library does it.
    || loopbackAddressLast(one, other) || publicAddressesFirst(one, other)
    || ascending(Number(isOtherCertified), Number(isCertified)) || reliableTransportsFirst(one, other)

  /** The same transport; what it dials is remembered. */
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
