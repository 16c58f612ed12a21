import { endpointOf, endpoints } from '../../../src/api/api.ts'
import { accountRoutes } from '../../../src/api/routes/account.ts'
import { archiveRoutes } from '../../../src/api/routes/archive.ts'
import { backupRoutes } from '../../../src/api/routes/backup.ts'
import { customerRoutes } from '../../../src/api/routes/customers.ts'
import { drainRoutes } from '../../../src/api/routes/drain.ts'
import { editingRoutes } from '../../../src/api/routes/editing.ts'
import { alertRoutes, historyRoutes } from '../../../src/api/routes/history.ts'
import { jobRoutes } from '../../../src/api/routes/jobs.ts'
import { linkRoutes } from '../../../src/api/routes/links.ts'
import { memberListRoutes } from '../../../src/api/routes/member-list.ts'
import { nameRoutes } from '../../../src/api/routes/names.ts'
import { raftRoutes } from '../../../src/api/routes/raft.ts'
import { replicationRoutes } from '../../../src/api/routes/replication.ts'
import { rewardsRoutes } from '../../../src/api/routes/rewards.ts'
import { settingsRoutes } from '../../../src/api/routes/settings.ts'
import { sharingRoutes, unreachedRoutes } from '../../../src/api/routes/sharing.ts'
import { takedownRoutes } from '../../../src/api/routes/takedown.ts'

/**
 * The endpoints of every peer, plus the Raft, replication and rewards endpoints that only servers have. Their handlers are never
 * called, so the routes are created without dependencies.
 */
export const serverEndpoints = [
  ...endpoints,
  ...[
    ...accountRoutes(undefined as never, undefined),
    ...backupRoutes,
    ...customerRoutes(undefined as never),
    ...takedownRoutes(undefined as never),
    ...editingRoutes,
    ...nameRoutes,
    ...memberListRoutes(undefined as never),
    ...sharingRoutes(undefined as never),
    ...unreachedRoutes(undefined as never),
    ...linkRoutes({} as never),
    ...raftRoutes(undefined as never),
    ...replicationRoutes({} as never),
    ...drainRoutes(undefined as never),
    ...rewardsRoutes(undefined),
    ...historyRoutes(undefined as never),
    ...alertRoutes(undefined as never),
    ...jobRoutes(undefined as never),
    ...settingsRoutes(undefined as never),
    ...archiveRoutes
  ].map(
    endpointOf
  ),
  // The handlers of these endpoints need Node.js.
  ['GET', '/tickets/:cid', 'ticket'] as const,
  ['GET', '/sharing/gateway', 'gateway'] as const,
  ['POST', '/sharing/gateway', 'gatewayEnable'] as const,
  ['DELETE', '/sharing/gateway', 'gatewayDisable'] as const,
  ['POST', '/sharing/ipns', 'ipnsAttach'] as const,
  ['DELETE', '/sharing/ipns/:address', 'ipnsDetach'] as const,
  ['GET', '/invitations', 'invitations'] as const,
  ['POST', '/invitations', 'invitationCreate'] as const,
  ['DELETE', '/invitations/:id', 'invitationCancel'] as const,
  ['GET', '/join-page', 'joinPage'] as const,
  ['POST', '/join-page', 'joinPageEnable'] as const,
  ['DELETE', '/join-page', 'joinPageDisable'] as const
]
