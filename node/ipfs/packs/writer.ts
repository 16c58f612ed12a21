/**
 * Appends records to the open pack, and commits them. A commit syncs the pack, and only then writes the index entries
 * of the records.
 */
import { randomBytes } from 'node:crypto'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { errorText } from '../../../src/base/component.ts'
import { isPbLeaf } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { isDiskFull } from '../disk-full.ts'
import { closeFile, type OpenFile, writeAll } from '../disks/file-system.ts'
import type { PackContext } from './context.ts'
import type { Disk } from './disk.ts'
import type { Entry, Location } from './index-values.ts'
import type { Appended } from './pack-index.ts'
import { Pack } from './pack.ts'
import { encodeRecords, packHeader, recordLength } from './records.ts'

/** A commit starts by itself after this many bytes or records. */
export const commitSize = { bytes: 16 << 20, records: 10_000 } as const

export interface Append extends Block {
  readonly key: string
  readonly disk: Disk
  /** The bytes by which the block increases the size of the store. */
  readonly growth: number
  /** The location from which compaction copies the block. Readers use that location until the commit. */
  readonly source?: Location | undefined
  /** The damaged record that this one replaces. */
  readonly replaces?: Location | undefined
  /**
   * Whether the block is a DAG-PB leaf. This is normally derived from the block's bytes, so it must be given if the
   * bytes are damaged.
   */
  readonly isLeaf?: boolean | undefined
  /** The checksum of the verified block. The writer does not compute it, because it also copies damaged blocks. */
  readonly checksum?: Uint8Array | undefined
}

interface Queued {
  readonly append: Append
  readonly length: number
  readonly done: PromiseWithResolvers<Location>
}

interface Uncommitted extends Appended {
  readonly growth: number
}

/**
 * A failure in which written blocks were lost. Each failure is a new object, so a caller can detect a new loss by
 * comparing `lastLoss` with its earlier value.
 */
interface Loss {
  readonly error: unknown
}

interface OpenPack {
  readonly pack: Pack
  readonly disk: Disk
  readonly file: OpenFile
  readonly records: Uncommitted[]
  /**
   * Set after a failed write or sync. The file is then never synced again, because Linux would report success for the
   * next sync even if data was lost.
   */
  failure?: Loss
}

export class PackWriter {
  /** Locates the blocks that are written but not yet committed. */
  readonly pending = new Map<string, Entry>()
  /** The total `growth` of the blocks that are not yet committed, in bytes. */
  pendingBytes = 0
  lastLoss: Loss | undefined
  readonly #context: PackContext
  readonly #sizeLimit: () => number
  readonly #newId: () => string
  /**
   * Writes and commits have separate locks, so that writes continue during a commit. Code that holds `#writes` may wait
   * for `#commits`, but not the reverse.
   */
  readonly #writes = new Mutex()
  readonly #commits = new Mutex()
  #queue: Queued[] = []
  #open: OpenPack | undefined
  /** The queued commit that has not started yet. Calls to `commit` share it until it starts. */
  #nextCommit: Promise<void> | undefined
  #sinceCommit = { bytes: 0, records: 0 }

  /** `sizeLimit` returns the size at which a pack is sealed, unless its disk requires a smaller one. */
  constructor (context: PackContext, sizeLimit: () => number, newId = () => randomBytes(8).toString('hex')) {
    this.#context = context
    this.#sizeLimit = sizeLimit
    this.#newId = newId
  }

  get openPack (): Pack | undefined {
    return this.#open?.pack
  }

  /**
   * Appends a record, and resolves when it is written. Its disk space is claimed immediately. Concurrent appends share
   * one system call.
   */
  append (append: Append): Promise<Location> {
    const [length, done] = [recordLength(append), Promise.withResolvers<Location>()]
    append.disk.claimed += length
    this.pendingBytes += append.growth
    if (this.#queue.push({ append, length, done }) === 1) {
      void this.#writes.run(async () => await this.#writeQueue())
    }
    return done.promise
  }

  /** Commits all written records. It never rejects: a failure changes `lastLoss`. */
  async commit (): Promise<void> {
    await (this.#nextCommit ??= this.#commits.run(async () => {
      this.#nextCommit = undefined
      this.#sinceCommit = { bytes: 0, records: 0 }
      if (this.#open !== undefined) await this.#commit(this.#open)
    }))
  }

  /** Throws if blocks were lost since the caller read `loss` from `lastLoss`. */
  requireNoLossSince (loss: Loss | undefined): void {
    if (this.lastLoss !== loss) throw this.lastLoss?.error
  }

  /** Commits and closes the open pack, if it meets the condition. Never rejects. */
  async seal (condition: (pack: Pack) => boolean = () => true): Promise<void> {
    await this.#writes.run(async () => {
      if (this.#open !== undefined && condition(this.#open.pack)) await this.#seal()
    })
  }

  async #seal (): Promise<void> {
    const open = this.#open
    if (open === undefined) return
    await this.commit()
    this.#open = undefined
    await closeFile(open.file)
    open.pack.update({ isOpen: false })
  }

  async #writeQueue (): Promise<void> {
    const queue = this.#queue
    this.#queue = []
    for (let first = queue[0]; first !== undefined; first = queue[0]) {
      const { disk } = first.append
      const limit = Math.min(disk.packSize, this.#sizeLimit())
      const open = this.#open
      if (open?.disk !== disk || open.failure !== undefined || open.pack.state.size >= limit) await this.#seal()
      const group = takeGroup(queue, limit - (this.#open?.pack.state.size ?? packHeader.length))
      await this.#write(disk, group).catch(async (error: unknown) => await this.#reject(disk, group, { error }))
    }
  }

  async #write (disk: Disk, group: readonly Queued[]): Promise<void> {
    const open = this.#open ?? await this.#create(disk)
    const { pack, file, records } = open
    let offset = pack.state.size
    await writeAll(file, encodeRecords(group.map(({ append }) => append)), offset)
    if (open.failure !== undefined) throw open.failure.error
    for (const { append: { key, bytes, growth, source, replaces, isLeaf, checksum }, length, done } of group) {
      const entry = { pack: pack.id, offset, length, size: bytes.length, isLeaf: isLeaf ?? isPbLeaf(bytes), checksum }
      records.push({ key, entry, growth, source, replaces })
      if (source === undefined) this.pending.set(key, entry)
      offset += length
      disk.wrote(length)
      done.resolve(entry)
    }
    disk.counter?.use()
    const since = this.#sinceCommit
    since.bytes += offset - pack.state.size
    since.records += group.length
    pack.update({ size: offset })
    if (since.bytes >= commitSize.bytes || since.records >= commitSize.records) void this.commit()
  }

  async #reject (disk: Disk, group: readonly Queued[], failure: Loss): Promise<void> {
    if (this.#open !== undefined) this.#open.failure ??= failure
    for (const { length } of group) disk.wrote(length)
    await this.#noteFailure(disk, failure)
    await this.#seal()
    for (const { append: { growth }, done } of group) {
      this.pendingBytes -= growth
      done.reject(failure.error)
    }
  }

  async #create (disk: Disk): Promise<OpenPack> {
    const [{ index, disks }, { fs }] = [this.#context, disk]
    await disks.check([disk])
    if (disk.failure !== undefined) throw disk.failure
    const pack = new Pack(this.#newId(), { disk, isOpen: true })
    index.packs.set(pack.id, pack)
    try {
      this.#open = { pack, disk, file: await fs.open(pack.path, 'create'), records: [] }
    } catch (error) {
      pack.update({ disk: undefined })
      index.packs.delete(pack.id)
      throw error
    }
    await writeAll(this.#open.file, [packHeader], 0)
    pack.update({ size: packHeader.length })
    await fs.syncFolder(disk.folder)
    await index.add(pack)
    return this.#open
  }

  async #commit (open: OpenPack): Promise<void> {
    const { index } = this.#context
    const { pack, file, disk: { fs } } = open
    const [records, { size }] = [[...open.records], pack.state]
    if (records.length === 0) return
    if (open.failure !== undefined) return await this.#discard(open, open.failure)
    try {
      await file.sync()
      // Check the file by its path, because a sync also succeeds if the file was deleted or its disk was detached.
      if (await fs.size(pack.path) < size) throw new Error(`${pack.path} was truncated by another program`)
      await index.commit(pack, size, records, () => this.#release(open.records.splice(0, records.length)))
    } catch (error) {
      const failure = open.failure = { error }
      await this.#noteFailure(open.disk, failure)
      await this.#discard(open, failure)
      void this.seal((current) => current === pack)
    }
  }

  async #noteFailure (disk: Disk, { error }: Loss): Promise<void> {
    disk.failedAt = this.#context.now()
    if (isDiskFull(error)) await this.#context.disks.releaseReserves()
  }

  async #discard ({ disk, records }: OpenPack, { error }: Loss): Promise<void> {
    const { log, onDamage } = this.#context
    log.warn('failed to write %d blocks to %s: %s', records.length, disk.folder, errorText(error))
    const discard = async (): Promise<void> => {
      this.#release(records.splice(0))
      this.lastLoss = { error }
    }
    await onDamage(discard).catch(discard)
  }

  #release (records: readonly Uncommitted[]): void {
    for (const { key, entry, growth } of records) {
      this.pendingBytes -= growth
      if (this.pending.get(key) === entry) this.pending.delete(key)
    }
  }
}

/**
 * Removes and returns the records for one write from the front of the queue. It takes at least one record, and stops
 * when the next one goes to another disk, or when the records have reached `room` bytes.
 */
function takeGroup (queue: Queued[], room: number): readonly Queued[] {
  let [count, bytes] = [0, 0]
  for (const { append: { disk }, length } of queue) {
    if (count > 0 && (disk !== queue[0]?.append.disk || bytes >= room)) break
    count++
    bytes += length
  }
  return queue.splice(0, count)
}
