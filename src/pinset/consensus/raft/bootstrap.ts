/**
 * Makes a peer a Raft voter at startup. The peer resumes from its stored log, joins an existing cluster, or creates a
 * new one.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { within } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { plural } from '../../../base/encoding/counts.ts'
import type { AddressBook } from '../../../network/transport/transport.ts'
import { RaftLog } from './core/log.ts'
import { foundingState, joiningState, majorityOf, sameVoters } from './core/messages.ts'
import { FoundersMissingError, JoinFailedError, MembershipError, moveAdvice, rejoinAdvice } from './errors.ts'
import type { LoadedLog } from './log-store.ts'
import { type PeerReport, pollVoters, queryPeer, survey, type SurveyComponents } from './survey.ts'
import type { Voter, VoterComponents } from './voter.ts'

export interface BootstrapComponents extends SurveyComponents, VoterComponents {
  readonly voter: Voter
  readonly addressBook?: Pick<AddressBook, 'remember'> | undefined
}

export class RaftBootstrap {
  readonly #components: BootstrapComponents
  /** True if there is existing data that must be backed up before joining. */
  #hasData: boolean
  /**
   * True if the stored Raft data may contain pins that were acknowledged to clients. Joining a cluster must not replace
   * such data until this peer has been removed from its current cluster.
   */
  #isProtected: boolean
  /** The readable part of a damaged log. */
  readonly #damaged: RaftLog | undefined

  /**
   * Starts Raft right away if this peer has stored Raft data, except when `--bootstrap` is given and the stored log has
   * never been used. Throws if the log is damaged and `--bootstrap` is not given.
   */
  constructor (components: BootstrapComponents, { state, damage }: LoadedLog) {
    const shouldJoin = components.options.joinThrough.length > 0
    if (damage !== undefined && !shouldJoin) throw components.voter.damagedLog(damage)
    const log = state && new RaftLog(state, components.voter.machine.applied)
    const isMember = state?.isJoining === false && log?.isUnused === false
    this.#components = components
    this.#hasData = damage !== undefined || (state?.lastIndex ?? 0) > 0
    this.#isProtected = damage !== undefined || isMember
    this.#damaged = damage === undefined ? undefined : log
    if (damage === undefined && state !== undefined && (!shouldJoin || isMember || state.isJoining)) {
      components.voter.run(state)
    }
  }

  /**
   * Joins or creates a cluster, so that this peer becomes a voter. Retries for `waitForLeaderTimeout`, and then
   * rejects. Time spent waiting for the other initial peers of a new cluster does not count.
   */
  async enter (abort: AbortOptions): Promise<void> {
    const { clock, options, voter, limitedLog } = this.#components
    if (voter.voters.length > 0 && (options.joinThrough.length === 0 || await this.#staysMember(abort))) return
    // Wait one heartbeat timeout, so that a leader that lists this peer as a voter has time to dial it.
    if (options.joinThrough.length === 0) await clock.sleep(options.heartbeatTimeout, abort)
    for (let begin = clock.now();; await clock.sleep(options.heartbeatTimeout, abort)) {
      try {
        return await (options.joinThrough.length > 0 ? this.#joinNamed(abort) : this.#joinOrFound(abort))
      } catch (error) {
        abort.signal?.throwIfAborted()
        // Ignore the error if this peer now knows a leader, because that means that it has become a cluster member
        // anyway.
        if (voter.running?.node.raft.leader !== undefined) return
        if (error instanceof FoundersMissingError) begin = clock.now()
        if (timeSince(clock, begin) > options.waitForLeaderTimeout) throw error
        limitedLog.warn('this peer is not a cluster member yet:', errorText(error))
      }
    }
  }

  /**
   * Decides whether a peer that has a Raft log but was started with `--bootstrap` stays in its current cluster. Returns
   * true unless the voters confirm that the peer was removed, because the flag may simply have been left in a systemd
   * unit. By contrast, the Go implementation clears the log on every start with this flag.
   */
  async #staysMember (abort: AbortOptions): Promise<boolean> {
    const { self, clock, options, voter, limitedLog } = this.#components
    for (const begin = clock.now();; await clock.sleep(options.heartbeatTimeout, abort)) {
      const named = await survey(this.#components, options.joinThrough, abort)
      const raft = voter.running?.node.raft
      if (raft !== undefined && raft.leader === undefined) {
        await this.#connectTo(named.flatMap(({ addresses }) => addresses), abort)
        this.#isProtected = !(await pollVoters(this.#components, raft.log, abort)).isRemoved
        if (!this.#isProtected) return false
      }
      if (raft?.leader === undefined && timeSince(clock, begin) <= options.waitForLeaderTimeout) continue
      const foreign = named.find(({ voters }) => voters.length > 0 && !voters.includes(self))
      if (foreign !== undefined) limitedLog.error(`--bootstrap is ignored: ${this.#otherCluster(foreign)}`)
      else limitedLog.info('--bootstrap is ignored: this peer is already a member of a Raft cluster')
      return true
    }
  }

  #otherCluster ({ peer }: PeerReport): string {
    return `this server and ${peer.toString()} are in different Raft clusters, and no majority of voters has confirmed that this server was removed. If the other server has lost its data, make it rejoin this cluster. To move this server to the other cluster instead, discard this server's Raft log. ${
      moveAdvice(this.#components.voter.machine.count())
    }`
  }

  async #joinNamed (abort: AbortOptions): Promise<void> {
    const failures: string[] = []
    for (const address of this.#components.options.joinThrough) {
      try {
        return await this.#join(await queryPeer(this.#components, address, abort), abort)
      } catch (error) {
        failures.push(errorText(error))
      }
    }
    throw new JoinFailedError(failures.join('; '))
  }

  async #connectTo (addresses: readonly Multiaddr[], abort: AbortOptions): Promise<void> {
    const { transport, clock, options, log } = this.#components
    // Best effort: some members may be offline.
    const onError = (error: unknown): void => log.debug('failed to connect to a cluster member:', errorText(error))
    await within(clock, options.heartbeatTimeout, abort, async (limited) => {
      await Promise.all(addresses.map(async (address) => await transport.connect(address, limited).catch(onError)))
    }).catch(onError)
  }

  /**
   * Joins a cluster or creates a new one. A new cluster is created only if no existing cluster lists this peer as a
   * voter, because the peer may merely have lost its log.
   */
  async #joinOrFound (abort: AbortOptions): Promise<void> {
    const { self, transport, storage, options, voter, log } = this.#components
    const membership = voter.running === undefined ? await storage.membership() : 'invited'
    const others = await survey(this.#components, [
      ...options.knownAddresses,
      ...options.initPeerset,
      ...transport.connectedPeers()
    ], abort)
    const expecting = others.filter(({ voters }) => voters.includes(self))
    const member = membership === 'invited'
      ? others.find(({ voters }) => voters.length > 0)
      : expecting.find(({ term }) => term > 1)
    if (member !== undefined) return await this.#join(member, abort)
    if (membership === 'invited') throw new JoinFailedError('no cluster member responded')
    if (membership === 'voter') {
      throw new MembershipError(
        `this server was a member of a Raft cluster, but its log is missing. To rejoin, ${rejoinAdvice}. If no other member is left, see "Restore raft.old.N" in docs/raft.md. To create an empty cluster, run \`state cleanup\` first`
      )
    }
    const founders = [...new Set([...options.initPeerset.map(String), self])]
    const other = others.find(({ peer, voters }) =>
      voters.length > 0 && (voters.includes(self) || founders.includes(peer.toString()))
      && !sameVoters(voters, founders)
    )
    if (other !== undefined) {
      throw new MembershipError(
        `${other.peer.toString()} has the voters ${other.voters.join(', ')}, but this server would start with ${
          founders.join(', ')
        }: consensus.raft.init_peerset must be the same on all servers. To join that cluster instead, ${rejoinAdvice}`
      )
    }
    // Do not create the cluster until a majority of its initial voters responds. With fewer, no leader can be elected,
    // and this peer cannot tell whether it has already voted in that cluster.
    const unresponsive = founders.filter((id) => id !== self && !others.some(({ peer }) => peer.toString() === id))
    if (founders.length - unresponsive.length < majorityOf(founders)) throw new FoundersMissingError(unresponsive)
    log.info(`creating a Raft cluster with the voters ${founders.join(', ')}`)
    if (founders.length === 1 && options.knownAddresses.length > 0) {
      log.warn(
        `this peer forms a single-peer cluster, because Raft does not join the peers in peer_addresses or the peerstore file. To make this peer join them, ${rejoinAdvice}`
      )
    }
    await voter.begin(foundingState(founders))
  }

  async #join (member: PeerReport, abort: AbortOptions): Promise<void> {
    const { peer, voters, addresses } = member
    const { self, transport, rpc, storage, clock, options, voter, log } = this.#components
    if (voters.length === 0) throw new MembershipError(`${peer.toString()} is not a cluster member yet`)
    if (voters.includes(self) && voter.running !== undefined) return
    const call = async (method: 'Consensus.RmPeer' | 'Cluster.PeerAdd'): Promise<unknown> =>
      await within(
        clock,
        options.networkTimeout + options.waitForLeaderTimeout,
        abort,
        async (limited) => await rpc.call(peer, method, transport.peerId, limited)
      )
    // Connect to all members, because the leader must be able to reach this peer and any of them may be the leader.
    await this.#connectTo(addresses, abort)
    if (this.#isProtected && !voters.includes(self)) {
      const poll = this.#damaged && await pollVoters(this.#components, this.#damaged, abort)
      if (poll?.isRemoved !== true) throw new MembershipError(this.#otherCluster(member))
    }
    if (voters.includes(self)) {
      log.warn(
        'this peer is still listed as a voter but has lost its Raft log: removing it from the cluster and rejoining'
      )
    }
    // Remove this peer from the cluster before discarding its log, because a voter must never lose its log. Do so even
    // if the contacted member does not list this peer, since its list may be stale.
    await call('Consensus.RmPeer')
    this.#isProtected = false
    if (this.#hasData) {
      log.warn(`moving the previous Raft log (${plural(voter.machine.count(), 'pin')}) to a backup`)
      await voter.close()
      await storage.backUp()
      await voter.open()
      this.#hasData = false
    }
    if (voter.running === undefined) await voter.begin(joiningState)
    await call('Cluster.PeerAdd')
    log.info('joined the cluster of', peer.toString())
  }
}
