/**
 * Tests that progress bars are shown only on a terminal. The `script` utility, if installed, simulates the terminal.
 */
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { progressBar, waitBar } from '../../../../../node/commands/ctl/progress/progress.ts'
import { createApi } from '../../../../../src/api/api.ts'
import { programPath, run, runOnTerminal } from '../../../../processes.ts'
import { MemoryCluster } from '../../../../src/api/memory-cluster.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'

const cid = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'
const isInstalled = (name: string): boolean =>
  (process.env['PATH'] ?? '').split(delimiter).some((path) => existsSync(join(path, name)))

test('an upload never shows more than its total', () => {
  const shown: string[] = []
  progressBar(4, (part) => shown.push(part), () => 1000).update(209)
  expect(shown.join('')).toContain('4 B / 4 B')
})

test('progress bars show the current progress', () => {
  let time = 0
  let shown = ''
  const write = (part: string): void => {
    shown += part
  }
  const peers = (...words: string[]): { peer_map: Record<string, { status: string }> } => ({
    peer_map: Object.fromEntries(words.map((status, index) => [`p${index}`, { status }]))
  })
  const wait = waitBar('pinned', 0, write, () => time)
  wait.update(peers('pinning', 'remote', 'pin_queued'))
  time = 2000
  wait.update(peers('pinned', 'remote', 'pinning'))
  wait.update(peers('pinned', 'remote', 'pinned'))
  wait.clear()
  expect(shown.split('\r\u001b[K')).toEqual([
    '',
    `[${'.'.repeat(24)}] 0 of 2 pinned, 1 pinning, 1 pin_queued, 0 s`,
    `[${'#'.repeat(12)}${'.'.repeat(12)}] 1 of 2 pinned, 1 pinning, 2 s`,
    ''
  ])
  shown = ''
  waitBar('unpinned', 5, write, () => time).update(peers('unpinned', 'pinned'))
  expect(shown).toContain('1 of 2 unpinned, 1 pinned')
  waitBar('pinned', 2, write, () => time).update(peers('pinned'))
  expect(shown).toContain('1 of 2 pinned')
  shown = ''
  time = 0
  const bar = progressBar(2000, write, () => time)
  time = 500
  bar.update(1000)
  bar.clear()
  expect(shown).toBe(`\r\u001b[K1.0 kB / 2.0 kB [${'#'.repeat(12)}${'.'.repeat(12)}] 50% 2.0 kB/s\r\u001b[K`)
})

async function prepare (): Promise<{ readonly cluster: MemoryCluster, readonly host: string, readonly file: string }> {
  const cluster = new MemoryCluster()
  const { host } = await serveApi(createApi(cluster))
  const folder = await temporaryFolder()
  await writeFile(join(folder, 'big'), Buffer.alloc(20_000_000))
  cluster.statusOfPins = 'pinning'
  let polls = 0
  cluster.onStatus = () => {
    if (++polls > 1) cluster.statusOfPins = 'pinned'
  }
  return { cluster, host: host, file: join(folder, 'big') }
}

/** Runs a command on a terminal, and returns its exit code and what it shows. */
async function onTerminal (host: string, line: string): Promise<readonly [code: unknown, shown: string]> {
  const { code, shown } = await runOnTerminal(programPath('ipfs-cluster-ctl'), `--host ${host} ${line}`)
  return [code, shown.replaceAll('\r\u001b[K', '<clear>')]
}

test.skipIf(!isInstalled('script'))('progress bars are shown and cleared on a terminal', async () => {
  const { host } = await prepare()
  expect(await onTerminal(host, `pin add --wait ${cid}`)).toEqual([
    0,
    expect.stringMatching(/ 0 of 2 pinned, 2 pinning, \d s<clear>QmT78z/)
  ])
})

test.skipIf(!isInstalled('script'))('the bar of a failed upload is cleared before the error', async () => {
  const { cluster, host, file } = await prepare()
  const add = cluster.add.bind(cluster)
  vi.spyOn(cluster, 'add').mockImplementation(async function* (...args) {
    yield* add(...args)
    throw new Error('the disk has failed')
  })
  const [, shown] = await onTerminal(host, `add '${file}'`)
  expect(shown).toMatch(/B\/s<clear>[^<[]*the disk has failed/)
})

test.skipIf(!isInstalled('script'))('the bar of an upload is cleared before the result', async () => {
  const { host, file } = await prepare()
  expect((await onTerminal(host, `add '${file}'`))[1]).toMatch(/B\/s<clear>added /)
})

test('no progress bar is written to a pipe', async () => {
  const { host, file } = await prepare()
  const added = await run('ipfs-cluster-ctl', ['--host', host, 'add', '--wait', '-q', file])
  expect([added.code, added.stderr]).toEqual([0, ''])
  expect(added.stdout.toString()).toMatch(/^baf\w+\n$/)
})
