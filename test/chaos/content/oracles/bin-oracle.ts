/** Checks that a peer deletes removed content only on request, or when it needs the space. */
import type { Clock } from '../../../../src/base/component.ts'
import type { Member } from '../workloads/actions.ts'
import type { Violate } from './oracle.ts'

/** How long a collection may follow the rejected write that caused it, in ms. */
const collectionTime = 60_000

/** No run lasts a day, so the high-water mark alone never justifies a deletion. */
export function watchBin (member: Member, clock: Clock, violate: Violate): void {
  const { name, ipfs, ipfs: { blocks: disk, blocks: { onLoss } } } = member
  /** The keys of the stored blocks of each removed pin. */
  let removals: Array<readonly string[]> = []
  let fullAt = -Infinity

  disk.onFull = () => fullAt = clock.now()
  disk.onPowerLoss = ipfs.onDeleted = () => removals = []
  ipfs.onRemoved = (cid, maxDepth) => removals.push(disk.keysBelow(cid, maxDepth))
  disk.onLoss = (key, cause) => {
    onLoss(key, cause)
    const intact = removals.filter((keys) => !keys.includes(key))
    const isNeeded = disk.state === 'full' || clock.now() - fullAt < collectionTime
    if (intact.length < removals.length && cause === 'deleted' && member.isUp && ipfs.deletions === 0 && !isNeeded) {
      violate('bin', `${name} deleted removed content although it had room`)
    }
    removals = intact
  }
}
