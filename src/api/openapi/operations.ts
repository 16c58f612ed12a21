/** What is said of each endpoint, by the name that its route carries. Routes take these names as types alone: who serves no description loads none. */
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
