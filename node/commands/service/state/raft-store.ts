/** Implements the `state` commands for Raft consensus. The caller must hold the folder's lock. */
import type { RaftConfig } from '../../../../src/config/sections/raft.ts'
import { importRaftState, withRaftPinset } from '../../../../src/pinset/consensus/raft/offline.ts'
import { type Loaded, peerstorePath } from '../../../folder/folder.ts'
import { peerIdOf } from '../../../folder/setup.ts'
import { RaftFolder } from '../../../raft/raft-folder.ts'
import { readPeerstore } from '../../../transport/peerstore-file.ts'
import type { ServiceContext } from '../context.ts'
import type { FolderState } from './folder-state.ts'

export function raftState (
  { folder, logger }: ServiceContext,
  { config, identity }: Loaded,
  raft: RaftConfig
): FolderState {
  const log = logger.forComponent('raft')
  const storage = new RaftFolder(folder, raft, log)
  const count = async (): Promise<number> =>
    await storage.hasData() && !await storage.hasGoData()
      ? await withRaftPinset(storage, log, async (pinset) => pinset.count())
      : 0
  return {
    read: async (use) => await withRaftPinset(storage, log, use),
    count,
    clear: async () => {
      await storage.backUp()
      await storage.setMembership('new')
    },
    replace: async (fill) => {
      const former = await count()
      const peerstore = peerstorePath(folder, config.cluster)
      const known = (await readPeerstore(peerstore, log)).flatMap((address) => peerIdOf(address) ?? [])
      const voters = [...new Set([...known, identity.peerId].map(String))]
      await storage.replace(async (staging) => {
        await fill(async (pins) => await importRaftState(staging, log, voters, pins), former)
      })
      log.info(
        voters.length === 1
          ? 'this peer is the only voter. Add other peers with `daemon --bootstrap`'
          : `the Raft voters are ${
            voters.join(', ')
          } (this peer and the peers in ${peerstore}). Import the same file on every voter before you start any of them. A voter stops if its pinset differs from the leader's. To make this peer the only voter, empty the peerstore and import again`
      )
    }
  }
}
