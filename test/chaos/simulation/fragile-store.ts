/**
 * A store on a simulated disk, which survives crashes, loses unsynced writes on power loss, and can be full or slow.
 */
import type { Clock } from '../../../src/base/component.ts'
import { StoreError } from '../../../src/base/store/errors.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import type { BatchOptions, Store, StoreOperation, StoreRange } from '../../../src/base/store/store.ts'
import type { ProcessState } from './process-state.ts'

interface Write {
  readonly operations: readonly StoreOperation[]
  applied: boolean
}

export class Disk {
  /** If true, writes fail. */
  full = false
  /** Maximum duration of a write, in ms. */
  writeTime = 0
  readonly #clock: Clock
  readonly #random: () => number
  /** The data that survives a power loss. */
  readonly #synced = new Map<string, Uint8Array>()
  /** Unsynced writes in the operating system's cache, in order. */
  #unsynced: Array<readonly StoreOperation[]> = []
  #pending: Write[] = []
  #content = new MemoryStore()
  #writes = 0
  #hasLostWrites = false

  constructor (clock: Clock, random: () => number) {
    this.#clock = clock
    this.#random = random
  }

  get content (): Store {
    return this.#content
  }
  /** Number of completed writes. */
  get mark (): number {
    return this.#writes
  }
  /**
   * True if a power loss dropped completed writes. In that case, other peers may hold CRDT deltas that link to blocks
   * that no longer exist.
   */
  get hasLostWrites (): boolean {
    return this.#hasLostWrites
  }
  /** Number of writes that survive a power loss. */
  get syncedMark (): number {
    return this.#writes - this.#unsynced.length
  }

  async write (
    operations: readonly StoreOperation[],
    { sync = false }: BatchOptions,
    life: ProcessState
  ): Promise<void> {
    await life.pass()
    const write: Write = { operations, applied: false }
    this.#pending.push(write)
    try {
      if (this.writeTime > 0) await this.#clock.sleep(this.writeTime * this.#random())
      await life.pass()
      if (this.full) throw new StoreError('full', 'no space left on device (ENOSPC)')
      await this.#apply(write)
      if (sync) this.#flush(this.#unsynced.length)
    } finally {
      this.#pending = this.#pending.filter((other) => other !== write)
    }
  }

  /** Simulates a process crash: each write in flight is applied completely or not at all. */
  async kill (): Promise<void> {
    for (const write of this.#pending) {
      if (this.full || this.#random() < 0.5) return
      await this.#apply(write)
    }
  }

  /**
   * Simulates a power loss, which also drops some of the last unsynced writes. Returns the number of surviving writes.
   */
  async cutPower (): Promise<number> {
    await this.kill()
    const lost = Math.floor(this.#random() * (Math.min(20, this.#unsynced.length) + 1))
    this.#flush(this.#unsynced.length - lost)
    this.#unsynced = []
    this.#content = new MemoryStore()
    await this.#content.batch([...this.#synced].map(([key, value]) => ({ type: 'put', key, value })))
    this.#writes -= lost
    this.#hasLostWrites ||= lost > 0
    return this.#writes
  }

  /** Copies the content, including unsynced writes. The returned function restores the copy durably. */
  backUp (): () => void {
    const synced = [...this.#synced].map(([key, value]): StoreOperation => ({ type: 'put', key, value }))
    const operations = [...synced, ...this.#unsynced.flat()]
    return () => this.#replace(operations)
  }

  erase (): void {
    this.#replace([])
  }

  #replace (operations: readonly StoreOperation[]): void {
    this.#synced.clear()
    this.#unsynced = [operations]
    this.#flush(1)
    this.#content = new MemoryStore()
    void this.#content.batch(operations)
  }

  async #apply (write: Write): Promise<void> {
    if (write.applied) return
    write.applied = true
    this.#writes++
    this.#unsynced.push(write.operations)
    await this.#content.batch(write.operations)
  }

  #flush (writes: number): void {
    for (const operation of this.#unsynced.splice(0, writes).flat()) {
      if (operation.type === 'put') this.#synced.set(operation.key, operation.value.slice())
      else this.#synced.delete(operation.key)
    }
  }
}

/** A Store that writes to the simulated disk. Each instance is usable only until its peer stops or crashes. */
export class FragileStore implements Store {
  readonly #disk: Disk
  readonly #life: ProcessState
  #closed = false

  constructor (disk: Disk, life: ProcessState) {
    this.#disk = disk
    this.#life = life
  }

  async get (key: string, options?: { readonly signal?: AbortSignal | undefined }): Promise<Uint8Array | undefined> {
    return await (await this.#open()).get(key, options)
  }
  async getMany (keys: readonly string[]): Promise<ReadonlyArray<Uint8Array | undefined>> {
    return await (await this.#open()).getMany(keys)
  }
  async has (key: string): Promise<boolean> {
    return await (await this.#open()).has(key)
  }
  async hasMany (keys: readonly string[]): Promise<readonly boolean[]> {
    return await (await this.#open()).hasMany(keys)
  }

  async batch (operations: readonly StoreOperation[], options: BatchOptions = {}): Promise<void> {
    await this.#open()
    await this.#disk.write(operations, options, this.#life)
  }

  async *entries (range: StoreRange): AsyncGenerator<ReadonlyArray<readonly [key: string, value: Uint8Array]>> {
    for await (const chunk of (await this.#open()).entries(range)) {
      await this.#open()
      yield chunk
    }
  }

  async *keys (range: StoreRange): AsyncGenerator<readonly string[]> {
    for await (const chunk of this.entries(range)) yield chunk.map(([key]) => key)
  }
  async *values (range: StoreRange): AsyncGenerator<readonly Uint8Array[]> {
    for await (const chunk of this.entries(range)) yield chunk.map(([, value]) => value)
  }

  async close (): Promise<void> {
    this.#closed = true
  }

  async #open (): Promise<Store> {
    await this.#life.pass()
    if (this.#closed) throw new StoreError('closed', 'the store is closed')
    return this.#disk.content
  }
}
