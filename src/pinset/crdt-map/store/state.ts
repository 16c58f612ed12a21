/** The stored heads and counters of a map. */
import { CID } from 'multiformats/cid'
import { errorText } from '../../../base/component.ts'
import { decoding } from '../../../base/encoding/decoding.ts'
import { isAmount, isObject } from '../../../base/encoding/object-fields.ts'
import { DecodeError } from '../../../base/errors.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import type { Heads } from '../../crdt/heads.ts'
import { sortedHeads } from '../../crdt/heads.ts'
import { multihashKey } from '../../crdt/names.ts'
import { type Layout, layoutOf } from './layout.ts'

export interface MapState {
  readonly heads: Heads
  /** Number of listed items in the set. */
  readonly items: number
  /** Number of tombstones that remove an element whose block has not arrived yet. */
  readonly early: number
  /** Number of merged blocks. */
  readonly blocks: number
}

export const emptyState: MapState = { heads: new Map(), items: 0, early: 0, blocks: 0 }

export const json = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value))

export const stateOperation = (layout: Layout, state: MapState): StoreOperation => ({
  type: 'put',
  key: layout.state,
  value: json({
    heads: sortedHeads(state.heads).map(({ cid, height }) => [cid.toString(), height]),
    // The item count is stored as `pins`, for compatibility with the first version of the format.
    pins: state.items,
    early: state.early,
    blocks: state.blocks,
    ordered: state.blocks
  })
})

/** Reads the state, or returns undefined if none is stored. Throws DecodeError if it is damaged. */
export async function readState (store: Store, layout: Layout): Promise<MapState | undefined> {
  const fields = await readJson(store, layout.state)
  if (fields === undefined) return undefined
  const list: unknown = fields['heads']
  if (!Array.isArray(list)) throw new DecodeError('the stored CRDT state is corrupt')
  const heads = new Map(list.map((item: unknown) => {
    if (!Array.isArray(item) || typeof item[0] !== 'string' || !isAmount(item[1])) {
      throw new DecodeError('the stored CRDT state is corrupt')
    }
    const cid = parseCid(item[0])
    return [multihashKey(cid), { cid, height: item[1] }] as const
  }))
  return {
    heads,
    items: numberField(fields, 'pins'),
    early: numberField(fields, 'early'),
    blocks: numberField(fields, 'blocks')
  }
}

/** Returns the stored heads of a map without opening it. Throws DecodeError if they are damaged. */
export const readHeads = async (store: Store, namespace: string): Promise<readonly CID[]> =>
  Array.from((await readState(store, layoutOf(namespace)))?.heads.values() ?? [], ({ cid }) => cid)

/**
 * Returns true if the index of blocks by priority (block-order.ts) is complete. Older pinswarm versions do not update
 * the index, and are detected because they do not write the `ordered` field.
 */
export async function isOrdered (store: Store, layout: Layout): Promise<boolean> {
  const fields = await readJson(store, layout.state)
  return fields === undefined || fields['ordered'] === fields['blocks']
}

function parseCid (text: string): CID {
  return decoding('the stored CRDT state is corrupt', () => CID.parse(text))
}

export async function readJson (store: Store, key: string): Promise<Readonly<Record<string, unknown>> | undefined> {
  const bytes = await store.get(key)
  if (bytes === undefined) return undefined
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(bytes))
    if (!isObject(value)) throw new Error('expected a JSON object')
    return value
  } catch (error) {
    throw new DecodeError(`a stored record is corrupt: ${errorText(error)}`, { cause: error })
  }
}

export function numberField (fields: Readonly<Record<string, unknown>>, name: string): number {
  const value = fields[name]
  if (!isAmount(value)) throw new DecodeError('the stored CRDT state is corrupt')
  return value
}
