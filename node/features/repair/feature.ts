/** Attaches repair to a server. The peer itself starts the replication service, whose RPC methods it must serve. */
import { drainRoutes } from '../../../src/api/routes/drain.ts'
import { replicationRoutes } from '../../../src/api/routes/replication.ts'
import { Scrub } from '../../../src/features/repair/scrub/scrub.ts'
import type { Server } from '../../assembly/server.ts'
import type { Feature } from '../feature.ts'

export interface RepairFeature extends Feature {
  /** Creates a scrub. The settings start it, and replace it when its interval changes. */
  readonly createScrub: (interval: number) => Scrub
}

export function attachRepair ({ peer, store, measures }: Server): RepairFeature {
  const { replication } = peer
  const ready = async (): Promise<void> => await peer.ready()
  return {
    createScrub: (interval) => new Scrub({ ...peer.context, store, measures, ready }, interval),
    routes: replication === undefined ? [] : [...replicationRoutes(replication), ...drainRoutes(replication.drains)]
  }
}
