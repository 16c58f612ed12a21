/** Reads the state that the merge functions in `crdt/` need from the store. */
import { DecodeError } from '../../../base/errors.ts'
import type { Store } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { Tombstone } from '../../crdt/block.ts'
import type { KeyState, LiveElement } from '../../crdt/set.ts'
import { unknownKey } from '../../crdt/set.ts'
import type { KeyRecord } from '../../records/record.ts'
import { readRecord } from '../../records/record.ts'
import { decodeElement } from './elements.ts'
import type { Layout } from './layout.ts'

/** The store methods used to read state before a merge. */
export type Reads = Pick<Store, 'getMany' | 'hasMany' | 'entries'>

/** Thrown if stored records cannot be decoded. */
export class DamagedRecordsError extends DecodeError {
  readonly keys: readonly string[]
  constructor (keys: readonly string[], options?: ErrorOptions) {
    super(`the store has corrupt records for ${keys.length} keys, starting with ${keys[0] ?? ''}`, options)
    this.keys = keys
  }
}

export interface KeyReads {
  readonly records: ReadonlyMap<string, KeyRecord>
  /**
   * The CRDT state of each key. If some of a key's values are about to be removed, the state holds all of them.
   * Otherwise it holds only the winning value and a count of the others.
   */
  readonly states: Map<string, KeyState>
}

/**
 * Reads the records and states of these keys. `losing` lists the keys from which elements are about to be removed. For
 * those keys, all live elements are read, and not just the winning one. Throws DamagedRecordsError.
 */
export async function readKeys (
  store: Reads,
  layout: Layout,
  keys: readonly string[],
  losing: readonly string[]
): Promise<KeyReads> {
  const found = await readRecords(store, layout, keys)
  await readOthers(store, layout, found.states, losing)
  return found
}

/** Reads all records in one call. Live elements other than the winner are only counted. */
async function readRecords (store: Reads, layout: Layout, keys: readonly string[]): Promise<KeyReads> {
  const unique = [...new Set(keys)]
  const found = await store.getMany(unique.map(layout.record))
  const records = new Map<string, KeyRecord>()
  const states = new Map<string, KeyState>()
  const damaged: string[] = []
  for (const [at, key] of unique.entries()) {
    const bytes = found[at]
    if (bytes === undefined) {
      states.set(key, unknownKey)
      continue
    }
    const record = readRecord(bytes)
    if (record === undefined) {
      damaged.push(key)
      continue
    }
    records.set(key, record)
    states.set(key, { ...unknownKey, winner: record.winner, unread: record.others })
  }
  if (damaged.length > 0) throw new DamagedRecordsError(damaged)
  return { records, states }
}

/** Loads the non-winning values of each key that is about to have values removed. */
async function readOthers (
  store: Reads,
  layout: Layout,
  states: Map<string, KeyState>,
  keys: readonly string[]
): Promise<void> {
  for (const key of new Set(keys)) {
    const state = states.get(key)
    if (state === undefined || state.unread === 0) continue
    const prefix = layout.elements(key)
    const others: LiveElement[] = []
    for await (const chunk of store.entries(prefixRange(prefix))) {
      try {
        for (const [name, bytes] of chunk) others.push(decodeElement(name.slice(prefix.length - 1), bytes))
      } catch (error) {
        throw new DamagedRecordsError([key], { cause: error })
      }
    }
    states.set(key, { ...state, others, unread: 0 })
  }
}

/** Finds the tombstones that arrived before the given elements did, and adds them to `states`. */
export async function earlyTombstones (
  store: Reads,
  layout: Layout,
  states: Map<string, KeyState>,
  elements: readonly Tombstone[]
): Promise<void> {
  const dead = await store.hasMany(elements.map(({ key, id }) => layout.tombstone(key, id)))
  for (const [at, { key, id }] of elements.entries()) {
    const state = states.get(key)
    if (dead[at] === true && state !== undefined) states.set(key, { ...state, early: new Set([...state.early, id]) })
  }
}

/**
 * Returns the subset of `ids` whose blocks are already merged. `isKnown` identifies IDs that are known to be merged, so
 * that the store need not be queried for them.
 */
export async function mergedAmong (
  store: Reads,
  layout: Layout,
  ids: readonly string[],
  isKnown: (id: string) => boolean
): Promise<ReadonlySet<string>> {
  const unique = [...new Set(ids)]
  const unknown = unique.filter((id) => !isKnown(id))
  const found = unknown.length === 0 ? [] : await store.hasMany(unknown.map(layout.block))
  const merged = new Set(unique.filter(isKnown))
  for (const [at, id] of unknown.entries()) if (found[at] === true) merged.add(id)
  return merged
}
