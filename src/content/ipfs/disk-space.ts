/**
 * Computes the usable capacity of an IPFS store. `StorageMax` is only a configured limit, and the disk may fill up long
 * before it is reached.
 */
import { maxBlockSize } from '../../model/blocks/block.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'

/**
 * Lowers `storageMax` to the repository size plus the free disk space, if that sum is smaller. `free` is undefined if
 * the free space is unknown. Free space below the maximum block size counts as zero.
 */
export function withinDisk ({ repoSize, storageMax }: RepoStat, free: bigint | undefined): RepoStat {
  if (free === undefined) return { repoSize, storageMax }
  const capacity = repoSize + (free < BigInt(maxBlockSize) ? 0n : free)
  return { repoSize, storageMax: capacity < storageMax ? capacity : storageMax }
}

/** Returns the bytes that a store can still take, including those that it would first reclaim. */
export function freeSpaceOf ({ repoSize, storageMax, reclaimable = 0n }: RepoStat): bigint {
  const free = storageMax - repoSize + (reclaimable < repoSize ? reclaimable : repoSize)
  return free > 0n ? free : 0n
}
