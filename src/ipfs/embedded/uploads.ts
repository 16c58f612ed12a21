/** Tracks the blocks of uploads that no pin references yet, so that garbage collection keeps them. */
import { FingerprintSet } from '../../collections/fingerprint-set.ts'
import type { Clock } from '../../component.ts'

/** Time in ms for which the blocks of a finished upload count as recently stored. */
const putGrace = 60_000

export class Uploads {
  readonly #clock: Clock
  readonly #stopped: AbortSignal
  readonly #running = new Set<FingerprintSet>()
  readonly #recent = new Set<FingerprintSet>()

  constructor (clock: Clock, stopped: AbortSignal) {
    this.#clock = clock
    this.#stopped = stopped
  }

  /** Returns the set to which a new upload adds its block keys. */
  begin (): FingerprintSet {
    const keys = new FingerprintSet()
    this.#running.add(keys)
    return keys
  }

  /** Ends the protection of a failed upload. */
  discard (keys: FingerprintSet): void {
    this.#running.delete(keys)
  }

  /** Counts an upload as recent for a grace period, in which the caller may still pin its blocks. */
  end (keys: FingerprintSet): void {
    if (!this.#running.delete(keys)) return
    this.#recent.add(keys)
    void this.#clock.sleep(putGrace, { signal: this.#stopped }).catch(() => {}).finally(() => {
      this.#recent.delete(keys)
    })
  }

  /** Returns the block keys of each running upload and, with `withRecent`, of each recent one. */
  keys (withRecent: boolean): readonly FingerprintSet[] {
    return [...this.#running, ...withRecent ? this.#recent : []]
  }
}
