/**
 * Turns changes into CRDT deltas. Without batching, the changes that arrive during one commit all go into the next
 * commit. With batching, changes are collected until the batch is large or old enough.
 */
import type { Clock, Logger } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import type { Measures } from '../../base/observations/measures.ts'
import type { TracePlace, Tracer } from '../../base/observations/tracer.ts'
import { traced } from '../../base/observations/tracer.ts'
import type { DeltaBlock } from '../crdt/block.ts'
import type { Change, Operation } from './store/operations.ts'
import type { Commit, StoredMap } from './store/stored-map.ts'

/** The `crdt.batching` settings. Batching is disabled unless both size and age are above 0. */
export interface BatchingOptions {
  /** @default 0 */
  readonly maxBatchSize?: number | undefined
  /** In milliseconds. @default 0 */
  readonly maxBatchAge?: number | undefined
  /** @default 50_000 */
  readonly maxQueueSize?: number | undefined
}

export class QueueFullError extends Error {
  override name = 'QueueFullError'
  constructor () {
    super(
      'error batching item: batching max_queue_size reached. Too many operations are waiting to be batched. Try increasing the max_queue_size or adjusting the batching options'
    )
  }
}

export interface MapWriter<T> {
  /** Resolves when the change is durable and announced. With batching, resolves as soon as the change is queued. */
  write: (change: Change<T>) => Promise<void>
  /**
   * Resolves when all changes whose `write` has resolved are durable. With `key`, only the changes to that key are
   * guaranteed to be durable.
   */
  settled: (key?: string) => Promise<void>
  /** Like `settled`, but commits the queued changes now, and rejects if a commit fails. */
  flush: () => Promise<void>
  /** Refuses new changes, and commits the queued ones. */
  stop: () => Promise<void>
}

interface Components<T extends object> {
  readonly map: Pick<StoredMap<T>, 'commit' | 'liveIds'>
  /** Announces a new head to other peers. */
  readonly announce: (block: DeltaBlock) => Promise<void>
  readonly measures: Measures
  readonly tracer?: Tracer | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/** Maximum number of queued operations that are passed to one commit. */
const maxWindow = 4096

export const createWriter = <T extends object>(
  components: Components<T>,
  { maxBatchSize = 0, maxBatchAge = 0, maxQueueSize = 50_000 }: BatchingOptions = {}
): MapWriter<T> =>
  maxBatchSize > 0 && maxBatchAge > 0
    ? new BatchWriter(components, { maxBatchSize, maxBatchAge, maxQueueSize })
    : new GroupWriter(components)

function countCommit (measures: Measures, changes: number): void {
  measures.commits++
  measures.committedChanges += changes
}

/** Maximum number of request spans that the trace span of one commit links to. */
const maxCauses = 64

/** Runs a commit within a trace span. The span's parent is the first request that contributed a change. */
async function commitTraced<T extends object> (
  { map, tracer }: Components<T>,
  operations: () => ReadonlyArray<Operation<T>>,
  causes: () => readonly TracePlace[]
): Promise<Commit> {
  return await traced(
    tracer,
    'crdt/commit',
    tracer === undefined ? {} : { causes: causes() },
    async () => await map.commit(operations)
  )
}

interface Waiting<T> {
  readonly operation: Change<T>
  readonly cause: TracePlace | undefined
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/**
 * Commits changes in groups. Changes that arrive during a commit form the next group, so no timer is needed and a
 * single change does not wait.
 */
class GroupWriter<T extends object> implements MapWriter<T> {
  readonly #components: Components<T>
  readonly #queue: Array<Waiting<T>> = []
  #draining: Promise<void> | undefined
  #announced: Promise<void> = Promise.resolve()
  #stopped = false

  constructor (components: Components<T>) {
    this.#components = components
  }

  async write (operation: Change<T>): Promise<void> {
    if (this.#stopped) throw new Error('shutting down')
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#queue.push({ operation, cause: this.#components.tracer?.current(), resolve, reject })
    this.#draining ??= this.#drain()
    await promise
  }

  async settled (): Promise<void> {}

  async flush (): Promise<void> {}

  async stop (): Promise<void> {
    this.#stopped = true
    while (this.#draining !== undefined) await this.#draining
    await this.#announced
  }

  async #drain (): Promise<void> {
    while (this.#queue.length > 0) {
      let window: ReadonlyArray<Waiting<T>> = []
      try {
        const { done, block } = await commitTraced(this.#components, () => {
          window = this.#queue.slice(0, maxWindow)
          return window.map(({ operation }) => operation)
        }, () => this.#queue.slice(0, maxCauses).flatMap(({ cause }) => cause ?? []))
        if (block !== undefined) countCommit(this.#components.measures, done)
        this.#acknowledge(block, this.#queue.splice(0, done))
      } catch (error) {
        for (const { reject } of this.#queue.splice(0, Math.max(1, window.length))) reject(error)
      }
    }
    this.#draining = undefined // No change is lost here, because nothing was awaited since the queue was found empty.
  }

  /** Announces the block, then resolves the writes. Announcements stay in order, but do not delay the next commit. */
  #acknowledge (block: DeltaBlock | undefined, settled: ReadonlyArray<Waiting<T>>): void {
    if (block === undefined) {
      for (const { resolve } of settled) resolve()
      return
    }
    this.#announced = this.#announced.then(async () => {
      await this.#components.announce(block)
      for (const { resolve } of settled) resolve()
    })
  }
}

interface Waiter {
  readonly count: number
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
  /** True if the waiter is a `flush` call, which needs an immediate commit and rejects if that commit fails. */
  readonly isFlush: boolean
}

interface Batching {
  readonly maxBatchSize: number
  readonly maxBatchAge: number
  readonly maxQueueSize: number
}

/**
 * A writer that resolves each write as soon as the change is queued. It commits a batch when the batch is full, when
 * its oldest change reaches the maximum age, or when the writer stops.
 */
class BatchWriter<T extends object> implements MapWriter<T> {
  readonly #components: Components<T>
  readonly #batching: Batching
  readonly #queue: Array<Operation<T>> = []
  /**
   * The queued deletions, each with the IDs of the CRDT elements that it will remove. If an earlier queued write to the
   * same key is committed first, its element is added to the list.
   */
  readonly #deletions = new Set<{ readonly key: string, readonly ids: string[] }>()
  /** The traced requests that caused the queued changes. */
  readonly #causes: TracePlace[] = []
  /** The number of operations committed so far. Each entry in `#waiters` waits for this number to reach its `count`. */
  #committed = 0
  #waiters: readonly Waiter[] = []
  #age: AbortController | undefined
  #waiting: Promise<void> = Promise.resolve()
  #committing: Promise<void> | undefined
  #stopped = false

  constructor (components: Components<T>, batching: Batching) {
    this.#components = components
    this.#batching = batching
  }

  async write (operation: Change<T>): Promise<void> {
    this.#check()
    const cause = this.#components.tracer?.current()
    if (cause !== undefined && this.#causes.length < maxCauses) this.#causes.push(cause)
    if (operation.value !== undefined) {
      this.#queue.push(operation)
    } else {
      const deletion = { ...operation, ids: [] as string[] }
      this.#deletions.add(deletion)
      try {
        deletion.ids.push(...await this.#components.map.liveIds(operation.key))
        this.#check()
      } catch (error) {
        this.#deletions.delete(deletion)
        throw error
      }
      this.#queue.push(deletion)
    }
    this.#next()
  }

  async settled (key?: string): Promise<void> {
    if (key === undefined || this.#queue.some((queued) => queued.key === key)) await this.#wait(false)
  }

  async flush (): Promise<void> {
    await this.#wait(true)
  }

  async #wait (isFlush: boolean): Promise<void> {
    if (this.#queue.length === 0) return
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiters = [...this.#waiters, { count: this.#committed + this.#queue.length, resolve, reject, isFlush }]
    if (isFlush || this.#stopped) this.#commit()
    await promise
  }

  async stop (): Promise<void> {
    this.#stopped = true
    this.#age?.abort(new Error('stopped'))
    await this.#waiting
    await this.#committing
    this.#commit()
    await this.#committing
  }

  #check (): void {
    if (this.#stopped) throw new Error('shutting down. Pin could not be batched')
    if (this.#queue.length >= this.#batching.maxQueueSize + this.#batching.maxBatchSize) {
      this.#components.logger.error('batching max_queue_size reached')
      throw new QueueFullError()
    }
  }

  /** Commits the batch if it is full. If it is not full, starts the batch timer unless it is already running. */
  #next (): void {
    if (this.#queue.length >= this.#batching.maxBatchSize) this.#commit()
    else if (this.#queue.length > 0 && this.#age === undefined && this.#committing === undefined && !this.#stopped) {
      this.#commitLater()
    }
  }

  #commit (): void {
    if (this.#committing !== undefined) return
    this.#age?.abort(new Error('the batch is being committed'))
    this.#age = undefined
    this.#committing = this.#commitBatches()
  }

  async #commitBatches (): Promise<void> {
    let failed = false
    try {
      let again = this.#queue.length > 0
      while (again) {
        const causes = this.#causes.splice(0)
        const { done, block } = await commitTraced(
          this.#components,
          () => this.#queue.slice(0, this.#batching.maxBatchSize),
          () => causes
        )
        this.#settle(this.#queue.splice(0, done), block)
        if (block !== undefined) {
          countCommit(this.#components.measures, done)
          await this.#components.announce(block)
        }
        again = this.#queue.length >= this.#batching.maxBatchSize || (this.#stopped && this.#queue.length > 0)
          || this.#waiters.some(({ isFlush }) => isFlush)
      }
    } catch (error) {
      failed = true
      this.#components.logger.error('error committing batch', errorText(error))
      // A stopped writer does not retry the commit, so all of its waiters are rejected.
      for (const { reject, isFlush } of this.#waiters) if (isFlush || this.#stopped) reject(error)
      this.#waiters = this.#waiters.filter(({ isFlush }) => !isFlush && !this.#stopped)
    }
    this.#committing = undefined
    if (!failed) this.#next()
    else if (!this.#stopped) this.#commitLater() // Retry the failed commit later. Its changes are still queued.
  }

  /**
   * Records that these operations were committed. If a queued deletion targets a key that was just written, it is
   * extended to remove the new value too, because the deletion was requested after the write.
   */
  #settle (committed: ReadonlyArray<Operation<T>>, block: DeltaBlock | undefined): void {
    this.#committed += committed.length
    for (const { count, resolve } of this.#waiters) if (count <= this.#committed) resolve()
    this.#waiters = this.#waiters.filter(({ count }) => count > this.#committed)
    const done = new Set<unknown>(committed)
    const added = new Set(committed.flatMap(({ value, key }) => value === undefined ? [] : [key]))
    for (const deletion of this.#deletions) {
      if (done.has(deletion)) this.#deletions.delete(deletion)
      else if (block !== undefined && added.has(deletion.key)) deletion.ids.push(block.id)
    }
  }

  #commitLater (): void {
    this.#age = new AbortController()
    this.#waiting = this.#components.clock.sleep(this.#batching.maxBatchAge, { signal: this.#age.signal }).then(() => {
      this.#commit()
    }, () => {})
  }
}
