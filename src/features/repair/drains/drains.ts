/** Drains and removes peers. Only servers have this service. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { Mutex } from '../../../base/async/mutex.ts'
import { TimeoutError, within } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { type AbortOptions, errorText, monotonicTime, type Startable } from '../../../base/component.ts'
import { FollowerModeError } from '../../../base/errors.ts'
import type { Store } from '../../../base/store/store.ts'
import { hasChangesOf } from '../../../cluster/members/known-changes.ts'
import type { Members } from '../../../cluster/members/members.ts'
import type { Reachability } from '../../../cluster/members/reachability.ts'
import { RecordExchange } from '../../../cluster/members/record-exchange.ts'
import type { RemoveOptions } from '../../../cluster/types.ts'
import type { DrainRecord } from '../../../network/rpc/methods.ts'
import { responseTimeout } from '../../../network/rpc/rpc.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'
import { DrainCleanup } from './cleanup.ts'
import { DrainEvidence } from './evidence.ts'
import { DrainRecords, type DrainState, isRemoval } from './records.ts'
import {
  afterRemoval,
  DrainRefusedError,
  type DrainRemovalComponents,
  enableRepair,
  firstTitles,
  removeSafely,
  requireOtherReplicas
} from './removal.ts'
import type { BlockedPin, DrainStatus } from './status.ts'
import { DrainSurvey, type SurveyComponents } from './survey.ts'

/** The reconciler, which moves the pins of draining peers. It may run on another server. */
export interface DrainReconciler {
  /** Returns the ID of the active reconciler, if there is one. */
  active: () => string | undefined
  /** Lists the pins of the whole cluster that cannot be repaired. */
  blocked: (options: AbortOptions) => AsyncIterable<BlockedPin>
  /** Returns true if the history of the pinset has a gap. The reconciler then removes no holders from pins. */
  hasGap: () => boolean
  /** Returns true if the reconciler has only recently become active, and does not remove holders from pins yet. */
  isPaused: () => Promise<boolean>
  requestScan: () => void
}

export interface DrainsComponents extends SurveyComponents, Pick<DrainRemovalComponents, 'lacksChanges'> {
  readonly store?: Store | undefined
  readonly membership: Pick<Members, 'all' | 'forget' | 'removedName' | 'isClockReliable'>
  readonly reachability: Pick<Reachability, 'left'>
  readonly reconciler: DrainReconciler
}

const maxListed = 100
/**
 * How long the results of copy checks are kept after a peer's removal, in ms, so that the client can still query them.
 */
const evidenceGrace = 30_000

export class Drains implements Startable {
  readonly #components: DrainsComponents & DrainRemovalComponents
  readonly #records: DrainRecords
  readonly #exchange: RecordExchange
  readonly #cleanup: DrainCleanup
  readonly #tasks: TaskGroup
  /** Two concurrent removals could each rely on the replicas of the other peer. */
  readonly #removals = new Mutex()
  /** By the ID of each peer that is to be removed: the evidence that other servers have intact copies of its pins. */
  readonly #evidence = new Map<string, DrainEvidence>()
  #removing: string | undefined

  constructor (components: DrainsComponents) {
    const { options, reconciler, consensus: { trust } } = components
    this.#records = new DrainRecords({
      ...components,
      onChange: () => {
        this.#expireEvidence()
        reconciler.requestScan()
      }
    })
    this.#exchange = new RecordExchange(components, {
      name: 'drain records',
      version: () => this.#records.version,
      isFor: (peer) => trust.isTrusted(peer) && trust.policy?.holds(peer) !== true,
      send: async (peer, abort) =>
        await this.#records.merge(await timedCall(components, peer, 'Replication.Drains', this.#records.all(), abort))
    })
    this.#cleanup = new DrainCleanup(components, this.#records)
    this.#tasks = new TaskGroup(components, 'warn')
    this.#components = {
      ...components,
      repairs: () => !options.followerMode && (options.replicationRepair || reconciler.active() !== undefined),
      draining: () => this.draining(),
      evidenceFor: (peer) => this.#evidenceFor(peer),
      record: async (peer, state) => await this.#record(peer, state)
    }
  }

  async start (): Promise<void> {
    const { options: { monitorPingInterval } } = this.#components
    await this.#records.load()
    this.#tasks.repeat('updating the drain records', monitorPingInterval, async () => await this.#update())
  }

  /** Does not wait for the next update, because files would meanwhile count as at risk without the retired peer. */
  stopped (peer: PeerId): void {
    if (!this.#records.all().some((record) => record.state === 'leaving' && record.peer.equals(peer))) return
    this.#tasks.spawn('updating the drain records', async () => await this.#update())
  }

  async #update (): Promise<void> {
    await this.#tasks.singleFlight('update', async (options) => {
      this.#expireEvidence()
      if (this.#components.options.followerMode || this.#records.all().length === 0) return
      await this.#exchange.catchUp(options)
      await this.#cleanup.run(options)
    })
  }

  async stop (): Promise<void> {
    await Promise.all([this.#tasks.stop(), ...Array.from(this.#evidence.values(), async (each) => await each.stop())])
  }

  draining (): ReadonlySet<string> {
    return this.#records.draining
  }

  /** Returns the names of the removed peers whose drain records have not expired, by peer ID. @internal */
  removedNames (): ReadonlyMap<string, string> {
    return new Map(
      this.#records.all().flatMap(({ peer }) => {
        const name = this.#components.membership.removedName(peer.toString())
        return name === undefined ? [] : [[peer.toString(), name]]
      })
    )
  }

  async exchange (records: readonly DrainRecord[]): Promise<readonly DrainRecord[]> {
    await this.#records.merge(records)
    return this.#records.all()
  }

  /** Starts to drain a peer. When this resolves, the trusted servers that are reachable know of the drain. */
  async drain (peer: PeerId, options: AbortOptions = {}): Promise<void> {
    const { membership, repairs, consensus: { peerset }, options: { followerMode } } = this.#components
    if (followerMode) throw new FollowerModeError()
    if (!repairs()) {
      throw new DrainRefusedError(`draining requires repair, which is off. To turn it on, ${enableRepair}`)
    }
    const isMember = membership.all().some(({ id }) => id.equals(peer)) || peerset.has?.(peer) === true
    if (!isMember && await new DrainSurvey(this.#components, peer, options).anyAllocated() === undefined) {
      throw new DrainRefusedError(`${peer.toString()} is not a member of the cluster. "peers ls" lists the members`)
    }
    await this.#fetchRecords(options)
    const isStarted = this.#records.all().some((record) => record.state === 'draining' && record.peer.equals(peer))
    if (!isStarted) await this.#record(peer, 'draining')
  }

  /** Cancels the drain of a peer, if there is one. Pins that have moved stay with their new holders. */
  async cancel (peer: PeerId, options: AbortOptions = {}): Promise<void> {
    if (this.#components.options.followerMode) throw new FollowerModeError()
    await this.#fetchRecords(options)
    if (this.draining().has(peer.toString())) await this.#record(peer, 'ended')
  }

  async status (peer: PeerId, options: AbortOptions = {}): Promise<DrainStatus> {
    const { reconciler } = this.#components
    const survey = new DrainSurvey(this.#components, peer, options)
    const draining = this.draining().has(peer.toString())
    const isBehind = draining && await survey.isRunning() && !await hasChangesOf(this.#components, peer, options)
    let [allocated, unprotected, blocked] = [0, 0, 0]
    const blockedPins: BlockedPin[] = []
    const block = (pin: BlockedPin): void => {
      if (blocked++ < maxListed) blockedPins.push(pin)
    }
    const evidence = draining ? this.#evidenceFor(peer) : this.#evidence.get(peer.toString())
    const hasGap = draining && reconciler.hasGap()
    for await (const pin of survey.allocated()) {
      allocated++
      evidence?.allocated.add(pin.cid)
      if (await survey.lacksRetention(pin)) unprotected++
      const reason = hasGap ? 'the history of the pinset has a gap' : draining ? survey.awaitedAudit(pin) : undefined
      if (reason !== undefined) block({ cid: pin.cid, code: hasGap ? 'history_gap' : 'awaiting_audit', reason })
    }
    let unhashed = 0
    if (allocated > 0 && blocked === 0) { for await (const pin of this.#blocked(peer, options)) block(pin) }
    if (allocated === 0 && evidence?.progress === undefined) {
      for await (const pin of survey.lastReplicas(this.draining(), draining ? evidence : undefined)) {
        if (pin.code === 'not_hashed') unhashed++
        else block(pin)
      }
      if (unhashed > 0) this.#collect(peer)
      else if (evidence !== undefined) await survey.noteUnchecked(evidence.allocated)
    } else if (evidence?.progress !== undefined) {
      unhashed = Math.max(1, evidence.progress.pins - evidence.progress.checked)
    }
    return {
      verification: evidence?.progress,
      statusOnly: draining && allocated === 0 ? survey.statusOnly : evidence?.statusOnly ?? 0,
      hasGap,
      ...draining && allocated > 0 && await reconciler.isPaused() && { removalsPaused: true },
      ...this.#records.all().some((record) => record.peer.equals(peer) && isRemoval(record)) && { removed: true },
      peer: peer.toString(),
      draining,
      // Missing parts of the pinset may name the peer.
      complete: draining && allocated + blocked + unhashed === 0 && !isBehind
        && this.#components.freshness.permits('report'),
      online: await survey.isRunning(),
      reconciler: reconciler.active(),
      allocated,
      unprotected,
      unconfirmed: allocated === 0 ? blocked + unhashed : undefined,
      blocked,
      blockedPins
    }
  }

  async remove (peer: PeerId, options: RemoveOptions, remove: () => Promise<void>): Promise<void> {
    await this.#whileRemoving(peer, async () => await removeSafely(this.#components, peer, options, remove))
  }

  /**
   * Returns the CIDs of a few pins whose last replica may be on `peer`, as text for a message. The peer may be offline.
   * Relies on the statuses that other holders report, because revoking a peer cannot wait until all copies are hashed.
   */
  async lastReplicasOn (peer: PeerId, options: AbortOptions): Promise<string> {
    return await firstTitles(this.#components, new DrainSurvey(this.#components, peer, options).lastReplicas())
  }

  /** Records that a revoked peer was removed, which starts the replacement of its replicas. */
  async recordRemoval (peer: PeerId): Promise<void> {
    await this.#record(peer, 'removed')
  }

  /**
   * Runs `remove` when this peer leaves the cluster on its own initiative. It can neither drain first nor force the
   * removal, so the removal is refused only if it holds the last replica of a pin. Because a shutdown waits for that
   * check, the check has a time limit and trusts the pin statuses that the other holders report.
   */
  async leave (remove: () => Promise<void>): Promise<void> {
    await this.#removeInTime(this.#components.self, remove, true)
  }

  /**
   * Runs `remove` when a Go peer has requested the removal of `peer`. Unlike `leave`, it requires that other servers
   * have checked the blocks of their copies.
   */
  async removeForGo (peer: PeerId, remove: () => Promise<void>): Promise<void> {
    await this.#whileRemoving(peer, async () => await this.#removeInTime(peer, remove, false))
  }

  async #removeInTime (peer: PeerId, remove: () => Promise<void>, byStatus: boolean): Promise<void> {
    await within(
      this.#components.clock,
      responseTimeout,
      this.#tasks,
      async (limited) => await requireOtherReplicas(this.#components, peer, limited, byStatus)
    ).catch((error: unknown) => {
      if (byStatus || !(error instanceof TimeoutError)) throw error
      throw new DrainRefusedError(
        'the other servers are still checking their copies. Run "peers rm" on a machine that runs pinswarm'
      )
    })
    await remove()
    await afterRemoval(this.#components, peer)
  }

  async #whileRemoving (peer: PeerId, work: () => Promise<void>): Promise<void> {
    await this.#removals.run(async () => {
      this.#removing = peer.toString()
      await work().finally(() => {
        this.#expireEvidence()
        this.#removing = undefined
      })
    })
  }

  #evidenceFor (peer: PeerId): DrainEvidence {
    const evidence = this.#evidence.get(peer.toString()) ?? new DrainEvidence(this.#components, peer)
    this.#evidence.set(peer.toString(), evidence)
    return evidence
  }

  /** Discards the evidence for peers that are neither draining nor being removed. */
  #expireEvidence (): void {
    const now = monotonicTime(this.#components.clock)
    for (const [id, evidence] of this.#evidence) {
      if (id === this.#removing) evidence.usedAt = now
      else if (!this.draining().has(id) && now - evidence.usedAt >= evidenceGrace && this.#evidence.delete(id)) {
        void evidence.stop()
      }
    }
  }

  /** Collects the evidence for a draining peer in the background. */
  #collect (peer: PeerId): void {
    this.#evidence.get(peer.toString())?.collect(this.draining()).catch((error: unknown) => {
      this.#components.log.debug('failed to check the copies of a draining peer:', errorText(error))
    })
  }

  async *#blocked (peer: PeerId, options: AbortOptions): AsyncGenerator<BlockedPin> {
    const { reconciler, consensus: { log: { pinset } } } = this.#components
    for await (const blocked of reconciler.blocked(options)) {
      const pin = await pinset.get(CID.parse(blocked.cid), options)
      if (pin?.allocations.some((holder) => holder.equals(peer)) === true) yield blocked
    }
  }

  /** Fetches the records of the other servers, so that the next record supersedes them whatever the clocks say. */
  async #fetchRecords (options: AbortOptions): Promise<void> {
    if (await this.#exchange.withAll(options)) return
    throw new DrainRefusedError('the other servers do not trust this machine. Run the command on a trusted machine')
  }

  async #record (peer: PeerId, state: DrainState): Promise<void> {
    this.#components.consensus.trust.policy?.requireMember()
    await this.#records.set(peer, state)
    const verb = state === 'gone' ? 'removed' : state === 'ended' ? 'stopped draining' : 'started draining'
    this.#components.log.info(`${verb} peer ${peer.toString()}`)
    await this.#exchange.withAll(this.#tasks)
  }
}
