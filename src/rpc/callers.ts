/** Limits what each caller may have running at once. Further calls wait, and beyond another limit they are refused. */
import type { PeerId } from '@libp2p/interface'
import { Semaphore } from '../async/semaphore.ts'
import { alarm } from '../async/signals.ts'
import type { Clock } from '../component.ts'
import { HeldBytes } from '../encoding/receive-budget.ts'
import type { RpcMethodName } from './methods.ts'

/** Limits on what one caller, and all of them, can make this peer do and hold. */
export interface CallerLimits {
  /** Calls of one caller that run; further ones wait unread. @default 256 */
  readonly running: number
  /** Calls of one caller that wait. Beyond that they are reset. @default 1024 */
  readonly waiting: number
  /**
   * Listings, recoveries of everything and garbage collections that run for one caller. Further ones wait.
   * @default 16
   */
  readonly heavy: number
  /** Bytes of arguments of one caller that are not complete. @default 33_554_432 */
  readonly bytes: number
  /** The same of all callers. @default 134_217_728 */
  readonly allBytes: number
}

export const defaultCallerLimits: CallerLimits = {
  running: 256,
  waiting: 1024,
  heavy: 16,
  bytes: 33_554_432,
  allBytes: 134_217_728
}

const heavyMethods: ReadonlySet<RpcMethodName> = new Set<RpcMethodName>([
  'PinTracker.StatusAll',
  'PinTracker.StatusMany',
  'Cluster.RecoverAllLocal',
  'Cluster.RepoGCLocal',
  'Cluster.Peers',
  'Cluster.PeerAdd',
  'Cluster.PeerRemove'
])

/** Ms after which a call that waits for its caller lets the next one run. */
const patience = 10_000

/** A permit of a semaphore. Others may use it while its owner waits for the caller. */
export class Place {
  readonly #semaphore: Semaphore
  readonly #clock: Clock
  readonly #signal: AbortSignal
  #isTaken = false

  constructor (semaphore: Semaphore, clock: Clock, signal: AbortSignal) {
    this.#semaphore = semaphore
    this.#clock = clock
    this.#signal = signal
  }

  /** False when the caller left before. */
  async take (): Promise<boolean> {
    this.#isTaken = await this.#semaphore.acquire(this.#signal)
    return this.#isTaken
  }

  leave (): void {
    if (!this.#isTaken) return
    this.#isTaken = false
    this.#semaphore.release()
  }

  /** Runs what waits for the caller, one at a time. */
  async lend<T> (wait: () => Promise<T>): Promise<T> {
    const stop = alarm(this.#clock, patience, () => {
      this.leave()
    })
    try {
      return await wait()
    } finally {
      stop()
      if (!this.#isTaken) await this.take()
    }
  }
}

/**
 * The permits that others may use while a call waits for arguments (`receiving`), or for the caller to read replies
 * (`sending`).
 */
export interface Lent {
  readonly receiving?: Place
  readonly sending?: Place
}

/** One caller. */
export class Caller {
  readonly calls: Semaphore
  readonly heavy: Semaphore

  constructor (limits: CallerLimits) {
    this.calls = new Semaphore(limits.running)
    this.heavy = new Semaphore(limits.heavy)
  }
}

export class Callers {
  readonly #limits: CallerLimits
  readonly #clock: Clock
  readonly #callers = new Map<string, Caller>()
  readonly #held: HeldBytes

  constructor (clock: Clock, limits: Partial<CallerLimits> = {}) {
    this.#clock = clock
    this.#limits = { ...defaultCallerLimits, ...limits }
    this.#held = new HeldBytes({ perPeer: this.#limits.bytes, all: this.#limits.allBytes })
  }

  /** Callers of which something runs or waits. */
  get size (): number {
    return this.#callers.size
  }

  /** Runs a call in its turn; false when too many wait already. */
  async run (
    peer: PeerId,
    signal: AbortSignal,
    work: (caller: Caller, place: Place) => Promise<void>
  ): Promise<boolean> {
    const name = peer.toString()
    const caller = this.#callers.get(name) ?? new Caller(this.#limits)
    if (caller.calls.waiting >= this.#limits.waiting) return false
    this.#callers.set(name, caller)
    const place = new Place(caller.calls, this.#clock, signal)
    try {
      if (await place.take()) await work(caller, place)
    } finally {
      place.leave()
      if (caller.calls.isIdle && this.#callers.get(name) === caller) this.#callers.delete(name)
    }
    return true
  }

  /**
   * Runs a method. Costly ones also need a permit of `heavy`, and lend only that one while they wait. If they lent
   * both, two calls could each hold one permit and wait for the other's.
   */
  async runMethod (
    caller: Caller,
    place: Place,
    method: RpcMethodName,
    signal: AbortSignal,
    work: (lent: Lent) => Promise<void>
  ): Promise<void> {
    if (!heavyMethods.has(method)) {
      await work({ receiving: place })
      return
    }
    const heavy = new Place(caller.heavy, this.#clock, signal)
    if (!await heavy.take()) return
    try {
      await work({ sending: heavy })
    } finally {
      heavy.leave()
    }
  }

  /**
   * Counts bytes of arguments that are not complete; a negative number gives them back. Throws DecodeError when there
   * are too many.
   */
  hold (peer: PeerId, bytes: number): void {
    this.#held.hold(peer, bytes)
  }
}
