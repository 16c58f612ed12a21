/** Divides the capacity of a store into the parts that are shown to users: used space, the bin and free space. */
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'
import type { StorageUse } from './types.ts'

export function storageUseOf (stat: RepoStat): StorageUse {
  const { repoSize, storageMax, reclaimable = 0n, binSize } = stat
  return {
    capacity: Number(storageMax),
    used: Math.max(0, Number(repoSize - reclaimable)),
    bin: binSize === undefined ? undefined : Number(binSize),
    free: Math.max(0, Number(freeSpaceOf(stat) - (binSize ?? 0n)))
  }
}
