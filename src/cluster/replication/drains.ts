/** Drains and removes peers. Only servers have this service, which keeps it out of the browser bundle. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { Mutex } from '../../async/mutex.ts'
import { within } from '../../async/signals.ts'
import { type AbortOptions, errorText, every, type Startable } from '../../component.ts'
import { FollowerModeError } from '../../errors.ts'
import { isSynchronized } from '../../records/progress.ts'
import type { DrainRecord } from '../../rpc/methods.ts'
import { responseTimeout } from '../../rpc/rpc.ts'
import type { Store } from '../../store/store.ts'
import type { RemoveOptions } from '../cluster.ts'
import type { PeerContext } from '../components.ts'
import type { Members } from '../members/members.ts'
import { DrainCleanup } from './drain-cleanup.ts'
import { DrainExchange } from './drain-exchange.ts'
import { DrainRecords, type DrainState } from './drain-records.ts'
import {
  afterRemoval,
  DrainRefusedError,
  type DrainRemovalComponents,
  enableRepair,
  removeSafely,
  requireOtherReplicas
} from './drain-removal.ts'
import type { BlockedPin, DrainStatus } from './drain-status.ts'
import { DrainSurvey } from './drain-survey.ts'

/** The reconciler, which moves the pins of draining peers. It may run on another server. */
export interface DrainReconciler {
  /** Returns the ID of the active reconciler, if there is one. */
  active: () => string | undefined
  /** Lists the pins of the whole cluster that cannot be repaired. */
  blocked: (options: AbortOptions) => AsyncIterable<BlockedPin>
  requestScan: () => void
}

export interface DrainsComponents extends PeerContext {
  readonly store?: Store | undefined
  readonly membership: Pick<Members, 'all' | 'left' | 'forget'>
  readonly reconciler: DrainReconciler
}

const maxListed = 100

export class Drains implements Startable {
  readonly #components: DrainsComponents & DrainRemovalComponents
  readonly #records: DrainRecords
  readonly #exchange: DrainExchange
  readonly #abort = new AbortController()
  /** Two concurrent removals could each rely on the replicas of the other peer. */
  readonly #removals = new Mutex()
  #running = Promise.resolve()

  constructor (components: DrainsComponents) {
    const { options, reconciler } = components
    this.#records = new DrainRecords({ ...components, onChange: () => reconciler.requestScan() })
    this.#exchange = new DrainExchange(components, this.#records)
    this.#components = {
      ...components,
      repairs: () => !options.followerMode && (options.replicationRepair || reconciler.active() !== undefined),
      draining: () => this.draining(),
      record: async (peer, state) => await this.#record(peer, state)
    }
  }

  async start (): Promise<void> {
    const { clock, log, options: { followerMode, monitorPingInterval } } = this.#components
    await this.#records.load()
    const cleanup = new DrainCleanup(this.#components, this.#records)
    this.#running = every(clock, monitorPingInterval, async (options) => {
      if (followerMode || this.#records.all().length === 0) return
      await this.#exchange.catchUp(options)
      await cleanup.run(options)
    }, {
      signal: this.#abort.signal,
      onError: (error) => log.warn('failed to update the drain records:', errorText(error))
    })
  }

  async stop (): Promise<void> {
    this.#abort.abort(new Error('the peer is stopping'))
    await this.#running
  }

  draining (): ReadonlySet<string> {
    return this.#records.draining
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
    const { reconciler, consensus } = this.#components
    const survey = new DrainSurvey(this.#components, peer, options)
    const draining = this.draining().has(peer.toString())
    let [allocated, unprotected, blocked] = [0, 0, 0]
    for await (const pin of survey.allocated()) {
      allocated++
      if (await survey.lacksRetention(pin)) unprotected++
    }
    const blockedPins: BlockedPin[] = []
    const pins = allocated === 0 ? survey.lastReplicas(this.draining()) : this.#blocked(peer, options)
    for await (const pin of pins) if (blocked++ < maxListed) blockedPins.push(pin)
    return {
      peer: peer.toString(),
      draining,
      // Missing parts of the pinset may name the peer.
      complete: draining && allocated + blocked === 0 && isSynchronized(consensus.progress()),
      online: await survey.isRunning(),
      reconciler: reconciler.active(),
      allocated,
      unprotected,
      unconfirmed: allocated === 0 ? blocked : undefined,
      blocked,
      blockedPins
    }
  }

  async remove (peer: PeerId, options: RemoveOptions, remove: () => Promise<void>): Promise<void> {
    await this.#removals.run(async () => await removeSafely(this.#components, peer, options, remove))
  }

  /**
   * Runs `remove` for a peer that leaves by itself, or that a Go peer removes. Neither can drain first or force the
   * removal, so it is refused only for a last replica. The check has a time limit, because a shutdown waits for it.
   */
  async leave (peer: PeerId, remove: () => Promise<void>): Promise<void> {
    await within(
      this.#components.clock,
      responseTimeout,
      { signal: this.#abort.signal },
      async (limited) => await requireOtherReplicas(this.#components, peer, limited)
    )
    await remove()
    await afterRemoval(this.#components, peer)
  }

  async *#blocked (peer: PeerId, options: AbortOptions): AsyncGenerator<BlockedPin> {
    const { reconciler, consensus: { log: { pinset } } } = this.#components
    for await (const { cid, reason } of reconciler.blocked(options)) {
      const pin = await pinset.get(CID.parse(cid), options)
      if (pin?.allocations.some((holder) => holder.equals(peer)) === true) yield { cid, reason }
    }
  }

  /** Fetches the records of the other servers, so that the next record supersedes them whatever the clocks say. */
  async #fetchRecords (options: AbortOptions): Promise<void> {
    if (await this.#exchange.withAll(options)) return
    throw new DrainRefusedError('the other servers do not trust this peer. Run the command on a trusted peer')
  }

  async #record (peer: PeerId, state: DrainState): Promise<void> {
    await this.#records.set(peer, state)
    this.#components.log.info(`${state === 'ended' ? 'stopped' : 'started'} draining peer ${peer.toString()}`)
    await this.#exchange.withAll({ signal: this.#abort.signal })
  }
}
