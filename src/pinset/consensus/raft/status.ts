/** Reports the log progress of this peer and the other voters. */
import { within } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { LogProgress } from '../../../model/log-progress.ts'
import type { RaftStatus, RaftVoter } from '../consensus.ts'
import type { BootstrapComponents } from './bootstrap.ts'
import { majorityOf } from './core/messages.ts'
import { MembershipError } from './errors.ts'
import type { Voter } from './voter.ts'

export function progressOf (voter: Voter): LogProgress {
  const raft = voter.running?.node.raft
  const synced = voter.isOpen ? voter.machine.applied : 0
  const known = Math.max(synced, raft?.log.commit ?? 0, raft?.leaderCommit ?? 0)
  const height = raft?.log.last.index ?? synced
  // Report the log as `dirty` (possibly incomplete) if there is no leader, because this peer cannot then know which
  // entries it is missing.
  return {
    heads: Math.min(height, 1),
    height,
    synced,
    known,
    queue: known - synced,
    wanted: 0,
    dirty: raft?.leader === undefined
  }
}

/** Returns the cluster status. Queries each voter directly, so it works with any leader or none. */
export async function statusOf (
  { self, voter, client, clock, options }: BootstrapComponents,
  abort: AbortOptions
): Promise<RaftStatus> {
  const raft = voter.running?.node.raft
  const positionOf = async (id: string): Promise<RaftVoter['position']> =>
    id === self
      ? raft && { term: raft.term, lastIndex: raft.log.last.index, lastTerm: raft.log.last.term }
      : await within(clock, options.heartbeatTimeout, abort, async () => await client.probe(id)).catch(() => undefined)
  return {
    role: voter.voters.length === 0 ? 'joining' : raft?.role ?? 'follower',
    leader: raft?.leader,
    term: raft?.term ?? 0,
    commitIndex: raft?.log.commit ?? 0,
    appliedIndex: progressOf(voter).synced,
    snapshotIndex: raft?.log.snapshot.index ?? 0,
    voters: await Promise.all(voter.voters.toSorted().map(async (id) => ({ id, position: await positionOf(id) })))
  }
}

/**
 * Checks that the cluster keeps its quorum after a peer is removed. Throws if no majority of the remaining voters
 * responds.
 */
export async function requireMajorityWithout (
  components: BootstrapComponents,
  removed: string,
  abort: AbortOptions
): Promise<void> {
  const { voters } = components.voter
  // Skip the quorum check if the peer is not a voter or is the last voter. The leader handles both cases itself: it
  // ignores the first request and refuses the second.
  if (!voters.includes(removed) || voters.length === 1) return
  const remaining = (await statusOf(components, abort)).voters.filter(({ id }) => id !== removed)
  abort.signal?.throwIfAborted()
  // Count a peer in term 0 as not responding, because it has no log.
  const unresponsive = remaining.filter(({ position }) => (position?.term ?? 0) === 0).map(({ id }) => id)
  const [responding, needed] = [remaining.length - unresponsive.length, majorityOf(remaining.map(({ id }) => id))]
  if (responding >= needed) return
  throw new MembershipError(
    `removing ${removed} would stop the cluster: only ${responding} of the ${remaining.length} remaining voters are responding, and a change needs ${needed}. First start or remove the unresponsive voters: ${
      unresponsive.join(', ')
    }. To skip this check, use \`peers rm --force\``
  )
}
