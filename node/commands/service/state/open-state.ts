/** The folder of a peer while the daemon is stopped: what the `state` commands work on. */
import type { OfflineCrdtState } from '../../../../src/consensus/crdt/offline.ts'
import type { Loaded } from '../../../folder/folder.ts'
import { loadFolder } from '../../../folder/folder.ts'
import { lockFolder } from '../../../folder/lock.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { crdtState, useCrdtState } from './crdt-store.ts'
import type { FolderState } from './folder-state.ts'
import { raftState } from './raft-store.ts'

/** Runs `use` under the lock of this folder: no daemon and no other command can be at its store. */
export async function withFolder<T> (context: ServiceContext, use: (loaded: Loaded) => Promise<T>): Promise<T> {
  const { folder, logger } = context
  const loaded = await doing(
    'loading configurations',
    async () => await loadFolder(folder, context.environment, logger.forComponent('config'))
  )
  const lock = await doing('obtaining execution lock', async () => await lockFolder(folder.path))
  try {
    return await use(loaded)
  } finally {
    await lock.release()
  }
}

/** The state of the consensus that this folder is configured for. */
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

/** The same for what only a CRDT has. */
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
