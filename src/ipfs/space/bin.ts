/**
 * Records the removed pins whose content the embedded store still keeps.
 *
 * bin/removed/<time>/<depth>/<cid>   a removed pin
 * bin/time                           the running time
 *
 * Times are the ms for which the store has run. They do not depend on the system clock, so a wrong clock can neither
 * empty the bin nor reorder it.
 */
import { CID } from 'multiformats/cid'
import { type Clock, monotonicTime } from '../../component.ts'
import { prefixRange, type Store } from '../../store/store.ts'
import type { Root } from '../embedded/gc.ts'

export const day = 86_400_000
/** How long removed content stays in the bin, in ms. */
export const binLifetime = 30 * day

export interface BinEntry extends Root {
  readonly time: number
}

const prefix = 'bin/removed/'
const timeKey = 'bin/time'
const saveInterval = 600_000

const keyAt = (time: number): string => prefix + String(Math.max(0, time)).padStart(15, '0')

/** Returns undefined for a damaged key. */
export function decodeBinKey (key: string): BinEntry | undefined {
  const [, time, depth, cid = ''] = /^bin\/removed\/(\d{15})\/(-?\d{1,9})\/(\w{1,1000})$/.exec(key) ?? []
  try {
    return { cid: CID.parse(cid), maxDepth: Number(depth), time: Number(time) }
  } catch {
    return undefined
  }
}

export class Bin {
  readonly #store: Store
  readonly #clock: Clock
  #offset: number
  #savedAt = 0
  #lastRemoval = 0

  constructor (store: Store, clock: Clock) {
    this.#store = store
    this.#clock = clock
    this.#offset = -monotonicTime(clock)
  }

  /** The running time. It is later than every removal. */
  get now (): number {
    return Math.max(Math.floor(monotonicTime(this.#clock) + this.#offset), this.#lastRemoval + 1)
  }

  async load (): Promise<void> {
    const saved = new TextDecoder().decode(await this.#store.get(timeKey))
    for await (const { time } of this.entries()) {
      this.#lastRemoval = time
      break
    }
    this.#savedAt = Math.max(/^\d{1,14}$/.test(saved) ? Number(saved) : 0, this.#lastRemoval)
    this.#offset = this.#savedAt - monotonicTime(this.#clock)
  }

  /** Saves the running time, if that is due. */
  async saveTime (): Promise<void> {
    if (this.now - this.#savedAt < saveInterval) return
    this.#savedAt = this.now
    await this.#store.batch([{ type: 'put', key: timeKey, value: new TextEncoder().encode(String(this.#savedAt)) }])
  }

  async add ({ cid, maxDepth }: Root): Promise<void> {
    const time = this.#lastRemoval = this.now
    await this.#store.batch([{ type: 'put', key: `${keyAt(time)}/${maxDepth}/${cid}`, value: new Uint8Array() }])
  }

  /** Yields the removals at or after `since`, latest first. A CID that was removed twice is listed twice. */
  async *entries (since = 0): AsyncGenerator<BinEntry, void> {
    for await (const keys of this.#store.keys({ ...prefixRange(prefix), gte: keyAt(since), reverse: true })) {
      yield* keys.flatMap((key) => decodeBinKey(key) ?? [])
    }
  }

  /** Forgets the removals from before the time `end` that match. */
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
