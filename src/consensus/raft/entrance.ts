/** How a peer that starts becomes a voter: it goes on with its log, joins a cluster, or founds one. */
import type { AbortOptions } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import { within } from '../../signals.ts'
import { peerOf } from '../../transport/addresses.ts'
import { RaftLog } from './core/log.ts'
import type { DurableState } from './core/messages.ts'
import { foundingState, joiningState, majorityOf, sameVoters } from './core/messages.ts'
import { FoundersMissingError, joinAnew, MembershipError } from './errors.ts'
import type { LoadedLog } from './log-store.ts'
import { type Acquaintance, ask, survey, type SurveyParts } from './survey.ts'
import { damagedLog, type Voter, type VoterParts } from './voter.ts'

export interface EntranceParts extends SurveyParts, VoterParts {
  readonly voter: Voter
}

export class Entrance {
  readonly #parts: EntranceParts
  /** There is data that a join has to set aside. */
  #hasData: boolean

  /** Runs the stored state at once, unless the peer is to join another cluster. Throws where it is damaged. */
  constructor (parts: EntranceParts, { state, damage }: LoadedLog) {
    this.#parts = parts
    this.#hasData = damage !== undefined || (state?.lastIndex ?? 0) > 0
    if (damage !== undefined && parts.options.joinThrough.length === 0) throw damagedLog(damage)
    if (damage === undefined && state !== undefined && this.#isWanted(state)) parts.voter.run(state)
  }

  /** Tries for as long as a leader may take, and then rejects. For other founders it waits without end. */
  async enter (abort: AbortOptions): Promise<void> {
    const { clock, options, voter, told } = this.#parts
    if (options.joinThrough.length === 0 && voter.voters.length > 0) return
    // A leader that misses this peer dials it within that time.
    if (options.joinThrough.length === 0) await clock.sleep(options.heartbeatTimeout, abort)
    for (let begin = clock.now();; await clock.sleep(options.heartbeatTimeout, abort)) {
      try {
        return await (options.joinThrough.length > 0 ? this.#joinNamed(abort) : this.#findPlace(abort))
      } catch (error) {
        abort.signal?.throwIfAborted()
        // A member does not depend on the peer that it once joined through.
        if (voter.voters.length > 0) return
        if (error instanceof FoundersMissingError) begin = clock.now()
        if (timeSince(clock, begin) > options.waitForLeaderTimeout) throw error
        told.warn('this peer is no member yet:', errorText(error))
      }
    }
  }

  /** `--bootstrap` often stays in a unit file. Go then empties its log at each start. */
  #isWanted (state: DurableState): boolean {
    const { joinThrough } = this.#parts.options
    if (joinThrough.length === 0 || state.isJoining) return true
    const { voters } = new RaftLog(state, 0).configuration
    return joinThrough.some((address) => voters.includes(String(peerOf(address))))
  }

  async #joinNamed (abort: AbortOptions): Promise<void> {
    const failures: string[] = []
    for (const address of this.#parts.options.joinThrough) {
      try {
        return await this.#join(await ask(this.#parts, address, abort), abort)
      } catch (error) {
        failures.push(errorText(error))
      }
    }
    throw new MembershipError(`could not join: ${failures.join('; ')}`)
  }

  /** A peer without a log may have lost it. It founds a cluster only where nobody counts on it. */
  async #findPlace (abort: AbortOptions): Promise<void> {
    const { self, transport, storage, options, voter, log } = this.#parts
    const standing = voter.running === undefined ? await storage.standing() : 'invited'
    const others = await survey(this.#parts, [
      ...options.knownAddresses,
      ...options.initPeerset,
      ...transport.connectedPeers()
    ], abort)
    const expecting = others.filter(({ voters }) => voters.includes(self))
    const member = standing === 'invited'
      ? others.find(({ voters }) => voters.length > 0)
      : expecting.find(({ term }) => term > 1)
    if (member !== undefined) return await this.#join(member, abort)
    if (standing === 'invited') throw new MembershipError('could not join: no member of the cluster answers')
    if (standing === 'voter') {
      throw new MembershipError(
        `this peer was a member of a Raft cluster, and has no log now. To have it join again, ${joinAnew}. To found a new cluster, run \`state cleanup\` first`
      )
    }
    const founders = [...new Set([...options.initPeerset.map(String), self])]
    const other = others.find(({ peer, voters }) =>
      voters.length > 0 && (voters.includes(self) || founders.includes(peer.toString()))
      && !sameVoters(voters, founders)
    )
    if (other !== undefined) {
      throw new MembershipError(
        `${other.peer.toString()} has the voters ${other.voters.join(', ')}, and this peer would begin with ${
          founders.join(', ')
        }: consensus.raft.init_peerset must name the same peers everywhere. If this peer is to join there, ${joinAnew}`
      )
    }
    // They could elect nobody yet, and this peer does not know whether it has voted with them before.
    const silent = founders.filter((id) => id !== self && !others.some(({ peer }) => peer.toString() === id))
    if (founders.length - silent.length < majorityOf(founders)) throw new FoundersMissingError(silent)
    log.info(`founding a Raft cluster with the voters ${founders.join(', ')}`)
    await voter.begin(foundingState(founders))
  }

  async #join ({ peer, voters, addresses }: Acquaintance, abort: AbortOptions): Promise<void> {
    const { self, transport, rpc, storage, clock, options, voter, log } = this.#parts
    if (voters.length === 0) throw new MembershipError(`${peer.toString()} is in no cluster yet`)
    if (voters.includes(self) && voter.running !== undefined) return
    const call = async (method: 'Consensus.RmPeer' | 'Cluster.PeerAdd'): Promise<unknown> =>
      await within(
        clock,
        options.networkTimeout + options.waitForLeaderTimeout,
        abort,
        async (limited) => await rpc.call(peer, method, transport.peerId, limited)
      )
    // The leader has to reach this peer, and may be another one.
    await within(clock, options.heartbeatTimeout, abort, async (limited) => {
      await Promise.allSettled(addresses.map(async (address) => await transport.connect(address, limited)))
    }).catch(() => {})
    if (voters.includes(self)) {
      log.warn('the cluster counts on a log that this peer lacks: it is removed, and joins anew')
    }
    // Also where the member does not list this peer, since its list may be old. A voter must never forget its log.
    await call('Consensus.RmPeer')
    if (this.#hasData) {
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
