/** Implements the `state` commands for CRDT consensus. The caller must hold the folder's lock. */
import { rm } from 'node:fs/promises'
import type { Store } from '../../../../src/base/store/store.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import type { Config } from '../../../../src/config/config.ts'
import type { OfflineCrdtState } from '../../../../src/pinset/consensus/crdt/offline.ts'
import { openOfflineCrdtState } from '../../../../src/pinset/consensus/crdt/offline.ts'
import { isGoLevel, refuseForeign, setGoLevelAside } from '../../../folder/foreign-store.ts'
import { recordStateReset } from '../../../folder/state-reset.ts'
import { checkFolder, namesIn } from '../../../store/level-folder.ts'
import { openLevelStore } from '../../../store/level-store.ts'
import { hasStore, replaceStore } from '../../../store/replace-store.ts'
import { rename } from '../../../system/rename.ts'
import type { ServiceContext } from '../context.ts'
import { doing } from '../context.ts'
import type { Fill, FolderState } from './folder-state.ts'

export const crdtState = (context: ServiceContext, config: Config): FolderState => ({
  read: async (use) => await useCrdtState(context, config, async ({ pinset }) => await use(pinset)),
  clear: async () =>
    await useCrdtState(context, config, async ({ clear }) =>
      await doing('cleaning the state', async () => {
        await recordStateReset(context.folder)
        await clear()
      })),
  replace: async (fill) => await replaceFolder(context, config, fill)
})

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

/** Reads the CRDT state under `namespace` in an open store. */
export const readCrdtState = async (
  context: ServiceContext,
  store: Store,
  namespace: string
): Promise<OfflineCrdtState> =>
  await doing(
    'reading the state',
    async () => await openOfflineCrdtState({ store, logger: context.logger }, { namespace })
  )

export async function useCrdtState<T> (
  context: ServiceContext,
  config: Config,
  use: (state: OfflineCrdtState) => Promise<T>
): Promise<T> {
  await doing('opening the datastore', async () => await refuseForeign(context.folder, config))
  return await withStore(context, config.datastore.leveldb.folder, async (store) => {
    return await use(await readCrdtState(context, store, config.consensus.crdt.datastoreNamespace))
  })
}

/**
 * Replaces the store. If the import fails and there was no store before, removes the new store, so that it is not
 * mistaken for the peer's state.
 */
async function replaceFolder (context: ServiceContext, { datastore, consensus }: Config, fill: Fill): Promise<void> {
  const path = context.folder.at(datastore.leveldb.folder)
  const namespace = consensus.crdt.datastoreNamespace
  const isGo = await doing('opening the datastore', async () => await isGoLevel(path, namespace))
  const target = isGo ? `${path}.new` : path
  const isEmpty = (await namesIn(target)).length === 0
  try {
    await replaceState(context, target, namespace, fill)
    if (isGo) {
      context.err(`moved the Go peer's LevelDB to ${await setGoLevelAside(path)}\n`)
      await rename(target, path)
    }
  } catch (error) {
    if (isEmpty) await rm(target, { recursive: true, force: true })
    throw error
  }
}

async function replaceState (
  context: ServiceContext,
  path: string,
  namespace: string,
  fill: Fill
): Promise<void> {
  const old = await doing('opening the datastore', async () => {
    if (await hasStore(path)) return await openLevelStore(path)
    // Throw if the folder holds the remains of a damaged store, because the import would delete them.
    await checkFolder(path)
    return undefined
  })
  try {
    const former = old === undefined ? 0 : (await readCrdtState(context, old, namespace)).pinset.count()
    await replaceStore(path, async (staging) => {
      const store = await doing('creating the datastore', async () => await openLevelStore(staging))
      try {
        if (old !== undefined) await copyOthers(old, store, namespace)
        await old?.close()
        await fill((await readCrdtState(context, store, namespace)).importPins, former)
        await recordStateReset(context.folder)
      } finally {
        await store.close()
      }
    })
  } finally {
    await old?.close()
  }
}

/** Copies all entries outside `namespace` to the new store. */
async function copyOthers (from: Store, to: Store, namespace: string): Promise<void> {
  const { gte, lt } = prefixRange(`${namespace}/`)
  for (const range of [{ lt: gte }, { gte: lt }]) {
    for await (const entries of from.entries(range)) {
      await to.batch(entries.map(([key, value]) => ({ type: 'put', key, value })))
    }
  }
}
