/**
 * Records the removed pins whose content the embedded store still keeps.
 *
 * bin/removed/<time>/<depth>/<cid>   a removed pin
 * bin/time                           the running time, and its checksum
 *
 * All times are measured as "running time": the total number of ms for which the store has been running. This does not
 * depend on the system clock, so a wrong clock can neither empty the bin nor reorder it.
 */
import { CID } from 'multiformats/cid'
import { type Clock, monotonicTime } from '../../../base/component.ts'
import { checksum } from '../../../base/encoding/checksum.ts'
import { prefixRange, type Store, type StoreOperation } from '../../../base/store/store.ts'
import type { Root } from '../embedded/gc/gc-components.ts'

export const day = 86_400_000
/** How long removed content stays in the bin, in ms. */
export const binLifetime = 30 * day

export interface BinEntry extends Root {
  readonly time: number
}

const prefix = 'bin/removed/'
const timeKey = 'bin/time'
/**
 * The limits of the time between two saves of the running time, in ms. It grows with the time since the start, so that
 * an idle disk can sleep. A crash then loses less than half of that time, which only keeps removed content longer.
 */
const saveInterval = { min: 600_000, max: day } as const

const keyAt = (time: number): string => prefix + String(Math.max(0, time)).padStart(15, '0')

/** Parses the store key of a removed pin. Returns undefined if the key is damaged. */
export function decodeBinKey (key: string): BinEntry | undefined {
  const [, time, depth, cid = ''] = /^bin\/removed\/(\d{15})\/(-?\d{1,9})\/(\w{1,1000})$/.exec(key) ?? []
  try {
    return { cid: CID.parse(cid), maxDepth: Number(depth), time: Number(time) }
  } catch {
    return undefined
  }
}

const entryKey = ({ time, maxDepth, cid }: BinEntry): string => `${keyAt(time)}/${maxDepth}/${cid}`
const putEntry = (entry: BinEntry): StoreOperation => ({ type: 'put', key: entryKey(entry), value: new Uint8Array() })

const timeText = (time: number): string => `${time} #${checksum(String(time))}`
const putTime = (time: number): StoreOperation => ({
  type: 'put',
  key: timeKey,
  value: new TextEncoder().encode(timeText(time))
})

/**
 * Decodes the stored running time, or returns undefined if the value is damaged. `isChecked` is false for a value from
 * 0.4.0 or earlier, which has no checksum and can be older than the latest removal.
 */
export function decodeBinTime (text: string): { readonly time: number, readonly isChecked: boolean } | undefined {
  const time = Number(/^\d{1,14}/.exec(text)?.[0])
  return Number.isNaN(time) || ![timeText(time), String(time)].includes(text)
    ? undefined
    : { time, isChecked: text !== String(time) }
}

export class Bin {
  readonly #store: Store
  readonly #clock: Clock
  #offset: number
  #startedAt = 0
  #saveAt = 0
  #lastRemoval = 0

  constructor (store: Store, clock: Clock) {
    this.#store = store
    this.#clock = clock
    this.#offset = -monotonicTime(clock)
  }

  /** The total time for which the store has run, in ms. It is always later than the time of every removal. */
  get now (): number {
    return Math.max(Math.floor(monotonicTime(this.#clock) + this.#offset), this.#lastRemoval + 1)
  }

  get isSaveDue (): boolean {
    return this.now >= this.#saveAt
  }

  async load (): Promise<void> {
    const { time: saved = 0, isChecked = false } =
      decodeBinTime(new TextDecoder().decode(await this.#store.get(timeKey))) ?? {}
    const repairs: StoreOperation[] = []
    for await (const entry of this.entries()) {
      this.#lastRemoval = isChecked ? Math.min(entry.time, saved) : entry.time
      if (this.#lastRemoval === entry.time) break
      // No removal can be later than the saved time, so this entry's key is damaged. Reset its time. Otherwise, the
      // running time would jump ahead to it, and all other removals would expire.
      repairs.push({ type: 'del', key: entryKey(entry) }, putEntry({ ...entry, time: saved }))
    }
    if (repairs.length > 0) this.#lastRemoval = saved
    this.#startedAt = Math.max(saved, this.#lastRemoval)
    this.#saveAt = this.#startedAt + saveInterval.min
    this.#offset = this.#startedAt - monotonicTime(this.#clock)
    if (!isChecked && this.#startedAt > 0) repairs.push(putTime(this.#startedAt))
    // Ignore a failed repair, because the store must also open on a full disk.
    await this.#store.batch(repairs).catch(() => {})
  }

  /** Saves the running time if a removal depends on it, or if the caller has stored a deadline (`hasDeadlines`). */
  async saveTime (hasDeadlines: boolean): Promise<void> {
    this.#saveAt = this.now + Math.min(Math.max(this.now - this.#startedAt, saveInterval.min), saveInterval.max)
    if (hasDeadlines || (await this.entries().next()).done !== true) await this.#store.batch([putTime(this.now)])
  }

  async add ({ cid, maxDepth }: Root): Promise<void> {
    const time = this.#lastRemoval = this.now
    await this.#store.batch([putEntry({ cid, maxDepth, time }), putTime(time)])
  }

  /** Yields the removals at or after `since`, latest first. A CID that was removed twice is listed twice. */
  async *entries (since = 0): AsyncGenerator<BinEntry, void> {
    for await (const keys of this.#store.keys({ ...prefixRange(prefix), gte: keyAt(since), reverse: true })) {
      yield* keys.flatMap((key) => decodeBinKey(key) ?? [])
    }
  }

  /** Forgets the removals that are older than the time `end` and for which `matches` returns true. */
  async forget (end: number, matches: (entry: BinEntry) => boolean = () => true): Promise<void> {
    for await (const keys of this.#store.keys({ gte: prefix, lt: keyAt(end) })) {
      const ended = keys.filter((key) => {
        const entry = decodeBinKey(key)
        return entry === undefined || matches(entry)
      })
      await this.#store.batch(ended.map((key) => ({ type: 'del', key })))
    }
  }
}
