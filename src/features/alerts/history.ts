/**
 * The bounded history of a peer. It is kept in memory and copied to the store, so it keeps working while the disk is
 * full or broken.
 */
import type { AbortOptions, Clock } from '../../base/component.ts'
import type { Store, StoreOperation } from '../../base/store/store.ts'
import { prefixRange } from '../../base/store/store.ts'
import { decodeRecord, hasShape } from './records.ts'
import type { HistoryEntry, StorageDay } from './types.ts'

const prefix = '/history/'
/** Each subject (pins, peers, alerts and so on) has its own limit, so a busy subject cannot displace the others. */
export const maxPerSubject = 300
export const maxDays = 400

const subjectOf = ({ kind }: HistoryEntry): string | undefined => kind.split(':')[0]
const entryKey = (id: number): string => `entry/${String(id).padStart(16, '0')}`

export type NewEntry = Omit<HistoryEntry, 'id' | 'time'>

export class History {
  readonly #store: Store
  readonly #clock: Clock
  /** All records by key. Entries are in the order of their IDs. */
  readonly #records = new Map<string, unknown>()
  readonly #unsaved = new Set<string>()
  #lastId = 0

  constructor ({ store, clock }: { readonly store: Store, readonly clock: Clock }) {
    this.#store = store
    this.#clock = clock
  }

  async load (options?: AbortOptions): Promise<void> {
    for await (const entries of this.#store.entries({ ...prefixRange(prefix), ...options })) {
      for (const [key, bytes] of entries) this.#records.set(key.slice(prefix.length), decodeRecord(bytes))
    }
    this.#lastId = this.entries()[0]?.id ?? 0
  }

  /** Returns all entries, newest first. */
  entries (): readonly HistoryEntry[] {
    return (this.#under('entry/', { id: 'number', time: 'string', kind: 'string', text: 'string' }) as HistoryEntry[])
      .reverse()
  }

  /** Returns the days on which the peer ran, oldest first. */
  days (): readonly StorageDay[] {
    return (this.#under('day/', { date: 'string', used: 'number', capacity: 'number', pins: 'number' }) as StorageDay[])
      .sort((one, other) => one.date < other.date ? -1 : 1)
  }

  /** Appends an entry, or replaces the contents of `previous`. */
  add (content: NewEntry, previous?: HistoryEntry): HistoryEntry {
    const { id, time } = previous ?? { id: ++this.#lastId, time: new Date(this.#clock.now()).toISOString() }
    const entry = { id, time, ...content }
    const isNew = !this.#records.has(entryKey(id))
    this.set(entryKey(id), entry)
    if (!isNew) return entry
    const similar = this.entries().filter((other) => subjectOf(other) === subjectOf(entry))
    for (const old of similar.slice(maxPerSubject)) this.set(entryKey(old.id), undefined)
    return entry
  }

  setDay (day: StorageDay): void {
    this.set(`day/${day.date}`, day)
    for (const { date } of this.days().slice(0, -maxDays)) this.set(`day/${date}`, undefined)
  }

  /** Returns a record that `set` has stored. */
  get (key: string): unknown {
    return this.#records.get(key)
  }

  /** Sets a JSON record, which is saved atomically with the entries. Undefined removes it. */
  set (key: string, value: unknown): void {
    if (JSON.stringify(value) === JSON.stringify(this.#records.get(key))) return
    if (value === undefined) this.#records.delete(key)
    else this.#records.set(key, value)
    this.#unsaved.add(key)
  }

  /** Writes the changes to the store. After a failure, the next call writes them. */
  async save (): Promise<void> {
    const keys = [...this.#unsaved]
    if (keys.length === 0) return
    this.#unsaved.clear()
    await this.#store.batch(keys.map((key): StoreOperation =>
      this.#records.has(key)
        ? { type: 'put', key: prefix + key, value: new TextEncoder().encode(JSON.stringify(this.#records.get(key))) }
        : { type: 'del', key: prefix + key }
    )).catch((error: unknown) => {
      for (const key of keys) this.#unsaved.add(key)
      throw error
    })
  }

  #under (group: string, shape: Parameters<typeof hasShape>[1]): unknown[] {
    return [...this.#records].flatMap(([key, value]) => key.startsWith(group) && hasShape(value, shape) ? [value] : [])
  }
}
