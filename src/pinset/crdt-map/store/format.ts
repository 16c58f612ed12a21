/** Opens or clears a stored map. Opening migrates older formats and finishes interrupted operations. */
import type { CID } from 'multiformats/cid'
import { cidOfBytes } from '../../../base/encoding/cid-bytes.ts'
import { decoding } from '../../../base/encoding/decoding.ts'
import { DecodeError } from '../../../base/errors.ts'
import { ForeignRecordsError, StoreError } from '../../../base/store/errors.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import { entryOperation } from '../../records/effects.ts'
import { outlivesView } from '../../records/layout.ts'
import { decodeRecord, encodeRecord } from '../../records/record.ts'
import type { View } from '../../records/view.ts'
import type { Rules } from '../rules.ts'
import { blockOrder, rebuildOrder } from './block-order.ts'
import type { Layout } from './layout.ts'
import {
  emptyState,
  isOrdered,
  json,
  type MapState,
  numberField,
  readJson,
  readState,
  stateOperation
} from './state.ts'

/**
 * The steps from each layout version to the next, starting with 1 to 2. An interrupted step runs again at the next
 * start, so it must handle its own partial results.
 */
export type Migrations = ReadonlyArray<(store: Store, layout: Layout) => Promise<void>>

const migrations: Migrations = []

/** Where a map is stored, and how its values are read. */
export interface MapStorage<T extends object> {
  readonly store: Store
  readonly layout: Layout
  readonly view: View<T>
  readonly rules: Rules
  /** Defaults to the migrations of this version. */
  readonly migrations?: Migrations | undefined
}

export interface LoadedMap {
  readonly state: MapState
  readonly wanted: readonly CID[]
  readonly dirty: boolean
}

/**
 * Thrown if the stored state was built with a different version of the validation rules. The blocks are intact and must
 * be merged again.
 */
export class RulesChangedError extends Error {
  override name = 'RulesChangedError'
  constructor () {
    super('the rules for validating CRDT blocks have changed since the stored state was built')
  }
}

interface Format {
  readonly store: number
  readonly view: number
  /**
   * The version of the validation rules that were used to build the state. Stores that predate the rules lack this
   * field. A missing field means version 1.
   */
  readonly rules?: number | undefined
  readonly clearing?: boolean
  /** True while the stored blocks are being merged again. */
  readonly rebuilding?: boolean
}

const current = <T extends object>({ view, rules, migrations: steps = migrations }: MapStorage<T>): Format => ({
  store: 1 + steps.length,
  view: view.version,
  rules: rules.version
})

const formatOperation = (layout: Layout, format: Format): StoreOperation => ({
  type: 'put',
  key: layout.format,
  value: json(format)
})

async function checkOwner (store: Store, layout: Layout): Promise<void> {
  if (await store.has(layout.foreign)) {
    throw new ForeignRecordsError(
      'unavailable',
      `the store holds the CRDT state of another IPFS Cluster program under ${layout.all}. To keep the pinset, run \`state export\` with that program, then \`state import\` with this one. To start empty, run \`daemon --resync\`. Either way, the old store is moved to a backup`
    )
  }
}

/** Migrates an older layout to the current one, step by step. Throws StoreError for a layout of a later version. */
async function migrate<T extends object> (storage: MapStorage<T>, found: Format): Promise<Format> {
  const { store, layout, migrations: steps = migrations } = storage
  const { store: version } = current(storage)
  if (found.store > version || found.store < 1) {
    throw new StoreError(
      'unavailable',
      `the store was written by another version of this program: its format is ${found.store}, but this version supports ${version}. Run the version that wrote the store, or use that version to export the state and then import it here`
    )
  }
  let format = found
  for (const step of steps.slice(found.store - 1)) {
    await step(store, layout)
    format = { ...format, store: format.store + 1 }
    await store.batch([formatOperation(layout, format)], { sync: true })
  }
  return format
}

/**
 * Loads the map's state, or initializes an empty namespace. Finishes an interrupted clear, and rebuilds an outdated
 * view.
 *
 * Throws DecodeError if records are missing or inconsistent, and RulesChangedError if the rules have changed. The state
 * must then be rebuilt from the blocks.
 */
export async function loadMap<T extends object> (storage: MapStorage<T>): Promise<LoadedMap> {
  const { store, layout } = storage
  await checkOwner(store, layout)
  let format = await readFormat(store, layout)
  if (format?.clearing === true) {
    await clearMap(storage)
    format = current(storage)
  }
  if (format?.rebuilding === true) throw new DecodeError('a previous rebuild of the CRDT state was interrupted')
  if (format === undefined) {
    if (await hasAny(store, layout.all)) throw new DecodeError('the store has data but no format record')
    format = current(storage)
    await store.batch([formatOperation(layout, format)])
  }
  format = await migrate(storage, format)
  if ((format.rules ?? 1) !== (storage.rules.version ?? 1)) throw new RulesChangedError()
  let state = await readState(store, layout)
  if (state === undefined && await hasAny(store, layout.blocks)) {
    throw new DecodeError('the store has blocks but no CRDT state')
  }
  state ??= emptyState
  if (store.mayHaveGaps === true) await checkCount(store, layout, state)
  if (format.view !== storage.view.version) state = await renewView(storage, state)
  if (!await isOrdered(store, layout)) {
    await rebuildOrder(store, layout)
    await store.batch([stateOperation(layout, state)])
  }
  const wanted: CID[] = []
  for await (const chunk of store.values(prefixRange(layout.wanted))) {
    for (const bytes of chunk) wanted.push(readCid(bytes))
  }
  return { state, wanted, dirty: await store.has(layout.dirty) }
}

const readCid = (bytes: Uint8Array): CID => decoding('a stored record is corrupt', () => cidOfBytes(bytes))

async function hasAny (store: Store, prefix: string): Promise<boolean> {
  for await (const keys of store.keys({ ...prefixRange(prefix), limit: 1 })) if (keys.length > 0) return true
  return false
}

/**
 * Detects a lost write batch by comparing the stored block counter with the number of blocks in the block index. The
 * two must match, because every batch updates both.
 */
async function checkCount (store: Store, layout: Layout, state: MapState): Promise<void> {
  if (!await isOrdered(store, layout)) throw new DecodeError('the block order index is missing after a crash')
  let blocks = 0
  for await (const sortKeys of blockOrder(store, layout)) blocks += sortKeys.length
  if (blocks !== state.blocks) {
    throw new DecodeError(
      `the CRDT state counts ${state.blocks} merged blocks, but the block order index lists ${blocks}`
    )
  }
}

/**
 * Marks the namespace as being rebuilt. The mark survives a crash, and stays until `endRebuild` is called. Throws
 * StoreError if the namespace was not written by pinswarm. A namespace with a damaged format record is assumed to be
 * pinswarm's.
 */
export async function beginRebuild<T extends object> (storage: MapStorage<T>): Promise<void> {
  const { store, layout } = storage
  await checkOwner(store, layout)
  const format = await readFormat(store, layout).catch((error: unknown) => {
    if (!(error instanceof DecodeError)) throw error
    return undefined
  })
  if (format?.clearing === true) await clearMap(storage)
  else if (format !== undefined) await migrate(storage, format)
  await store.batch([formatOperation(layout, { ...current(storage), rebuilding: true })], { sync: true })
}

export const endRebuild = async <T extends object>(storage: MapStorage<T>, state: MapState): Promise<void> => {
  const { store, layout } = storage
  await store.batch([stateOperation(layout, state), formatOperation(layout, current(storage))], { sync: true })
}

/** Removes every key of the namespace. If the removal is interrupted, the next load finishes it. */
export async function clearMap<T extends object> (storage: MapStorage<T>): Promise<void> {
  const { store, layout } = storage
  await store.batch([formatOperation(layout, { ...current(storage), clearing: true })])
  for await (const keys of store.keys(prefixRange(layout.all))) {
    await store.batch(keys.filter((key) => key !== layout.format).map((key) => ({ type: 'del', key })))
  }
  await store.batch([formatOperation(layout, current(storage))])
}

/**
 * Recomputes everything that is derived from the stored values: the data used to list items, the index entries and the
 * item count.
 */
async function renewView<T extends object> (storage: MapStorage<T>, state: MapState): Promise<MapState> {
  const { store, layout, view } = storage
  for await (const keys of store.keys(prefixRange(layout.indexes))) {
    await store.batch(keys.filter((key) => !outlivesView(layout, key)).map((key) => ({ type: 'del', key })))
  }
  let items = 0
  for await (const chunk of store.entries(prefixRange(layout.records))) {
    const operations: StoreOperation[] = []
    for (const [name, bytes] of chunk) {
      const key = layout.keyOf(name)
      const record = decodeRecord(bytes)
      const item = view.read(key, record.winner.value)
      operations.push({ type: 'put', key: name, value: encodeRecord({ ...record, part: item && view.part(item) }) })
      if (item === undefined) continue
      items++
      operations.push(...view.entries(key, item).map((entry) => entryOperation(layout, entry)))
    }
    await store.batch(operations)
  }
  const renewed = { ...state, items }
  await store.batch([stateOperation(layout, renewed), formatOperation(layout, current(storage))])
  return renewed
}

async function readFormat (store: Store, layout: Layout): Promise<Format | undefined> {
  const fields = await readJson(store, layout.format)
  return fields && {
    store: numberField(fields, 'store'),
    view: numberField(fields, 'view'),
    rules: fields['rules'] === undefined ? undefined : numberField(fields, 'rules'),
    clearing: fields['clearing'] === true,
    rebuilding: fields['rebuilding'] === true
  }
}
