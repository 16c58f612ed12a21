/**
 * Preserves a peer's old pinset when it joins another cluster. The pinset is exported to a file, and its content stays
 * pinned until the user chooses to keep or drop it.
 */
import { join } from 'node:path'
import type { FormerChoice } from '../../../../src/cluster/former-pins.ts'
import { addFormerPins, chooseForFormer, formerPins } from '../../../../src/cluster/former-pins.ts'
import type { Config } from '../../../../src/config/config.ts'
import type { OfflineCrdtState } from '../../../../src/consensus/crdt/offline.ts'
import { openOfflineCrdtState } from '../../../../src/consensus/crdt/offline.ts'
import type { Store } from '../../../../src/store/store.ts'
import { openLevelStore } from '../../../store/level-store.ts'
import type { ServiceContext } from '../context.ts'
import { doing } from '../context.ts'
import { writeOut } from '../output.ts'
import { pinsetText } from '../state/export.ts'

/** Opens a store in the folder and runs `use` on it. The caller must hold the folder's lock. */
export async function withStore<T> (
  { folder }: ServiceContext,
  path: string,
  use: (store: Store) => Promise<T>
): Promise<T> {
  const store = await doing('opening the datastore', async () => await openLevelStore(folder.at(path)))
  try {
    return await use(store)
  } finally {
    await store.close()
  }
}

const stateIn = async (
  { logger }: ServiceContext,
  store: Store,
  { consensus: { crdt } }: Config
): Promise<OfflineCrdtState> =>
  await doing(
    'reading the state',
    async () => await openOfflineCrdtState({ store, logger }, { namespace: crdt.datastoreNamespace })
  )

export const countPins = async (context: ServiceContext, config: Config): Promise<number> =>
  await withStore(
    context,
    config.datastore.leveldb.folder,
    async (store) => (await stateIn(context, store, config)).info().pins
  )

/**
 * Exports the old pinset to `pins.json` in the folder `aside`. Records its pins in the new store at `place` as "former
 * pins", which the user has yet to keep or drop. Former pins from earlier clusters are carried over too. Returns the
 * total number of former pins.
 */
export async function saveFormerPins (
  context: ServiceContext,
  config: Config,
  { aside, place, choice }: {
    readonly aside: string,
    readonly place: string,
    readonly choice: FormerChoice | undefined
  }
): Promise<number> {
  return await withStore(
    context,
    config.datastore.leveldb.folder,
    async (store) =>
      await withStore(context, place, async (next) => {
        const state = await stateIn(context, store, config)
        await writeOut(context, join(aside, 'pins.json'), 'the pinset', pinsetText(state.pinset))
        const count = await doing(
          'saving the previous pins',
          async () => await addFormerPins(next, formerPins(store)) + await addFormerPins(next, state.pinset.pins())
        )
        if (choice !== undefined) await chooseForFormer(next, choice)
        return count
      })
  )
}
