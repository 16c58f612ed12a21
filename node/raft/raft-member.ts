/** Builds the components of a peer that uses Raft instead of the CRDT. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { PeerComponents } from '../../src/cluster/components.ts'
import type { ComponentLogger } from '../../src/component.ts'
import { systemClock } from '../../src/component.ts'
import type { Config } from '../../src/config/config.ts'
import { noRaftFollowers, type RaftConfig } from '../../src/config/sections/raft.ts'
import { RaftConsensus } from '../../src/consensus/raft/raft-consensus.ts'
import { InvalidConfigError } from '../../src/errors.ts'
import { peerOf } from '../../src/transport/addresses.ts'
import type { AddressBook } from '../../src/transport/transport.ts'
import type { Folder } from '../folder/folder.ts'
import type { Identity } from '../folder/identity.ts'
import { RaftFolder } from './raft-folder.ts'

export interface RaftMemberComponents {
  readonly config: Config
  readonly folder: Folder
  readonly identity: Identity
  readonly logger: ComponentLogger
  readonly joinThrough: readonly Multiaddr[]
  readonly knownAddresses: readonly Multiaddr[]
}

/** Rejects configurations and data folders that Raft cannot run with, before anything else is opened. */
export async function prepareRaft (
  { config: { cluster }, folder, identity, logger, joinThrough, knownAddresses }: RaftMemberComponents,
  raft: RaftConfig
): Promise<(components: PeerComponents, addressBook: AddressBook) => PeerComponents> {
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
  const storage = new RaftFolder(folder, raft, logger.forComponent('raft'))
  if (options.joinThrough.length > 0 && await storage.hasGoData()) {
    await storage.setStanding('voter')
    await storage.backUp()
  }
  await storage.refuseGoData()
  return (components, addressBook) => {
    const { transport, tracing } = components
    const parts = { transport, addressBook, storage, logger, clock: systemClock, tracer: tracing?.tracer }
    return { ...components, consensus: ({ hooks }) => new RaftConsensus({ ...parts, hooks }, options) }
  }
}
