/**
 * Derives the states of the local pinset from what the peer knows, and applies the policy to them. The peer creates it
 * first, and passes it to every component that guards an operation.
 */
import type { PeerId } from '@libp2p/interface'
import { raceSignal, startTimer } from '../../base/async/signals.ts'
import { type AbortOptions, type Clock, monotonicTime } from '../../base/component.ts'
import type { Lag, LogProgress } from '../../model/log-progress.ts'
import { isSynchronized } from '../../model/log-progress.ts'
import type { Consensus } from '../../pinset/consensus/consensus.ts'
import type { HeldTarget } from '../../pinset/reader/held-pinset.ts'
import { type Decision, decisionOf, decisions, type PinsetState, pinsetStates, type Purpose } from './policy.ts'
import { reasonOf, refusal } from './refusals.ts'

/** What `HeadsQuery` has found out since the start, or since the peer last had no connection. @internal */
export interface Contact {
  /**
   * - `heard`: the peer knows the heads of a trusted peer. It may still lack the changes below them.
   * - `alone`: no trusted peer is connected or responds.
   *
   * The other values are states of the policy.
   */
  readonly stage: 'starting' | 'asking' | 'listWait' | 'heard' | 'alone'
  /** The connected servers that were asked for their heads, and can look up pins. */
  readonly servers: readonly PeerId[]
  /** Returns true if this peer knows other trusted servers, and is in contact with none of them. */
  readonly isCutOff: () => boolean
  /** Returns true if it is not in contact with a trusted server that may write no withdrawals. */
  readonly isOlderServerAway?: (() => boolean) | undefined
  /** Returns true if this server knows members, but no other trusted server. Its first connections then bring no news. */
  readonly isOnlyServer?: (() => boolean) | undefined
}

/** @internal */
export interface GuardOptions extends AbortOptions {
  /** The pin or name that the operation concerns. */
  readonly target?: HeldTarget | undefined
  /** Ends a wait early by returning true. */
  readonly isEnough?: (() => boolean) | undefined
}

/** @internal */
export interface PartialState {
  readonly isPartial: boolean
  /** True while the size of the cluster has yet to decide whether the tab stays partial. */
  readonly isUndecided: boolean
}

type Source = Pick<Consensus, 'progress' | 'onProgress' | 'replay'>
interface Ruling {
  readonly decision: Decision
  readonly state: PinsetState
}

/** How long the decision `soon` waits, in ms. */
const patience = 10_000
/** The interval in ms at which a wait looks for changes that no event announces, such as the end of a lag. */
const pollInterval = 250

/** @internal */
export class Freshness {
  readonly #consensus: Source
  readonly #clock: Clock
  readonly #listeners = new Set<() => void>()
  /** With Raft, this never changes, because the consensus is not ready until it has reached the leader. */
  #contact: Contact = { stage: 'heard', servers: [], isCutOff: () => false }
  #lag: Lag | undefined
  /** The number of changes that this peer will have when it has those of `lag`. */
  #lagGoal = 0
  #isMerging = false
  #hasLostChanges = false
  #partial: PartialState = { isPartial: false, isUndecided: false }
  #hasGap = (): boolean => false

  constructor (consensus: Source, clock: Clock) {
    this.#consensus = consensus
    this.#clock = clock
  }

  /** Returns true if the state applies. It serves reports and the sync itself. A guard asks for its purpose instead. */
  is (state: PinsetState): boolean {
    const { stage, isCutOff, isOlderServerAway, isOnlyServer } = this.#contact
    const replay = this.#consensus.replay?.state ?? 'idle'
    const isCatchingUp = replay === 'running' && stage === 'heard'
    switch (state) {
      case 'current':
        return pinsetStates.every((other) => other === 'current' || other === 'olderAway' || !this.is(other))
      case 'starting':
        return stage === state && isOnlyServer?.() !== true
      case 'asking':
      case 'listWait':
        return stage === state
      case 'catchingUp':
        return isCatchingUp
      case 'stalled':
      case 'heldGap':
        return replay !== 'idle' && !isCatchingUp && this.#hasGap() === (state === 'heldGap')
      case 'receiving':
      case 'gap':
        return replay === 'idle' && (this.#isMerging || !isSynchronized(this.#consensus.progress()))
          && this.#hasGap() === (state === 'gap')
      case 'behind':
        return this.#lag !== undefined
      case 'cutOff':
        return (stage === 'alone' || stage === 'heard') && isCutOff()
      case 'olderAway':
        return isOlderServerAway?.() === true
      case 'lost':
        return this.#hasLostChanges
      case 'partial':
        return this.#partial.isPartial
    }
  }

  decide (purpose: Purpose): Decision {
    return this.#rule(purpose).decision
  }

  /** Returns true if the purpose needs no wait and is not refused. A held change of a single pin does not count. */
  permits (purpose: Purpose): boolean {
    const decision = this.decide(purpose)
    return decision === 'yes' || decision === 'unheld'
  }

  /** Waits as the policy says. Returns the cause and the remedy if it refuses the purpose then. */
  async objection (purpose: Purpose, { target, isEnough, signal }: GuardOptions = {}): Promise<string | undefined> {
    let [goal, deadline] = [Infinity, Infinity]
    for (;;) {
      let ruling = this.#rule(purpose)
      if (ruling.decision === 'soon') {
        // Only the changes that are known now are awaited, so that a busy peer also catches up.
        const { synced, known } = this.#consensus.progress()
        goal = Math.min(goal, known)
        deadline = Math.min(deadline, monotonicTime(this.#clock) + patience)
        if (synced >= goal) ruling = this.#rule(purpose, 'receiving')
      } else goal = deadline = Infinity
      const { decision, state } = ruling
      const isWaiting = decision === 'wait' || (decision === 'soon' && monotonicTime(this.#clock) < deadline)
      if (isWaiting && isEnough?.() !== true) await this.#changed(signal)
      else if (decision === 'yes' || decision === 'ask') return undefined
      else if (decision !== 'unheld') return reasonOf(state)
      else return target && await this.#consensus.replay?.pinset.isHeld(target) === true ? reasonOf(state) : undefined
    }
  }

  /** Like `objection`, but rejects if the purpose is refused. */
  async require (purpose: Purpose, options: GuardOptions = {}): Promise<void> {
    const reason = await this.objection(purpose, options)
    if (reason !== undefined) throw refusal(reason)
  }

  /** The changes that another server has applied and this peer lacks. */
  get lag (): Lag | undefined {
    return this.#lag
  }

  /** True if a trusted peer has reported its heads. A write that follows them wins over the pin that it replaces. */
  get knowsHeads (): boolean {
    return this.#contact.stage === 'heard'
  }

  /** The connected servers that can look up pins. */
  get servers (): readonly PeerId[] {
    return this.#contact.servers
  }

  /** True while a wait will bring the pinset closer to the present. */
  get isSyncing (): boolean {
    return this.decide('publish') === 'wait' || (this.#partial.isUndecided && this.knowsHeads)
  }

  /** Returns the sync progress. `known` includes the changes that only other servers have applied so far. */
  progress (): LogProgress {
    const progress = this.#consensus.progress()
    const isReplaying = (this.#consensus.replay?.state ?? 'idle') !== 'idle'
    return {
      ...progress,
      // A tab that is about to learn whether it stays partial only reports that it is syncing.
      ...this.#partial.isPartial && !(this.#partial.isUndecided && this.isSyncing) && { partial: true },
      known: Math.max(progress.known, this.#lagGoal, progress.synced + Number(this.#lag !== undefined)),
      dirty: progress.dirty || isReplaying || this.#isMerging || this.isSyncing
    }
  }

  reportContact (contact: Contact): void {
    const before = this.#contact
    this.#contact = contact
    if (contact.stage !== before.stage || contact.servers.join() !== before.servers.join()) this.#notify()
  }

  reportLag (lag: Lag | undefined): void {
    this.#lag = lag
    this.#lagGoal = lag === undefined ? 0 : this.#consensus.progress().synced + lag.missing
  }

  /** Records whether the pinset database has lost changes that no other server has supplied. */
  reportLoss (hasLostChanges: boolean): void {
    this.#hasLostChanges = hasLostChanges
  }

  reportPartial (state: PartialState): void {
    this.#partial = state
    this.#notify()
  }

  /** Sets the function that tells whether a change has been missing for long enough to count as a gap. */
  watchGaps (hasGap: () => boolean): void {
    this.#hasGap = hasGap
  }

  /** Runs `merge`, which commits deferred adds. The pinset is not synchronized until it ends. */
  async whileMerging (merge: () => Promise<void>): Promise<void> {
    this.#isMerging = true
    try {
      await merge()
    } finally {
      this.#isMerging = false
      this.#notify()
    }
  }

  /** Calls the listener when the sync makes progress, or the contact changes. Returns a function that removes it. */
  onChange (listener: () => void): () => void {
    const unlisten = this.#consensus.onProgress(listener)
    this.#listeners.add(listener)
    return () => {
      unlisten()
      this.#listeners.delete(listener)
    }
  }

  /** Returns the strictest decision among the states that apply. */
  #rule (purpose: Purpose, ignored?: PinsetState): Ruling {
    let ruling: Ruling = { decision: 'yes', state: 'current' }
    for (const state of pinsetStates) {
      const decision = decisionOf(state, purpose)
      const isStricter = decisions.indexOf(decision) > decisions.indexOf(ruling.decision)
      if (isStricter && state !== ignored && this.is(state)) ruling = { decision, state }
    }
    return ruling
  }

  async #changed (signal: AbortSignal | undefined): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const [unlisten, cancel] = [this.onChange(resolve), startTimer(this.#clock, pollInterval, resolve)]
    await raceSignal(promise, signal).finally(() => {
      unlisten()
      cancel()
    })
  }

  #notify (): void {
    for (const listener of this.#listeners) listener()
  }
}
