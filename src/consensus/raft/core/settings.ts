/** The keys of `consensus.raft` that the algorithm itself needs. Times in ms. */
export interface RaftSettings {
  /** Silence of the leader after which a follower looks for another one. Heartbeats go ten times as often. */
  readonly heartbeatTimeout: number
  /** The least time that an election has before the next one begins. */
  readonly electionTimeout: number
  /** Silence of the majority after which a leader steps down. */
  readonly leaderLeaseTimeout: number
  /** How long the news of a commit waits for entries that would take it along. */
  readonly commitTimeout: number
  readonly maxAppendEntries: number
  /** Entries that are kept behind a snapshot. */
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

/** A lease has room for five heartbeats, however short it is. */
export const heartbeatInterval = ({ heartbeatTimeout, leaderLeaseTimeout }: RaftSettings): number =>
  Math.min(heartbeatTimeout / 10, leaderLeaseTimeout / 5)

/** How often the algorithm wants to be told the time. */
export const tickInterval = (settings: RaftSettings): number => heartbeatInterval(settings) / 4
