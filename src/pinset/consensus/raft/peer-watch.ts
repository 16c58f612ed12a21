/** Maintains connections to the other voters, and detects the removal of this peer. */
import { within } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import { peerOf } from '../../../network/transport/addresses.ts'
import type { BootstrapComponents } from './bootstrap.ts'
import { majorityOf } from './core/messages.ts'
import { exportFirst, LostLogError, MembershipError, recoveryGuide, rejoinAdvice, RemovedError } from './errors.ts'
import { pollVoters, survey } from './survey.ts'

/**
 * Connects to all voters, and asks the leader for their addresses if needed. Followers need these connections only for
 * an election. They connect in advance, because by then the leader is gone and cannot supply the addresses. Never
 * rejects.
 */
export async function connectToVoters (components: BootstrapComponents, abort: AbortOptions): Promise<void> {
  const { self, voter, transport, addressBook, rpc, clock, options, log } = components
  const connected = transport.connectedPeers().map(String)
  const missing = voter.voters.filter((each) => each !== self && !connected.includes(each))
  if (missing.length === 0) return
  const leader = voter.running?.node.raft.leader
  const sources = voter.voters.filter((each) => connected.includes(each) && (leader ?? each) === each)
  // Ask for the addresses of the unconnected voters. If that times out, they are dialed at the addresses that are
  // already known.
  await within(clock, options.networkTimeout, abort, async (limited) => {
    await Promise.allSettled(sources.map(async (source) => {
      const { clusterPeersAddresses } = await rpc.call(peerIdOfText(source), 'Cluster.ID', {}, limited)
      await addressBook?.remember(clusterPeersAddresses.filter((each) => missing.includes(String(peerOf(each)))))
    }))
  }).catch((error: unknown) => log.debug('failed to get the addresses of the voters:', errorText(error)))
  // Wait only briefly for the dials, so that an offline voter does not delay startup. Slower dials continue in the
  // background.
  const dials = Promise.allSettled(missing.map(async (each) => await transport.connect(peerIdOfText(each), abort)))
  await within(clock, options.heartbeatTimeout, abort, async () => await dials).catch(() => {})
}

/** Resolves with the reason once this peer is no longer a member. */
export async function watchPeers (components: BootstrapComponents, abort: AbortOptions): Promise<Error> {
  const { self, voter, clock, options, limitedLog } = components
  const tasks = new TaskGroup()
  for (let leaderless = 0;;) {
    await clock.sleep(options.peerWatchInterval, abort)
    void tasks.singleFlight('connect', async () => await connectToVoters(components, abort))
    const formerMember = await formerCluster(components, abort)
    if (formerMember !== undefined) return new LostLogError(formerMember)
    const raft = voter.running?.node.raft
    leaderless = raft === undefined || raft.leader !== undefined ? 0 : leaderless + options.peerWatchInterval
    const isListed = voter.voters.includes(self)
    if (raft === undefined || raft.isJoining || (isListed && leaderless < options.waitForLeaderTimeout)) continue
    if (!isListed && leaderless > 0 && raft.log.configuration.index <= raft.log.commit) return new RemovedError()
    // Ask the voters whether this peer was removed, because it may not have been told. A Go leader does not tell a peer
    // that its removal is committed, and a peer that was offline is never told.
    const { isRemoved, missing } = await pollVoters(components, raft.log, abort)
    if (isRemoved && !isListed) return new RemovedError()
    const advice = exportFirst(voter.machine.count())
    if (isRemoved) {
      return new MembershipError(
        `this server is not a member of the Raft cluster, according to the other voters. It was removed while offline, or was never added. ${advice}. To rejoin, ${rejoinAdvice}`
      )
    }
    if (!isListed) continue
    const hasMajority = voter.voters.length - missing.length >= majorityOf(voter.voters)
    const remedy = hasMajority
      ? 'A majority responds, so wait for the election'
      : `If they or their data are lost permanently, ${recoveryGuide}. ${advice}`
    limitedLog.error(
      `there is no leader. An election needs ${
        majorityOf(voter.voters)
      } of the ${voter.voters.length} voters, and these are unavailable: ${
        missing.join(', ') || 'none'
      }. Check that they are running, reachable and use the same secret. ${remedy}`
    )
  }
}

/**
 * Checks whether this peer has created a new, empty cluster although another cluster still lists it as a voter. If so,
 * halts this peer and returns a member of the other cluster.
 */
async function formerCluster (components: BootstrapComponents, abort: AbortOptions): Promise<string | undefined> {
  const { self, voter, transport } = components
  const isUnused = (): boolean => voter.running?.node.raft.log.isUnused === true && voter.voters.includes(self)
  if (!isUnused()) return undefined
  const others = await survey(components, transport.connectedPeers(), abort)
  const member = others.find(({ term, voters }) => term > 1 && voters.includes(self))
  if (member === undefined || !isUnused()) return undefined
  await voter.halt()
  return member.peer.toString()
}
