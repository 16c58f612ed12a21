/** Uploads random bytes to a two-peer cluster with mock kubos, and to a pinswarm peer with its embedded store. */
import { newSecret } from '../../interop/programs.ts'
import { addRun, call } from '../load/load.ts'
import { costOf, untilIdle, withCosts } from '../process/proc.ts'
import { nameProfile } from '../process/profile.ts'
import type { Server } from '../servers/server.ts'
import { withServer } from '../servers/server.ts'
import type { OwnRow, RowContext } from './row.ts'

async function untilTwoPeers ({ base }: Server): Promise<void> {
  while (
    (await call(base, 'GET', '/peers')).lines < 2
    || (await call(base, 'GET', '/monitor/metrics/freespace')).body.split('"peer"').length < 3
  ) await new Promise((resolve) => setTimeout(resolve, 100))
}

/** Runs one upload, and records its speed and CPU time. */
async function upload (
  { record: note, settings }: RowContext,
  figure: 'add' | 'addLocal' | 'addHelia',
  { base, pid, control }: Server,
  second?: Server
): Promise<void> {
  const parties = {
    server: pid,
    second: second?.pid,
    mock: control?.mock?.pid,
    secondMock: second?.control?.mock?.pid,
    client: () => process.pid
  }
  if (pid !== undefined) await untilIdle(pid())
  const { result, seconds } = await withCosts(
    parties,
    async () => await addRun(base, settings.addMebibytes, figure !== 'add')
  )
  note(figure, result)
  if (figure === 'addHelia') return
  note(`${figure}Processor`, costOf(seconds, settings.addMebibytes, 'server', 'second'))
  note(`${figure}Overhead`, costOf(seconds, settings.addMebibytes, 'mock', 'secondMock', 'client'))
}

async function addToTwoPeers (stage: RowContext): Promise<void> {
  const secret = newSecret()
  const { profile } = stage.settings
  const named = async (name: string): Promise<void> => {
    if (profile !== undefined) await nameProfile(profile, name)
  }
  await withServer(stage.open({ secret, profile }), async (server) => {
    const address = await server.control?.address() ?? ''
    await withServer(stage.open({ secret, role: 'second', join: address, profile }), async (second) => {
      await untilTwoPeers(server)
      await upload(stage, 'add', server, second)
      await upload(stage, 'addLocal', server, second)
    })
    await named('add-second')
  })
  await named('add')
}

export const add: OwnRow = {
  name: 'add',
  measureOwn: async (stage) => {
    if (!stage.kind.controlled) return
    await addToTwoPeers(stage)
    if (stage.kind.isPinswarm && !stage.settings.onlyTargets) {
      await withServer(stage.open({ helia: true, role: 'with Helia' }), async (server) => {
        await upload(stage, 'addHelia', server)
      })
    }
  }
}
