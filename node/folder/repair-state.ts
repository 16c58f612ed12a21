/**
 * Repairs the stores and CRDT state of a stopped peer: fixes unreadable files and rebuilds all data derived from the
 * blocks.
 */
import { readdir } from 'node:fs/promises'
import type { ComponentLogger } from '../../src/base/component.ts'
import { StoreError } from '../../src/base/store/errors.ts'
import { recordPinsetLoss } from '../../src/features/repair/lag/pinset-loss.ts'
import type { CrdtInfo } from '../../src/pinset/consensus/crdt/offline.ts'
import { openOfflineCrdtState } from '../../src/pinset/consensus/crdt/offline.ts'
import { checkTables, repairFolder } from '../store/level-repair.ts'
import { openLevelStore } from '../store/level-store.ts'
import { finishReplacing } from '../store/replace-store.ts'

export interface RepairStoreOptions {
  /** Called with the cause before damaged files are repaired. */
  readonly onDamage?: ((error: StoreError) => void) | undefined
}

export interface RepairStateOptions extends RepairStoreOptions {
  /** The value of the `crdt.datastore_namespace` setting. */
  readonly namespace: string
  readonly logger: ComponentLogger
}

/** Repairs the files of a store if they are unreadable. Does nothing if there is no store. */
export async function repairStore (path: string, options: RepairStoreOptions): Promise<void> {
  // A missing or unlistable folder has no files that could be repaired.
  if ((await readdir(path).catch(() => [])).length === 0) return
  await withRepair(path, options, async () => {
    await (await openLevelStore(path)).close()
  })
}

/** Repairs the LevelDB at `path` and rebuilds its CRDT state. Returns a summary of the result. */
export async function repairState (path: string, options: RepairStateOptions): Promise<CrdtInfo> {
  return await withRepair(path, options, async (wasDamaged) => await rebuildState(path, options, wasDamaged))
}

/** Runs `use`. If the store is damaged, repairs its files and then retries. */
async function withRepair<T> (
  path: string,
  { onDamage }: RepairStoreOptions,
  use: (wasDamaged: boolean) => Promise<T>
): Promise<T> {
  try {
    await finishReplacing(path)
    // Check the LevelDB tables first, because writing to a store with damaged tables can crash the process.
    await checkTables(path)
    return await use(false)
  } catch (error) {
    if (!(error instanceof StoreError && error.reason === 'damaged')) throw error
    onDamage?.(error)
    await repairFolder(path)
    return await use(true)
  }
}

async function rebuildState (
  path: string,
  { namespace, logger }: RepairStateOptions,
  wasDamaged: boolean
): Promise<CrdtInfo> {
  const store = await openLevelStore(path)
  try {
    if (wasDamaged) await recordPinsetLoss(store)
    return (await openOfflineCrdtState({ store, logger }, { namespace, rebuild: true })).info()
  } finally {
    await store.close()
  }
}
