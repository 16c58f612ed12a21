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
  /**
   * How long the leader waits before it sends a new commit index in an otherwise empty append. If new entries arrive
   * sooner, the index is sent with them.
   */
  readonly commitTimeout: number
  readonly maxAppendEntries: number
  /** Number of log entries to keep although a snapshot already covers them. */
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

/** Returns the time between heartbeats in ms. It is at most a fifth of the leader lease timeout. */
export const heartbeatInterval = ({ heartbeatTimeout, leaderLeaseTimeout }: RaftSettings): number =>
  Math.min(heartbeatTimeout / 10, leaderLeaseTimeout / 5)

/** Returns how often `Raft.tick` should be called, in ms. */
export const tickInterval = (settings: RaftSettings): number => heartbeatInterval(settings) / 4
