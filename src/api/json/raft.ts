/** The answer of `GET /raft`. */
import type { RaftStatus } from '../../consensus/consensus.ts'

export type RaftVoterJson = {
  readonly id: string,
  readonly peername: string,
  /** These three are null where it does not answer. */
  readonly term: number | null,
  readonly last_index: number | null,
  /** Entries by which it is behind the leader, or behind the longest log where no leader answers. */
  readonly lag: number | null
}

export type RaftJson = {
  readonly role: RaftStatus['role'],
  /** Empty where there is none. */
  readonly leader: string,
  readonly term: number,
  readonly commit_index: number,
  readonly applied_index: number,
  readonly snapshot_index: number,
  readonly voters: readonly RaftVoterJson[]
}

export function raftToJson (status: RaftStatus, names: ReadonlyMap<string, string>): RaftJson {
  const { role, leader = '', term, voters } = status
  const end = voters.find(({ id }) => id === leader)?.position?.lastIndex
    ?? Math.max(...voters.map(({ position }) => position?.lastIndex ?? 0))
  return {
    role,
    leader,
    term,
    commit_index: status.commitIndex,
    applied_index: status.appliedIndex,
    snapshot_index: status.snapshotIndex,
    voters: voters.map(({ id, position }) => ({
      id,
      peername: names.get(id) ?? '',
      term: position?.term ?? null,
      last_index: position?.lastIndex ?? null,
      lag: position === undefined ? null : Math.max(0, end - position.lastIndex)
    }))
  }
}

/** What the state means for users, in a sentence. */
export function raftSummary ({ role, leader, voters }: RaftJson): string {
  if (role === 'joining') return 'This peer has not joined a cluster yet.'
  const answering = voters.filter(({ term }) => term !== null).length
  const needed = Math.floor(voters.length / 2) + 1
  const count = `${answering} of ${voters.length} voters answer, and a change needs ${needed}.`
  if (leader === '') return `There is no leader, so nothing can be pinned or unpinned. ${count}`
  return answering > needed || voters.length === 1 ? count : `${count} One more failure stops pinning.`
}
