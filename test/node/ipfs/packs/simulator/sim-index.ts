/** A simulated LevelDB. It can lose any unsynced batch, apply a failed one later, and return corrupt values. */
import { StoreError } from '../../../../../src/base/store/errors.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { Store, StoreOperation } from '../../../../../src/base/store/store.ts'
import { type Dispatch, throwIfFailed, withoutFaults } from './system-calls.ts'

export type Batches = ReadonlyArray<readonly StoreOperation[]>

export class SimIndex {
  /** Returns true if the disk of the database has no space for a batch. */
  isFull: () => boolean = () => false
  readonly #random: () => number
  #log: Array<readonly StoreOperation[]> = []
  /** The number of batches that survive a power loss. */
  #synced = 0
  /** A batch that failed after it had reached the log. It appears when the database is reopened. */
  #failed: readonly StoreOperation[] | undefined
  #content = new MemoryStore()

  constructor (random: () => number) {
    this.#random = random
  }

  /** Reads a value without a system call. */
  peek (key: string): Uint8Array | undefined {
    const hasKey = (operation: StoreOperation): boolean => operation.key === key
    const last = this.#log.findLast((batch) => batch.some(hasKey))?.findLast(hasKey)
    return last?.type === 'put' ? last.value : undefined
  }

  backUp (): Batches {
    return [...this.#log]
  }

  /** Replaces the content, durably. An empty list deletes the database. */
  restore (batches: Batches): void {
    this.#log = []
    this.#failed = undefined
    this.#content = new MemoryStore()
    for (const batch of batches) this.#apply(batch)
    this.#synced = batches.length
  }

  /** Loses the last unsynced batches. With `hasGaps`, later batches can survive earlier ones. */
  cutPower (hasGaps = false): void {
    const kept = this.#synced + Math.floor(this.#random() * 1.5 * (this.#log.length - this.#synced))
    this.restore(this.#log.filter((_, at) => at < this.#synced || (hasGaps ? this.#random() < 0.8 : at < kept)))
  }

  /** Flips one bit of a random key or value. */
  flipBit (): void {
    const below = (limit: number): number => Math.floor(this.#random() * limit)
    const latest = new Map(this.#log.flat().map((operation) => [operation.key, operation]))
    const stored = [...latest.values()].filter((operation) => operation.type === 'put')
    const { key, value } = stored[below(stored.length)] ?? {}
    if (key === undefined || value === undefined) return
    const bytes = Buffer.concat([Buffer.from(key), value])
    const at = below(bytes.length)
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << below(7)), at)
    const flipped = { key: bytes.toString('ascii', 0, key.length), value: bytes.subarray(key.length) }
    this.#apply([{ type: 'del', key }, { type: 'put', ...flipped }])
  }

  /** Returns the database of one process. */
  open (dispatch: Dispatch = withoutFaults): Store {
    this.#reopen()
    const read = <T>(effect: () => Promise<T>): Promise<T> =>
      dispatch({ name: 'index read', path: '' }, (fault) => {
        throwIfFailed(fault, 'index')
        return effect()
      })
    async function* chunks<T> (source: AsyncIterator<T, unknown>): AsyncGenerator<T> {
      for (;;) {
        const next = await read(() => source.next())
        if (next.done === true) return
        yield next.value
      }
    }
    return {
      get: (key) => read(() => this.#content.get(key)),
      getMany: (keys) => read(() => this.#content.getMany(keys)),
      has: (key) => read(() => this.#content.has(key)),
      hasMany: (keys) => read(() => this.#content.hasMany(keys)),
      entries: (range) => chunks(this.#content.entries(range)),
      keys: (range) => chunks(this.#content.keys(range)),
      values: (range) => chunks(this.#content.values(range)),
      batch: (operations, options) =>
        dispatch({ name: 'index write', path: '' }, (fault) => {
          this.#reopen()
          if (fault === 'ENOSPC' || this.isFull()) throw new StoreError('full', 'no space left for the index')
          if (fault === 'EIO' && this.#random() < 0.5) this.#failed = operations
          throwIfFailed(fault, 'index')
          this.#apply(operations)
          if (options?.sync === true) this.#synced = this.#log.length
        }),
      mend: async () => {
        if (this.#failed !== undefined) await read(async () => this.#reopen())
      },
      close: async () => {}
    }
  }

  #reopen (): void {
    if (this.#failed !== undefined) this.#apply(this.#failed)
    this.#failed = undefined
  }

  #apply (operations: readonly StoreOperation[]): void {
    this.#log.push(operations)
    void this.#content.batch(operations)
  }
}
