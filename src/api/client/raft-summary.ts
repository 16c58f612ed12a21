import { recoveryGuide } from '../../pinset/consensus/raft/errors.ts'
import { newestLog, type RaftJson } from '../json/raft.ts'

/**
 * Summarizes the Raft state for users. The summary suggests recovery only if no majority of the voters is reachable,
 * because recovery can lose changes.
 */
export function raftSummary ({ role, leader, voters }: RaftJson): string {
  if (role === 'joining') return 'This machine has not joined a cluster yet.'
  const reachable = voters.filter(({ term }) => term !== null).length
  const needed = Math.floor(voters.length / 2) + 1
  const count = `${reachable} of ${voters.length} voters are reachable, and a majority is ${needed}.`
  if (leader !== '') {
    return reachable > needed || voters.length === 1 ? count : `${count} If one more voter fails, pinning stops.`
  }
  const problem = `There is no leader, so nothing can be pinned or unpinned. ${count}`
  if (reachable >= needed) {
    return `${problem} Wait for the election. If it does not end, check that the voters can reach each other.`
  }
  const newest = newestLog(voters)
  const hint = newest === undefined ? '' : ` Of the reachable voters, ${newest.id} has the most recent log.`
  return `${problem}${hint} If the other voters are lost permanently, ${recoveryGuide}.`
}
