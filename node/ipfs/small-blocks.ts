/**
 * Stores blocks of at most a page in the store of the pins. As a file, each would take a page of the disk, a dozen
 * system calls and its own fsync. Here, all blocks that come while one batch is written go into the next one, with one
 * fsync.
 */
import { equals } from 'multiformats/bytes'
import type { Store } from '../../src/store/store.ts'
import { prefixRange } from '../../src/store/store.ts'

/** Bytes of a page of most disks: the least that a file takes. */
export const smallBlock = 4096
const prefix = 'block/'

interface Waiting {
  readonly key: string
  readonly bytes: Uint8Array
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

interface Added extends Waiting {
  /** Bytes reserved for the block: its length, less that of the damaged copy that it replaces. */
  readonly growth: number
}

export interface SmallBlocksOptions {
  /** Whether stored blocks must survive a power loss, and not only a killed process. */
  readonly sync: boolean
  /** Takes room for so many bytes more, or gives it back where there are fewer; throws where there is none. */
  readonly reserve: (bytes: number) => void
}

export class SmallBlocks {
  readonly #store: Store
  readonly #options: SmallBlocksOptions
  #waiting: Waiting[] = []
  #writing: Promise<void> | undefined
  #isClosed = false
  /** Keys of what was written since the last start, while the older ones are counted. */
  #fresh: Set<string> | undefined

  constructor (store: Store, options: SmallBlocksOptions) {
    this.#store = store
    this.#options = options
  }

  async get (key: string): Promise<Uint8Array | undefined> {
    const bytes = await this.#store.get(prefix + key)
    // LevelDB gives a Buffer, and the core expects a plain Uint8Array.
    return bytes === undefined ? undefined : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  }

  async has (key: string): Promise<boolean> {
    return await this.#store.has(prefix + key)
  }

  async put (key: string, bytes: Uint8Array): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#waiting.push({ key, bytes, resolve, reject })
    this.#writing ??= this.#writeAll()
    await promise
  }

  /** Never rejects: those who wait hear of it. */
  async #writeAll (): Promise<void> {
    // Whoever comes in the same turn goes with the first.
    await Promise.resolve()
    while (this.#waiting.length > 0) {
      const group = this.#waiting
      this.#waiting = []
      let added: readonly Added[] = []
      try {
        added = await this.#withRoom(group)
        await this.#store.batch(added.map(({ key, bytes }) => ({ type: 'put', key: prefix + key, value: bytes })), {
          sync: this.#options.sync
        })
        for (const { resolve } of group) resolve()
      } catch (error) {
        this.#options.reserve(-added.reduce((sum, { growth }) => sum + growth, 0))
        for (const { reject } of group) reject(error)
      }
    }
    this.#writing = undefined
  }

  /** Returns the blocks that are new or replace a damaged copy, each once, if there is space for them. */
  async #withRoom (group: readonly Waiting[]): Promise<readonly Added[]> {
    const stored = await this.#store.getMany(group.map(({ key }) => prefix + key))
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

  /** True where it was there. */
  async delete (key: string): Promise<boolean> {
    const bytes = await this.get(key)
    if (bytes === undefined) return false
    await this.#store.batch([{ type: 'del', key: prefix + key }])
    this.#options.reserve(-bytes.length)
    return true
  }

  async *keys (): AsyncGenerator<readonly string[]> {
    for await (const keys of this.#store.keys(prefixRange(prefix))) yield keys.map((key) => key.slice(prefix.length))
  }

  /** Bytes of all blocks that were there when it is called; fewer once it is closed. */
  async count (): Promise<number> {
    const fresh = this.#fresh = new Set<string>()
    let counted = 0
    for await (const entries of this.#store.entries(prefixRange(prefix))) {
      if (this.#isClosed) break
      for (const [key, { length }] of entries) if (!fresh.has(key.slice(prefix.length))) counted += length
    }
    this.#fresh = undefined
    return counted
  }

  async close (): Promise<void> {
    this.#isClosed = true
    await this.#writing
  }
}
