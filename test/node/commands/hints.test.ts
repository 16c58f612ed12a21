/** Tests that `pinswarm` points from a wrong or similar command to the right one, and explains everyday errors. */
import { readdir, writeFile } from 'node:fs/promises'
import { constants } from 'node:os'
import { join, relative } from 'node:path'
import { expect, it, vi } from 'vitest'
import { commandAdvice } from '../../../node/commands/cli/advice.ts'
import { errorLine } from '../../../node/commands/cli/errors.ts'
import { requireLocalFolder } from '../../../node/features/backup/backup-folder.ts'
import { createApi } from '../../../src/api/api.ts'
import { largeClusterRoutes } from '../../src/api/large-cluster.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { serveApi } from '../http/serve-api.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { runCtlAt } from './ctl/peer.ts'
import { failure, publisher } from './ctl/publish/publisher.ts'
import { runInProcess } from './run-in-process.ts'
import { runPinswarm } from './run-pinswarm.ts'

const cid = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'

it('has advice only for commands that do not exist, and names only commands and options that do', async () => {
  const env = { IPFS_CLUSTER_PATH: await temporaryFolder() }
  const run = async (line: string) => await runInProcess(runPinswarm, line.split(' '), { env })
  for (const [typed, advice] of commandAdvice) {
    expect((await run(typed)).stderr).toContain(`unknown command '${typed}'. ${advice}\n`)
    for (const [, named = ''] of advice.matchAll(/'([^']+)'/g)) {
      const [words, flag = ''] = named.split(/ (?=--)/)
      const { stdout } = await run(`${words} --help`)
      for (const part of [`pinswarm ${words} `, flag]) expect(stdout.replaceAll('\n', ' '), named).toContain(part)
    }
  }
  expect((await run('repair')).stderr).not.toContain('state crdt')
})

it('points from restore to pin restore, and back', async () => {
  const { run, succeed, folder, publish } = await publisher({ hasRealClock: true })
  await publish({ a: 'one' })
  const backup = relative('.', await temporaryFolder())
  await succeed('backup', backup)
  expect(await run('restore', 'notes.txt')).toMatchObject(failure(' pin restore notes.txt\n'))
  expect(await run('restore', join(folder, 'a'))).toMatchObject(failure(' pin restore --list\n'))
  expect(await run('pin', 'restore', backup)).toMatchObject(failure('is a backup. To bring back its files'))
  expect(await run('pin', 'restore', 'notes.txt')).toMatchObject(failure('no removed file'))
})

it('refuses a remote target or a file as a backup', async () => {
  const { run, folder } = await publisher()
  for (const target of ['s3://key:secret@bucket/a', 'ana@nas:backup', 'drive:', '192.168.1.2:/mnt', 'sftp:nas:2027']) {
    expect(() => requireLocalFolder(target), target).toThrow(/^(?!.*secret).*local folder/)
  }
  for (const path of ['C:\\backup', 'D:backup', 'at-2027-01-05T12:00', './s3:bucket', '/mnt/a:b']) {
    requireLocalFolder(path)
  }
  for (const words of [['backup'], ['backup', '--every=1d'], ['restore'], ['ls', '--backup']]) {
    expect(await run(...words, 's3://bucket/a')).toMatchObject(failure('must be a local folder'))
  }
  const file = join(folder, 'a')
  await writeFile(file, '')
  expect(await run('backup', file)).toMatchObject(failure('is a file, but a backup is a folder'))
  expect(await run('backup', '--verify', file)).toMatchObject(failure('is not a backup'))
  expect(await run('backup', join(file, 'b'))).toMatchObject(failure('is a file instead of a folder. Check the path'))
  expect(await readdir(folder)).toEqual(['a'])
})

it('explains the errors of the file system, also inside another message, but not those of sockets', () => {
  const systemError = (message: string, fields: object): Error => Object.assign(new Error(message), fields)
  const denied = systemError("EACCES: permission denied, open '$&'", { code: 'EACCES', syscall: 'open', path: '$&' })
  expect(errorLine('pinswarm', new Error(`not saved: ${denied.message}`, { cause: denied })))
    .toMatch(/^error: not saved: open \$&: permission denied\. Check the owner/)
  expect(errorLine('pinswarm', new Error('own words', { cause: denied }))).toBe('error: own words')
  const quota = { code: 'Unknown system error', errno: -constants.errno.EDQUOT, syscall: 'write' }
  expect(errorLine('pinswarm', systemError(quota.code, quota))).toContain('disk quota exceeded')
  const socket = systemError('connect EACCES /api', { code: 'EACCES', syscall: 'connect', address: '/api' })
  expect(errorLine('pinswarm', socket)).toBe('error: connect EACCES /api')
})

it("replaces Go's words for a timeout and an invalid duration only in pinswarm", async () => {
  const cluster = new MemoryCluster()
  cluster.statusOfPins = 'pinning'
  const { host } = await serveApi(createApi(cluster))
  const errorsOf = async (...args: string[]) => [
    (await runInProcess(runPinswarm, ['--host', host, ...args])).stderr,
    (await runCtlAt(host, args)).error
  ]
  expect(await errorsOf('pin', 'add', '--wait', '--wait-timeout', '50ms', cid)).toEqual([
    expect.stringMatching(/status: timed out: not pinned after .*\nThe cluster keeps trying/),
    expect.stringContaining('context deadline exceeded')
  ])
  for (const given of ['tomorrow', '5', '5y']) {
    expect(await errorsOf('pin', 'add', '--expire-in', given, cid)).toEqual([
      expect.stringContaining(`: "${given}" is not a duration. Write`),
      expect.stringContaining('time: ')
    ])
  }
  vi.spyOn(cluster, 'pin').mockRejectedValue(new Error('context deadline exceeded'))
  vi.spyOn(cluster, 'pinPath').mockRejectedValue(new Error('context deadline exceeded'))
  expect(await errorsOf('pin', 'add', cid)).toEqual(['error: timed out\n', expect.stringContaining('deadline')])
})

it('shows the active alerts in health alerts only on a terminal, and if the machine has that route', async () => {
  const cluster = new MemoryCluster()
  cluster.raised = [cluster.alert(), { ...cluster.alert(), name: 'freespace' }]
  const [own, go] = [
    await serveApi(createApi(cluster, { routes: largeClusterRoutes })),
    await serveApi(createApi(cluster))
  ]
  const alerts = async (host: string, options: { readonly columns?: number }, ...flags: string[]): Promise<string> =>
    (await runInProcess(runPinswarm, ['--host', host, 'health', 'alerts', '--all', ...flags], options)).stdout
  const terminal = { columns: 200 }
  expect(await alerts(own.host, terminal)).toMatch(
    /^since .*home-\d+.*\nRecent alerts[^\n]*\n\w+: stopped responding[^\n]*\n$/s
  )
  for (const text of [await alerts(own.host, {}), await alerts(go.host, terminal)]) {
    expect(text).toMatch(/^(?:\w+: (?:ping|freespace)\. Expired at.*\n){2}$/)
  }
  expect(JSON.parse(await alerts(own.host, terminal, '--enc=json'))).toHaveLength(2)
})
