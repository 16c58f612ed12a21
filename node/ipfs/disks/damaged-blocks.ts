/**
 * Tracks the blocks whose last read failed or returned wrong bytes. They count as missing, but their bytes are kept,
 * because the fault may be in a cable or in RAM rather than on the disk. So that they still count as missing after a
 * restart, the list is stored in a database as:
 *
 * damaged/<block key>   the pack or the folder that holds the block
 */
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { plural } from '../../../src/base/encoding/counts.ts'
import { prefixRange, type Store } from '../../../src/base/store/store.ts'
import { isBlockKey } from '../../../src/model/blocks/block-key.ts'

const prefix = 'damaged/'

/** Returns the delay in ms before damaged data is read again. */
export const rereadDelay = (attempts: number): number => backoffTime(attempts, 5000, 86_400_000)

export const damageProblem = (count: number, folder: string): string =>
  `${
    plural(count, 'block')
  } in ${folder} cannot be read correctly. The server retries the reads, and asks other machines for `
  + 'copies. Check the disk, and run "pinswarm ipfs verify" to list the affected files'

export interface DamagedBlocksComponents {
  /** The database that stores the list of damaged blocks. @default the list is lost at a restart */
  readonly records: Store | undefined
  /** Returns a monotonic time in ms. */
  readonly now: () => number
  /** Called with the new count whenever the number of damaged blocks in a pack or folder (`place`) changes. */
  readonly onCount?: ((place: string, count: number) => void) | undefined
}

interface Damage {
  readonly place: string
  attempts: number
  readAt: number
}

export class DamagedBlocks {
  readonly #components: DamagedBlocksComponents
  readonly #blocks = new Map<string, Damage>()
  readonly #counts = new Map<string, number>()

  constructor (components: DamagedBlocksComponents) {
    this.#components = components
  }

  get size (): number {
    return this.#blocks.size
  }

  has (key: string): boolean {
    return this.#blocks.has(key)
  }

  async load (): Promise<void> {
    for await (const chunk of this.#components.records?.entries(prefixRange(prefix)) ?? []) {
      for (const [name, value] of chunk) {
        const key = name.slice(prefix.length)
        if (isBlockKey(key)) this.#set(key, { place: new TextDecoder().decode(value), attempts: 0, readAt: -Infinity })
      }
    }
  }

  /** Lists a block as damaged. Never rejects: if the list cannot be saved, the next read detects the damage again. */
  async add (key: string, place: string): Promise<void> {
    const { records, now } = this.#components
    if (this.#blocks.get(key)?.place === place) return
    this.#set(key, { place, attempts: 1, readAt: now() + rereadDelay(1) })
    await records?.batch([{ type: 'put', key: prefix + key, value: Buffer.from(place) }]).catch(() => {})
  }

  /** Removes a block from the list, and returns true if it was listed. Never rejects. */
  async delete (key: string): Promise<boolean> {
    if (!this.#blocks.has(key)) return false
    this.#set(key, undefined)
    await this.#components.records?.batch([{ type: 'del', key: prefix + key }]).catch(() => {})
    return true
  }

  /** Yields the blocks that should be read again now. */
  *due (): Generator<string> {
    const { now } = this.#components
    for (const [key, damage] of this.#blocks) {
      if (damage.readAt > now()) continue
      damage.readAt = now() + rereadDelay(++damage.attempts)
      yield key
    }
  }

  #set (key: string, damage: Damage | undefined): void {
    const before = this.#blocks.get(key)
    if (damage === undefined) this.#blocks.delete(key)
    else this.#blocks.set(key, damage)
    if (before !== undefined) this.#count(before.place, -1)
    if (damage !== undefined) this.#count(damage.place, 1)
  }

  #count (place: string, change: number): void {
    const count = (this.#counts.get(place) ?? 0) + change
    if (count === 0) this.#counts.delete(place)
    else this.#counts.set(place, count)
    this.#components.onCount?.(place, count)
  }
}
