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
 * Snapshot metadata, which replaces all entries up to its position. The state itself is stored outside the algorithm.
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
   * The term of the last entry. Only set in responses to a probe (a request with term 0). Go peers and pinswarm 0.2.0
   * never set it.
   */
  readonly lastTerm?: number | undefined
}

/** An outgoing request. The host must pass this same object back when it reports the outcome. */
export interface Call {
  readonly to: string
  readonly request: Request
  /** For heartbeats: the number of the latest pending read that a response to this heartbeat confirms. */
  readonly read?: number
}

/** The state that a member must persist in addition to its log. */
export interface HardState {
  readonly term: number
  readonly votedFor: string | undefined
  /**
   * True until the member has caught up with a leader's log. Until then it starts no elections, because its
   * configuration is outdated and may list it from an earlier membership, even as the only voter.
   */
  readonly isJoining: boolean
}

/** The log holds the entries after `base`, up to `lastIndex`. It may start before the snapshot. */
export interface LogState {
  readonly snapshot: Snapshot
  readonly base: Position
  readonly lastIndex: number
  /** All entries when the state is loaded. In a write, only the new or overwritten ones. */
  readonly entries: readonly Entry[]
}

/** The persistent state of a member, written atomically. */
export type DurableState = HardState & LogState

export const origin: Position = { index: 0, term: 0 }

/**
 * The log position of a snapshot created by `state import`, as in Go. Term 1 has no leader, so no regular entry can
 * have this position.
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
