/**
 * Announces public interface addresses and port mappings without verification, as the Go implementation does.
 *
 * libp2p hides these addresses until AutoNAT confirms them. That requires another peer, which the first peer of a
 * private network does not have.
 */
import type { Startable } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'

export interface OwnAddress {
  readonly multiaddr: Multiaddr
  readonly verified: boolean
  readonly type: 'transport' | 'announce' | 'observed' | 'dns-mapping' | 'ip-mapping'
}

/** The methods of libp2p's address manager that services use. */
export interface AddressManager {
  readonly getListenAddrs: () => readonly Multiaddr[]
  readonly getAddressesWithMetadata: () => readonly OwnAddress[]
  readonly confirmObservedAddr: (address: Multiaddr, options: Pick<OwnAddress, 'type'>) => void
}

interface OwnAddressesComponents {
  readonly addressManager: AddressManager
  readonly events: Pick<EventTarget, 'addEventListener' | 'removeEventListener'>
}

/** Time between checks for new interface addresses and changed port mappings, in ms. */
const interval = 30_000

/** Creates the libp2p service. */
export const ownAddresses = () => ({ addressManager, events }: OwnAddressesComponents): Startable => {
  let timer: ReturnType<typeof setInterval> | undefined
  const confirm = (): void => {
    for (const { multiaddr, verified, type } of addressManager.getAddressesWithMetadata()) {
      if (!verified && (type === 'transport' || type === 'ip-mapping')) {
        addressManager.confirmObservedAddr(multiaddr, { type })
      }
    }
  }
  return {
    start: () => {
      events.addEventListener('transport:listening', confirm)
      timer = setInterval(confirm, interval)
    },
    stop: () => {
      events.removeEventListener('transport:listening', confirm)
      clearInterval(timer)
    }
  }
}
