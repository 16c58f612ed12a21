/** The token scopes that each route requires. The type checker ensures that the table covers every route. */
import type { OperationName } from '../openapi/operations.ts'

/**
 * The permissions that a token can have. `share` allows making pins public. `invite` allows creating join links that contain the cluster secret. `admin`
 * allows everything.
 */
export const scopes = ['read', 'pin', 'unpin', 'share', 'invite', 'admin'] as const
export type Scope = typeof scopes[number]
export const isScope = (text: unknown): text is Scope => scopes.some((scope) => scope === text)

/** The operations that require `admin`. As a type, this list adds nothing to the browser bundle. */
type AdminOperation =
  | 'peerAdd'
  | 'peerRemove'
  | 'peerDrain'
  | 'peerDrainCancel'
  | 'pinErase'
  | 'orphans'
  | 'removeReappeared'
  | 'release'
  | 'giveUpMissing'
  | 'rewardsAdmit'
  | 'rewardsResume'
  | 'rewardsReject'
  | 'rewardsRemove'
  | 'rewardsLeave'
  | 'rewardsVouch'
  | 'rewardsAudit'
  | 'rewardsIssue'
  | 'rewardsPaid'
  | 'rewardsWithhold'
  | 'rewardsRelease'
  | 'rewardsGrant'
  | 'repoGc'
  | 'verify'
  | 'joinPageEnable'
  | 'joinPageDisable'
  | 'settingsChange'
  | 'binEmpty'
  | 'webhookTest'
  | 'tokens'
  | 'tokenCreate'
  | 'tokenRevoke'
  | 'token'

const restScopes: Readonly<Partial<Record<OperationName, readonly Scope[]>>> = {
  id: ['read'],
  version: ['read'],
  peers: ['read'],
  members: ['read'],
  peerDrainStatus: ['read'],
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
  sharing: ['read'],
  add: ['pin'],
  content: ['read'],
  contentHead: ['read'],
  archive: ['read'],
  ticket: ['read'],
  health: [],
  ready: [],
  graph: ['read'],
  alerts: ['read'],
  bandwidth: ['read'],
  replication: ['read'],
  replicationPins: ['read'],
  inventory: ['read'],
  inventoryFiles: ['read'],
  retained: ['read'],
  sync: ['read'],
  raft: ['read'],
  raftBarrier: ['read'],
  rewards: ['read'],
  rewardsSummary: ['read'],
  rewardsPeer: ['read'],
  rewardsEpoch: ['read'],
  rewardsRecords: ['read'],
  rewardsFile: ['read'],
  rewardsBalance: ['read'],
  rewardsStatements: ['read'],
  rewardsPreview: ['read'],
  rewardsStatement: ['read'],
  rewardsStatementFile: ['read'],
  storage: ['read'],
  metricNames: ['read'],
  metrics: ['read'],
  events: ['read'],
  invite: ['invite'],
  joinPage: ['invite'],
  history: ['read'],
  storageHistory: ['read'],
  activeAlerts: ['read'],
  settings: ['read'],
  openApi: ['read']
} satisfies Record<Exclude<OperationName, AdminOperation>, readonly Scope[]>

/** Returns the scopes that a REST route requires. A token must have all of them. */
export const requiredScopes = (operation: OperationName): readonly Scope[] => restScopes[operation] ?? ['admin']
