/** Finds damaged records, and rebuilds individual ones from the blocks that change their keys. */
import { equals } from 'multiformats/bytes'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import { readBlock } from '../../crdt/block.ts'
import { mergeBlocks } from '../../crdt/merge.ts'
import type { KeyState } from '../../crdt/set.ts'
import { unknownKey } from '../../crdt/set.ts'
import { readRecord } from '../../records/record.ts'
import type { View } from '../../records/view.ts'
import { applyRules, type Rules } from '../rules.ts'
import { blockOrder, sortKeyId } from './block-order.ts'
import { applyChange, type Effects, noEffects } from './effects.ts'
import type { MapStorage } from './format.ts'
import type { Layout } from './layout.ts'

/** Returns the keys whose record is unreadable, or whose precomputed listing data does not match its value. */
export async function damagedKeys<T extends object> (
  { store, layout, view }: Pick<MapStorage<T>, 'store' | 'layout' | 'view'>
): Promise<ReadonlySet<string>> {
  const keys = new Set<string>()
  for await (const chunk of store.entries(prefixRange(layout.records))) {
    for (const [name, bytes] of chunk) {
      const key = layout.keyOf(name)
      if (!isIntact(view, key, bytes)) keys.add(key)
    }
  }
  return keys
}

function isIntact<T extends object> (view: View<T>, key: string, bytes: Uint8Array): boolean {
  const record = readRecord(bytes)
  if (record === undefined) return false
  const item = view.read(key, record.winner.value)
  if (item === undefined || record.part === undefined) return item === undefined && record.part === undefined
  const part = view.part(item)
  return part.tag === record.part.tag && equals(part.bytes, record.part.bytes)
}

export interface Repaired<T> {
  readonly effects: Effects<T>
  /** True if blocks are missing or damaged, so that the result may be incomplete. */
  readonly incomplete: boolean
}

/** Computes new records for these keys, and the resulting counter changes. Reads every block. */
export async function repairKeys<T extends object> (
  { store, layout, view, rules }: MapStorage<T>,
  keys: ReadonlySet<string>
): Promise<Repaired<T>> {
  const { blocks, incomplete } = await blocksOf(store, layout, rules, keys)
  const own = new Set(blocks.map(({ id }) => id))
  const named = [...new Set(blocks.flatMap(({ delta }) => delta.tombstones.map(({ id }) => id)))].filter((id) =>
    !own.has(id)
  )
  const others = new Set(named.filter(await among(store, layout, named)))
  const states = new Map<string, KeyState>([...keys].map((key) => [key, unknownKey]))
  const changes = mergeBlocks(states, blocks, (id) => others.has(id))
  const effects = noEffects<T>()
  for (const key of keys) {
    effects.early -= await forget(store, layout, key, effects.operations)
    // Assume that the damaged record was included in the item count. That is true unless its value was undecodable,
    // which only a faulty writer can cause.
    if (await store.has(layout.record(key))) effects.items--
    effects.operations.push({ type: 'del', key: layout.record(key) })
    const change = changes.get(key)
    if (change !== undefined) {
      applyChange(
        effects,
        key,
        { before: unknownKey, after: change.after },
        { view, layout, records: new Map(), merged: own }
      )
    }
  }
  return { effects, incomplete }
}

async function among (
  store: Store,
  layout: Layout,
  ids: readonly string[]
): Promise<(id: string, at: number) => boolean> {
  const found = ids.length === 0 ? [] : await store.hasMany(ids.map(layout.block))
  return (_, at) => found[at] === true
}

/**
 * Returns the blocks that change any of these keys, parents first. Each returned block contains only its changes to
 * these keys.
 */
async function blocksOf (
  store: Store,
  layout: Layout,
  rules: Rules,
  keys: ReadonlySet<string>
): Promise<{ readonly blocks: readonly DeltaBlock[], readonly incomplete: boolean }> {
  const blocks: DeltaBlock[] = []
  let incomplete = false
  for await (const sortKeys of blockOrder(store, layout)) {
    for (const bytes of await store.getMany(sortKeys.map((sortKey) => layout.block(sortKeyId(sortKey))))) {
      const block = bytes === undefined ? undefined : blockIn(bytes)
      if (block === undefined) {
        incomplete = true
        continue
      }
      const elements = block.delta.elements.filter(({ key }) => keys.has(key))
      const tombstones = block.delta.tombstones.filter(({ key }) => keys.has(key))
      if (elements.length + tombstones.length > 0) {
        const part = { ...block, bytes: new Uint8Array(0), delta: { ...block.delta, elements, tombstones } }
        blocks.push(await applyRules(rules, part))
      }
    }
  }
  return { blocks, incomplete }
}

function blockIn (bytes: Uint8Array): DeltaBlock | undefined {
  try {
    return readBlock(bytes)
  } catch {
    return undefined
  }
}

/**
 * Adds operations that delete a key's CRDT metadata: the values that lost a conflict, and the tombstones whose target
 * block has not arrived. Returns the number of tombstones deleted.
 */
async function forget (store: Store, layout: Layout, key: string, operations: StoreOperation[]): Promise<number> {
  let early = 0
  for (const [prefix, count] of [[layout.elements(key), 0], [layout.tombstone(key, '/'), 1]] as const) {
    for await (const names of store.keys(prefixRange(prefix))) {
      for (const name of names) operations.push({ type: 'del', key: name })
      early += names.length * count
    }
  }
  return early
}
