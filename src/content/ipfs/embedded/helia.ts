/**
 * The embedded IPFS node, with its own blocks and pins. It fetches content from cluster peers and, if allowed, from the
 * IPFS network (docs/contributors/design.md).
 */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import type { AbortOptions, Clock, ComponentLogger, Logger } from '../../../base/component.ts'
import { systemClock } from '../../../base/component.ts'
import type { Measures } from '../../../base/observations/measures.ts'
import { newMeasures } from '../../../base/observations/measures.ts'
import type { Store } from '../../../base/store/store.ts'
import type { ContentNetwork, MemberBlocks } from '../../../model/blocks/block-sources.ts'
import { blockKey, type BlockRun, inlineBlock, matchesCid, maxBlockSize } from '../../../model/blocks/block.ts'
import type { IpfsId, RepoGcKey, RepoStat, ResolveOptions } from '../../../model/blocks/connector.ts'
import type {
  Block,
  BlockPutOptions,
  ClusterPins,
  GcOptions,
  IpfsConnector,
  IpfsPinStatus,
  PinProgressOptions
} from '../../../model/blocks/connector.ts'
import { BlockMismatchError, BlockNotFoundError, UnpinDisabledError } from '../../../model/blocks/errors.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { embeddedProperties, statedProperties } from '../connector-properties.ts'
import { checkDag } from '../dag/check-dag.ts'
import { resolvePath } from '../dag/resolve.ts'
import { withinDisk } from '../disk-space.ts'
import { AppRecords } from './app-records.ts'
import type { HeliaBackend } from './backend.ts'
import { beginWrites, type BlockStorage, existenceReader, linksOnly, storedBlock } from './block-storage.ts'
import { evictUnpinned } from './evict.ts'
import { BlockFetcher } from './fetch/block-fetcher.ts'
import { fetchRemote } from './fetch/remote-blocks.ts'
import { GcGuard } from './gc-guard.ts'
import type { GcComponents } from './gc/gc-components.ts'
import { collectGarbage } from './gc/gc.ts'
import { type LocalBackend, localBackend } from './local-backend.ts'
import { type IncompletePinListener, type IncompletePinSource, PinCheck } from './pins/pin-check.ts'
import { PinRecords } from './pins/pin-records.ts'
import { Pinner } from './pins/pinner.ts'
import { PendingUploads } from './uploads/pending-uploads.ts'
import { Uploads } from './uploads/uploads.ts'
import { type UploadComponents, writeUpload } from './uploads/write-upload.ts'

export interface HeliaComponents {
  readonly storage: BlockStorage
  /** The database that holds the pins. It is closed when the connector stops, as is the block storage. */
  readonly store: Store
  readonly network: ContentNetwork
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
  /** Fetches blocks from cluster peers. Optional: leave it unset if there are no peers to query. */
  readonly members?: MemberBlocks | undefined
  /** Returns the `/ipfs/` path that an `/ipns/` path points to. @default names are rejected */
  readonly resolveName?: ((path: string, options: AbortOptions) => Promise<string>) | undefined
  /** Counters to update. @default private counters that are not reported */
  readonly measures?: Measures | undefined
}

/** All durations are in milliseconds. */
export interface HeliaOptions {
  /** Longest time a pin may go without a new block. @default 2 minutes */
  readonly pinTimeout?: number | undefined
  /** Timeout for reading a block that is not stored locally. @default 5 minutes */
  readonly requestTimeout?: number | undefined
  /** Number of blocks that one pin requests concurrently. @default 32 */
  readonly concurrency?: number | undefined
  /** Refuse to unpin. @default false */
  readonly unpinDisable?: boolean | undefined
}

const defaultPinTimeout = 120_000
const defaultRequestTimeout = 300_000
/**
 * Timeout in ms for fetching a missing block of a pin during garbage collection. `pinTimeout` applies instead if it is
 * shorter.
 */
const refetchTimeout = 10_000

/**
 * Returns the IPFS status of a pin. An incomplete pin is reported as `indirect`: its blocks are retained, but it does
 * not count as pinned.
 */
const statusOf = (maxDepth: number, isIncomplete: boolean): IpfsPinStatus =>
  isIncomplete ? 'indirect' : maxDepth === 0 ? 'direct' : 'recursive'

export class HeliaConnector implements IpfsConnector, IncompletePinSource {
  /** @internal */
  readonly [statedProperties] = embeddedProperties
  /** @internal */
  protected readonly pinner: Pinner
  /** @internal */
  protected members: MemberBlocks | undefined
  /** @internal */
  protected readonly pinTimeout: number
  /** @internal */
  protected readonly clock: Clock
  readonly #storage: BlockStorage
  readonly #store: Store
  readonly #pins: PinRecords
  readonly #check: PinCheck
  /** @internal */
  protected readonly fetcher: BlockFetcher
  readonly #network: ContentNetwork
  readonly #resolveName: HeliaComponents['resolveName']
  readonly #log: Logger
  readonly #options: HeliaOptions
  readonly #measures: Measures
  readonly #guard = new GcGuard()
  /** @internal */
  protected readonly uploads: Uploads
  /** @internal */
  protected readonly pending: PendingUploads
  readonly #app: AppRecords
  readonly #local: LocalBackend
  /** @internal */
  protected readonly tasks = new TaskGroup()
  #awaited: () => Iterable<CID> = () => []
  /** @internal */
  protected clusterPins: ClusterPins | undefined
  #onIncomplete: IncompletePinListener | undefined
  #stopping: Promise<void> | undefined

  constructor (
    { storage, store, network, members, resolveName, logger, measures = newMeasures(), clock = systemClock }:
      HeliaComponents,
    options: HeliaOptions = {}
  ) {
    this.#storage = storage
    this.#store = store
    this.clock = clock
    this.#pins = new PinRecords(store)
    this.#network = network
    this.members = members
    this.#resolveName = resolveName
    this.#measures = measures
    this.uploads = new Uploads(clock, this.tasks.signal)
    this.pending = new PendingUploads(store, clock)
    this.#app = new AppRecords(store, clock)
    this.#log = logger.forComponent('helia')
    this.#options = options
    this.pinTimeout = options.pinTimeout ?? defaultPinTimeout
    this.fetcher = new BlockFetcher({
      storage,
      guard: this.#guard,
      clock,
      fetch: (cid, wanted) => fetchRemote(this.members, network, cid, wanted),
      put: (block) => this.put(block),
      cache: (block) => this.#write(block)
    })
    this.#check = new PinCheck({
      storage: linksOnly(storage),
      store,
      records: this.#pins,
      markIncomplete: (cid, reason) => this.#markIncomplete(cid, reason),
      clock,
      log: this.#log,
      signal: this.tasks.signal
    })
    this.pinner = new Pinner({
      storage,
      records: this.#pins,
      guard: this.#guard,
      check: this.#check,
      fetcher: this.fetcher,
      uploads: this.uploads,
      clock,
      onPinned: (cid) => this.pinned(cid),
      measures,
      put: (block) => this.put(block),
      pinTimeout: this.pinTimeout,
      concurrency: options.concurrency
    })
    storage.onDamage?.((remove) => this.#check.request(remove))
    this.#local = localBackend({
      ...this.gcComponents(true),
      fetcher: this.fetcher,
      write: async (blocks) => {
        const sync = beginWrites(storage)
        // Copy the application's buffers, so that they cannot change after they were verified.
        await this.storeBlocks(blocks.map(({ cid, bytes }) => ({ cid, bytes: new Uint8Array(bytes) })))
        await sync()
      },
      freeSpace: () => this.freeSpace(),
      stopped: this.tasks.signal,
      pinTimeout: this.pinTimeout,
      requestTimeout: options.requestTimeout ?? defaultRequestTimeout
    })
  }

  /** The operations on which the Helia node of this store is built. @internal */
  get backend (): HeliaBackend {
    return this.#local.backend
  }

  /**
   * Sets the exchange that fetches blocks from cluster peers. It cannot be passed to the constructor, because the
   * exchange serves this connector's blocks and is therefore created later.
   */
  useMembers (members: MemberBlocks): void {
    this.members = members
  }

  async start (options?: AbortOptions): Promise<void> {
    this.#measures.ipfsPins = await this.#pins.load(options)
    await this.pending.load()
    await this.#check.resume()
  }

  async stop (): Promise<void> {
    this.#stopping ??= this.#close()
    await this.#stopping
  }

  async #close (): Promise<void> {
    this.tasks.abort(new Error('the IPFS node has stopped'))
    await this.#local.idle()
    await this.tasks.idle()
    await this.#check.idle()
    try {
      await this.#network.stop()
    } finally {
      try {
        await this.#storage.close()
      } finally {
        await this.#store.close()
      }
    }
  }

  async id (): Promise<IpfsId> {
    return await this.#network.id()
  }

  async checkStorage (): Promise<void> {
    await this.#storage.check?.()
  }

  async pin (pin: Pin, options: PinProgressOptions = {}): Promise<void> {
    await this.pinner.pin(pin, options)
  }

  /** @internal */
  wasHashed (root: CID): boolean {
    return this.pinner.wasHashed(root)
  }

  /** Called once a root has a pin record, which protects all of its blocks from garbage collection. @internal */
  protected pinned (cid: CID): void {
    this.pending.pinned(cid)
  }

  /** Stores a block of a pin or an upload. @internal */
  protected async put (block: Block): Promise<void> {
    await this.#write(block)
  }

  async #write (block: Block): Promise<void> {
    if (inlineBlock(block.cid) !== undefined) return
    const key = blockKey(block.cid)
    this.#guard.visited(key)
    await this.#guard.deleted(key)
    await this.#storage.put(block)
    this.#network.offer?.(block.cid)
  }

  async unpin (cid: CID): Promise<void> {
    if (this.#options.unpinDisable === true) throw new UnpinDisabledError()
    this.pending.unpinned(cid)
    if (await this.#pins.delete(cid)) this.#measures.ipfsPins--
  }

  async syncUnpins (): Promise<void> {
    await this.#pins.syncDeletions()
  }

  onIncomplete (listener: IncompletePinListener): void {
    this.#onIncomplete = listener
  }

  async markLost (root: CID, block: CID): Promise<void> {
    // Check all pins, because other pins may share the block, or may have lost blocks in the same way.
    if (await this.#markIncomplete(root, new BlockNotFoundError(block).message)) await this.#check.request()
  }

  async #markIncomplete (cid: CID, reason: string): Promise<boolean> {
    if (!await this.#pins.markIncomplete(cid, reason)) return false
    this.#log.warn('pin %s is incomplete: %s', cid, reason)
    this.#onIncomplete?.(cid, reason)
    return true
  }

  mayHold (cid: CID): boolean {
    return this.#pins.mayHave(cid)
  }

  async pinStatus ({ cid, maxDepth }: Pin): Promise<IpfsPinStatus> {
    const { maxDepth: held, fault } = await this.#pins.get(cid)
    if (held === undefined || (held === 0) !== (maxDepth === 0)) return 'unpinned'
    return statusOf(held, fault !== undefined)
  }

  async *pins (options?: AbortOptions): AsyncGenerator<{ readonly cid: CID, readonly status: IpfsPinStatus }> {
    let total = 0
    for await (const { cid, maxDepth, isIncomplete } of this.#pins.all(options)) {
      total++
      yield { cid, status: statusOf(maxDepth, isIncomplete) }
    }
    this.#measures.ipfsPins = total
  }

  async repoStat (): Promise<RepoStat> {
    const [repoSize, free] = await Promise.all([this.#storage.size(), this.#storage.diskFree?.()])
    return withinDisk({ repoSize, storageMax: this.#storage.storageMax }, free)
  }

  awaits (roots: () => Iterable<CID>, pins?: ClusterPins): void {
    this.#awaited = roots
    this.clusterPins = pins
  }

  expectNoPin (root: CID): void {
    this.pending.expectNoPin(root)
  }

  async isWhole (
    pin: Pin,
    { onBytes, signal }: Parameters<NonNullable<IpfsConnector['isWhole']>>[1]
  ): Promise<boolean> {
    const onBlock = (_: number, { length }: Uint8Array): void => onBytes(length)
    return await checkDag(pin, existenceReader(linksOnly(this.#storage)), { signal, onBlock }) === undefined
  }

  /** Removes the blocks that belong to no pin. Keeps the blocks of queued pins, pins in progress and uploads. */
  async *repoGc ({ keepRecent = false, force = false, ...options }: GcOptions = {}): AsyncGenerator<RepoGcKey> {
    if (!force) await this.pending.prune(this.clusterPins, options)
    yield* collectGarbage(this.gcComponents(keepRecent, force), options)
  }

  /** @internal */
  protected gcComponents (keepRecent: boolean, force = false): GcComponents {
    const timeout = Math.min(this.pinTimeout, refetchTimeout)
    return {
      storage: this.#storage,
      records: this.#pins,
      app: this.#app,
      guard: this.#guard,
      uploads: () => [...this.uploads.keys(keepRecent), ...force ? [] : this.pending.content()],
      awaited: () => this.#awaited(),
      depthOf: async (cid, options) => (await this.clusterPins?.get(cid, options))?.maxDepth ?? -1,
      fetch: (cid, { signal }) => this.fetcher.fetchWithin(timeout, cid, { signal }),
      markIncomplete: (cid, reason) => this.#markIncomplete(cid, reason)
    }
  }

  async swarmConnect (addresses: readonly Multiaddr[], options?: AbortOptions): Promise<void> {
    await this.#network.connect(addresses, options)
  }

  async swarmDisconnect (node: PeerId): Promise<void> {
    this.#network.disconnect?.(node)
  }

  feed (nodes: readonly IpfsId[]): void {
    this.#network.feed?.(nodes)
  }

  async swarmPeers (): Promise<readonly PeerId[]> {
    return this.#network.peers()
  }

  async resolve (path: string, options: ResolveOptions = {}): Promise<CID> {
    const target = path.startsWith('/ipns/') ? await this.#resolveName?.(path, options) : undefined
    return await resolvePath(target ?? path, (cid, get) => this.blockGet(cid, { ...options, ...get }), options)
  }

  blockPutStream (blocks: AsyncIterable<Block>, options?: BlockPutOptions): AsyncGenerator<CID> {
    const components: UploadComponents = {
      storage: this.#storage,
      uploads: this.uploads,
      measures: this.#measures,
      clock: this.clock,
      write: (batch) => this.uploadBlocks(batch),
      awaitPin: (roots, keys) => this.#awaitPin(roots, keys),
      onFull: () => void this.freeSpace()
    }
    return writeUpload(components, blocks, options)
  }

  async #awaitPin (roots: readonly string[], keys: FingerprintSet): Promise<void> {
    const { signal } = this.tasks
    if (this.pending.isPruneDue) this.pending.prune(this.clusterPins, { signal }).catch(() => {})
    await this.pending.add(roots, keys)
  }

  /** Writes the next blocks of an upload. @internal */
  protected async uploadBlocks (blocks: readonly Block[]): Promise<void> {
    await this.storeBlocks(blocks)
  }

  /** Verifies and writes blocks that were created on this peer or sent to it. The caller syncs them. @internal */
  protected async storeBlocks (blocks: readonly Block[]): Promise<void> {
    await Promise.all(blocks.map(async ({ cid, bytes, isVerified = false }) => {
      if (bytes.length > maxBlockSize || !(isVerified || await matchesCid(cid, bytes))) {
        throw new BlockMismatchError(cid)
      }
      await this.put({ cid, bytes })
    }))
    this.fetcher.uploaded(blocks)
  }

  /** Frees space after the store filled up. Never rejects. @internal */
  protected async freeSpace (): Promise<void> {
    await this.tasks.singleFlight('free space', async () => {
      try {
        const removed = await evictUnpinned(this, this.tasks)
        this.#log.info('the store was full: removed %d unpinned blocks', removed)
      } catch (error) {
        if (!this.tasks.signal.aborted) this.#log.warn('the store is full, and garbage collection failed: %s', error)
      }
    })
  }

  async blockGetLocal (cid: CID, options: ResolveOptions = {}): Promise<Uint8Array | undefined> {
    return await this.#read(cid, options)
  }

  /** @internal */
  async servedRun (run: BlockRun): Promise<Uint8Array | undefined> {
    return await this.#storage.getServedRun?.(run)
  }

  /** @internal */
  async isBlockDamaged (cid: CID): Promise<boolean> {
    return await this.#storage.peekDamaged?.(cid) !== undefined
  }

  /**
   * Reads a block of the DAG of `root`. If the block is missing although a pin of `root` needs it, marks that pin as
   * incomplete.
   */
  async #read (cid: CID, { root = cid, isServed }: ResolveOptions): Promise<Uint8Array | undefined> {
    const bytes = inlineBlock(cid) ?? await storedBlock(this.#storage, cid, { isServed })
    if (bytes !== undefined || !this.#pins.mayHave(root)) return bytes
    const { maxDepth } = await this.#pins.get(root)
    const isNeeded = maxDepth !== undefined && (maxDepth < 0 || cid.equals(root))
    // Test for the block again, because the pin may have completed since the read. Ignore errors of `markLost`, because
    // a full disk must not keep the block from being fetched.
    if (isNeeded && !await this.#storage.has(cid)) await this.markLost(root, cid).catch(() => {})
    return undefined
  }

  async blockGet (cid: CID, options: ResolveOptions = {}): Promise<Uint8Array> {
    options.signal?.throwIfAborted()
    return await this.#read(cid, options)
      ?? await this.fetcher.read(this.#options.requestTimeout ?? defaultRequestTimeout, cid, options)
  }
}
