/** The real pack store on two simulated disks. The oracle's list of intact blocks is derived from their bytes. */
import type { CID } from 'multiformats/cid'
import { basename } from 'node:path'
import type { FileSystem } from '../../../../node/ipfs/disks/file-system.ts'
import type { DiskSettings } from '../../../../node/ipfs/packs/disk.ts'
import { decodeEntry, type Entry, entryPrefix, markKey } from '../../../../node/ipfs/packs/index-values.ts'
import { PackBlocks } from '../../../../node/ipfs/packs/pack-blocks.ts'
import { type Clock, every, silentLogger } from '../../../../src/base/component.ts'
import type { Store } from '../../../../src/base/store/store.ts'
import type { BlockStorage, DamageHandler } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { StorageFullError } from '../../../../src/model/blocks/errors.ts'
import { seededPackIds } from '../../../node/ipfs/packs/simulator/machine.ts'
import { type SimDevice, SimFileSystem } from '../../../node/ipfs/packs/simulator/sim-file-system.ts'
import type { SimFile } from '../../../node/ipfs/packs/simulator/sim-file.ts'
import { SimIndex } from '../../../node/ipfs/packs/simulator/sim-index.ts'
import type { Dispatch } from '../../../node/ipfs/packs/simulator/system-calls.ts'
import type { ProcessState } from '../../simulation/process-state.ts'
import { BlockDisk, type DiskCopy, type LossCause } from './block-disk.ts'

/** This size in bytes gives packs of about eight blocks. */
const diskSize = 150_000
const pollInterval = 20_000

/** The multihash and the bytes of a block in a pack. */
interface Copy {
  readonly id: string
  readonly pack: string
  readonly file: SimFile
  readonly end: number
}

/** The results of `endsOf`. Each change of a file replaces its buffer. */
const searches = new WeakMap<Buffer, Map<Block, readonly number[]>>()

/** Returns the offset after each copy of a block in a file. */
function endsOf (block: Block, bytes: Buffer): readonly number[] {
  const results = searches.get(bytes) ?? new Map<Block, readonly number[]>()
  const known = results.get(block)
  if (known !== undefined) return known
  const pattern = Buffer.concat([block.cid.multihash.bytes, block.bytes])
  const ends: number[] = []
  for (let at = bytes.indexOf(pattern); at >= 0; at = bytes.indexOf(pattern, at + 1)) ends.push(at + pattern.length)
  searches.set(bytes, results.set(block, ends))
  return ends
}

export class PackDisks extends BlockDisk {
  readonly index: SimIndex
  /** The store of the running process, once it is open. */
  store: PackBlocks | undefined
  readonly #clock: Clock
  readonly #random: () => number
  readonly #fs = new SimFileSystem()
  readonly #disks: [SimDevice, SimDevice] = [this.#mount(), this.#mount()]
  #draining: SimDevice | undefined
  #purges = 0
  /** Every block that was ever passed to the store. */
  readonly #known = new Map<string, Block>()
  /** The copies that existed when their block was deleted. They count again only if the store revives the block. */
  readonly #deleted = new Set<string>()
  /** The keys of the deleted blocks. A compaction that read one before its deletion may still write a copy. */
  readonly #deletedKeys = new Set<string>()
  readonly #backups = new WeakMap<object, ReadonlyMap<string, Uint8Array>>()

  constructor (clock: Clock, random: () => number) {
    super()
    this.#clock = clock
    this.#random = random
    this.index = new SimIndex(random)
  }

  get hasBothDisks (): boolean {
    return this.#disks[1].isAttached
  }

  override get used (): number {
    const damaged = [...this.#known.keys()].filter((key) => this.isDamaged(key) && !this.isIntact(key))
    return damaged.reduce((sum, key) => sum + (this.#entryOf(key)?.size ?? 0), this.size)
  }

  /** Only the first disk is backed up, so the index and the second disk are newer after `restore`. */
  override snapshot (): ReadonlyMap<string, Block> {
    const snapshot = super.snapshot()
    this.#backups.set(snapshot, this.#disks[0].backUp())
    return snapshot
  }

  override restore (snapshot: ReadonlyMap<string, Block>): void {
    this.#disks[0].restore(this.#backups.get(snapshot) ?? new Map())
    this.#review('damaged')
  }

  /** The folder has the index and the first disk. */
  override backUp (): DiskCopy {
    const [older, index] = [this.snapshot(), this.index.backUp()]
    const isLive = ({ id }: Copy): boolean => !this.#deleted.has(id)
    const onSecondDisk = (): readonly string[] =>
      [...this.#known.keys()].filter((key) => this.#copies(key, [this.#disks[1]]).some(isLive))
    // The snapshot lacks the blocks of a missing disk, although the records know them.
    const before = new Set(onSecondDisk())
    return {
      restore: () => {
        this.index.restore(index)
        this.restore(older)
        return onSecondDisk().filter((key) => !older.has(key) && !before.has(key))
      }
    }
  }

  override empty (cause: LossCause): void {
    for (const disk of this.#disks) disk.restore(new Map())
    super.empty(cause)
  }

  override corrupt (key: string): void {
    for (const { file, end } of this.#copies(key)) file.flipBit(8 * end - 1)
    this.#review('damaged')
  }

  override cutPower (random: () => number): void {
    this.#fs.cutPower(random(), random)
    this.index.cutPower(random() < 0.3)
    this.#review('unsynced')
    this.onPowerLoss()
  }

  override heal (): void {
    super.heal()
    this.returnDisk()
  }

  loseDisk (): void {
    const intact = [...this.#known.keys()].filter((key) => this.isIntact(key))
    for (const key of intact) this.#deleteReplaced(key)
    this.#disks[1].detach()
    this.#review('damaged')
    // The peer must notice this loss without reading a block.
    for (const key of intact) this.damaged.delete(key)
  }

  returnDisk (): void {
    this.#disks[1].isAttached = true
    this.#review('damaged')
  }

  /** Gives the lost disk up, and adds an empty one. */
  async replaceLostDisk (): Promise<void> {
    this.#disks[1] = this.#mount()
    await this.store?.setDisks(this.#settings())
  }

  /** Moves all blocks to the other disk. */
  async drain (number: 0 | 1): Promise<void> {
    this.#draining = this.#disks[number]
    await this.store?.setDisks(this.#settings())
  }

  /** As in a peer, a store that could not be opened is tried again later. */
  override open (life: ProcessState, records?: Store): BlockStorage {
    const closing = new AbortController()
    const limit = (): bigint => BigInt(this.capacity)
    let onDamage: DamageHandler = async (remove) => await remove()
    let opening: Promise<PackBlocks> | undefined
    const opened = async (): Promise<PackBlocks> => {
      await life.pass()
      closing.signal.throwIfAborted()
      const store =
        await (opening ??= this.#openStore(life, records, (remove) => onDamage(remove)).catch((error: unknown) => {
          opening = undefined
          throw error
        }))
      store.storageMax = limit()
      return store
    }
    const find = async <T>(cid: CID, read: (store: PackBlocks) => Promise<T>): Promise<T> => {
      const result = await read(await opened())
      if (result !== undefined) this.#noteStored(blockKey(cid))
      return result
    }
    let finds = 0
    const maintain = async (store: PackBlocks): Promise<void> => {
      if (finds !== (finds = store.finds)) this.onGrowth()
      await store.maintain()
    }
    const poll = async (): Promise<void> => void opened().then(maintain).catch(() => {})
    void every(this.#clock, pollInterval, poll, { signal: closing.signal, onError: () => {} })
    this.store = undefined
    return {
      get storageMax () {
        return limit()
      },
      get: (cid) => find(cid, (store) => store.get(cid)),
      peek: (cid) => find(cid, (store) => store.peek(cid)),
      hasAtomicBlocks: () => true,
      peekDamaged: async (cid) => await (await opened()).peekDamaged(cid),
      isInDoubt: () => this.store?.isInDoubt() ?? false,
      reuse: async (cid) => await (await opened()).reuse(cid),
      has: async (cid) => await find(cid, (store) => store.peek(cid)) !== undefined,
      put: async (block) => await this.#put(await opened(), block),
      delete: async (cid) => await this.#delete(await opened(), cid),
      beginWrites: () => this.store?.beginWrites() ?? (async () => await (await opened()).sync()),
      sync: async () => await (await opened()).sync(),
      check: async () => await (await opened()).check(),
      audit: async (options) => await (await opened()).audit(options),
      compact: async (options) => await (await opened()).compact(options),
      purge: async () => await this.#whilePurging((await opened()).purge()),
      purgeOnly: async (blocks) => await this.#whilePurging((await opened()).purgeOnly(blocks)),
      size: async () => await (await opened()).size(),
      diskFree: async () => {
        const free = await (await opened()).diskFree()
        // A peer would always regard disks of this size as nearly full.
        return this.state === 'full' ? free : undefined
      },
      all: async function* () {
        yield* (await opened()).all()
      },
      onDamage: (handler) => void (onDamage = handler),
      close: async () => {
        closing.abort()
        await opening?.then((store) => store.close(), () => {})
      }
    }
  }

  async #openStore (life: ProcessState, records: Store | undefined, onDamage: DamageHandler): Promise<PackBlocks> {
    const dispatch: Dispatch = async ({ name, path }, effect) => {
      // Syncs take time, so that crashes also interrupt commits and compactions.
      if (name.startsWith('sync')) await this.#clock.sleep(5)
      await life.pass()
      for (const disk of this.#disks) disk.foreignBytes = this.state === 'full' ? diskSize : 0
      const result = await effect(this.state === 'failed' && path !== '' ? 'EIO' : undefined)
      // An erasure must rewrite a pack whatever its reads return.
      if (name === 'unlink') this.#review(this.#purges > 0 && this.misread !== undefined ? 'damaged' : 'destroyed')
      if (name === 'write') this.changes++
      return result
    }
    this.#fs.kill()
    return this.store = await PackBlocks.open(
      {
        index: this.index.open(dispatch),
        records,
        fs: this.#withMisreads(this.#fs.open(dispatch)),
        disks: this.#settings(),
        clock: this.#clock,
        log: silentLogger.forComponent('packs'),
        newPackId: seededPackIds(this.#random),
        onDamage
      },
      { storageMax: BigInt(this.capacity) }
    )
  }

  /** A store that writes back what it has read can then destroy blocks. */
  #withMisreads (fs: FileSystem): FileSystem {
    return {
      ...fs,
      open: async (path, mode) => {
        const file = await fs.open(path, mode)
        const read: typeof file.read = async (buffer, position) => {
          const length = await file.read(buffer, position)
          this.misread?.(buffer.subarray(0, length), position)
          return length
        }
        const overwrite: typeof file.write = async (...args) =>
          await file.write(...args).finally(() => this.#review('destroyed'))
        return { ...file, read, write: mode === 'update' ? overwrite : file.write }
      }
    }
  }

  async #whilePurging (work: Promise<void>): Promise<void> {
    this.#purges++
    await work.finally(() => this.#purges--)
  }

  async #put (store: PackBlocks, { cid, bytes }: Block): Promise<void> {
    if (!this.#known.has(blockKey(cid))) this.#known.set(blockKey(cid), { cid, bytes: bytes.slice() })
    this.#deletedKeys.delete(blockKey(cid))
    await store.put({ cid, bytes }).catch((error: unknown) => {
      if (error instanceof StorageFullError) this.onFull()
      throw error
    })
    this.#noteStored(blockKey(cid))
  }

  async #delete (store: PackBlocks, cid: CID): Promise<boolean> {
    if (!await store.delete(cid)) return false
    this.#deletedKeys.add(blockKey(cid))
    this.#deleteCopies(blockKey(cid))
    this.replace(blockKey(cid), undefined, 'deleted')
    this.changes++
    return true
  }

  #deleteCopies (key: string): void {
    for (const { id } of this.#copies(key)) this.#deleted.add(id)
  }

  /** The store claims to have a block. That counts only if its bytes exist. */
  #noteStored (key: string): void {
    if (this.isIntact(key)) return
    const copies = this.#copies(key)
    if (copies.length === 0) return
    this.#deletedKeys.delete(key)
    if (copies.every(({ id }) => this.#deleted.has(id))) { for (const { id } of copies) this.#deleted.delete(id) }
    this.replace(key, this.#known.get(key), 'damaged')
    this.damaged.delete(key)
  }

  /** Searches the disks for every block. */
  #review (cause: LossCause): void {
    for (const [key, block] of this.#known) {
      if (this.#deletedKeys.has(key)) this.#deleteCopies(key)
      const isLive = (): boolean => this.#copies(key).some(({ id }) => !this.#deleted.has(id))
      if (cause === 'destroyed' && this.isIntact(key) && !isLive()) this.#reviveIndexed(key)
      this.replace(key, isLive() ? block : undefined, cause)
    }
  }

  #entryOf (key: string): Entry | undefined {
    return decodeEntry(entryPrefix + key, this.index.peek(entryPrefix + key))
  }

  /** The store has given up a marked record, as after a wrong read, so it does not stand in for its replacement. */
  #deleteReplaced (key: string): void {
    const entry = this.#entryOf(key)
    if (entry === undefined) return
    for (const { id, pack, end } of this.#copies(key)) {
      const mark = markKey({ pack, offset: end - entry.length, length: entry.length })
      if (this.index.peek(mark) !== undefined) this.#deleted.add(id)
    }
  }

  /** A rebuilt or restored index can name a deleted copy. The newer copy is then only a duplicate. */
  #reviveIndexed (key: string): void {
    const entry = this.#entryOf(key)
    if (entry === undefined) return
    for (const { id, pack, end } of this.#copies(key)) {
      if (pack === entry.pack && end === entry.offset + entry.length) this.#deleted.delete(id)
    }
  }

  #copies (key: string, disks = this.#disks.filter(({ isAttached }) => isAttached)): readonly Copy[] {
    const block = this.#known.get(key)
    if (block === undefined) return []
    const copies: Copy[] = []
    for (const { files } of disks) {
      for (const [path, file] of files) {
        const pack = basename(path, '.car')
        for (const end of endsOf(block, file.bytes)) copies.push({ id: `${path} ${end}`, pack, file, end })
      }
    }
    return copies
  }

  #mount (): SimDevice {
    return this.#fs.mount(`/disk${this.#fs.devices.length}`, diskSize)
  }

  #settings (): readonly DiskSettings[] {
    return this.#disks.map((disk) => ({
      folder: disk.root,
      isDraining: disk === this.#draining,
      check: async () => {
        if (!disk.isAttached || this.isUnknown || this.state === 'failed') throw new Error(`${disk.root} is missing`)
      }
    }))
  }
}
