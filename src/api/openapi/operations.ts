/**
 * The OpenAPI description of each endpoint, by operation name. Route modules import only the type that lists these
 * names. This keeps the descriptions out of bundles that do not serve `/openapi.json`.
 */
import type { Operation } from './operation.ts'
import { contentOperations } from './operations/content.ts'
import { editingOperations } from './operations/editing.ts'
import { healthOperations } from './operations/health.ts'
import { peerOperations } from './operations/peers.ts'
import { pinOperations } from './operations/pins.ts'
import { raftOperations } from './operations/raft.ts'
import { rewardsOperations } from './operations/rewards.ts'
import { settingsOperations } from './operations/settings.ts'
import { sharingOperations } from './operations/sharing.ts'
import { statementOperations } from './operations/statements.ts'

export const all = {
  ...peerOperations,
  ...pinOperations,
  ...editingOperations,
  ...sharingOperations,
  ...healthOperations,
  ...contentOperations,
  ...raftOperations,
  ...settingsOperations,
  ...rewardsOperations,
  ...statementOperations
}
export type OperationName = keyof typeof all
export const operations: Readonly<Record<OperationName, Operation>> = all

/** An HTTP method, a router path pattern, and the name of the OpenAPI operation that describes them. */
export type Endpoint = readonly [method: string, pattern: string, operation: OperationName]
