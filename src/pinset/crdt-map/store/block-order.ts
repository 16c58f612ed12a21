/**
 * An index of the merged blocks, sorted by priority (height in the DAG) and then by hash, so that parents come before
 * children. Each merge adds its blocks to the index as sorted arrays, called runs. A run is stored as a single entry,
 * which is cheaper than one entry per block.
 */
import { base16 } from 'multiformats/bases/base16'
import { base32upper } from 'multiformats/bases/base32'
import type { AbortOptions } from '../../../base/component.ts'
import { compareBytes, concat } from '../../../base/encoding/bytes.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import { blockPriority } from '../../crdt/block.ts'
import type { Layout } from './layout.ts'

/**
 * A block's sort key: its priority (big-endian uint64) followed by its SHA-256. Comparing sort keys bytewise orders
 * blocks by priority and then by hash.
 */
export type SortKey = Uint8Array

const priorityLength = 8
const sortKeyLength = priorityLength + 32
/**
 * Maximum number of sort keys in one stored array (a run). This keeps a run within 40 KB, because Chromium stores
 * values above 64 KiB in separate files.
 */
const maxRun = 1000

const multihashPrefix = Uint8Array.of(0x12, 32)

export const sortKeyPriority = (sortKey: SortKey): number =>
  Number(new DataView(sortKey.buffer, sortKey.byteOffset).getBigUint64(0))
export const sortKeyHash = (sortKey: SortKey): Uint8Array => sortKey.subarray(priorityLength)
/** Returns the ID of the block with this sort key. */
export const sortKeyId = (sortKey: SortKey): string =>
  '/' + base32upper.baseEncode(concat([multihashPrefix, sortKeyHash(sortKey)]))

export function sortKeyOf (priority: number, hash: Uint8Array): SortKey {
  const sortKey = new Uint8Array(sortKeyLength)
  new DataView(sortKey.buffer).setBigUint64(0, BigInt(priority))
  sortKey.set(hash, priorityLength)
  return sortKey
}

/** Returns the store operations that add these blocks to the index of blocks by priority. */
export const orderOperations = (layout: Layout, blocks: readonly DeltaBlock[]): StoreOperation[] =>
  runs(layout, blocks.map(({ cid, delta }) => sortKeyOf(delta.priority, cid.multihash.digest)))

function runs (layout: Layout, sortKeys: SortKey[]): StoreOperation[] {
  sortKeys.sort(compareBytes)
  const operations: StoreOperation[] = []
  for (let from = 0; from < sortKeys.length; from += maxRun) {
    const run = sortKeys.slice(from, from + maxRun)
    operations.push({
      type: 'put',
      key: layout.order + base16.baseEncode(run[0] ?? new Uint8Array(0)),
      value: concat(run)
    })
  }
  return operations
}

/**
 * Rebuilds the index of blocks by priority from the stored blocks. This is needed for stores that were written without
 * that index.
 */
export async function rebuildOrder (store: Store, layout: Layout): Promise<void> {
  for await (const keys of store.keys(prefixRange(layout.order))) {
    await store.batch(keys.map((key) => ({ type: 'del', key })))
  }
  const sortKeys: SortKey[] = []
  for await (const chunk of store.entries(prefixRange(layout.blocks))) {
    for (const [key, bytes] of chunk) {
      const priority = blockPriority(bytes)
      const hash = base32upper.baseDecode(key.slice(layout.blocks.length)).subarray(multihashPrefix.length)
      if (priority !== undefined && hash.length === sortKeyLength - priorityLength) {
        sortKeys.push(sortKeyOf(priority, hash))
      }
    }
  }
  const operations = runs(layout, sortKeys)
  for (let from = 0; from < operations.length; from += 100) await store.batch(operations.slice(from, from + 100))
}

/**
 * Yields the sort keys of all merged blocks in ascending order, in chunks. The index is streamed, so only stored arrays
 * whose key ranges overlap are in memory together.
 */
export async function* blockOrder (
  store: Store,
  layout: Layout,
  options: AbortOptions = {}
): AsyncGenerator<readonly SortKey[]> {
  const merger = new RunMerger()
  for await (const chunk of store.values({ ...prefixRange(layout.order), signal: options.signal })) {
    const sortKeys: SortKey[] = []
    for (const run of chunk) {
      // Emit the pending sort keys that are smaller than the first key of this stored array. No smaller key can follow,
      // because the arrays are read in order of their first keys.
      merger.take(sortKeys, run.subarray(0, sortKeyLength))
      merger.add(run)
    }
    if (sortKeys.length > 0) yield sortKeys
  }
  const rest: SortKey[] = []
  merger.take(rest)
  if (rest.length > 0) yield rest
}

interface Cursor {
  readonly run: Uint8Array
  at: number
  sortKey: SortKey
}

/**
 * Merges several sorted arrays of sort keys into one sorted sequence. `#open` holds one cursor per array, and the
 * cursor with the smallest key comes last.
 */
class RunMerger {
  readonly #open: Cursor[] = []

  add (run: Uint8Array): void {
    if (run.length >= sortKeyLength) this.#insert({ run, at: 0, sortKey: run.subarray(0, sortKeyLength) })
  }

  /** Appends to `sortKeys` all remaining sort keys that are smaller than `before`. */
  take (sortKeys: SortKey[], before?: SortKey): void {
    for (let cursor = this.#open.at(-1); cursor !== undefined; cursor = this.#open.at(-1)) {
      if (before !== undefined && compareBytes(cursor.sortKey, before) >= 0) return
      const last = sortKeys.at(-1)
      if (last === undefined || compareBytes(last, cursor.sortKey) !== 0) sortKeys.push(cursor.sortKey)
      this.#open.pop()
      cursor.at += sortKeyLength
      if (cursor.at + sortKeyLength > cursor.run.length) continue
      cursor.sortKey = cursor.run.subarray(cursor.at, cursor.at + sortKeyLength)
      this.#insert(cursor)
    }
  }

  #insert (cursor: Cursor): void {
    let [low, high] = [0, this.#open.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      const other = this.#open[middle]
      if (other !== undefined && compareBytes(other.sortKey, cursor.sortKey) > 0) low = middle + 1
      else high = middle
    }
    this.#open.splice(low, 0, cursor)
  }
}
