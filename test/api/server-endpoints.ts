/** The routes of all peers, plus the server-only routes. */
import { endpointOf, endpoints } from '../../src/api/api.ts'
import { raftRoutes } from '../../src/api/routes/raft.ts'
import { rewardsRoutes } from '../../src/api/routes/rewards.ts'

/** All endpoints. No handler is ever called, so the routes need no real dependencies. */
export const serverEndpoints = [
  ...endpoints,
  ...[...raftRoutes(undefined as never), ...rewardsRoutes(undefined)].map(endpointOf)
]
