/** Tests that uploads and restores that leave out blocks give a real kubo the whole file. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runClient } from '../../../node/commands/client.ts'
import { untilCandidates } from '../../candidates.ts'
import { Link } from '../../chaos/processes/link.ts'
import { runInProcess } from '../../node/commands/run-in-process.ts'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { has, needs } from '../../prerequisites.ts'
import { mib, noise } from '../../src/features/publishing/wire.ts'
import { createKubo } from '../programs.ts'
import { eventually, started, startPeer } from './daemons.ts'

const size = 16 * mib
const original = noise(size)
const inserted = Buffer.concat([noise(7, 1), original])

/** Returns a function that runs a command through a link that counts its bytes. */
async function connect ({ base }: { readonly base: string }) {
  const link = await Link.open(() => Number(new URL(base).port))
  onTestFinished(async () => await link.close())
  const env = { HOME: await temporaryFolder() }
  async function bytesOf (...args: string[]): Promise<number> {
    link.bytes = 0
    const { code, stderr } = await runInProcess(runClient, ['--host', `/ip4/127.0.0.1/tcp/${link.port}`, ...args], {
      env
    })
    expect(code, stderr).toBe(0)
    return link.bytes
  }
  return { link, bytesOf }
}

it.runIf(has('kubo')).for([false, true])(
  `an interrupted upload ends complete (kubo collects garbage meanwhile: %s)${needs('kubo')}`,
  { timeout: 120_000 },
  async (collects) => {
    const kubo = await started(await createKubo())
    const server = await startPeer({ name: 'one', ipfs: kubo.apiPort })
    const { link, bytesOf } = await connect(server)
    const file = join(await temporaryFolder(), 'file')
    await writeFile(file, original)
    link.cutAt = 0.8 * size
    const sending = bytesOf('publish', file, '--name', 'docs', '--wait')
    await expect.poll(() => link.state, eventually).toBe('cut')
    const kept = async (): Promise<string> => await (await fetch(`${server.base}/names/docs/leaves`)).text()
    await expect.poll(kept, eventually).toMatch(/[\da-f]{64}/)
    if (collects) await kubo.call('repo/gc')
    link.cutAt = Infinity
    link.state = 'open'
    expect(await sending > 1.5 * size).toBe(collects)
    const { current } = await server.client.names.get('docs') ?? expect.unreachable()
    expect(Buffer.compare(await kubo.cat(current.content) ?? Buffer.of(), original)).toBe(0)
  }
)

it.runIf(has('kubo'))(
  `a restore sends shared blocks once, although the versions have different holders${needs('kubo')}`,
  { timeout: 180_000 },
  async () => {
    const [file, backup] = [join(await temporaryFolder(), 'file'), await temporaryFolder()]
    const old = await startPeer({ name: 'old', ipfs: 'helia' })
    const source = await connect(old)
    await writeFile(file, original)
    await source.bytesOf('publish', file, '--name', 'docs', '--copies', '1')
    await writeFile(file, inserted)
    await source.bytesOf('publish', file, '--name', 'docs', '--copies', 'all')
    await source.bytesOf('backup', backup)
    await old.stop()

    const kubo = await started(await createKubo())
    const one = await startPeer({ name: 'one', ipfs: 'helia' })
    await startPeer({ name: 'two', ipfs: kubo.apiPort }, ['--bootstrap', String((await one.client.id()).addresses[0])])
    await untilCandidates(one.client, 2)
    expect(await (await connect(one)).bytesOf('restore', backup)).toBeLessThan(1.2 * size)
    const { current } = await one.client.names.get('docs') ?? expect.unreachable()
    await expect.poll(async () => Buffer.compare(await kubo.cat(current.content) ?? Buffer.of(), inserted), eventually)
      .toBe(0)
  }
)
