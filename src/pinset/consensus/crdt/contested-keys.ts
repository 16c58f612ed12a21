/**
 * Finds the keys where a reconciler's write may have beaten a user's change. The first listing scans the store, and
 * later ones read only the keys that changed. Nothing is stored, so it does not matter which version merged the values.
 */
import { Mutex } from '../../../base/async/mutex.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { hasSameOptions, isMarked } from '../../../model/pin/reconciled.ts'
import type { CrdtMap } from '../../crdt-map/crdt-map.ts'

type Values = Pick<CrdtMap<object>, 'liveValues' | 'scanLiveValues'>

function isContested ([winner, ...others]: readonly Uint8Array[]): boolean {
  if (winner === undefined || !isMarked(winner)) return false
  const edit = others.find((value) => !isMarked(value))
  return edit === undefined || !hasSameOptions(edit, winner)
}

export class ContestedKeys {
  readonly #map: Values
  readonly #maxCandidates: number
  readonly #mutex = new Mutex()
  /** The keys that were contested at the last listing or have changed since. Undefined if a scan is needed. */
  #candidates: Set<string> | undefined
  #changes = 0

  /** @param maxCandidates the number of changes between two listings beyond which a scan is used instead */
  constructor (map: Values, maxCandidates = 100_000) {
    this.#map = map
    this.#maxCandidates = maxCandidates
  }

  /** Must be called after each change to the live values of a key. */
  changed (key: string, winner: Uint8Array): void {
    if (this.#candidates === undefined || !isMarked(winner)) return
    this.#candidates.add(key)
    if (++this.#changes > this.#maxCandidates) this.reset()
  }

  reset (): void {
    this.#candidates = undefined
  }

  async list (options: AbortOptions): Promise<readonly string[]> {
    return await this.#mutex.run(async () => {
      const known = this.#candidates
      // Changes that arrive from now on are examined by the next listing.
      const next = this.#candidates = new Set<string>()
      this.#changes = 0
      try {
        const keys = await (known === undefined ? this.#scan(options) : this.#examine(known, options))
        for (const key of keys) next.add(key)
        return keys
      } catch (error) {
        this.reset()
        throw error
      }
    })
  }

  async #scan (options: AbortOptions): Promise<readonly string[]> {
    const keys: string[] = []
    for await (const chunk of this.#map.scanLiveValues({ ...options, isWanted: isMarked })) {
      for (const [key, values] of chunk) if (isContested(values)) keys.push(key)
    }
    return keys
  }

  async #examine (candidates: ReadonlySet<string>, { signal }: AbortOptions): Promise<readonly string[]> {
    const keys: string[] = []
    for (const key of candidates) {
      signal?.throwIfAborted()
      if (isContested(await this.#map.liveValues(key))) keys.push(key)
    }
    return keys
  }
}
