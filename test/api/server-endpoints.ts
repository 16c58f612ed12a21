/** The routes of every peer, and those that only servers have. */
import { endpointOf, endpoints } from '../../src/api/api.ts'
import { raftRoutes } from '../../src/api/routes/raft.ts'
import { rewardsRoutes } from '../../src/api/routes/rewards.ts'

/** No handler is called. */
export const serverEndpoints = [
  ...endpoints,
  ...[...raftRoutes(undefined as never), ...rewardsRoutes(undefined)].map(endpointOf)
]
