/** Persists peer addresses, so that a tab can find the cluster even if the peer in its join link is gone. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Logger, Startable } from '../../src/base/component.ts'
import type { Store } from '../../src/base/store/store.ts'
import type { Libp2pTransport } from '../../src/network/transport/libp2p/libp2p.ts'

/** The datastore key of the saved addresses. It lies outside the key namespace of the consensus component. */
const key = 'web/known-addresses'
const interval = 15_000
const maxAddresses = 200

/** Returns the saved addresses, skipping any that cannot be parsed. */
export async function knownAddresses (store: Store): Promise<readonly Multiaddr[]> {
  const saved = await store.get(key)
  if (saved === undefined) return []
  return new TextDecoder().decode(saved).split('\n').slice(0, maxAddresses).flatMap((text) => {
    try {
      return text === '' ? [] : [multiaddr(text)]
    } catch {
      return []
    }
  })
}

/** Periodically saves the addresses of the connected peers if they have changed. */
export function keepAddresses (
  store: Store,
  transport: Pick<Libp2pTransport, 'connectedPeers' | 'addressesOf'>,
  log: Logger
): Startable {
  const tasks = new TaskGroup({ log }, 'debug')
  let written = ''
  const write = async (): Promise<void> => {
    const addresses = await transport.addressesOf(transport.connectedPeers())
    const text = addresses.slice(0, maxAddresses).map(String).toSorted().join('\n')
    if (text === '' || text === written) return
    await store.batch([{ type: 'put', key, value: new TextEncoder().encode(text) }])
    written = text
  }
  return {
    start: async () => tasks.repeat('saving the peer addresses', interval, write),
    stop: async () => await tasks.stop()
  }
}
