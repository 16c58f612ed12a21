/** Locks the folder of a server, and opens its datastore. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Store } from '../../src/base/store/store.ts'
import type { StopStack } from '../../src/cluster/assembly/stop-stack.ts'
import type { Config } from '../../src/config/config.ts'
import { openDatastore } from '../folder/datastore.ts'
import { peerstorePath } from '../folder/folder.ts'
import { isGoLevel, refuseForeign, setGoLevelAside } from '../folder/foreign-store.ts'
import { lockFolder } from '../folder/lock.ts'
import { peerReserves, type Reserves } from '../ipfs/store/reserves.ts'
import { prepareRaft } from '../raft/prepare-raft.ts'
import { readPeerstore } from '../transport/peerstore-file.ts'
import type { RunOptions } from './run-options.ts'

export interface Storage {
  /** The configuration at the start. `RunOptions.config` returns the current one, which a reload can change. */
  readonly initialConfig: Config
  readonly store: Store
  /**
   * Reserved disk space that is released when a disk fills up, so that the databases can still write. Undefined if the
   * peer uses kubo.
   */
  readonly reserves: Reserves | undefined
  /** The addresses from `--bootstrap` and from the `peerstore` file. */
  readonly knownAddresses: readonly Multiaddr[]
  /** The storage and the options for Raft. Undefined if the peer uses CRDT consensus. */
  readonly raft: Awaited<ReturnType<typeof prepareRaft>> | undefined
}

/** Locks the folder, checks that the configured consensus can use the data in it, and then opens the datastore. */
export async function openStorage (options: RunOptions, stack: StopStack): Promise<Storage> {
  const { folder, identity, logger, joinThrough } = options
  const config = options.config()
  const { ipfsConnector: ipfs } = config
  const reserves = ipfs.kind === 'helia' ? peerReserves(folder, config, ipfs.helia) : undefined
  const onFull = reserves?.release
  stack.defer((await (reserves?.withRoom(() => lockFolder(folder.path)) ?? lockFolder(folder.path))).release)
  const saved = await readPeerstore(peerstorePath(folder, config.cluster), logger.forComponent('pstoremgr'))
  const knownAddresses = [...joinThrough, ...saved]
  const raft = config.consensus.raft
    && await prepareRaft(
      { config, folder, identity, logger, joinThrough, knownAddresses, onFull },
      config.consensus.raft
    )
  if (raft === undefined) await checkForeign(options)
  const log = logger.forComponent('service')
  const { store, close } = await openDatastore(folder, config.datastore.leveldb.folder, log, { onFull })
  stack.defer(close)
  return { initialConfig: config, store, reserves, knownAddresses, raft }
}

/**
 * Throws if the folder contains state written by a Go peer, so that this state is not silently ignored. With `resync`,
 * it does not throw, and renames the Go peer's LevelDB so that pinswarm does not open it.
 */
async function checkForeign ({ folder, config, resync, logger }: RunOptions): Promise<void> {
  const { datastore, consensus: { crdt } } = config()
  if (!resync) {
    await refuseForeign(folder, { datastore })
    return
  }
  const path = folder.at(datastore.leveldb.folder)
  if (await isGoLevel(path, crdt.datastoreNamespace)) {
    logger.forComponent('service').info(`moved the Go peer's LevelDB to ${await setGoLevelAside(path)}`)
  }
}
