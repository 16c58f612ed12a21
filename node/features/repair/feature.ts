/** Attaches repair to a server. The peer itself starts the service, because the removal of peers depends on it. */
import { drainRoutes } from '../../../src/api/routes/drain.ts'
import { replicationRoutes } from '../../../src/api/routes/replication.ts'
import type { Server } from '../../assembly/server.ts'
import type { Feature } from '../feature.ts'

export const attachRepair = ({ peer: { replication } }: Server): Feature =>
  replication === undefined ? {} : { routes: [...replicationRoutes(replication), ...drainRoutes(replication.drains)] }
