/** Orders peers for allocation: groups them by each metric in turn, then picks from the groups round-robin. */
import type { PeerId } from '@libp2p/interface'
import type { Metric } from '../../network/monitor/metric.ts'

/**
 * A peer and the metrics by which it is grouped. The first metric selects its group, and each further metric selects a
 * subgroup.
 */
export interface RankedPeer {
  readonly peer: PeerId
  readonly metrics: readonly Metric[]
}

interface Partition {
  readonly value: string
  weight: bigint
  /** The weight of this partition plus the weights of all nested partitions. */
  aggregatedWeight: bigint
  readonly members: RankedPeer[]
}

/** Sorts peers in allocation order, taking one peer from each group before taking a second from any. */
export const sortByPartitions = (peers: readonly RankedPeer[]): readonly RankedPeer[] =>
  roundRobin(partitionQueues(peers, 0).map(({ queue }) => queue))

function partitionQueues (
  peers: readonly RankedPeer[],
  level: number
): ReadonlyArray<{ partition: Partition, queue: readonly RankedPeer[] }> {
  const depth = peers[0]?.metrics.length ?? 0
  if (level >= depth) return []
  const last = level === depth - 1
  const nested = partition(peers, level).map((group) => {
    if (last) return { partition: group, queue: group.members }
    const below = partitionQueues(group.members, level + 1)
    for (const { partition: sub } of below) group.aggregatedWeight += sub.aggregatedWeight
    return { partition: group, queue: roundRobin(below.map(({ queue }) => queue)) }
  })
  return nested.sort((a, b) => compare(a.partition, b.partition))
}

function partition (peers: readonly RankedPeer[], level: number): Partition[] {
  const groups: Partition[] = []
  const byValue = new Map<string, Partition>()
  for (const ranked of peers) {
    const metric = ranked.metrics[level]
    if (metric === undefined) continue
    const { value, weight } = metric
    const known = metric.partitionable ? byValue.get(value) : undefined
    if (known !== undefined) {
      known.weight += weight
      known.aggregatedWeight += weight
      known.members.push(ranked)
      continue
    }
    const group: Partition = { value, weight, aggregatedWeight: weight, members: [ranked] }
    if (metric.partitionable) byValue.set(value, group)
    groups.push(group)
  }
  return groups
}

/**
 * Sorts partitions by weight, highest first. Ties are broken by aggregated weight, highest first, and then by the UTF-8
 * bytes of the metric value.
 */
const compare = (a: Partition, b: Partition): number =>
  descending(a.weight, b.weight) || descending(a.aggregatedWeight, b.aggregatedWeight) || compareUtf8(a.value, b.value)

const descending = (a: bigint, b: bigint): number => a === b ? 0 : a > b ? -1 : 1

const encoder = new TextEncoder()
function compareUtf8 (a: string, b: string): number {
  if (a === b) return 0
  const left = encoder.encode(a)
  const right = encoder.encode(b)
  for (const [index, byte] of left.entries()) {
    const other = right[index]
    if (other === undefined) return 1
    if (byte !== other) return byte - other
  }
  return -1
}

/** Interleaves the queues, taking one peer from each in turn. */
function roundRobin (queues: ReadonlyArray<readonly RankedPeer[]>): readonly RankedPeer[] {
  const picked: RankedPeer[] = []
  const longest = Math.max(0, ...queues.map((queue) => queue.length))
  for (let round = 0; round < longest; round++) {
    for (const queue of queues) {
      const peer = queue[round]
      if (peer !== undefined) picked.push(peer)
    }
  }
  return picked
}
