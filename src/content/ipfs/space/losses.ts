/**
 * Decides when garbage collection may proceed despite a lost block. Each loss that the owner accepts is stored as:
 *
 * lost/<key of the root>/<block key>   a block of a pin that the owner has given up
 */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { prefixRange, type Store } from '../../../base/store/store.ts'
import { blockKey } from '../../../model/blocks/block.ts'
import { damageWait, storedSize } from '../embedded/block-storage.ts'
import type { GcComponents, Root } from '../embedded/gc/gc-components.ts'
import { findLosses, type LostBlock, pathsOf } from '../embedded/gc/lost-blocks.ts'

const prefix = 'lost/'
const prefixOf = (root: CID): string => `${prefix}${blockKey(root)}/`

export class Losses {
  readonly #store: Store
  readonly #now: () => number
  readonly #keys = new Set<string>()
  /** For each damaged block of unpinned content, the time at which garbage collection first encountered it. */
  readonly #damagedSince = new LruMap<string, number>(10_000)

  /** `now` returns a monotonic time in ms. */
  constructor (store: Store, now: () => number) {
    this.#store = store
    this.#now = now
  }

  async load (): Promise<void> {
    this.#keys.clear()
    for await (const keys of this.#store.keys(prefixRange(prefix))) for (const key of keys) this.#keys.add(key)
  }

  isAccepted (root: CID, block: CID): boolean {
    return this.#keys.has(prefixOf(root) + blockKey(block))
  }

  /**
   * Returns true while a damaged block of unpinned content should stop garbage collection, because a later read may
   * succeed. The wait ends `damageWait` after the first call for the block.
   */
  isAwaited (block: CID): boolean {
    const since = this.#damagedSince.get(blockKey(block)) ?? this.#now()
    this.#damagedSince.set(blockKey(block), since)
    return this.#now() - since < damageWait
  }

  /**
   * Records the lost blocks of a pin as accepted, and returns the paths that they belong to. This covers the blocks
   * that are damaged or that stop garbage collection, unless a peer can supply them. `pin.maxDepth` is used only if the
   * pin has no record in the pin database.
   */
  async accept (
    { storage, records, app, fetch }: GcComponents,
    pin: Root,
    options: AbortOptions
  ): Promise<readonly string[]> {
    const { cid: root } = pin
    const recorded = (await records.get(root)).maxDepth ?? (await app.pinOf(root))?.maxDepth
    if (recorded === undefined && await storedSize(storage, root) === 0) return []
    // Audit the storage first. The audit rejects while a disk is missing, so that the blocks on that disk are not given
    // up as lost.
    await storage.audit?.(options)
    const isDamaged = async (cid: CID): Promise<boolean> => await storage.peekDamaged?.(cid) !== undefined
    const unavailable = new Set<LostBlock>()
    const replace = async (block: LostBlock, abort: AbortOptions): Promise<Uint8Array | undefined> => {
      // Skip a missing leaf. Also skip any missing block of a pin without a record, because it may just not have been
      // fetched yet.
      if ((block.isLeaf || recorded === undefined) && !await isDamaged(block.cid)) return undefined
      const bytes = await fetch(block.cid, abort).catch(() => undefined)
      if (bytes === undefined) unavailable.add(block)
      return bytes
    }
    const walk = { ...options, concurrency: 32, replace }
    const lost = (await findLosses(storage, { cid: root, maxDepth: recorded ?? pin.maxDepth }, walk))
      .filter((block) => unavailable.has(block) || block.decodeError !== undefined)
    const keys = lost.map(({ cid }) => prefixOf(root) + blockKey(cid))
    await this.#store.batch(keys.map((key) => ({ type: 'put', key, value: new Uint8Array() })), { sync: true })
    for (const key of keys) this.#keys.add(key)
    for (const { cid } of lost) if (await isDamaged(cid)) await storage.delete(cid)
    return pathsOf(lost)
  }

  /** Forgets the accepted losses of a pin that is complete again or was removed. A later loss must be accepted anew. */
  async forget (root: CID): Promise<void> {
    if (this.#keys.size === 0) return
    const own = prefixOf(root)
    const keys = [...this.#keys].filter((key) => key.startsWith(own) && this.#keys.delete(key))
    await this.#store.batch(keys.map((key) => ({ type: 'del', key })))
  }
}
