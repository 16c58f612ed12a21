/** Compact summaries of a peer's blocks. Comparing two summaries shows in which priority ranges the peers differ. */
import { equals } from 'multiformats/bytes'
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

const isSame = (one: Sum, other: Sum): boolean => one.blocks === other.blocks && equals(one.hash, other.hash)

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

/** Finds the ranges in which a remote summary differs from the local blocks. */
export class Comparison {
  readonly ranges: PriorityRange[] = []
  /** The number of local blocks in `ranges`. Until `run` has ended, it is an upper bound. */
  blocks: number

  /** @param blocks the number of local blocks */
  constructor (blocks: number) {
    this.blocks = blocks
  }

  /** Reads the sort keys only up to the end of the remote summary, because all later blocks differ. */
  async run (order: AsyncIterable<readonly SortKey[]>, remoteRanges: readonly RangeSummary[]): Promise<void> {
    let [at, from, local] = [0, 0, newSum()]
    const endRange = (remote: RangeSummary): void => {
      if (isSame(local, remote)) this.blocks -= local.blocks
      else if (local.blocks > 0) this.ranges.push({ from, upTo: remote.upTo })
      at++
      from = remote.upTo + 1
      local = newSum()
    }
    for await (const sortKeys of order) {
      for (const sortKey of sortKeys) {
        const priority = sortKeyPriority(sortKey)
        let remote = remoteRanges[at]
        for (; remote !== undefined && priority > remote.upTo; remote = remoteRanges[at]) endRange(remote)
        if (remote === undefined) return void this.ranges.push({ from, upTo: Number.MAX_SAFE_INTEGER })
        add(local, sortKey)
      }
    }
    const last = remoteRanges[at]
    if (last !== undefined) endRange(last)
  }
}
