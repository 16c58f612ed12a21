/** Lists every route by its operation name. This module is left out of the browser bundle. */
import type { Scope } from '../auth/scopes.ts'
import { contentOperations } from '../openapi/operations/content.ts'
import { healthOperations } from '../openapi/operations/health.ts'
import { peerOperations } from '../openapi/operations/peers.ts'
import { pinOperations } from '../openapi/operations/pins.ts'
import { accountApi } from './account.ts'
import { backupApi } from './backup.ts'
import { contentApi } from './content.ts'
import { customersApi } from './customers.ts'
import { downloadsApi } from './downloads.ts'
import { editingApi } from './editing.ts'
import { gatewayApi } from './gateway.ts'
import { healthApi } from './health.ts'
import { historyApi } from './history.ts'
import { invitationsApi } from './invitations.ts'
import { ipnsApi } from './ipns.ts'
import { jobsApi } from './jobs.ts'
import { joinPageApi } from './join-page.ts'
import { linksApi } from './links.ts'
import { memberListApi } from './member-list.ts'
import { nameContentApi } from './name-content.ts'
import { namesApi } from './names.ts'
import { peersApi } from './peers.ts'
import { raftApi } from './raft.ts'
import { replicationApi } from './replication.ts'
import { rewardsEnabledApi } from './rewards-enabled.ts'
import { rewardsApi } from './rewards.ts'
import { settingsApi } from './settings.ts'
import { sharingApi } from './sharing.ts'
import { statementsApi } from './statements.ts'
import { takedownApi } from './takedown.ts'
import { tokensApi } from './tokens.ts'

/**
 * All routes, by operation name. A route that the Go implementation also has is given as an OpenAPI operation
 * (`…Operations`). Every other route is given as a `Definition` (`…Api`).
 */
export const allRoutes = {
  ...peerOperations,
  ...pinOperations,
  ...healthOperations,
  ...contentOperations,
  ...accountApi,
  ...backupApi,
  ...contentApi,
  ...downloadsApi,
  ...editingApi,
  ...rewardsEnabledApi,
  ...customersApi,
  ...takedownApi,
  ...gatewayApi,
  ...healthApi,
  ...historyApi,
  ...invitationsApi,
  ...ipnsApi,
  ...jobsApi,
  ...joinPageApi,
  ...linksApi,
  ...nameContentApi,
  ...memberListApi,
  ...namesApi,
  ...peersApi,
  ...raftApi,
  ...replicationApi,
  ...rewardsApi,
  ...settingsApi,
  ...sharingApi,
  ...statementsApi,
  ...tokensApi
}

/**
 * The routes that accept an upload token, and the scopes that the token needs for each. Add a route only if its handler
 * limits the token to the names of the token's owner, or reveals nothing about names and machines.
 */
export const uploadScopes: { readonly [Name in keyof typeof allRoutes]?: readonly Scope[] } = {
  account: ['publish'],
  accountErase: ['publish'],
  accountFiles: ['publish'],
  content: ['publish'],
  contentHead: ['publish'],
  names: ['publish'],
  nameGet: ['publish'],
  nameContent: ['publish'],
  nameContentPath: ['publish'],
  nameBlock: ['publish'],
  nameBlocks: ['publish'],
  nameCheck: ['publish'],
  nameLeaves: ['publish'],
  nameCancel: ['publish'],
  namePublish: ['publish'],
  nameRemove: ['publish'],
  nameUnshare: ['publish'],
  rewardsEnabled: ['publish'],
  sharing: ['publish', 'share'],
  links: ['publish', 'share'],
  linkCreate: ['publish', 'share'],
  linkRevoke: ['publish', 'share'],
  sharedParents: ['publish', 'share']
}
