/**
 * Elects the leader tab, which runs the peer, by using a Web Lock. When the leader goes away, the browser grants the
 * lock to another tab. A tab may also steal the lock from an unresponsive leader, because phones freeze hidden pages.
 * The leader also holds the lock of pinswarm 0.1.0 (the legacy lock) in shared mode, which blocks 0.1.0 pages but not
 * newer tabs. Those pages must be blocked because they write without checking that they are still the leader.
 */
import { LeadershipLostError } from '../store/database.ts'
import type { HeldLock, Locks } from './locks.ts'
import { hold } from './locks.ts'

/** The names of the Web Locks used in the election. */
export interface ElectionLocks {
  /** The leader lock. Its holder runs the peer. */
  readonly turn: string
  /** The legacy lock used by version 0.1.0. */
  readonly older: string
}

/** A term of leadership: the right to run the peer. */
export interface Turn extends HeldLock {
  /** True if the previous leader may not yet know that it has lost the lock. */
  readonly isContested: boolean
  /** Throws if this tab has lost leadership, even if the loss happened while the tab was frozen. */
  readonly confirm: () => Promise<void>
}

export class Election {
  readonly #names: ElectionLocks
  readonly #locks: Locks
  #queue = new AbortController()
  #pending: Promise<unknown> = Promise.resolve()

  constructor (names: ElectionLocks, locks: Locks = navigator.locks) {
    this.#names = names
    this.#locks = locks
  }

  /** Tries to become the leader without waiting. Returns undefined if another tab is the leader. */
  async now (): Promise<Turn | undefined> {
    return await this.#enter(await hold(this.#names.turn, { ifAvailable: true }, this.#locks), { ifAvailable: true })
  }

  /** Resolves when this tab becomes the leader. */
  next (signal: AbortSignal): Promise<Turn> {
    const turn = this.#wait(signal)
    this.#pending = turn
    return turn
  }

  /** Steals the leader lock, which resolves the pending `next` call. Resolves once this tab is the leader. */
  async takeOver (): Promise<void> {
    this.#queue.abort(new Error('the tab that runs the peer is not responding'))
    await this.#pending
  }

  /** Returns true if a version 0.1.0 page runs the peer. */
  async isHeldByOlderPage (): Promise<boolean> {
    return this.#isOlderIn((await this.#locks.query()).held)
  }

  /** Returns true if a version 0.1.0 page runs the peer or is queued to run it. */
  async isOlderPageThere (): Promise<boolean> {
    const { held, pending } = await this.#locks.query()
    return this.#isOlderIn(held) || this.#isOlderIn(pending)
  }

  #isOlderIn (locks: readonly LockInfo[] = []): boolean {
    return locks.some(({ name, mode }) => name === this.#names.older && mode === 'exclusive')
  }

  async #wait (signal: AbortSignal): Promise<Turn> {
    const queue = this.#queue = new AbortController()
    const held = await hold(this.#names.turn, { signal: AbortSignal.any([signal, queue.signal]) }, this.#locks).catch(
      async (error: unknown) => {
        if (signal.aborted || !queue.signal.aborted) throw error
        return await hold(this.#names.turn, { steal: true }, this.#locks)
      }
    )
    const turn = await this.#enter(held, { signal })
    if (turn === undefined) throw new Error('the browser did not grant the lock that is needed to run the peer')
    return turn
  }

  async #enter (turn: HeldLock | undefined, options: LockOptions): Promise<Turn | undefined> {
    if (turn === undefined) return undefined
    const shared = await hold(this.#names.older, { ...options, mode: 'shared' }, this.#locks).catch(
      async (error: unknown) => {
        await turn.release()
        throw error
      }
    )
    if (shared === undefined) {
      await turn.release()
      return undefined
    }
    // Checks whether the previous leader's peer is still running. That tab holds the legacy lock in shared mode until
    // its peer has stopped.
    const { held = [] } = await this.#locks.query()
    let isLost = false
    void turn.lost.then(() => {
      isLost = true
    })
    return {
      isContested: held.filter(({ name }) => name === this.#names.older).length > 1,
      lost: turn.lost,
      confirm: async () => {
        // This query only makes sure that `isLost` is up to date. The lock manager responds in order, so any loss of
        // the lock is reported before the query resolves.
        await this.#locks.query()
        if (isLost) throw new LeadershipLostError()
      },
      release: async () => {
        await Promise.all([shared.release(), turn.release()])
      }
    }
  }
}
