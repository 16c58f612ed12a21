/** The peerset in CRDT mode: this peer and every peer with a valid metric. */
import type { PeerId } from '@libp2p/interface'
import { compareBytes } from '../../../base/encoding/bytes.ts'
import type { Monitor } from '../../../network/monitor/monitor.ts'
import type { Peerset } from '../consensus.ts'

class PeersetError extends Error {
  override name = 'PeersetError'
}

export function createMetricPeerset (
  components: { readonly self: PeerId, readonly monitor: Pick<Monitor, 'latestValid'> },
  metric: string
): Peerset {
  return {
    peers: async () => {
      const peers = new Map([[components.self.toString(), components.self]])
      for (const { peer } of components.monitor.latestValid(metric)) peers.set(peer.toString(), peer)
      return [...peers.values()].sort((one, other) => compareBytes(one.toMultihash().bytes, other.toMultihash().bytes))
    },
    // A peer is in the peerset as long as it sends metrics, so it cannot be added or removed explicitly.
    add: async () => {},
    remove: async () => {
      throw new PeersetError('crdt consensus component cannot remove peers')
    }
  }
}
