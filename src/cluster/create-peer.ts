import type { PeerComponents, PeerOptions } from './components.ts'
import { Replication } from './durability/replication.ts'
import { ClusterPeer, type Peer } from './peer.ts'

/** Creates a peer without starting it. The peer starts and stops the given components. */
export const createPeer = (components: PeerComponents, options: PeerOptions): Peer =>
  new ClusterPeer(
    components,
    options,
    (parts) =>
      parts.options.replicationRepair && parts.options.lightPeer === undefined ? new Replication(parts) : undefined
  )
