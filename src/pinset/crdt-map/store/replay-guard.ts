/** Connects a `Replay` to the stored map, and releases the held changes when it ends. */
import type { CID } from 'multiformats/cid'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { type Clock, errorText, type Logger } from '../../../base/component.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import { nextPriority } from '../../crdt/heads.ts'
import { multihashKey } from '../../crdt/names.ts'
import type { ChangeHolder } from '../../records/records.ts'
import type { MergeBatch } from './merge-batch.ts'
import { Replay, topOf } from './replay.ts'
import type { BatchGuard, BlockMerger, Origin } from './stored-map.ts'

interface Components<T> {
  readonly map: BlockMerger
  readonly holder: ChangeHolder<T>
  readonly store: Store
  /** The store key that exists while `Replay.isOldestFirst` is true. */
  readonly key: string
  readonly clock: Clock
  readonly logger: Logger
  readonly isStreaming: () => boolean
  /** Called when the state of the replay may have changed. */
  readonly onChange: () => void
}

export class ReplayGuard<T> implements BatchGuard<T> {
  readonly replay: Replay
  readonly #components: Components<T>
  #tasks = new TaskGroup()

  constructor (components: Components<T>) {
    this.#components = components
    this.replay = new Replay({ ...components, onStall: () => this.#check() })
  }

  get #height (): number {
    return nextPriority(this.#components.map.heads) - 1
  }

  async start (): Promise<void> {
    const { map, holder, store, key, clock, logger } = this.#components
    this.#tasks = new TaskGroup({ clock, log: logger })
    await holder.load()
    const isOldestFirst = await store.has(key)
    if (!holder.isHolding && !isOldestFirst) return
    this.replay.isOldestFirst = isOldestFirst
    this.replay.resume(map.wanted.keys(), this.#height)
    await this.#tasks.idle()
  }

  /** Stops releasing changes. Those of later merges are still held. */
  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Replays up to these heads. With `isExtending`, also a running replay continues until it has reached them. */
  async expect (heads: readonly CID[], isExtending: boolean): Promise<void> {
    const { map } = this.#components
    await map.exclusively(async () => {
      if (this.#tasks.signal.aborted || (!isExtending && this.replay.state === 'running')) return
      const isMerged = await Promise.all(heads.map(async (cid) => await map.isMerged(cid)))
      const ids = heads.filter((_, at) => isMerged[at] === false).map(multihashKey)
      this.replay.expect(ids, map.wanted.keys(), this.#height)
    })
  }

  noteUnavailable (id: string): void {
    if (this.replay.noteUnavailable(id) && this.replay.state === 'stalled') this.#check()
  }

  giveUp (ids: readonly string[]): void {
    this.replay.giveUp(ids)
    this.#check()
  }

  prepare (blocks: readonly DeltaBlock[], batch: MergeBatch<T>, origin: Origin): () => Promise<void> {
    const { map, holder, key } = this.#components
    const { replay } = this
    const operations: StoreOperation[] = batch.operations
    if (origin === 'oldest-first') replay.expectOldestFirst(map.wanted.keys(), this.#height)
    const leavesMissing = batch.missing.size > 0
    // A block with missing parents is applied at once, and `merged` then begins a replay. The first block of an empty
    // map is history instead: a relayed announcement can bring it before any peer has reported its heads.
    if (leavesMissing && map.heads.size === 0) replay.expect([], batch.missing.keys(), topOf(blocks))
    const timing = origin === 'local' ? 'current' : replay.timingOf(blocks, leavesMissing, holder.isHolding)
    if (replay.isOldestFirst) operations.push({ type: 'put', key, value: new Uint8Array(0) })
    // A second stream can bring blocks above the goal, and these are history too.
    const isPast = origin === 'oldest-first' && timing === 'concurrent'
    const notify = holder.record(batch.changes, operations, isPast ? 'replayed' : timing)
    return async () => {
      replay.merged(blocks, batch.missing)
      try {
        notify()
      } catch (error) {
        this.#components.logger.error('the change listener threw an error', errorText(error))
      }
      await this.#endIfComplete()
    }
  }

  #check (): void {
    const { map, onChange } = this.#components
    this.#tasks.spawn('ending a replay', async () => await map.exclusively(async () => await this.#endIfComplete()))
    onChange()
  }

  /** Must run while no blocks are merged. */
  async #endIfComplete (): Promise<void> {
    const { map, holder, store, key, logger, onChange } = this.#components
    const { replay } = this
    const hasNothingHeld = replay.state === 'stalled' && !holder.isHolding && !replay.isOldestFirst
    if (replay.state === 'idle' || this.#tasks.signal.aborted || !(replay.isComplete || hasNothingHeld)) return
    const wasOldestFirst = replay.isOldestFirst
    replay.end()
    try {
      if (holder.isHolding) await holder.release(this.#tasks)
      if (wasOldestFirst) await store.batch([{ type: 'del', key }])
    } catch (error) {
      if (!this.#tasks.signal.aborted) logger.error('failed to apply the received changes:', errorText(error))
    }
    onChange()
    // Blocks above the goal may be missing by now.
    replay.expect([], map.wanted.keys(), this.#height)
  }
}
