/**
 * Recognizes the removals that a new peer replays from the history of the cluster. They may be years old, but the log
 * has no times, so they would be recorded as if they had just happened.
 */
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import { decode, encode, uint } from '../../base/encoding/msgpack/msgpack.ts'
import type { EditorContext } from '../../cluster/components.ts'
import type { Pin } from '../../model/pin/pin.ts'

type Components = Pick<EditorContext, 'store' | 'consensus' | 'clock'>

/** Holds the start time of the initial sync until it ends, so that a restart continues it. */
const key = '/removed/initial-sync'
/** Time in ms between checks. It doubles while the log makes no progress, because a peer may be alone for good. */
const firstDelay = 50
const longestDelay = 60_000

export class InitialSync {
  readonly #components: Components
  /**
   * When the initial sync began, or undefined once it has ended. It is Infinity until the stored value is loaded, so
   * that every pin counts as older than the sync.
   */
  #startedAt: number | undefined = Infinity

  constructor (components: Components) {
    this.#components = components
  }

  /**
   * Begins an initial sync if this peer has no history, and otherwise loads the state of an unfinished one. Must be
   * called right after the consensus has started.
   */
  async load (): Promise<void> {
    const { store, consensus, clock } = this.#components
    if (consensus.log.pinset.count() === 0 && (consensus.name === 'raft' || consensus.progress().height === 0)) {
      // Pins store their time in whole seconds.
      this.#startedAt = Math.floor(clock.now() / 1000) * 1000
      await store.batch([{ type: 'put', key, value: encode(uint, this.#startedAt) }])
    } else {
      const stored = await store.get(key)
      this.#startedAt = stored && decode(uint, stored)
    }
  }

  /** Returns true if the removal of this pin may have happened before this peer started. */
  isReplayed ({ timestamp = 0 }: Pin): boolean {
    return timestamp < (this.#startedAt ?? 0)
  }

  /** Waits until the initial sync ends, and stores that. */
  async finish ({ signal }: { readonly signal: AbortSignal }): Promise<void> {
    const { store, consensus, clock } = this.#components
    if (this.#startedAt === undefined) return
    await consensus.ready({ signal })
    const sleeper = new Wakeable(clock)
    let delay = firstDelay
    const stopListening = consensus.onProgress(() => {
      if (delay > 2 * firstDelay) sleeper.wake()
      delay = firstDelay
    })
    try {
      while (!this.#isSynced()) {
        await sleeper.sleep(delay = Math.min(2 * delay, longestDelay), signal)
        signal.throwIfAborted()
      }
    } finally {
      stopListening()
    }
    this.#startedAt = undefined
    await store.batch([{ type: 'del', key }])
  }

  /** A Raft peer has caught up once it is ready. A CRDT peer must have merged the heads of another peer. */
  #isSynced (): boolean {
    const { consensus } = this.#components
    if (consensus.name === 'raft') return true
    if (consensus.heardAt() === -Infinity) return false
    const { height, queue, synced, known } = consensus.progress()
    return height > 0 && queue === 0 && synced >= known
  }
}
