/**
 * The description of each endpoint, by the name of its route. Routes import these names only as types, so the texts are
 * loaded only where they are served.
 */
import type { Operation } from './operation.ts'
import { contentOperations } from './operations/content.ts'
import { healthOperations } from './operations/health.ts'
import { peerOperations } from './operations/peers.ts'
import { pinOperations } from './operations/pins.ts'
import { raftOperations } from './operations/raft.ts'
import { rewardsOperations } from './operations/rewards.ts'

const all = {
  ...peerOperations,
  ...pinOperations,
  ...healthOperations,
  ...contentOperations,
  ...raftOperations,
  ...rewardsOperations
}
export type OperationName = keyof typeof all
export const operations: Readonly<Record<OperationName, Operation>> = all

/** A method and a path pattern of the router, with the name of what is said of it. */
export type Endpoint = readonly [method: string, pattern: string, operation: OperationName]
