/**
 * Protects the blocks of a finished upload from garbage collection until its pin arrives. That can take a long time if
 * pinset changes are batched or the network is partitioned. The block stream does not name its root, so an upload is
 * indexed by every CID that may be its root. These CIDs are persisted, so that the protection survives a restart.
 */
import { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../../base/async/concurrently.ts'
import type { FingerprintSet } from '../../../../base/collections/fingerprint-set.ts'
import { type AbortOptions, type Clock, monotonicTime } from '../../../../base/component.ts'
import { prefixRange, type Store } from '../../../../base/store/store.ts'
import type { ClusterPins } from '../../../../model/blocks/connector.ts'

interface PendingUpload {
  readonly roots: readonly string[]
  /** The keys of the upload's blocks. Undefined for an upload from before the last restart. */
  readonly keys?: FingerprintSet
  readonly endedAt: number
  /** The monotonic time at which the upload becomes garbage, unless its pin has arrived. */
  deadline: number
}

const prefix = 'upload/'
const hour = 3_600_000
const lifetime = 24 * hour
/**
 * If the root of an upload is unpinned, the upload stays protected until this many ms after the upload ended. The
 * protection does not end at once, because the unpin may be an older request that was made before the upload.
 */
const removalGrace = 60_000

export class PendingUploads {
  readonly #store: Store
  readonly #clock: Clock
  readonly #byRoot = new Map<string, readonly PendingUpload[]>()
  #prunedAt: number

  constructor (store: Store, clock: Clock) {
    this.#store = store
    this.#clock = clock
    this.#prunedAt = monotonicTime(clock)
  }

  /** True if `prune` has not run for an hour. */
  get isPruneDue (): boolean {
    return monotonicTime(this.#clock) - this.#prunedAt >= hour
  }

  async load (): Promise<void> {
    const now = monotonicTime(this.#clock)
    for await (const entries of this.#store.entries(prefixRange(prefix))) {
      for (const [key, value] of entries) {
        const root = key.slice(prefix.length)
        const age = Math.max(0, this.#clock.now() - Number(new TextDecoder().decode(value))) || 0
        // Protect the upload for at least another hour, because the system clock may be wrong.
        this.#byRoot.set(root, [{ roots: [root], endedAt: now - age, deadline: now + Math.max(hour, lifetime - age) }])
      }
    }
  }

  async add (roots: readonly string[], keys: FingerprintSet): Promise<void> {
    const endedAt = monotonicTime(this.#clock)
    const upload = { roots, keys, endedAt, deadline: endedAt + lifetime }
    for (const root of new Set(roots)) this.#byRoot.set(root, [...this.#byRoot.get(root) ?? [], upload])
    const value = new TextEncoder().encode(String(this.#clock.now()))
    await this.#store.batch(roots.map((root) => ({ type: 'put', key: prefix + root, value })))
  }

  /** Ends the protection of all uploads of a root that is now pinned. */
  pinned (root: CID): void {
    for (const upload of this.#of(root)) this.#drop(upload)
  }

  /**
   * Ends the protection of the latest upload of a root, because no pin will follow it. Other uploads of the same
   * content stay protected.
   */
  expectNoPin (root: CID): void {
    const upload = this.#of(root).at(-1)
    if (upload !== undefined) this.#drop(upload)
  }

  unpinned (root: CID): void {
    for (const upload of this.#of(root)) upload.deadline = upload.endedAt + removalGrace
  }

  /** Forgets the uploads whose pin never came, and those whose content other peers now hold. */
  async prune (pins: ClusterPins | undefined, options: AbortOptions): Promise<void> {
    const now = this.#prunedAt = monotonicTime(this.#clock)
    await forEachConcurrently(this.#all(), 8, async (upload) => {
      const found = await Promise.all(cidsOf(upload.roots).map(async (cid) => await pins?.get(cid, options)))
      const pin = found.find((each) => each !== undefined && each.type !== 'meta-pin')
      if (pin === undefined ? now >= upload.deadline : await pins?.isElsewhere(pin, options) === true) {
        this.#drop(upload)
      }
    })
  }

  /**
   * Returns the content that garbage collection must keep: the block keys of each upload, which are unknown after a
   * restart, and its possible roots, which can also link to blocks that were stored before it.
   */
  content (): ReadonlyArray<FingerprintSet | CID> {
    return [...this.#all()].flatMap<FingerprintSet | CID>((
      { keys, roots }
    ) => [...keys === undefined ? [] : [keys], ...cidsOf(roots)])
  }

  #all (): ReadonlySet<PendingUpload> {
    return new Set([...this.#byRoot.values()].flat())
  }

  #of (root: CID): readonly PendingUpload[] {
    return this.#byRoot.size === 0 ? [] : this.#byRoot.get(root.toString()) ?? []
  }

  #drop (upload: PendingUpload): void {
    const ended = upload.roots.filter((root) => {
      const others = this.#byRoot.get(root)?.filter((each) => each !== upload) ?? []
      if (others.length > 0) this.#byRoot.set(root, others)
      return others.length === 0 && this.#byRoot.delete(root)
    })
    // Ignore a failed deletion. A leftover record only protects garbage for a while after the next start.
    this.#store.batch(ended.map((root) => ({ type: 'del', key: prefix + root }))).catch(() => {})
  }
}

/** Parses the CIDs of roots. Skips invalid strings, which come from the keys of damaged records. */
const cidsOf = (roots: readonly string[]): readonly CID[] =>
  roots.flatMap((root) => {
    try {
      return CID.parse(root)
    } catch {
      return []
    }
  })
