/** The `consensus.raft` settings that the core algorithm uses. Times are in ms. */
export interface RaftSettings {
  /**
   * Time without leader contact after which a follower starts an election. Heartbeats are sent ten times per timeout.
   */
  readonly heartbeatTimeout: number
  /** Minimum time that an election may take before the next one starts. */
  readonly electionTimeout: number
  /** Time without contact to a majority after which a leader steps down. */
  readonly leaderLeaseTimeout: number
  /** How long a new commit index waits to be sent along with new entries before it is sent on its own. */
  readonly commitTimeout: number
  readonly maxAppendEntries: number
  /** Number of already snapshotted entries that are kept in the log. */
  readonly trailingLogs: number
}

export const defaultRaftSettings: RaftSettings = {
  heartbeatTimeout: 1000,
  electionTimeout: 1000,
  leaderLeaseTimeout: 500,
  commitTimeout: 50,
  maxAppendEntries: 64,
  trailingLogs: 10_240
}

/** Returns the heartbeat interval. At least five heartbeats fit into a lease, however short it is. */
export const heartbeatInterval = ({ heartbeatTimeout, leaderLeaseTimeout }: RaftSettings): number =>
  Math.min(heartbeatTimeout / 10, leaderLeaseTimeout / 5)

/** Returns the interval at which the host should call `tick`. */
export const tickInterval = (settings: RaftSettings): number => heartbeatInterval(settings) / 4
