/**
 * Detects a disk that is newer than the pin database, as after the database is restored from a backup. The disk and the
 * database each store a counter, which advances when a pin or an upload uses the disk. The database is updated first,
 * so a crash cannot leave the disk with the higher counter. The counters are stored as:
 *
 * counter-<id>-<number>   an empty file in the disk's folder, which needs no data block and cannot be partly written
 * counter/<id>            a database key that holds the number
 * counter/started         a database key that is set once all disks from releases without counters have been given one
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { prefixRange, type Store } from '../../../src/base/store/store.ts'
import { isDiskFull } from '../disk-full.ts'
import { closeFile, type FileSystem, unlinkIfExists } from './file-system.ts'

const prefix = 'counter/'
const startedKey = `${prefix}started`
/**
 * The minimum delay between two counter updates, as a multiple of the time that the last update took. This limits the
 * share of disk time that the counter uses.
 */
const pauseFactor = 20

interface Count {
  readonly id: string
  readonly number: number
}

export const isCounterName = (name: string): boolean => name.startsWith('counter-')
const nameOf = ({ id, number }: Count): string => `counter-${id}-${number}`
const randomId = (): string => randomBytes(8).toString('hex')

export function decodeCounterName (name: string): Count | undefined {
  const [, id, number] = /^counter-([0-9a-f]{16})-(0|[1-9]\d{0,14})$/.exec(name) ?? []
  return id === undefined ? undefined : { id, number: Number(number) }
}

/** Records that counters are in use. From then on, a disk without a counter counts as newer than the database. */
export async function startCounting (records: Store): Promise<void> {
  await records.batch([{ type: 'put', key: startedKey, value: new Uint8Array() }], { sync: true })
}

/** Like `startCounting`, but ignores a disk-full error, so that the store still opens. The next start tries again. */
export async function endUpgrade (records: Store): Promise<void> {
  await startCounting(records).catch((error: unknown) => {
    if (!isDiskFull(error)) throw error
  })
}

/**
 * Returns true if the database was written by a release that had no counters. Call it before anything is written to a
 * new database.
 */
export async function predatesCounters (records: Store): Promise<boolean> {
  if (await records.has(startedKey)) return false
  for await (const keys of records.keys({ limit: 1 })) if (keys.length > 0) return true
  await startCounting(records)
  return false
}

/** Deletes the counters from a database that may have lost records, so that every disk counts as newer. */
export async function forgetCounters (records: Store): Promise<void> {
  for await (const keys of records.keys(prefixRange(prefix))) {
    await records.batch(keys.filter((key) => key !== startedKey).map((key) => ({ type: 'del', key })))
  }
  await startCounting(records)
}

/** Marks a disk that was taken over from another store. It gets a counter with a new ID, and so counts as newer. */
export async function markAdopted (fs: FileSystem, folder: string): Promise<void> {
  await closeFile(await fs.open(join(folder, nameOf({ id: randomId(), number: 0 })), 'create'))
  await fs.syncFolder(folder)
}

export interface CounterComponents {
  readonly folder: string
  readonly fs: FileSystem
  readonly records: Store
  /** Returns a monotonic time in ms. */
  readonly now: () => number
  /** Returns 16 hexadecimal digits. @default random ones */
  readonly newId?: (() => string) | undefined
}

/**
 * How a disk's counter compares with the pin database. A disk also counts as `newer` if its counter is missing or
 * unknown to the database, because the database may then not know the disk's content.
 */
export type DiskAge = 'current' | 'older' | 'newer'

export class DiskCounter {
  readonly #components: CounterComponents
  readonly #mutex = new Mutex()
  #count: Count = { id: '', number: 0 }
  /** The counter files that may exist. */
  #names: readonly string[] = []
  #isSaved = false
  #isUsed = false
  #nextAt = -Infinity

  constructor (components: CounterComponents) {
    this.#components = components
  }

  /** False until the disk has a counter that the database knows. */
  get isSaved (): boolean {
    return this.#isSaved
  }

  /**
   * Compares the disk's counter with the counter in the database, and makes them equal. `names` are the file names in
   * the disk's folder. `onMismatch` must durably record any work that a mismatch requires, because the mismatch cannot
   * be detected again once the counters are equal.
   */
  async compare (
    names: readonly string[],
    isUpgrade: boolean,
    onMismatch: (age: Exclude<DiskAge, 'current'>) => Promise<void>
  ): Promise<void> {
    await this.#mutex.run(async () => {
      const found = names.filter(isCounterName)
      const { age, count } = found.length === 0 && isUpgrade ? { age: 'current' as const } : await this.#ageOf(found)
      if (age !== 'current') await onMismatch(age)
      // If the disk is newer, give its counter a new ID. No other copy of the database, such as a backup, knows that
      // ID, so each of them will also treat the disk as newer.
      this.#count = count ?? { id: (this.#components.newId ?? randomId)(), number: 0 }
      this.#names = found
      this.#isSaved = count !== undefined
      this.#isUsed = age !== 'current' || count === undefined
    })
    await this.flush()
  }

  async #ageOf (names: readonly string[]): Promise<{ readonly age: DiskAge, readonly count?: Count }> {
    let result: { readonly age: DiskAge, readonly count?: Count } = { age: 'newer' }
    for (const count of names.map(decodeCounterName)) {
      const value = count && await this.#components.records.get(prefix + count.id)
      const number = Number(/^\d{1,15}$/.exec(new TextDecoder().decode(value))?.[0])
      if (count === undefined || !(count.number <= number)) return { age: 'newer' }
      if (result.age === 'current') continue
      result = { age: count.number === number ? 'current' : 'older', count: { id: count.id, number } }
    }
    return result
  }

  /** Records that a pin or an upload may rely on a block of this disk. */
  use (): void {
    this.#isUsed = true
  }

  /**
   * Advances the counter if the disk was used, unless the delay after the last update is still running. Never rejects.
   */
  async advanceIfDue (): Promise<void> {
    if (!this.#isUsed || this.#components.now() < this.#nextAt) return
    this.#nextAt = Infinity
    // Leave `#isUsed` set, so that `flush` advances the counter again for pin records that are written after this call.
    await this.#advance()
  }

  /** Advances the counter of a disk that was used since the last call. Never rejects. */
  async flush (): Promise<void> {
    if (!this.#isUsed) return
    this.#isUsed = false
    await this.#advance()
  }

  async #advance (): Promise<void> {
    const { folder, fs, records, now } = this.#components
    await this.#mutex.run(async () => {
      const startedAt = now()
      const { id, number } = this.#count = { id: this.#count.id, number: this.#count.number + 1 }
      const [name, outdated] = [nameOf(this.#count), this.#names]
      try {
        await records.batch([{ type: 'put', key: prefix + id, value: Buffer.from(String(number)) }], { sync: true })
        await closeFile(await fs.open(join(folder, name), 'create'))
        this.#names = [...outdated, name]
        await fs.syncFolder(folder)
        this.#isSaved = true
        for (const old of outdated) await unlinkIfExists(fs, join(folder, old))
        // Sync the deletion of another database's counter file, so that it cannot reappear after a power loss.
        if (outdated.some((old) => decodeCounterName(old)?.id !== id)) await fs.syncFolder(folder)
        this.#names = [name]
      } catch {
        // Ignore the error, because a full or read-only disk must stay readable. The next call tries again.
        this.#isUsed = true
      }
      this.#nextAt = now() + pauseFactor * (now() - startedAt)
    })
  }
}
