import type { Multiaddr } from '@multiformats/multiaddr'
import type { ComponentLogger } from '../../src/base/component.ts'
import { InvalidConfigError } from '../../src/base/errors.ts'
import type { Config } from '../../src/config/config.ts'
import { noRaftFollowers, type RaftConfig } from '../../src/config/sections/raft.ts'
import { peerOf } from '../../src/network/transport/addresses.ts'
import type { RaftOptions } from '../../src/pinset/consensus/raft/options.ts'
import type { Folder } from '../folder/folder.ts'
import type { Identity } from '../folder/identity.ts'
import { RaftFolder } from './raft-folder.ts'

export interface PrepareRaftComponents {
  readonly config: Config
  readonly folder: Folder
  readonly identity: Identity
  readonly logger: ComponentLogger
  readonly joinThrough: readonly Multiaddr[]
  readonly knownAddresses: readonly Multiaddr[]
  /** Frees space when the disk is full. */
  readonly onFull?: (() => Promise<void>) | undefined
}

/** Returns the storage and options of a Raft peer. Rejects configurations and data folders that Raft cannot use. */
export async function prepareRaft (
  { config: { cluster }, folder, identity, logger, joinThrough, knownAddresses, onFull }: PrepareRaftComponents,
  raft: RaftConfig
): Promise<{ readonly storage: RaftFolder, readonly options: RaftOptions }> {
  if (cluster.followerMode) throw new InvalidConfigError('cluster.follower_mode', noRaftFollowers)
  // All peers often share one address list, so filter out this peer's own address.
  const isRemote = (address: Multiaddr): boolean => peerOf(address)?.equals(identity.peerId) !== true
  const options = {
    ...raft,
    peerWatchInterval: cluster.peerWatchInterval,
    leaveOnShutdown: cluster.leaveOnShutdown,
    joinThrough: joinThrough.filter(isRemote),
    knownAddresses: [...cluster.peerAddresses, ...knownAddresses].filter(isRemote)
  }
  const storage = new RaftFolder(folder, raft, logger.forComponent('raft'), { onFull })
  if (options.joinThrough.length > 0 && await storage.hasGoData()) {
    await storage.setMembership('voter')
    await storage.backUp()
  }
  await storage.refuseGoData()
  return { storage, options }
}
