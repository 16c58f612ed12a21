/**
 * Repairs inconsistent records by deleting everything except the blocks and merging the blocks again. A block stored
 * under its normal key counts as merged, so the blocks are first moved to temporary keys, which sort parents first. If
 * the rebuild is interrupted, the next start repeats it and nothing is lost.
 */
import { base16 } from 'multiformats/bases/base16'
import type { Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import { readBlock } from '../../crdt/block.ts'
import { sortKeyOf } from './block-order.ts'
import type { Layout } from './layout.ts'

/** Number of blocks merged per step. A step holds both the blocks and their merge result in memory. */
const stepBlocks = 1000

/**
 * Moves the blocks to temporary keys and returns their count. Damaged blocks are dropped, and later count as missing.
 */
export async function setAside (store: Store, layout: Layout, logger: Logger): Promise<number> {
  for await (const chunk of store.entries(prefixRange(layout.blocks))) {
    const operations: StoreOperation[] = []
    for (const [key, bytes] of chunk) {
      const sortKey = sortKeyIn(key, bytes, layout, logger)
      if (sortKey !== undefined) operations.push({ type: 'put', key: layout.aside + sortKey, value: bytes })
      operations.push({ type: 'del', key })
    }
    await store.batch(operations)
  }
  for await (const keys of store.keys(prefixRange(layout.all))) {
    await store.batch(
      keys.filter((key) => key !== layout.format && !key.startsWith(layout.aside)).map((key) => ({ type: 'del', key }))
    )
  }
  let count = 0
  for await (const keys of store.keys(prefixRange(layout.aside))) count += keys.length
  return count
}

function sortKeyIn (key: string, bytes: Uint8Array, layout: Layout, logger: Logger): string | undefined {
  try {
    const { cid, id, delta } = readBlock(bytes)
    if (layout.block(id) === key) return base16.baseEncode(sortKeyOf(delta.priority, cid.multihash.digest))
    logger.error('dropping a corrupt stored block', key)
  } catch (error) {
    logger.error('dropping a corrupt stored block', key, errorText(error))
  }
  return undefined
}

/** Yields the moved blocks, parents first. The caller must merge each group before requesting the next. */
export async function* blocksAside (store: Store, layout: Layout): AsyncGenerator<readonly DeltaBlock[]> {
  for await (const chunk of store.entries(prefixRange(layout.aside))) {
    for (let from = 0; from < chunk.length; from += stepBlocks) {
      const step = chunk.slice(from, from + stepBlocks)
      yield step.map(([, bytes]) => readBlock(bytes))
      await store.batch(step.map(([key]) => ({ type: 'del', key })))
    }
  }
}
