/** Uploads a folder of small files to a single peer, backed by kubo or by pinswarm's embedded store. */
import { addSmallRun } from '../load/load.ts'
import { costText, withCosts } from '../process/proc.ts'
import type { Server } from '../servers/server.ts'
import { withServer } from '../servers/server.ts'
import type { OwnRow, RowContext } from './row.ts'

/** Measures one upload, after a smaller run that warms up the peer and its IPFS backend. */
async function measure (
  { record: note, log: say, settings: { smallFiles } }: RowContext,
  figure: 'small' | 'smallHelia',
  { base, pid, control }: Server
): Promise<void> {
  await addSmallRun(base, Math.ceil(smallFiles / 10))
  const { result, seconds } = await withCosts({
    server: pid,
    'mock kubo': control?.mock?.pid,
    client: () => process.pid
  }, async () => await addSmallRun(base, smallFiles))
  note(figure, result)
  const cost = seconds.get('server')
  if (figure === 'small' && cost !== undefined) note('smallProcessor', cost / smallFiles * 1000)
  say(`CPU time per file, ms: ${costText(seconds, smallFiles)}`)
}

export const small: OwnRow = {
  name: 'small',
  measureOwn: async (stage) => {
    await withServer(stage.open(stage.kind.controlled ? { role: 'small files' } : {}), async (server) => {
      await measure(stage, 'small', server)
    })
    if (stage.kind.isPinswarm) {
      await withServer(stage.open({ helia: true, role: 'small files with Helia' }), async (server) => {
        await measure(stage, 'smallHelia', server)
      })
    }
  }
}
