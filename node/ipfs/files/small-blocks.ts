/**
 * Stores blocks no larger than a disk page in the key-value store that holds the pins. A separate file for each block
 * would cost a full page, a dozen system calls and an fsync. Blocks that arrive while a batch is being written go into
 * the next batch and share one fsync.
 */
import { equals } from 'multiformats/bytes'
import type { Store } from '../../../src/base/store/store.ts'
import { prefixRange } from '../../../src/base/store/store.ts'

/** Typical disk page size in bytes, which is the minimum space that a file occupies. */
export const smallBlock = 4096
export const smallBlockPrefix = 'block/'

interface PendingPut {
  readonly key: string
  readonly bytes: Uint8Array
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

interface Added extends PendingPut {
  /**
   * Number of bytes by which this block grows the store. If the block replaces a damaged copy, the length of that copy
   * is subtracted.
   */
  readonly growth: number
}

export interface SmallBlocksOptions {
  /** Whether stored blocks must survive a power loss, and not only a killed process. */
  readonly sync: boolean
  /**
   * Reserves `bytes` of storage, or releases it if the number is negative. Throws if there is not enough free space.
   */
  readonly reserve: (bytes: number) => void
}

export class SmallBlocks {
  readonly #store: Store
  readonly #options: SmallBlocksOptions
  #waiting: PendingPut[] = []
  #writing: Promise<void> | undefined
  #counting: Promise<unknown> = Promise.resolve()
  /** Keys of the blocks that are written while `count` is adding up the stored bytes. */
  #fresh: Set<string> | undefined

  constructor (store: Store, options: SmallBlocksOptions) {
    this.#store = store
    this.#options = options
  }

  async get (key: string): Promise<Uint8Array | undefined> {
    const bytes = await this.#store.get(smallBlockPrefix + key)
    // Convert the Buffer that LevelDB returns to a plain Uint8Array, which callers expect.
    return bytes === undefined ? undefined : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  }

  async has (key: string): Promise<boolean> {
    return await this.#store.has(smallBlockPrefix + key)
  }

  async put (key: string, bytes: Uint8Array): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiting.push({ key, bytes, resolve, reject })
    this.#writing ??= this.#writeAll()
    await promise
  }

  /** Writes all queued blocks. Never rejects: errors go to the pending `put` calls. */
  async #writeAll (): Promise<void> {
    // Let other puts from the same tick join the first batch.
    await Promise.resolve()
    while (this.#waiting.length > 0) {
      const group = this.#waiting
      this.#waiting = []
      let added: readonly Added[] = []
      try {
        added = await this.#reserveAll(group)
        await this.#store.batch(
          added.map(({ key, bytes }) => ({ type: 'put', key: smallBlockPrefix + key, value: bytes })),
          {
            sync: this.#options.sync
          }
        )
        for (const { resolve } of group) resolve()
      } catch (error) {
        this.#options.reserve(-added.reduce((sum, { growth }) => sum + growth, 0))
        for (const { reject } of group) reject(error)
      }
    }
    this.#writing = undefined
  }

  /**
   * Reserves space for each distinct block that is new or replaces a damaged copy, and returns these blocks. Rejects
   * the `put` of a block that does not fit.
   */
  async #reserveAll (group: readonly PendingPut[]): Promise<readonly Added[]> {
    const stored = await this.#store.getMany(group.map(({ key }) => smallBlockPrefix + key))
    const added = new Map<string, Added>()
    for (const [index, one] of group.entries()) {
      const present = stored[index]
      if ((present !== undefined && equals(present, one.bytes)) || added.has(one.key)) continue
      const growth = one.bytes.length - (present?.length ?? 0)
      try {
        this.#options.reserve(growth)
      } catch (error) {
        one.reject(error)
        continue
      }
      added.set(one.key, { ...one, growth })
      if (present === undefined) this.#fresh?.add(one.key)
    }
    return [...added.values()]
  }

  /** Deletes a block. Returns true if it existed. */
  async delete (key: string): Promise<boolean> {
    if (this.#fresh !== undefined) {
      if (!await this.has(key)) return false
      // Wait until the count has included the block, because its size is subtracted below.
      await this.#counting
    }
    const bytes = await this.get(key)
    if (bytes === undefined) return false
    await this.#store.batch([{ type: 'del', key: smallBlockPrefix + key }])
    this.#options.reserve(-bytes.length)
    return true
  }

  async purge (): Promise<void> {
    await this.#store.compact?.(smallBlockPrefix)
  }

  async *keys (): AsyncGenerator<readonly string[]> {
    for await (const keys of this.#store.keys(prefixRange(smallBlockPrefix))) {
      yield keys.map((key) => key.slice(smallBlockPrefix.length))
    }
  }

  /** Returns the total bytes of the blocks stored at the time of the call. */
  async count (signal: AbortSignal): Promise<number> {
    const counting = this.#count(signal)
    this.#counting = counting.catch(() => {})
    return await counting
  }

  async #count (signal: AbortSignal): Promise<number> {
    const fresh = this.#fresh = new Set<string>()
    let counted = 0
    try {
      for await (const entries of this.#store.entries({ ...prefixRange(smallBlockPrefix), signal })) {
        for (const [key, { length }] of entries) if (!fresh.has(key.slice(smallBlockPrefix.length))) counted += length
      }
    } finally {
      this.#fresh = undefined
    }
    return counted
  }

  /** Resolves when the queued blocks have been written. */
  async idle (): Promise<void> {
    await this.#writing
  }
}
