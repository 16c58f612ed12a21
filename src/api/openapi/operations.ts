/**
 * The OpenAPI description of each endpoint, keyed by operation name. Routes import the names only as types, so the
 * descriptions are bundled only by peers that serve `/openapi.json`.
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

/** An HTTP method, a router path pattern, and the name of the OpenAPI operation that describes them. */
export type Endpoint = readonly [method: string, pattern: string, operation: OperationName]
