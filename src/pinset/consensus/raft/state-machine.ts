/** Applies committed entries to the pinset, using the same record format as the CRDT. Calls must not overlap. */
import type { AbortOptions, Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { decode, encode, struct, uint } from '../../../base/encoding/msgpack/msgpack.ts'
import { prefixRange, type Store, type StoreOperation } from '../../../base/store/store.ts'
import { asStored } from '../../../model/pin/pin-json.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { pinView } from '../../reader/pin-view.ts'
import { type ItemChange, recordEffects } from '../../records/effects.ts'
import { outlivesView, recordLayout } from '../../records/layout.ts'
import { decodeRecord, readRecord } from '../../records/record.ts'
import type { Records } from '../../records/records.ts'
import type { RaftLog } from './core/log.ts'
import type { Entry, Position } from './core/messages.ts'
import type { SnapshotFiles } from './storage.ts'
import { decodeSnapshot, encodeSnapshot, readCommand, type SnapshotItem } from './wire/commands.ts'

export const raftLayout = recordLayout('/r')
const progressKey = '/r/progress'
/**
 * Store key that marks the stored pinset as invalid, so that it is rebuilt. Its value is a log index that is known to
 * be committed.
 */
const redoKey = '/redo'
/**
 * Maximum size of the entries applied in one batch, in bytes as estimated by `weightOf`. Heartbeats can be handled
 * between batches.
 */
const batchWeight = 128 << 10

interface Progress {
  readonly view: number
  readonly applied: number
  readonly count: number
}
const progressSchema = struct<Progress>('progress', { view: ['v', uint], applied: ['a', uint], count: ['c', uint] })
/** Stands for the version of the view if the record of the progress cannot be read. */
const corruptView = 0
const noProgress: Progress = { view: pinView.version, applied: 0, count: 0 }

interface KeyChange {
  readonly key: string
  /** Undefined if the key is removed. */
  readonly value: Uint8Array | undefined
  /** The decoded value, if known. */
  readonly pin?: Pin
}

/** Receives the changes that `batch` applies up to the log index `applied`. Returns the function to call afterwards. */
export type ApplyHooks = (
  changes: ReadonlyArray<ItemChange<Pin>>,
  batch: StoreOperation[],
  applied: number
) => () => void

export interface StateMachineComponents {
  readonly store: Store
  readonly snapshots: SnapshotFiles
  readonly log: Logger
}

export class StateMachine implements Records {
  readonly layout = raftLayout
  readonly store: Store
  readonly #components: StateMachineComponents
  #progress = noProgress
  #isDamaged = false

  constructor (components: StateMachineComponents) {
    this.#components = components
    this.store = components.store
  }

  get applied (): number {
    return this.#progress.applied
  }

  readonly count = (): number => this.#progress.count

  readonly onDamage = (): void => {
    if (this.#isDamaged) return
    this.#isDamaged = true
    this.#components.log.error(
      'a pinset record is corrupt: restart this peer to rebuild the pinset from the Raft log'
    )
    this.markForRedo().catch(() => {
      this.#isDamaged = false
    })
  }

  /** Loads the applied index and pin count from the store. Must also be called after a failed write. */
  async load (): Promise<void> {
    await this.store.mend?.()
    const bytes = await this.store.get(progressKey)
    try {
      this.#progress = bytes === undefined ? noProgress : decode(progressSchema, bytes)
    } catch (error) {
      this.#components.log.debug(
        'the record of which Raft log entries were applied to the pinset is corrupt:',
        errorText(error)
      )
      this.#progress = { ...noProgress, view: corruptView }
    }
  }

  /** Marks the stored pinset as invalid, so that the next call to `repair` rebuilds it. */
  async markForRedo (committed = this.applied): Promise<void> {
    await this.store.batch([{ type: 'put', key: redoKey, value: encode(uint, committed) }], { sync: true })
  }

  /**
   * Rebuilds the stored pinset if it cannot be trusted: after `markForRedo`, if the store may have lost writes, or if
   * the version of its format has changed.
   */
  async repair (log: RaftLog): Promise<void> {
    const mark = await this.store.get(redoKey)
    const isIntact = mark === undefined && this.store.mayHaveGaps !== true && this.#progress.view !== corruptView
    if (isIntact && this.#progress.view === pinView.version) return
    const committed = mark === undefined ? this.applied : decode(uint, mark)
    this.#components.log.info('rebuilding the pinset from the snapshot and the Raft log')
    // Check that the snapshot is readable before deleting anything.
    if (log.base.index > 0) await this.#components.snapshots.read(log.snapshot, async () => {})
    await this.markForRedo(committed)
    // The held changes stay. The rebuild ends in the middle of an interrupted replay, at a state that nobody may act on.
    const isKept = (key: string): boolean => isIntact ? outlivesView(raftLayout, key) : key.startsWith(raftLayout.held)
    for await (const keys of this.store.keys(prefixRange('/r/'))) {
      await this.store.batch(keys.filter((key) => !isKept(key)).map((key) => ({ type: 'del', key })))
    }
    this.#progress = noProgress
    while (this.applied < committed) await this.advance(log, committed)
    await this.store.batch([{ type: 'del', key: redoKey }], { sync: true })
  }

  /**
   * Applies the next batch of log entries, up to `index` at most. If the log no longer has those entries, restores the
   * snapshot instead.
   */
  async advance (log: RaftLog, index: number, hooks?: ApplyHooks, options: AbortOptions = {}): Promise<void> {
    if (this.applied < log.base.index) return await this.#restore(log.snapshot, hooks, options)
    const entries = log.slice(this.applied + 1, index, batchWeight)
    if (entries.length === 0) throw new RangeError(`the Raft log ends before entry ${index}`)
    await this.write(entries.flatMap((entry) => this.#changeOf(entry)), this.applied + entries.length, hooks)
  }

  /** Returns the stored values of these keys. */
  async values (keys: readonly string[]): Promise<ReadonlyArray<Uint8Array | undefined>> {
    const records = await this.store.getMany(keys.map(raftLayout.record))
    return records.map((record) => record && readRecord(record)?.winner.value)
  }

  /**
   * Returns true if a snapshot has exactly the same CIDs as this pinset. Pin options are not compared, because they may
   * depend on the peer that ran the import.
   */
  async hasSameKeys (chunks: AsyncIterable<Uint8Array>): Promise<boolean> {
    let count = 0
    for await (const items of decodeSnapshot(chunks)) {
      if ((await this.values(items.map(({ key }) => key))).includes(undefined)) return false
      count += items.length
    }
    return count === this.count()
  }

  /**
   * Writes a snapshot of the pinset. No entries may be applied until it finishes, because the store's range reads would
   * see those writes.
   */
  async saveSnapshot (position: Position, options: AbortOptions = {}): Promise<void> {
    await this.#components.snapshots.write(position, encodeSnapshot(this.#items(options)))
  }

  /** Applies the changes in one batch. If a key changes more than once, the last change wins. */
  async write (all: readonly KeyChange[], applied: number, hooks?: ApplyHooks): Promise<void> {
    const changes = [...new Map(all.map((change) => [change.key, change])).values()]
    const records = await this.store.getMany(changes.map(({ key }) => raftLayout.record(key)))
    const operations: StoreOperation[] = []
    const notifications: Array<ItemChange<Pin>> = []
    let { count } = this.#progress
    for (const [index, { key, value, pin }] of changes.entries()) {
      const record = records[index]
      const before = record && readRecord(record)
      if (record !== undefined && before === undefined) this.onDamage()
      const item = value && pin && asStored(pin)
      const read: typeof pinView.read = (_, bytes) => (bytes === value ? item : undefined) ?? pinView.read(key, bytes)
      const after = value && { winner: { id: '', priority: applied, value }, others: 0 }
      const effects = recordEffects({ ...pinView, read }, raftLayout, { key, before, after })
      operations.push(...effects.operations)
      count += effects.count
      // Call the hooks even if the pin is unchanged, because users pin a CID again to make the tracker retry it.
      if (effects.change !== undefined || item !== undefined) {
        notifications.push(effects.change ?? { key, item, isChanged: false })
      }
    }
    const progress = { view: pinView.version, applied, count }
    operations.push({ type: 'put', key: progressKey, value: encode(progressSchema, progress) })
    const notify = hooks?.(notifications, operations, applied)
    await this.store.batch(operations)
    this.#progress = progress
    notify?.()
  }

  #changeOf (entry: Entry): KeyChange | [] {
    try {
      return entry.kind === 'command' ? readCommand(entry.data) : []
    } catch (error) {
      this.#components.log.error(`skipping invalid Raft log entry ${entry.index}:`, errorText(error))
      return []
    }
  }

  /**
   * Restores a snapshot and reports the differences to the hooks. The applied index is written last, so an interrupted
   * restore starts over.
   */
  async #restore (snapshot: Position, hooks: ApplyHooks | undefined, { signal }: AbortOptions): Promise<void> {
    const wanted = this.count() === 0 ? undefined : new Set<string>()
    await this.#components.snapshots.read(snapshot, async ({ chunks }) => {
      for await (const items of decodeSnapshot(chunks)) {
        signal?.throwIfAborted()
        for (const { key } of items) wanted?.add(key)
        await this.write(items, this.applied, hooks)
      }
    })
    if (wanted !== undefined) {
      for await (const names of this.store.keys({ ...prefixRange(raftLayout.records), signal })) {
        const gone = names.map(raftLayout.keyOf).filter((key) => !wanted.has(key))
        if (gone.length > 0) await this.write(gone.map((key) => ({ key, value: undefined })), this.applied, hooks)
      }
    }
    await this.write([], snapshot.index)
    this.#components.log.info(`restored the snapshot at log entry ${snapshot.index}: ${this.count()} pins`)
  }

  async *#items ({ signal }: AbortOptions): AsyncGenerator<readonly SnapshotItem[]> {
    for await (const records of this.store.entries({ ...prefixRange(raftLayout.records), signal })) {
      yield records.map(([name, record]) => ({ key: raftLayout.keyOf(name), value: decodeRecord(record).winner.value }))
    }
  }
}
