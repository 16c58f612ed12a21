/** Finds and locks the embedded store for a command. */
import { isLockTaken, lockFolder, whileHolding } from '../../../folder/lock.ts'
import type { StoreFolders, StoreFormat } from '../../../ipfs/store/layout.ts'
import { peerReserves, Reserves } from '../../../ipfs/store/reserves.ts'
import { CommandError, type ServiceContext, waysToStop } from '../context.ts'
import { loadConfig } from '../folder-access.ts'

export interface StoreFlags {
  readonly store?: string | undefined
}

export interface Located extends StoreFolders {
  readonly reserves: Reserves
  /** The format that the configuration specifies for creating a new store. */
  readonly format?: StoreFormat
}

/**
 * Finds the folders of the store. If the server is configured for kubo, throws an error that shows `example`: the
 * command-line arguments with which the user can specify a store.
 */
export async function locateStore (
  context: ServiceContext,
  { store }: StoreFlags,
  example = '--store helia'
): Promise<Located> {
  const { folder } = context
  if (store !== undefined) {
    return { peer: folder.path, store: folder.at(store), reserves: new Reserves(folder.at(store)) }
  }
  const { config, config: { ipfsConnector: ipfs } } = await loadConfig(context)
  if (ipfs.kind !== 'helia') {
    throw new CommandError(
      'finding the store',
      `this server is configured for kubo. For a follower that runs with \`--ipfs helia\`, name its store: \`${example}\``
    )
  }
  const reserves = peerReserves(folder, config, ipfs.helia)
  return { peer: folder.path, store: folder.at(ipfs.helia.folder), reserves, format: ipfs.helia.format }
}

/**
 * Runs `use` while holding the lock of the peer's folder. If the disk is too full to write the lock file, deletes the
 * reserve files to free space.
 */
export async function whileStopped<T> ({ peer, reserves }: Located, use: () => Promise<T>): Promise<T> {
  const lock = await reserves.withRoom(async () => await lockFolder(peer)).catch((error: unknown) => {
    throw new CommandError(
      'obtaining execution lock',
      isLockTaken(error)
        ? `a server or another command is using ${peer}. Stop the server ${waysToStop(peer)}, or wait for that command`
        : error
    )
  })
  return await whileHolding(lock, use)
}
