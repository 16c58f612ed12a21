/** Repairs the databases of the embedded store of a stopped peer. */
import { StoreError } from '../../../src/base/store/errors.ts'
import { repairStore, type RepairStoreOptions } from '../../folder/repair-state.ts'
import { checkTables } from '../../store/level-repair.ts'
import { openLevelStore } from '../../store/level-store.ts'
import { forgetCounters } from '../disks/counter.ts'
import { formatOf, indexFolder, recordsFolder } from './layout.ts'
import { deleteIndex } from './open-packs.ts'
import { Reserves } from './reserves.ts'

/**
 * Repairs the pin database, and checks the index. A damaged index is deleted, because the next start rebuilds it from
 * the packs.
 */
export async function repairEmbeddedStore (store: string, options: RepairStoreOptions): Promise<void> {
  const format = await formatOf(store)
  if (format === undefined) return
  const folder = recordsFolder(store, format)
  let isDamaged = false
  const onDamage = (error: StoreError): void => {
    isDamaged = true
    options.onDamage?.(error)
  }
  await new Reserves(store).withRoom(async () => {
    await repairStore(folder, { onDamage })
    if (!isDamaged) return
    // The repair may have dropped pin records. Make every disk count as newer than the database, so that the blocks of
    // those pins are not collected as garbage.
    const records = await openLevelStore(folder)
    try {
      await forgetCounters(records)
    } finally {
      await records.close()
    }
  })
  await checkTables(indexFolder(store)).catch(async (error: unknown) => {
    if (error instanceof StoreError) options.onDamage?.(error)
    await deleteIndex(store)
  })
}
