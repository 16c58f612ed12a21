/** What the members of a Raft cluster say to each other, and what they keep. A member is named by its peer ID as text. */

export interface Position {
  readonly index: number
  readonly term: number
}

export type EntryContent =
  | { readonly kind: 'command', readonly data: Uint8Array }
  | { readonly kind: 'configuration', readonly voters: readonly string[] }
  | { readonly kind: 'noop' | 'barrier' }

export type Entry = Position & EntryContent

/** Who votes, and the index of the entry that says so. It holds from the moment when that entry is appended. */
export interface Configuration {
  readonly index: number
  readonly voters: readonly string[]
}

/** Stands for all entries up to its position. The state itself is kept outside the algorithm. */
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
  /** The leader has asked for this election. */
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
  /** The entries or the snapshot were taken, or the vote was granted. */
  readonly success: boolean
  /** Where the log of the one who answers ends. Only answers to an append carry it. */
  readonly lastIndex: number
  /** The term of that entry. Only responses to a probe carry it, and not those of Go or of pinswarm 0.2.0. */
  readonly lastTerm?: number | undefined
}

/** A request on its way out. Its outcome is reported with this very object. */
export interface Call {
  readonly to: string
  readonly request: Request
  /** Of a heartbeat: the newest read that its answer confirms. */
  readonly read?: number
}

/** What a member must not forget, besides its log. */
export interface HardState {
  readonly term: number
  readonly votedFor: string | undefined
  /**
   * It has not reached the end of a leader's log yet. Until then its configuration is one of the past, which may name it
   * from an earlier membership, even as the only voter. So it begins no election.
   */
  readonly isJoining: boolean
}

/** The log holds the entries after `base`, up to `lastIndex`. It may reach back behind the snapshot. */
export interface LogState {
  readonly snapshot: Snapshot
  readonly base: Position
  readonly lastIndex: number
  /** All of them when the state is loaded. In a write, those that are new or replace others. */
  readonly entries: readonly Entry[]
}

/** Written whole or not at all. */
export type DurableState = HardState & LogState

export const origin: Position = { index: 0, term: 0 }

/** The position of a snapshot from `state import`, as in Go. Term 1 has no leader, so no other entry is there. */
export const importPosition: Position = { index: 2, term: 1 }

export const isImport = ({ index, term }: Position): boolean =>
  index === importPosition.index && term === importPosition.term

/** The state of a member that waits to be added to a cluster. */
export const joiningState: DurableState = {
  term: 0,
  votedFor: undefined,
  isJoining: true,
  snapshot: { ...origin, configuration: { index: 0, voters: [] } },
  base: origin,
  lastIndex: 0,
  entries: []
}

/** The state with which each founder of a cluster begins. */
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

/** Each founder writes the first configuration by itself, in an order of its own. */
export const sameVoters = (one: readonly string[], other: readonly string[]): boolean =>
  one.length === other.length && one.every((voter) => other.includes(voter))
