/** The embedded store of a server. It keeps removed content restorable in a bin, and frees space automatically. */
import type { CID } from 'multiformats/cid'
import { withTimeout } from '../../../base/async/signals.ts'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import { replacing } from '../../../base/collections/override-methods.ts'
import { type AbortOptions, systemClock } from '../../../base/component.ts'
import { blockKey } from '../../../model/blocks/block.ts'
import type {
  Block,
  BlockPutOptions,
  ErasedContent,
  GcOptions,
  PinProgressOptions,
  RepoGcKey,
  RepoStat,
  UnpinOptions
} from '../../../model/blocks/connector.ts'
import { StorageFullError } from '../../../model/blocks/errors.ts'
import type { UnclaimedRoot } from '../../../model/pin/editing.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { embeddedProperties, statedProperties } from '../connector-properties.ts'
import { freeSpaceOf } from '../disk-space.ts'
import { linksOnly } from '../embedded/block-storage.ts'
import type { GcComponents, Root } from '../embedded/gc/gc-components.ts'
import { visitStored } from '../embedded/gc/visit-stored.ts'
import { type HeliaComponents, HeliaConnector, type HeliaOptions } from '../embedded/helia.ts'
import { SingleBlockPins } from '../embedded/pins/single-block-pins.ts'
import { Bin, day } from './bin.ts'
import { type CollectionComponents, erase } from './collection.ts'
import { Collector } from './collector.ts'
import { addNote } from './errors.ts'
import { FitCheck } from './fit-check.ts'
import { Losses } from './losses.ts'
import { RootValues } from './root-values.ts'
import { UnclaimedBlocks } from './unclaimed.ts'

export interface ServerStoreOptions extends HeliaOptions {
  /**
   * The interval in ms at which garbage, and content that has expired from the bin, is collected.
   * @default only when space is needed
   */
  readonly gcInterval?: number | undefined
}

/**
 * How long a restore protects the blocks of removed content from garbage collection, in ms. The restored pin is
 * expected to reach this peer within that time.
 */
const restoreHold = 120_000
/** How long a pass of the collector waits for other peers to confirm pending uploads, in ms. */
const pruneTimeout = 5000
const unclaimedRemedy = 'unclaimed content takes up space. See `pinswarm ipfs unclaimed`'
const holdRemedy = 'uploads without a pin take up space for a day, or until `pinswarm ipfs gc`'

export class ServerConnector extends HeliaConnector {
  override readonly [statedProperties] = { ...embeddedProperties, ownsPins: true }
  readonly #bin: Bin
  /**
   * The roots that are temporarily protected from garbage collection: restored content, and uploads without a pin. Each
   * maps to the time at which its protection ends, measured as the store's total running time (`Bin.now`).
   */
  readonly #holds: RootValues
  /** The roots of unfinished uploads, which are kept while there is space. The values are times like those of `#holds`. */
  readonly #unfinished: RootValues
  readonly #collection: CollectionComponents
  readonly #collector: Collector
  readonly #fit: FitCheck
  readonly #unclaimed: UnclaimedBlocks
  readonly #losses: Losses
  readonly #singleBlocks = new SingleBlockPins()
  readonly #spaceListeners: Array<(cids: readonly CID[]) => void> = []
  /** The blocks that belong to an upload that exceeds the store's capacity. Each block is identified by its `bytes`. */
  readonly #oversized = new WeakSet<Uint8Array>()
  #lastFree = Infinity
  /** True if the collector's last pass kept a pin that has no record in the pin database. */
  #hasUnrecorded = false

  constructor (components: HeliaComponents, options: ServerStoreOptions = {}) {
    super(components, options)
    const { store, logger, clock = systemClock } = components
    const storage = linksOnly(components.storage)
    this.#unclaimed = new UnclaimedBlocks(store, components.storage)
    this.#losses = new Losses(store, () => this.#bin.now)
    this.#bin = new Bin(store, clock)
    this.#holds = new RootValues(store, 'held/')
    this.#unfinished = new RootValues(store, 'unfinished/')
    const gc = this.gcComponents(true)
    this.#collection = {
      ...gc,
      storage: linksOnly(gc.storage),
      bin: this.#bin,
      inUse: (abort) => this.#inUse(abort),
      unfinished: () => this.#unexpired(this.#unfinished)
    }
    this.#collector = new Collector({
      ...this.#collection,
      // Stop protecting the uploads that no longer need it. If the check fails or times out, they stay protected.
      prepare: async (abort) =>
        await withTimeout(clock, pruneTimeout, abort, (limited) => this.pending.prune(this.clusterPins, limited))
          .catch(() => {}),
      hasProtections: () =>
        this.#hasUnrecorded || this.#holds.size + this.#unfinished.size > 0
        || [...this.#collection.uploads()].length > 0,
      onStat: (stat) => this.#announceSpace(stat),
      clock,
      log: logger.forComponent('helia'),
      stopped: this.tasks.signal
    }, options.gcInterval ?? 0)
    this.#fit = new FitCheck({
      storage,
      store,
      collector: this.#collector,
      isRecorded: async (cid) => await this.pinner.isRecorded(cid),
      fetch: async ({ cid: root, allocations: from, origins, external }, cid, { signal }) =>
        await this.fetcher.fetchWithin(this.pinTimeout, cid, { signal, root, from, origins, external }),
      clock
    })
  }

  override async start (options?: AbortOptions): Promise<void> {
    await Promise.all([
      this.#bin.load(),
      this.#holds.load(),
      this.#unfinished.load(),
      this.#fit.load(),
      this.#losses.load()
    ])
    await this.#unclaimed.exist()
    await super.start(options)
    this.#collector.start()
  }

  override async stop (): Promise<void> {
    this.tasks.abort(new Error('the IPFS node has stopped'))
    await this.#collector.idle()
    await this.#bin.saveTime(this.#holds.size + this.#unfinished.size > 0).catch(() => {})
    await super.stop()
  }

  override async repoStat (): Promise<RepoStat> {
    const stat = await this.#collector.stat()
    this.#lastFree = Math.min(this.#lastFree, Number(freeSpaceOf(stat)))
    return stat
  }

  onSpace (listener: (cids: readonly CID[]) => void): void {
    this.#spaceListeners.push(listener)
  }

  /**
   * Announces new free space at once, and resumes the pins that wait for blocks, in case those blocks have reappeared
   * in the storage. Also asks the tracker to retry the incomplete pins.
   */
  protected async noticeGrowth (): Promise<void> {
    this.#announceSpace(await this.#collector.stat())
    this.#collector.measureSoon()
    await this.fetcher.recheckStore()
    const cids: CID[] = []
    for await (const { cid, isIncomplete } of this.#collection.records.all(this.tasks)) if (isIncomplete) cids.push(cid)
    if (cids.length > 0) { for (const listener of this.#spaceListeners) listener(cids) }
  }

  /**
   * Searches for blocks that have reappeared without the store noticing, such as a pack restored from a backup.
   * @internal
   */
  async findBlocks (options: AbortOptions): Promise<void> {
    // Ignore a failed audit. Even if a disk is missing, the audit has searched the other disks.
    await this.#collection.storage.audit?.(options).catch(() => options.signal?.throwIfAborted())
    await this.fetcher.recheckStore()
  }

  /**
   * Returns the total size of the unclaimed blocks, as of the collector's last pass.
   * @internal
   */
  unclaimedBytes (): number {
    return this.#unclaimed.bytes
  }

  /** @internal */
  async *unclaimed (options: AbortOptions): AsyncGenerator<UnclaimedRoot> {
    await this.#collection.storage.audit?.(options)
    const { passes } = this.#unclaimed
    await this.#collector.measure(true)
    if (passes === this.#unclaimed.passes && await this.#unclaimed.exist()) {
      throw new Error('cannot tell which blocks the files use. Run "ipfs gc --local" for the cause')
    }
    yield* this.#unclaimed.roots(options)
  }

  /** @internal */
  async releaseUnclaimed (options: AbortOptions): Promise<void> {
    await this.#collection.storage.audit?.(options)
    await this.#collector.exclusive(options, async (abort) => await this.#unclaimed.release(abort))
    this.#collector.released()
  }

  /**
   * Gives up the blocks of a pin that no peer can supply, and returns the paths of the affected files. This applies to
   * damaged blocks, and to missing blocks that prevent garbage collection.
   * @internal
   */
  async acceptLoss (cid: CID, options: AbortOptions): Promise<readonly string[]> {
    const depth = (await this.clusterPins?.get(cid, options))?.maxDepth ?? -1
    const paths = await this.#losses.accept(this.#collection, { cid, maxDepth: depth }, options)
    this.#collector.released()
    return paths
  }

  /**
   * Measures which blocks only these versions use, because their declared sizes also count repeated blocks and those
   * that other pins share.
   * @internal
   */
  async spaceWithout (versions: readonly CID[], options: AbortOptions): Promise<number> {
    const nameOf = async (cid: CID): Promise<string | undefined> => (await this.clusterPins?.get(cid, options))?.name
    const names = new Set(await Promise.all(versions.map(nameOf)))
    const free = Number(freeSpaceOf(await this.#collector.statWithout(versions, options)))
    // Other pins that wait for space may take it first. If that is a version of the same name, nothing is lost.
    let taken = this.#fit.outstanding
    for (const [cid, needed] of this.#fit.refusedUpTo(free)) if (!names.has(await nameOf(cid))) taken += needed
    return Math.max(0, free - taken)
  }

  #announceSpace (stat: RepoStat): void {
    const free = Number(freeSpaceOf(stat))
    const cids = this.#fit.takeFitting(free)
    if (cids.length > 0 || free > 1.1 * this.#lastFree) { for (const listener of this.#spaceListeners) listener(cids) }
    this.#lastFree = free
  }

  override async pin (pin: Pin, options: PinProgressOptions = {}): Promise<void> {
    await this.#fit.run(pin, options, async (hooks) => await this.pinner.pin(pin, { ...options, ...hooks }))
  }

  readonly pinSingleBlocks = async (pins: readonly Pin[], options: AbortOptions = {}): Promise<readonly boolean[]> => {
    const { pinner, members, backend, clock } = this
    const getLocal = async (cid: CID): Promise<Uint8Array | undefined> => await this.blockGetLocal(cid)
    const isRefused = (cid: CID): boolean => this.#fit.isRefused(cid)
    return await this.#singleBlocks.pin({ pinner, members, backend, clock, getLocal, isRefused }, pins, options)
  }

  protected override pinned (cid: CID): void {
    super.pinned(cid)
    this.#fit.forget(cid)
    this.#holds.delete(cid)
    this.#losses.forget(cid).catch(() => {})
    if (this.#unclaimed.bytes > 0) this.#collector.measureSoon()
    this.#collector.reused()
  }

  override async unpin (cid: CID, { isRemoved = false }: UnpinOptions = {}): Promise<void> {
    const { records, storage } = this.#collection
    const recorded = records.mayHave(cid) ? (await records.get(cid)).maxDepth : undefined
    // A pin that is removed while this peer is still fetching it may have no record, so check for its root block too.
    const isStored = recorded !== undefined || await storage.has(cid)
    if (isRemoved && isStored) await this.#bin.add({ cid, maxDepth: recorded ?? -1 })
    // Unclaimed blocks are protected from garbage collection until a pin uses them. Claim this pin's blocks before
    // unpinning, or they would stay protected. The collector normally claims them, but may not have run yet.
    if (recorded !== undefined && this.#unclaimed.mayExist) {
      await this.#unclaimed.claim({ cid, maxDepth: recorded }, this.tasks)
    }
    await super.unpin(cid)
    await this.#losses.forget(cid)
    this.#fit.forget(cid)
    if (recorded !== undefined) this.uploads.forget(cid)
    if (isStored) this.#collector.released()
  }

  override expectNoPin (root: CID): void {
    this.#hold(root, day)
    super.expectNoPin(root)
  }

  async keepForRestore (root: Root, options: AbortOptions): Promise<void> {
    const { storage, guard } = this.#collection
    if (!await storage.has(root.cid)) return
    this.#hold(root.cid, restoreHold)
    // Protect the blocks directly, because a running collection has already read `#holds` and would miss this root.
    await visitStored(storage, root, (cid) => guard.visited(blockKey(cid)), options)
  }

  /** Keeps the blocks of unfinished uploads for a day unless their space is needed, or stops doing so. @internal */
  keepUnfinished (keep: readonly CID[], release: readonly CID[]): void {
    for (const cid of [...keep, ...release]) {
      this.pending.expectNoPin(cid)
      this.uploads.forget(cid)
    }
    if (keep.length > 0) this.#bin.saveTime(true).catch(() => {})
    for (const cid of keep) this.#unfinished.set(cid, this.#bin.now + day)
    for (const cid of release) this.#unfinished.delete(cid)
    this.#collector.released()
  }

  *#unexpired (roots: RootValues): Generator<Root> {
    for (const [cid, until] of roots.entries()) {
      if (until > this.#bin.now) yield { cid, maxDepth: -1 }
      else if (roots.get(cid) === until) roots.delete(cid)
    }
  }

  #hold (cid: CID, duration: number): void {
    // The saved running time may be very old. After a crash, the hold would otherwise last that much longer.
    this.#bin.saveTime(true).catch(() => {})
    this.#holds.set(cid, Math.max(this.#holds.get(cid) ?? 0, this.#bin.now + duration))
  }

  /**
   * Yields the roots to protect in addition to the recorded pins: the roots in `#holds`, and the cluster pins that this
   * peer needs but has not recorded yet. Skips pins that were refused for lack of space.
   */
  async *#inUse (options: AbortOptions): AsyncGenerator<Root & { readonly isPin?: boolean }> {
    yield* this.#unexpired(this.#holds)
    this.#hasUnrecorded = false
    for await (const pin of this.#unrecorded(options)) {
      if (this.#fit.isRefused(pin.cid)) continue
      this.#hasUnrecorded = true
      yield { cid: pin.cid, maxDepth: pin.maxDepth, isPin: true }
    }
  }

  async *#unrecorded (options: AbortOptions): AsyncGenerator<Root> {
    const recorded = new FingerprintSet()
    for await (const { cid, maxDepth } of this.#collection.records.all(options)) recorded.add(`${maxDepth}${cid}`)
    for await (const pin of this.clusterPins?.needed?.(options) ?? []) {
      if (!recorded.has(`${pin.maxDepth}${pin.cid}`)) yield pin
    }
  }

  protected override gcComponents (keepRecent: boolean, force?: boolean): GcComponents {
    const { storage, ...components } = super.gcComponents(keepRecent, force)
    return {
      ...components,
      // Check again just before each deletion that the block is not unclaimed. If a disk is added during a collection,
      // its unclaimed blocks were not there when the collection marked the blocks to keep.
      storage: replacing(storage, {
        delete: async (cid) => !await this.#unclaimed.has(cid) && await storage.delete(cid)
      }),
      unrecorded: (options) => this.#unrecorded(options),
      recovery: {
        isAccepted: (root, block) => this.#losses.isAccepted(root, block),
        isAwaited: (block) => this.#losses.isAwaited(block),
        hasUnclaimed: async () => await this.#unclaimed.exist(),
        keepUnclaimed: async (...args) => await this.#unclaimed.keep(...args)
      }
    }
  }

  protected override async put (block: Block): Promise<void> {
    if (this.#oversized.has(block.bytes)) return await super.put(block)
    await this.#collector.write(block.bytes.length, async () => await super.put(block)).catch((error: unknown) => {
      const cause = this.#collector.failure
        || (this.#unclaimed.bytes > 0 ? unclaimedRemedy : this.#holds.size > 0 ? holdRemedy : '')
      if (error instanceof StorageFullError && cause !== '') addNote(error, cause)
      throw error
    })
  }

  /** Does nothing. A write fails for lack of space only after `put` has already waited for garbage collection. */
  protected override async freeSpace (): Promise<void> {}

  override async *blockPutStream (blocks: AsyncIterable<Block>, options?: BlockPutOptions): AsyncGenerator<CID> {
    try {
      yield* super.blockPutStream(this.#markOversized(blocks), options)
    } catch (error) {
      this.#collector.released()
      throw error
    }
  }

  /**
   * Adds the blocks of an upload to `#oversized` if the upload exceeds the store's capacity. Such an upload can still
   * fit if many of its blocks are duplicates. It may therefore use the free space, but the bin is not emptied to make
   * space for it.
   */
  async *#markOversized (blocks: AsyncIterable<Block>): AsyncGenerator<Block> {
    let isOversized = false
    for await (const block of blocks) {
      const { uploadSize = 0, bytes } = block
      if (uploadSize > bytes.length) isOversized = uploadSize > (await this.#collector.stat()).storageMax
      if (isOversized) this.#oversized.add(bytes)
      yield block
    }
  }

  override async *repoGc (options?: GcOptions): AsyncGenerator<RepoGcKey> {
    const startedAt = this.#bin.now
    const resume = this.#collector.pause()
    try {
      yield* super.repoGc(options)
      await this.#bin.forget(startedAt)
      await this.#collection.storage.compact?.({ signal: options?.signal })
    } finally {
      resume()
    }
  }

  async emptyBin (options: AbortOptions = {}): Promise<void> {
    await this.#collector.emptyBin(options)
  }

  async erase (roots: readonly Root[], options: AbortOptions = {}): Promise<readonly ErasedContent[]> {
    // Any unfinished upload may have a part of that content.
    const all = [...roots, ...this.#unexpired(this.#unfinished)]
    for (const { cid } of all) {
      this.#unfinished.delete(cid)
      this.#holds.delete(cid)
      this.pending.pinned(cid)
      this.uploads.forget(cid)
    }
    return await this.#collector.exclusive(options, async (abort) => {
      await this.#collection.storage.audit?.(abort)
      if (await this.#unclaimed.exist()) { for (const root of roots) await this.#unclaimed.claim(root, abort) }
      return (await erase(this.#collection, all, abort)).slice(0, roots.length)
    }).finally(() => this.#collector.released())
  }
}
