/**
 * Tracks uploaded blocks that are not pinned yet. Garbage collection keeps them, and pinning does not read their leaves
 * again.
 */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../../../base/collections/bounded-map.ts'
import { FingerprintSet } from '../../../../base/collections/fingerprint-set.ts'
import type { Clock } from '../../../../base/component.ts'
import { timeSince } from '../../../../base/component.ts'
import { isLeaf } from '../../../../model/blocks/block.ts'
import type { Block } from '../../../../model/blocks/connector.ts'
import { nodeOf } from '../../dag/dag-walk.ts'

/** Time in ms for which the blocks of a finished upload count as recently stored. */
const putGrace = 60_000
/** Limits for the cache of recently uploaded leaf blocks: the number of entries, and their age in ms. */
const leafLimits = { count: 32_768, age: 600_000 }

export class Uploads {
  readonly #clock: Clock
  readonly #stopped: AbortSignal
  readonly #running = new Set<FingerprintSet>()
  readonly #recent = new Set<FingerprintSet>()
  readonly #byRoot = new Map<string, Set<FingerprintSet>>()
  readonly #leaves = new LruMap<string, { readonly size: number, readonly storedAt: number }>(leafLimits.count)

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

  /** Records a block that an upload has verified and stored. */
  stored (block: Block): void {
    if (isLeaf(block)) this.#leaves.set(nodeOf(block.cid), { size: block.bytes.length, storedAt: this.#clock.now() })
  }

  /**
   * Returns the size of a recently uploaded block without links, and forgets it. Returns undefined for other blocks.
   */
  takeLeaf (cid: CID): number | undefined {
    if (this.#leaves.size === 0) return undefined
    const key = nodeOf(cid)
    const leaf = this.#leaves.get(key)
    this.#leaves.delete(key)
    return leaf !== undefined && timeSince(this.#clock, leaf.storedAt) < leafLimits.age ? leaf.size : undefined
  }

  /** Ends the protection of a failed upload. */
  discard (keys: FingerprintSet): void {
    this.#running.delete(keys)
  }

  /** Counts an upload as recent for a grace period, in which the caller may still pin its blocks. */
  end (keys: FingerprintSet, roots: readonly string[]): void {
    if (!this.#running.delete(keys)) return
    for (const root of roots) this.#byRoot.set(root, (this.#byRoot.get(root) ?? new Set<FingerprintSet>()).add(keys))
    this.#recent.add(keys)
    void this.#clock.sleep(putGrace, { signal: this.#stopped }).catch(() => {}).finally(() => {
      this.#recent.delete(keys)
      for (const root of roots) {
        const uploads = this.#byRoot.get(root)
        if (uploads?.delete(keys) === true && uploads.size === 0) this.#byRoot.delete(root)
      }
    })
  }

  /** Ends the grace period (`putGrace`) of the finished uploads of `root` early. */
  forget (root: CID): void {
    for (const keys of this.#byRoot.get(root.toString()) ?? []) this.#recent.delete(keys)
  }

  /** Returns the block keys of each running upload and, with `withRecent`, of each recent one. */
  keys (withRecent: boolean): readonly FingerprintSet[] {
    return [...this.#running, ...withRecent ? this.#recent : []]
  }
}
