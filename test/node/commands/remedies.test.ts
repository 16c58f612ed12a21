/** Tests that the errors and hints of `pinswarm` name a next step that works for the same server. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runClient } from '../../../node/commands/client.ts'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { createPeerProcess } from '../../processes.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { serveApi } from '../http/serve-api.ts'
import { runInProcess } from './run-in-process.ts'
import { runPinswarm } from './run-pinswarm.ts'

const missingCid = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyka'

it('names the next step after too many copies, a timeout, a removal and a crash', async () => {
  const peer = await createPeerProcess({ name: 'first', secret: 'cd'.repeat(32), ipfs: 'helia' })
  onTestFinished(async () => {
    await peer.stop('SIGKILL')
    await peer.remove()
  })
  await peer.start()
  const stderrOf = async (...args: string[]): Promise<string> =>
    (await runInProcess(runPinswarm, ['-c', peer.folder, ...args])).stderr
  const file = join(peer.folder, 'notes.txt')
  await writeFile(file, 'notes')

  expect(await stderrOf('add', '--copies', '2', file)).toMatch(/candidates: \d\.\n.*fewer with --copies.*invite/s)
  expect(await stderrOf('cat', '--search-timeout', '50ms', missingCid)).toContain('or raise --search-timeout\n')

  await stderrOf('add', file)
  expect(await stderrOf('rm', 'notes.txt')).toContain(`run: pinswarm -c ${peer.folder} pin restore `)
  await stderrOf('pin', 'restore', 'notes.txt')
  expect(await stderrOf('--host', peer.base.replace('//', '//ana:password@'), 'rm', 'notes.txt'))
    .toContain(`run: pinswarm --host /ip4/127.0.0.1/tcp/${new URL(peer.base).port}/http pin restore `)

  await peer.stop('SIGKILL')
  for (const flag of ['--uses=1', '--list', '--cancel=1', '--phone']) {
    expect(await stderrOf('invite', flag), flag).toMatch(/is not running.* Start it first, with `.* -c /)
  }
}, 60_000)

it('says how to pass credentials, and does not doubt that a server without HTTPS runs', async () => {
  const { host } = await serveApi(createApi(new MemoryCluster(), { login: loginWith({ root: 'password' }) }))
  const stderrWith = async (env: Record<string, string>, ...flags: string[]): Promise<string> =>
    (await runInProcess(runClient, ['--host', host, 'version', ...flags], { env })).stderr
  expect(await stderrWith({})).toMatch(/no auth provided\nPut a valid token.* CLUSTER_CREDENTIALS\.\n$/)
  expect(await stderrWith({ CLUSTER_CREDENTIALS: 'root:wrong' }, '--force-http')).toMatch(
    /access denied\nPut a valid token/
  )
  expect(await stderrWith({ CLUSTER_CREDENTIALS: 'root:password' })).toMatch(/add --force-http before the command\n$/)
})
