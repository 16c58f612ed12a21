/** The `consensus.raft` section. */
import type { PeerId } from '@libp2p/interface'
import { defaultRaftSettings as defaults } from '../../pinset/consensus/raft/core/settings.ts'
import { amount, count, duration, field, minute, second, text } from '../schema/fields.ts'
import type { Field, SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { peerList } from '../schema/value-types.ts'

/** Field options that treat a zero value like an absent key, as the Go implementation does. */
const zeroAsAbsent = { zeroIsDefault: true }
const atLeast = (minimum: number, value: number): Field<number> =>
  duration(value, { ...zeroAsAbsent, check: (ms) => ms >= minimum ? undefined : `must be at least ${minimum}ms` })

/** [Raft consensus](../raft.md), which `init --consensus raft` selects. */
export const raftSchema = schema({
  /** The folder for the log, the pinset and snapshots. Backups rename it, so it must not be a mount point itself. */
  dataFolder: text('raft', { ...zeroAsAbsent, hide: 'at default' }),
  /** The other peers with which this peer founds a new cluster. Read only at the first start. */
  initPeerset: field<readonly PeerId[]>(peerList, []),
  /** How long a change or a join waits for a leader. */
  waitForLeaderTimeout: duration(15 * second, zeroAsAbsent),
  /**
   * The timeout for a call to another peer that makes no progress. A snapshot or a large append gets more time for each
   * 256 KiB sent.
   */
  networkTimeout: duration(10 * second, zeroAsAbsent),
  /** The number of retries for a change that no leader accepted. */
  commitRetries: amount(1, { whenMissing: 0 }),
  /** The delay between those retries. */
  commitRetryDelay: duration(200, zeroAsAbsent),
  /** The number of backups of `data_folder` (`raft.old.N`) to keep. */
  backupsRotate: count(6, zeroAsAbsent),
  /** In Go, the key prefix of the pinset in the datastore. */
  datastoreNamespace: text('/r', {
    ...zeroAsAbsent,
    hide: 'at default',
    unused: 'the Raft pinset has a separate store'
  }),
  /** The time without contact from the leader after which a follower starts an election. At least 5 ms. */
  heartbeatTimeout: atLeast(5, defaults.heartbeatTimeout),
  /** The minimum time that an election may take before the next one starts. At least `heartbeat_timeout`. */
  electionTimeout: atLeast(5, defaults.electionTimeout),
  /**
   * The maximum delay before the leader notifies followers of a commit, if it has no new entries to send. At least 1
   * ms.
   */
  commitTimeout: atLeast(1, defaults.commitTimeout),
  /** The maximum number of log entries in one message, up to 1024. */
  maxAppendEntries: count(defaults.maxAppendEntries, {
    ...zeroAsAbsent,
    check: (value) => value > 0 && value <= 1024 ? undefined : 'must be between 1 and 1024'
  }),
  /** The number of log entries to retain after a snapshot, up to a total of 64 MiB. */
  trailingLogs: count(defaults.trailingLogs, zeroAsAbsent),
  /**
   * The interval at which the peer checks whether `snapshot_threshold` is reached. It also checks at shutdown, and
   * after 250,000 new entries.
   */
  snapshotInterval: atLeast(5, 2 * minute),
  /**
   * The number of new log entries required for a snapshot. Responses to pins are delayed while a snapshot is written.
   */
  snapshotThreshold: count(8192, zeroAsAbsent),
  /** The time without contact with a majority after which a leader steps down. Between 5 ms and `heartbeat_timeout`. */
  leaderLeaseTimeout: atLeast(5, defaults.leaderLeaseTimeout)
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
  'followers need CRDT consensus, because every Raft member votes and can become the leader'
