/** JSON form of the `GET /raft` response. */
import type { Infer } from '../../base/encoding/json-codec.ts'
import type { RaftStatus } from '../../pinset/consensus/consensus.ts'
import type { raftApi } from '../definitions/raft.ts'

export type RaftVoterJson = {
  readonly id: string,
  readonly peername: string,
  /** The voter's current Raft term. This field and the following ones are null if the voter does not respond. */
  readonly term: number | null,
  readonly last_index: number | null,
  /**
   * The term of the voter's last log entry. It is null if the voter does not respond, or if the voter is a Go peer or
   * runs pinswarm 0.2.0, since those do not report it. The field is absent if the API itself is served by pinswarm
   * 0.2.0.
   */
  readonly last_term?: number | null,
  /**
   * Number of log entries by which the voter is behind the leader. If no leader responds, the voter is compared with
   * the voter that has the newest log.
   */
  readonly lag: number | null
}

export type RaftJson = {
  readonly role: RaftStatus['role'],
  /** The leader's peer ID, or empty if there is no leader. */
  readonly leader: string,
  readonly term: number,
  readonly commit_index: number,
  readonly applied_index: number,
  readonly snapshot_index: number,
  readonly voters: readonly RaftVoterJson[]
}

export function raftToJson (
  status: RaftStatus,
  names: ReadonlyMap<string, string>
): Infer<typeof raftApi.raft.response> {
  const { role, leader = '', term, voters } = status
  const ends = voters.map(({ id, position }) => ({
    id,
    peername: names.get(id) ?? '',
    term: position?.term ?? null,
    last_index: position?.lastIndex ?? null,
    last_term: position?.lastTerm ?? null
  }))
  const end = ends.find(({ id }) => id === leader)?.last_index ?? newestLog(ends)?.last_index
    ?? Math.max(...ends.map(({ last_index: last }) => last ?? 0))
  return {
    role,
    leader,
    term,
    commit_index: status.commitIndex,
    applied_index: status.appliedIndex,
    snapshot_index: status.snapshotIndex,
    voters: ends.map((each) => ({ ...each, lag: each.last_index === null ? null : Math.max(0, end - each.last_index) }))
  }
}

/**
 * Returns the voter with the newest log among those that responded. As in Raft, logs are compared by the term of their
 * last entry, and then by its index. Returns undefined if a voter has log entries but does not report that term.
 */
export function newestLog<T extends Omit<RaftVoterJson, 'lag'>> (voters: readonly T[]): T | undefined {
  const logs = voters.filter(({ last_index: last }) => (last ?? 0) > 0)
  if (logs.some(({ last_term: term }) => typeof term !== 'number')) return undefined
  return logs.toSorted((one, other) =>
    Number(other.last_term) - Number(one.last_term) || Number(other.last_index) - Number(one.last_index)
  )[0]
}
