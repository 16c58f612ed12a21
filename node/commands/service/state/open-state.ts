/** Opens the folder of a stopped peer for the `state` commands. */
import type { OfflineCrdtState } from '../../../../src/pinset/consensus/crdt/offline.ts'
import type { Loaded } from '../../../folder/folder.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { loadConfig, withLock } from '../folder-access.ts'
import { crdtState, useCrdtState } from './crdt-store.ts'
import type { FolderState } from './folder-state.ts'
import { raftState } from './raft-store.ts'

/** Runs `use` while holding the folder's lock, so that no daemon or other command can access the store. */
export async function withFolder<T> (context: ServiceContext, use: (loaded: Loaded) => Promise<T>): Promise<T> {
  const loaded = await loadConfig(context)
  return await withLock(context.folder, async () => await use(loaded))
}

/** Runs `use` on the state of the configured consensus. */
export async function withState (
  context: ServiceContext,
  use: (state: FolderState, loaded: Loaded) => Promise<void>
): Promise<void> {
  await withFolder(context, async (loaded) => {
    const { raft } = loaded.config.consensus
    await doing('opening the datastore', async () => {
      await use(raft === undefined ? crdtState(context, loaded.config) : raftState(context, loaded, raft), loaded)
    })
  })
}

/** Runs `use` on the CRDT state. Throws CommandError if the peer uses Raft. */
export const withCrdtState = async <T>(
  context: ServiceContext,
  use: (state: OfflineCrdtState) => Promise<T>
): Promise<T> =>
  await withFolder(context, async ({ config }) => {
    if (config.consensus.raft !== undefined) {
      throw new CommandError('', 'crdt subcommands can only be run on peers initialized with crdt consensus')
    }
    return await useCrdtState(context, config, use)
  })
