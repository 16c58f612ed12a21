/** The token scopes that each route requires. The type checker ensures that the table covers every route. */
import type { OperationName } from '../openapi/operations.ts'

/**
 * The permissions that a token can have. `invite` allows creating join links that contain the cluster secret. `admin`
 * allows everything.
 */
export const scopes = ['read', 'pin', 'unpin', 'invite', 'admin'] as const
export type Scope = typeof scopes[number]
export const isScope = (text: unknown): text is Scope => scopes.some((scope) => scope === text)

/** The scopes required by each REST route. A token must have all of them. */
export const restScopes = {
  id: ['read'],
  version: ['read'],
  peers: ['read'],
  members: ['read'],
  peerAdd: ['admin'],
  peerRemove: ['admin'],
  peerDrain: ['admin'],
  peerDrainStatus: ['read'],
  peerDrainCancel: ['admin'],
  pins: ['read'],
  pinGet: ['read'],
  statusAll: ['read'],
  status: ['read'],
  recoverAll: ['pin'],
  recover: ['pin'],
  pin: ['pin'],
  pinPath: ['pin'],
  unpin: ['unpin'],
  unpinPath: ['unpin'],
  pinSet: ['read', 'pin'],
  removedPins: ['read'],
  pinRestore: ['read', 'pin'],
  add: ['pin'],
  content: ['read'],
  contentHead: ['read'],
  health: [],
  ready: [],
  graph: ['read'],
  alerts: ['read'],
  bandwidth: ['read'],
  replication: ['read'],
  replicationPins: ['read'],
  removeReappeared: ['admin'],
  retained: ['read'],
  release: ['admin'],
  sync: ['read'],
  raft: ['read'],
  raftBarrier: ['read'],
  rewards: ['read'],
  rewardsPeer: ['read'],
  rewardsAdmit: ['admin'],
  rewardsVouch: ['admin'],
  rewardsAudit: ['admin'],
  rewardsEpoch: ['read'],
  rewardsRecords: ['read'],
  rewardsFile: ['read'],
  rewardsBalance: ['read'],
  rewardsStatements: ['read'],
  rewardsPreview: ['read'],
  rewardsStatement: ['read'],
  rewardsStatementFile: ['read'],
  rewardsIssue: ['admin'],
  rewardsPaid: ['admin'],
  rewardsWithhold: ['admin'],
  rewardsRelease: ['admin'],
  rewardsGrant: ['admin'],
  storage: ['read'],
  metricNames: ['read'],
  metrics: ['read'],
  repoGc: ['admin'],
  verify: ['admin'],
  events: ['read'],
  invite: ['invite'],
  openApi: ['read'],
  token: ['admin']
} as const satisfies Readonly<Record<OperationName, readonly Scope[]>>
