/** Knows whether the local pinset is current. The peer creates it first, and passes it to every component that asks. */
import type { PeerId } from '@libp2p/interface'
import { raceSignal } from '../base/async/signals.ts'
import type { AbortOptions } from '../base/component.ts'
import type { Lag, LogProgress } from '../model/log-progress.ts'
import { isSynchronized } from '../model/log-progress.ts'
import type { Consensus } from '../pinset/consensus/consensus.ts'

/**
 * Whether this peer has learned the cluster's present heads since its start, or since it last had no connection.
 * - `dialing`: the peer has just started, and its first connections may still succeed.
 * - `asking`: it is connected to a trusted peer, and waits for the heads.
 * - `heard`: it knows the heads. It may still lack the changes below them.
 * - `alone`: no trusted peer is connected or responds.
 * @internal
 */
export type Contact = 'dialing' | 'asking' | 'heard' | 'alone'

type Source = Pick<Consensus, 'progress' | 'onProgress' | 'replay'>

/** @internal */
export class Freshness {
  readonly #consensus: Source
  readonly #listeners = new Set<() => void>()
  #contact: Contact = 'heard'
  #servers: readonly PeerId[] = []
  #lag: Lag | undefined
  /** The number of changes that this peer will have when it has those of `lag`. */
  #lagGoal = 0
  #isMerging = false
  /** True while the pinset database has lost changes that no other server has supplied, as reported by `PinsetLoss`. */
  hasLostChanges = false

  constructor (consensus: Source) {
    this.#consensus = consensus
  }

  /** The changes that another server has applied and this peer lacks, as reported by `LagWatch`. */
  get lag (): Lag | undefined {
    return this.#lag
  }

  set lag (lag: Lag | undefined) {
    this.#lag = lag
    this.#lagGoal = lag === undefined ? 0 : this.#consensus.progress().synced + lag.missing
  }

  /** With Raft, this is always `heard`, because the consensus is not ready until it has reached the leader. */
  get contact (): Contact {
    return this.#contact
  }

  /** The connected servers that were asked for their heads, and can look up pins. */
  get servers (): readonly PeerId[] {
    return this.#servers
  }

  /** True while a wait will bring the pinset closer to the present. */
  get isSyncing (): boolean {
    return this.#contact === 'heard' ? this.#consensus.replay?.state === 'running' : this.#contact !== 'alone'
  }

  /** True while a replay of history has not ended, even if it makes no progress. Readers see the state before it. */
  get isReplaying (): boolean {
    return (this.#consensus.replay?.state ?? 'idle') !== 'idle'
  }

  /** True if every change that is known to exist has been applied, and no peer is being asked for more. */
  get isSynchronized (): boolean {
    return isSynchronized(this.progress())
  }

  /** True if this peer knows that it lacks changes, which may have added a pin or extended its life. */
  get isOutdated (): boolean {
    return this.isSyncing || this.isReplaying || this.lag !== undefined || this.hasLostChanges
  }

  /** Returns the sync progress. `known` includes the changes that only other servers have applied so far. */
  progress (): LogProgress {
    const progress = this.#consensus.progress()
    return {
      ...progress,
      known: Math.max(progress.known, this.#lagGoal, progress.synced + Number(this.lag !== undefined)),
      dirty: progress.dirty || this.isSyncing || this.isReplaying || this.#isMerging
    }
  }

  /** Records the result of `HeadsQuery`. */
  report (contact: Contact, servers: readonly PeerId[]): void {
    if (contact === this.#contact && servers.join() === this.#servers.join()) return
    this.#contact = contact
    this.#servers = servers
    for (const listener of this.#listeners) listener()
  }

  /** Runs `merge`, which commits the offline adds of a tab. The pinset is not synchronized until it ends. */
  async whileMerging (merge: () => Promise<void>): Promise<void> {
    this.#isMerging = true
    try {
      await merge()
    } finally {
      this.#isMerging = false
      for (const listener of this.#listeners) listener()
    }
  }

  /** Calls the listener whenever a property may have changed. Returns a function that removes the listener. */
  onChange (listener: () => void): () => void {
    const unlisten = this.#consensus.onProgress(listener)
    this.#listeners.add(listener)
    return () => {
      unlisten()
      this.#listeners.delete(listener)
    }
  }

  /** Waits until `isSyncing` is false, or until `isEnough` returns true. */
  async caughtUp ({ signal }: AbortOptions = {}, isEnough = (): boolean => false): Promise<void> {
    if (!this.isSyncing || isEnough()) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const unlisten = this.onChange(() => (!this.isSyncing || isEnough()) && resolve())
    await raceSignal(promise, signal).finally(unlisten)
  }
}
