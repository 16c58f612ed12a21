/** The `consensus.raft` section. */
import type { PeerId } from '@libp2p/interface'
import { defaultRaftSettings as usual } from '../../consensus/raft/core/settings.ts'
import { amount, count, duration, field, minute, second, text } from '../schema/fields.ts'
import type { Field, SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { peerList } from '../schema/value-types.ts'

/** Field options that treat a zero value like an absent key, as the Go implementation does. */
const given = { zeroIsDefault: true }
const atLeast = (least: number, value: number): Field<number> =>
  duration(value, { ...given, check: (ms) => ms >= least ? undefined : `must be at least ${least}ms` })

export const raftSchema = schema({
  /** Relative to the configuration folder. */
  dataFolder: text('raft', { ...given, hide: 'at default' }),
  initPeerset: field<readonly PeerId[]>(peerList, []),
  waitForLeaderTimeout: duration(15 * second, given),
  networkTimeout: duration(10 * second, given),
  commitRetries: amount(1, { whenMissing: 0 }),
  commitRetryDelay: duration(200, given),
  backupsRotate: count(6, given),
  datastoreNamespace: text('/r', { ...given, hide: 'at default', unused: 'the pinset of Raft has a store of its own' }),
  heartbeatTimeout: atLeast(5, usual.heartbeatTimeout),
  electionTimeout: atLeast(5, usual.electionTimeout),
  commitTimeout: atLeast(1, usual.commitTimeout),
  maxAppendEntries: count(usual.maxAppendEntries, {
    ...given,
    check: (value) => value > 0 && value <= 1024 ? undefined : 'must be between 1 and 1024'
  }),
  trailingLogs: count(usual.trailingLogs, given),
  snapshotInterval: atLeast(5, 2 * minute),
  snapshotThreshold: count(8192, given),
  leaderLeaseTimeout: atLeast(5, usual.leaderLeaseTimeout)
}, ({ heartbeatTimeout, electionTimeout, leaderLeaseTimeout }) => {
  if (electionTimeout < heartbeatTimeout) {
    return { key: 'election_timeout', reason: 'must not be less than heartbeat_timeout' }
  }
  return leaderLeaseTimeout > heartbeatTimeout
    ? { key: 'leader_lease_timeout', reason: 'must not be more than heartbeat_timeout' }
    : undefined
})

export type RaftConfig = SchemaValues<typeof raftSchema>

export const noRaftFollowers =
  'every member of a Raft cluster votes and may have to lead: followers need CRDT consensus'
