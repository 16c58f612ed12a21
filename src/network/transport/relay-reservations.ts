/**
 * Keeps a relay reservation, so that an undialable peer can still be reached.
 *
 * On its own, @libp2p/circuit-relay-v2 requests a reservation only on the first connection to a relay, accepts any peer
 * as a relay, and throws an uncaught exception if a reservation contains an address without a host.
 */
import type { Connection, PeerId, PeerStore, Startable, Transport } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { ipOf, isLocal, isNamed, isRelayed, isWebRtc } from './addresses.ts'
import type { AddressManager, OwnAddress } from './own-addresses.ts'
import { needMembers } from './private-members.ts'

export interface RelayReservationsComponents {
  readonly addressManager: Pick<AddressManager, 'getAddressesWithMetadata' | 'getListenAddrs'>
  readonly connectionManager: { readonly getConnections: (peer?: PeerId) => readonly Connection[] }
  readonly events: Pick<EventTarget, 'addEventListener' | 'removeEventListener'>
  readonly peerStore: Pick<PeerStore, 'get'>
  readonly transportManager: {
    readonly getTransports: () => readonly Transport[],
    readonly listen: (addresses: Multiaddr[]) => Promise<void>
  }
}

export interface RelayReservationsOptions {
  /** Whether a peer behind NAT makes a reservation even if it has no `/p2p-circuit` listen address. @default false */
  readonly automatic?: boolean | undefined
  /** Time between attempts while a reservation is missing, in ms. @default 30_000 */
  readonly interval?: number | undefined
}

/** The members of the library's reservation store that are used here. */
interface ReservationStore {
  readonly pendingReservations: readonly string[]
  addRelay: (relay: PeerId, type: 'discovered' | 'configured') => Promise<unknown>
  readonly addEventListener: (
    type: 'relay:created-reservation',
    listener: (event: CustomEvent<{ readonly details: { readonly reservation: { addrs: Uint8Array[] } } }>) => void
  ) => void
}

/** The private members of the library's transport that must exist. */
export const relayMembers = ['reservationStore.pendingReservations', 'reservationStore.addRelay'] as const

/** The protocol that relays serve. */
export const relayHop = '/libp2p/circuit/relay/0.2.0/hop'

/**
 * Returns true if the address is likely to be reachable from any host. Port mappings and IPv6 addresses do not count,
 * because firewalls often block them.
 */
const isPublic = ({ multiaddr: address, type }: OwnAddress): boolean =>
  type === 'announce'
  || (type === 'transport' && ipOf(address)?.byteLength === 4 && !isLocal(address) && !isRelayed(address))

/** Returns true if the address has a host and does not go through a relay. */
const isHostAddress = (address: Multiaddr): boolean =>
  (ipOf(address) !== undefined || isNamed(address)) && !isRelayed(address) && !isWebRtc(address)

/** Creates the libp2p service. */
export const relayReservations =
  (options: RelayReservationsOptions = {}) => (components: RelayReservationsComponents): Startable =>
    new RelayReservations(components, options)

class RelayReservations implements Startable {
  readonly #components: RelayReservationsComponents
  readonly #options: RelayReservationsOptions
  #isAutomatic = false
  #isListening = false
  #stop = (): void => {}

  constructor (components: RelayReservationsComponents, options: RelayReservationsOptions) {
    this.#components = components
    this.#options = options
  }

  start (): void {
    const { addressManager, events, transportManager } = this.#components
    const { automatic = false, interval = 30_000 } = this.#options
    const client =
      transportManager.getTransports().find((transport) =>
        transport[Symbol.toStringTag] === '@libp2p/circuit-relay-v2-transport'
      ) ?? {}
    needMembers('@libp2p/circuit-relay-v2', client, relayMembers)
    const { reservationStore: store } = client as { readonly reservationStore: ReservationStore }
    this.#isAutomatic = automatic && !addressManager.getListenAddrs().some(isRelayed)
    this.#guard(store)
    const reserve = (): void => {
      void this.#reserve(store)
    }
    const timer = setInterval(reserve, interval)
    events.addEventListener('peer:identify', reserve)
    this.#stop = () => {
      clearInterval(timer)
      events.removeEventListener('peer:identify', reserve)
    }
  }

  stop (): void {
    this.#stop()
  }

  /**
   * Patches the reservation store to reject unsuitable relays and addresses. Must run before the library creates its
   * listeners, so that they only see the filtered addresses.
   */
  #guard (store: ReservationStore): void {
    const addRelay = store.addRelay.bind(store)
    store.addRelay = async (relay, type) => {
      if (type === 'discovered' && this.#candidates(relay).length === 0) {
        throw new Error('the discovered peer is not suitable as a circuit relay')
      }
      return await addRelay(relay, type)
    }
    store.addEventListener('relay:created-reservation', ({ detail: { details: { reservation } } }) => {
      reservation.addrs = reservation.addrs.filter((bytes) => this.#isUsable(multiaddr(bytes)))
    })
  }

  /**
   * Returns true for a usable relay address. In automatic mode, local addresses are excluded, because a relay on the
   * same local network would not help a peer behind NAT.
   */
  #isUsable (address: Multiaddr): boolean {
    return isHostAddress(address) && !(this.#isAutomatic && isLocal(address))
  }

  /**
   * Returns the connections that are suitable for a reservation. In automatic mode, only outbound connections qualify,
   * because only they prove that the relay is reachable.
   */
  #candidates (peer?: PeerId): readonly Connection[] {
    return this.#components.connectionManager.getConnections(peer).filter(({ remoteAddr, direction }) =>
      (direction === 'outbound' || !this.#isAutomatic) && this.#isUsable(remoteAddr)
    )
  }

  async #reserve (store: ReservationStore): Promise<void> {
    const { addressManager, peerStore, transportManager } = this.#components
    // Return before searching the connections, because this runs for each new one, and a hub has thousands.
    const mustListen = (): boolean => this.#isAutomatic && !this.#isListening
    if (
      mustListen()
        ? addressManager.getAddressesWithMetadata().some(isPublic)
        : store.pendingReservations.length === 0
    ) return
    for (const { remotePeer } of this.#candidates()) {
      try {
        if (mustListen()) {
          this.#isListening = true
          await transportManager.listen([multiaddr('/p2p-circuit')])
        }
        if (store.pendingReservations.length === 0) return
        const { protocols } = await peerStore.get(remotePeer)
        if (protocols.includes(relayHop)) await store.addRelay(remotePeer, 'discovered')
      } catch {
        // Ignore the failure, because the next relay may accept the reservation.
      }
    }
  }
}
