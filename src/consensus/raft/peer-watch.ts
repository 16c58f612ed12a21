/** Keeps the way to the other voters open, and notices when this peer has been removed. */
import { peerIdOfText } from '../../address-text.ts'
import type { AbortOptions } from '../../component.ts'
import { majorityOf } from './core/messages.ts'
import type { EntranceParts } from './entrance.ts'
import { exportFirst, joinAnew, LostLogError, MembershipError, recoveryGuide, RemovedError } from './errors.ts'
import { pollVoters, survey } from './survey.ts'

/** Resolves with the reason once this peer is no member any more. */
export async function watchPeers (parts: EntranceParts, abort: AbortOptions): Promise<Error> {
  const { self, voter, transport, clock, options, told } = parts
  for (let leaderless = 0;;) {
    await clock.sleep(options.peerWatchInterval, abort)
    const home = await formerCluster(parts, abort)
    if (home !== undefined) return new LostLogError(home)
    const raft = voter.running?.node.raft
    const others = voter.voters.filter((each) => each !== self).map(peerIdOfText)
    // Followers do not speak to each other until they need a vote, and then the way may be hard to find.
    for (const peer of others) transport.connect(peer, abort).catch(() => {})
    leaderless = raft === undefined || raft.leader !== undefined ? 0 : leaderless + options.peerWatchInterval
    const isListed = voter.voters.includes(self)
    if (raft === undefined || raft.isJoining || (isListed && leaderless < options.waitForLeaderTimeout)) continue
    if (!isListed && leaderless > 0 && raft.log.configuration.index <= raft.log.commit) return new RemovedError()
    // A Go leader does not tell a removed peer that the removal is committed, and nobody tells one that was down.
    const { isRemoved, missing } = await pollVoters(parts, raft.log, abort)
    if (isRemoved && !isListed) return new RemovedError()
    const advice = exportFirst(voter.machine.count())
    if (isRemoved) {
      return new MembershipError(
        `the other voters do not count this peer: it was removed while it was away, or they began without it. ${advice}. To rejoin, ${joinAnew}`
      )
    }
    if (!isListed) continue
    told.error(
      `there is no leader. It takes ${
        majorityOf(voter.voters)
      } of the ${voter.voters.length} voters, and these do not take part: ${
        missing.join(', ') || 'none'
      }. Check that they run, can be reached, and have the same secret. If they or their data are lost permanently, ${recoveryGuide}. ${advice}`
    )
  }
}

/** If this peer has founded an empty cluster but is a voter in another one, halts it and returns a member of that one. */
async function formerCluster (parts: EntranceParts, abort: AbortOptions): Promise<string | undefined> {
  const { self, voter, transport } = parts
  const isUnused = (): boolean => voter.running?.node.raft.log.isUnused === true && voter.voters.includes(self)
  if (!isUnused()) return undefined
  const others = await survey(parts, transport.connectedPeers(), abort)
  const member = others.find(({ term, voters }) => term > 1 && voters.includes(self))
  if (member === undefined || !isUnused()) return undefined
  await voter.halt()
  return member.peer.toString()
}
