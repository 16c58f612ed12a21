/**
 * Stores the pins that left the pinset, with their options.
 *
 * /removed/pin<key>          time of the removal (8 bytes), then the encoded pin
 * /removed/time/<time><key>  empty; orders the records
 * /removed/totals            number of records and their bytes
 *
 * A record is not deleted when its CID is pinned again, which would cost a lookup for every new pin. Readers check the
 * pinset instead.
 */
import type { CID } from 'multiformats/cid'
import { Mutex } from '../../base/async/mutex.ts'
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { decode, encode, struct, uint } from '../../base/encoding/msgpack/msgpack.ts'
import type { Store, StoreOperation } from '../../base/store/store.ts'
import { prefixRange } from '../../base/store/store.ts'
import type { RemovedPin } from '../../model/pin/editing.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { encodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { keyOfEntry, pinOf } from '../../pinset/reader/pin-view.ts'

export interface RemovalLogOptions {
  /** How long a record is kept, in ms. @default 30 days */
  readonly maxAge?: number | undefined
  /** Beyond this number of records, the oldest are deleted. @default 1_000_000 */
  readonly maxPins?: number | undefined
  /** Beyond this size of all records, the oldest are deleted. @default 512 MiB */
  readonly maxBytes?: number | undefined
}

interface Components {
  readonly store: Store
  readonly clock: Clock
  readonly log: Logger
}

interface Totals {
  count: number
  bytes: number
}

const pinPrefix = '/removed/pin'
const timePrefix = '/removed/time/'
const totalsKey = '/removed/totals'
const totalsSchema = struct<Totals>('totals', { count: ['c', uint], bytes: ['b', uint] })
const timeBytes = 8
const batchSize = 1000
/** Time in ms during which removals are collected into one write. */
const writeDelay = 50

const timeKey = (time: number, key = ''): string =>
  timePrefix + String(Math.max(0, Math.floor(time))).padStart(15, '0') + key
const timeOf = (record: Uint8Array): number =>
  record.length < timeBytes ? Number.NaN : new DataView(record.buffer, record.byteOffset).getFloat64(0)

export function encodeRemoval ({ pin, removedAt }: RemovedPin): Uint8Array {
  const value = encodePin(pin)
  const record = new Uint8Array(timeBytes + value.length)
  new DataView(record.buffer).setFloat64(0, removedAt)
  record.set(value, timeBytes)
  return record
}

/** Returns undefined if the record is damaged. */
export function decodeRemoval (key: string, record: Uint8Array): RemovedPin | undefined {
  const removedAt = timeOf(record)
  const pin = Number.isSafeInteger(removedAt) ? pinOf(key, record.subarray(timeBytes)) : undefined
  return pin && { pin, removedAt }
}

export class RemovalLog {
  readonly #components: Components
  readonly #limits: Record<keyof RemovalLogOptions, number>
  readonly #mutex = new Mutex()
  #pending: RemovedPin[] = []
  #delay: AbortController | undefined

  constructor (components: Components, options: RemovalLogOptions = {}) {
    const { maxAge = 30 * 86_400_000, maxPins = 1_000_000, maxBytes = 512 * 2 ** 20 } = options
    this.#components = components
    this.#limits = { maxAge, maxPins, maxBytes }
  }

  /** Records a removal. The write happens in the background, so that unpinning does not wait for it. */
  add (pin: Pin, removedAt = Math.floor(this.#components.clock.now())): void {
    const { clock } = this.#components
    this.#pending.push({ pin, removedAt })
    if (this.#delay !== undefined) return
    this.#delay = new AbortController()
    clock.sleep(writeDelay, { signal: this.#delay.signal }).then(async () => await this.flush(), () => {})
  }

  /** Writes the pending records. Logs a failure instead of rejecting. */
  async flush (): Promise<void> {
    await this.#mutex.run(async () => {
      this.#delay?.abort()
      this.#delay = undefined
      const pending = this.#pending
      this.#pending = []
      try {
        for (let at = 0; at < pending.length; at += batchSize) await this.#write(pending.slice(at, at + batchSize))
      } catch (error) {
        this.#components.log.warn('failed to record removed pins, so they cannot be restored here:', errorText(error))
      }
    })
  }

  /** Deletes the records that have reached the maximum age at the time `now`. */
  async expire (now: number): Promise<void> {
    await this.#mutex.run(async () => await this.#prune(await this.#totals(), now - this.#limits.maxAge))
  }

  /** Deletes the records of these CIDs. */
  async forget (cids: readonly CID[]): Promise<void> {
    await this.flush()
    await this.#mutex.run(async () => {
      const keys = [...new Set(cids.map((cid) => cidKey(cid)))]
      const totals = await this.#totals()
      const records = await this.#components.store.getMany(keys.map((key) => pinPrefix + key))
      const operations = keys.flatMap((key, at): StoreOperation[] => {
        const record = records[at]
        if (record === undefined) return []
        count(totals, record, -1)
        return [{ type: 'del', key: pinPrefix + key }, { type: 'del', key: timeKey(timeOf(record), key) }]
      })
      if (operations.length > 0) await this.#commit(operations, totals)
    })
  }

  async get (cid: CID, options?: AbortOptions): Promise<RemovedPin | undefined> {
    const key = cidKey(cid)
    const record = await this.#components.store.get(pinPrefix + key, options)
    return record && decodeRemoval(key, record)
  }

  /** Yields the removals at or after `since` in chunks, latest first. */
  async *list (since: number, { signal }: AbortOptions): AsyncGenerator<readonly RemovedPin[]> {
    const { store } = this.#components
    for await (
      const entries of store.keys({ ...prefixRange(timePrefix), gte: timeKey(since), reverse: true, signal })
    ) {
      const keys = entries.map(keyOfEntry)
      const records = await store.getMany(keys.map((key) => pinPrefix + key), { signal })
      yield keys.flatMap((key, at) => {
        const removed = records[at] && decodeRemoval(key, records[at])
        return removed !== undefined && timeKey(removed.removedAt, key) === entries[at] ? removed : []
      })
    }
  }

  async #totals (): Promise<Totals> {
    const { store } = this.#components
    await store.mend?.()
    const stored = await store.get(totalsKey)
    try {
      if (stored !== undefined) return { ...decode(totalsSchema, stored) }
    } catch (error) {
      this.#components.log.warn('counting the removed pins again:', errorText(error))
    }
    const totals = { count: 0, bytes: 0 }
    for await (const records of store.values(prefixRange(`${pinPrefix}/`))) {
      for (const record of records) count(totals, record, 1)
    }
    return totals
  }

  async #write (removals: readonly RemovedPin[]): Promise<void> {
    const latest = [...new Map(removals.map((removed) => [cidKey(removed.pin.cid), removed]))]
    const totals = await this.#totals()
    const earlier = await this.#components.store.getMany(latest.map(([key]) => pinPrefix + key))
    const operations: StoreOperation[] = []
    for (const [at, [key, removed]] of latest.entries()) {
      const replaced = earlier[at]
      if (replaced !== undefined) {
        count(totals, replaced, -1)
        operations.push({ type: 'del', key: timeKey(timeOf(replaced), key) })
      }
      const value = encodeRemoval(removed)
      count(totals, value, 1)
      operations.push(
        { type: 'put', key: pinPrefix + key, value },
        { type: 'put', key: timeKey(removed.removedAt, key), value: new Uint8Array(0) }
      )
    }
    await this.#commit(operations, totals)
    // Free a tenth of the space at once. A range read skips over deleted keys, so frequent small ones are slow.
    if (this.#exceeds(totals, 1)) await this.#prune(totals, 0, 0.9)
  }

  #exceeds ({ count, bytes }: Totals, fraction: number): boolean {
    return count > Math.ceil(this.#limits.maxPins * fraction) || bytes > this.#limits.maxBytes * fraction
  }

  /** Deletes the oldest records: those from before `cutoff`, and those beyond `fraction` of the limits. */
  async #prune (totals: Totals, cutoff: number, fraction = 1): Promise<void> {
    const { store } = this.#components
    const firstKept = timeKey(cutoff)
    const isKept = (entry: string): boolean => entry >= firstKept && !this.#exceeds(totals, fraction)
    for await (const entries of store.keys(prefixRange(timePrefix))) {
      if (entries.every(isKept)) return
      const records = await store.getMany(entries.map((entry) => pinPrefix + keyOfEntry(entry)))
      const operations: StoreOperation[] = []
      for (const [at, entry] of entries.entries()) {
        if (isKept(entry)) break
        const record = records[at]
        operations.push({ type: 'del', key: entry }, { type: 'del', key: pinPrefix + keyOfEntry(entry) })
        if (record !== undefined) count(totals, record, -1)
      }
      await this.#commit(operations, totals)
    }
  }

  async #commit (operations: readonly StoreOperation[], totals: Totals): Promise<void> {
    await this.#components.store.batch([...operations, {
      type: 'put',
      key: totalsKey,
      value: encode(totalsSchema, totals)
    }])
  }
}

function count (totals: Totals, record: Uint8Array, sign: 1 | -1): void {
  totals.count = Math.max(0, totals.count + sign)
  totals.bytes = Math.max(0, totals.bytes + sign * record.length)
}
