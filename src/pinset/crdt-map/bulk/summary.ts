/** Compact summaries of a peer's blocks. Comparing two summaries shows in which priority ranges the peers differ. */
import type { SortKey } from '../store/block-order.ts'
import { sortKeyHash, sortKeyPriority } from '../store/block-order.ts'
import { hashLength, maxRanges, type RangeSummary } from './frames.ts'

interface Sum {
  blocks: number
  hash: Uint8Array
}

const newSum = (): Sum => ({ blocks: 0, hash: new Uint8Array(hashLength) })

function add (sum: Sum, sortKey: SortKey): void {
  const hash = sortKeyHash(sortKey)
  for (let at = 0; at < hashLength; at++) sum.hash[at] = (sum.hash[at] ?? 0) ^ (hash[at] ?? 0)
  sum.blocks++
}

/** Summarizes the blocks in ranges of about equal size. Blocks with the same priority are always in the same range. */
export async function summarize (
  order: AsyncIterable<readonly SortKey[]>,
  blocks: number
): Promise<readonly RangeSummary[]> {
  const most = Math.max(1, Math.ceil(blocks / (maxRanges / 2)))
  const ranges: RangeSummary[] = []
  let sum = newSum()
  let upTo = -1
  for await (const sortKeys of order) {
    for (const sortKey of sortKeys) {
      const priority = sortKeyPriority(sortKey)
      if (priority !== upTo && sum.blocks >= most && ranges.length < maxRanges - 1) {
        ranges.push({ upTo, ...sum })
        sum = newSum()
      }
      upTo = priority
      add(sum, sortKey)
    }
  }
  return sum.blocks === 0 ? ranges : [...ranges, { upTo, ...sum }]
}

/** An inclusive range of block priorities. */
export interface PriorityRange {
  readonly from: number
  readonly upTo: number
}

export interface Difference {
  readonly ranges: readonly PriorityRange[]
  readonly blocks: number
}

/**
 * Returns the ranges in which the remote summary differs from the local blocks, and the number of local blocks in them.
 */
export async function difference (
  order: AsyncIterable<readonly SortKey[]>,
  remoteRanges: readonly RangeSummary[]
): Promise<Difference> {
  const all = [...remoteRanges, { upTo: Number.MAX_SAFE_INTEGER, ...newSum() }]
  const sums = all.map(newSum)
  let at = 0
  for await (const sortKeys of order) {
    for (const sortKey of sortKeys) {
      const priority = sortKeyPriority(sortKey)
      while (at < all.length - 1 && priority > (all[at]?.upTo ?? 0)) at++
      const sum = sums[at]
      if (sum !== undefined) add(sum, sortKey)
    }
  }
  const ranges: PriorityRange[] = []
  let blocks = 0
  for (const [index, { upTo, ...remote }] of all.entries()) {
    const local = sums[index] ?? newSum()
    if (
      local.blocks === 0
      || (local.blocks === remote.blocks && local.hash.every((byte, position) => byte === remote.hash[position]))
    ) continue
    ranges.push({ from: (all[index - 1]?.upTo ?? -1) + 1, upTo })
    blocks += local.blocks
  }
  return { ranges, blocks }
}
