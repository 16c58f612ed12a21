import type { PeerComponents, PeerOptions } from './cluster/components.ts'
import { ClusterPeer, type Peer } from './cluster/peer.ts'
import { Replication } from './features/repair/replication.ts'

/** Creates a peer without starting it. The peer starts and stops the given components. */
export const createPeer = (components: PeerComponents, options: PeerOptions): Peer =>
  new ClusterPeer(
    components,
    options,
    (parts) =>
      parts.options.replicationRepair && parts.options.lightPeer === undefined ? new Replication(parts) : undefined
  )
