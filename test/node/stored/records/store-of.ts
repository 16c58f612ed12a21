import type { NodePeer } from '../../../../node/node-peer.ts'
import type { Store } from '../../../../src/base/store/store.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'

/** Returns the database that has the pinset of a running peer. With CRDT, that is its state database. */
export function storeOf (peer: NodePeer): Store {
  const store = (peer.cluster as ClusterPeer).consensus.replay?.pinset.stored.records.store
  if (store === undefined) throw new Error('failed to find the database of the pinset')
  return store
}
