/** `ipfs-cluster-service state raft info`: prints the last Raft log entry, pin count and voters of a stopped peer. */
import { readRaftInfo } from '../../../../src/pinset/consensus/raft/offline.ts'
import { RaftFolder } from '../../../raft/raft-folder.ts'
import type { ServiceContext } from '../context.ts'
import { CommandError, doing } from '../context.ts'
import { withFolder } from './open-state.ts'

export async function raftInfo (context: ServiceContext): Promise<void> {
  await withFolder(context, async ({ config: { consensus: { raft } } }) => {
    if (raft === undefined) {
      throw new CommandError('', 'raft subcommands can only be run on peers initialized with raft consensus')
    }
    const log = context.logger.forComponent('raft')
    const { last, voters, pinCount, damage } = await doing('reading the state', async () => {
      const storage = new RaftFolder(context.folder, raft, log)
      if (!await storage.hasData()) throw new Error(`no Raft data found in ${storage.path}`)
      return await readRaftInfo(storage, log)
    })
    context.out([
      `Last entry: term ${last.term}, index ${last.index}`,
      `Pins: ${pinCount}`,
      `Voters: ${voters.join(', ')}`,
      ...damage === undefined ? [] : [`Damage: ${damage}`],
      ''
    ].join('\n'))
  })
}
