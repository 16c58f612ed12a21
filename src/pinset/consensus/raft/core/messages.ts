/** The messages and persistent state of Raft. Members are identified by their peer ID string. */

export interface Position {
  readonly index: number
  readonly term: number
}

export type EntryContent =
  | { readonly kind: 'command', readonly data: Uint8Array }
  | { readonly kind: 'configuration', readonly voters: readonly string[] }
  | { readonly kind: 'noop' | 'barrier' }

export type Entry = Position & EntryContent

/** The set of voters and the index of the entry that defines it. Takes effect as soon as that entry is appended. */
export interface Configuration {
  readonly index: number
  readonly voters: readonly string[]
}

/**
 * Describes a snapshot, which replaces all log entries up to its position. The snapshot's data is stored outside the
 * Raft core.
 */
export interface Snapshot extends Position {
  readonly configuration: Configuration
}

export interface AppendRequest {
  readonly kind: 'append'
  readonly term: number
  readonly previous: Position
  readonly entries: readonly Entry[]
  readonly commit: number
}

export interface VoteRequest {
  readonly kind: 'vote' | 'pre-vote'
  readonly term: number
  readonly last: Position
  /** True if the leader requested this election to transfer leadership. */
  readonly isTransfer: boolean
}

export interface SnapshotRequest {
  readonly kind: 'snapshot'
  readonly term: number
  readonly snapshot: Snapshot
}

export type Request = AppendRequest | VoteRequest | SnapshotRequest | { readonly kind: 'timeout-now' }

export interface Response {
  readonly term: number
  /** True if the entries or the snapshot were accepted, or the vote was granted. */
  readonly success: boolean
  /** The last index of the responder's log. Only set in responses to an append. */
  readonly lastIndex: number
  /**
   * The term of the responder's last log entry. Set only in the response to a probe, which is a request with term 0. Go
   * peers and pinswarm 0.2.0 never set it.
   */
  readonly lastTerm?: number | undefined
}

/** An outgoing request. The code that sends it must pass this same object to `Raft.onResponse`. */
export interface Call {
  readonly to: string
  readonly request: Request
  /** Set only for heartbeats. A response to this heartbeat confirms all pending reads up to this sequence number. */
  readonly read?: number
}

/** The state that a member must persist in addition to its log. */
export interface HardState {
  readonly term: number
  readonly votedFor: string | undefined
  /**
   * True while this member is joining a cluster and has not yet caught up with the leader's log. During that time it
   * starts no elections, because its list of voters is outdated. The list may date from an earlier membership, and may
   * even name this member as the only voter.
   */
  readonly isJoining: boolean
}

/**
 * The stored form of the log: the entries after position `base`, up to `lastIndex`. These may include entries that the
 * snapshot already covers.
 */
export interface LogState {
  readonly snapshot: Snapshot
  readonly base: Position
  readonly lastIndex: number
  /**
   * When the state is loaded, this holds all entries. When the state is written, it holds only the new or overwritten
   * entries.
   */
  readonly entries: readonly Entry[]
}

/** The persistent state of a member, written atomically. */
export type DurableState = HardState & LogState

export const origin: Position = { index: 0, term: 0 }

/**
 * The log position of every snapshot that `state import` creates. The Go implementation uses the same position. No
 * ordinary log entry can have it, because term 1 never has a leader.
 */
export const importPosition: Position = { index: 2, term: 1 }

export const isImport = ({ index, term }: Position): boolean =>
  index === importPosition.index && term === importPosition.term

/** The initial state of a member that is waiting to be added to a cluster. */
export const joiningState: DurableState = {
  term: 0,
  votedFor: undefined,
  isJoining: true,
  snapshot: { ...origin, configuration: { index: 0, voters: [] } },
  base: origin,
  lastIndex: 0,
  entries: []
}

/** Returns the initial state of each founding member of a cluster. */
export const foundingState = (voters: readonly string[]): DurableState => ({
  ...joiningState,
  term: 1,
  isJoining: false,
  lastIndex: 1,
  entries: [{ index: 1, term: 1, kind: 'configuration', voters }]
})

export const isHeartbeat = (request: Request): boolean =>
  request.kind === 'append' && request.previous.index === 0 && request.entries.length === 0

export const majorityOf = (voters: readonly string[]): number => Math.floor(voters.length / 2) + 1

/**
 * Compares voters regardless of order, because each founding member writes the first configuration in its own order.
 */
export const sameVoters = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((voter) => other.includes(voter))
