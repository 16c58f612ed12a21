import { statelessTracker } from '../tracker/stateless.ts'
import type { PeerComponents, PeerOptions } from './components.ts'
import { ClusterPeer, type Peer } from './peer.ts'
import { Replication } from './replication/replication.ts'

/** Creates a peer without starting it. The peer starts and stops the given components. */
export const createPeer = (components: PeerComponents, options: PeerOptions): Peer =>
  new ClusterPeer(
    components,
    options,
    (parts) =>
      parts.options.replicationRepair && parts.options.lightPeer === undefined ? new Replication(parts) : undefined,
    statelessTracker
  )
