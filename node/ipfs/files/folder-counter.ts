/** Compares the counter of a folder of block files with that in the pin database. */
import { join } from 'node:path'
import { schedulePinCheck } from '../../../src/content/ipfs/embedded/pins/pin-check.ts'
import { addUnclaimed } from '../../../src/content/ipfs/space/unclaimed-records.ts'
import { codeOf } from '../../system/files.ts'
import { type CounterComponents, type DiskAge, DiskCounter } from '../disks/counter.ts'
import { isBlockName } from './block-names.ts'

/**
 * Compares the folder's counter with the pin database, and schedules a check of all pins if they differ. If the folder
 * is newer, its blocks are also recorded as unclaimed, because the database may lack their pins. With `isUpgrade`, a
 * folder that has no counter counts as current.
 */
export async function compareFolder (
  components: CounterComponents,
  isUpgrade: boolean
): Promise<{ readonly counter: DiskCounter, readonly age: DiskAge }> {
  const { folder, fs, records } = components
  const [counter, names] = [new DiskCounter(components), await fs.list(folder)]
  let age: DiskAge = 'current'
  await counter.compare(names, isUpgrade, async (found) => {
    age = found
    await schedulePinCheck(records)
    for (const name of found === 'newer' ? names.filter(({ length }) => length === 2) : []) {
      const files = await fs.list(join(folder, name)).catch((error: unknown) => {
        if (codeOf(error) !== 'ENOTDIR') throw error
        return []
      })
      await addUnclaimed(records, files.filter(isBlockName))
    }
  })
  return { counter, age }
}
