/** Migrates configuration folders between the Go and pinswarm service programs, in both directions. */
import { spawnSync } from 'node:child_process'
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { goProgram, needs } from '../../prerequisites.ts'
import type { Output } from '../../processes.ts'
import { run } from '../../processes.ts'

const program = goProgram('ipfs-cluster-service')
let home = ''
beforeEach(async () => {
  home = await temporaryFolder()
})

const go = (folder: string, ...args: string[]): string => {
  const { status, stdout, stderr } = spawnSync(program ?? '', ['-c', join(home, folder), ...args], { encoding: 'utf8' })
  expect(status, `${args.join(' ')}: ${stderr}`).toBe(0)
  return stdout
}
const runService = async (folder: string, ...args: string[]): Promise<Output> =>
  await run('ipfs-cluster-service', ['-c', join(home, folder), ...args])
const done = async (folder: string, ...args: string[]): Promise<string> => {
  const { code, stdout, stderr } = await runService(folder, ...args)
  expect(code, `${args.join(' ')}: ${stderr}`).toBe(0)
  return stdout.toString()
}

const pins = [
  'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o',
  'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'
]
  .map((cid, index) =>
    `${
      JSON.stringify({
        cid,
        name: `pin ${index}`,
        mode: 'recursive',
        type: 'pin',
        allocations: [],
        max_depth: -1,
        replication_factor_min: -1,
        replication_factor_max: -1,
        metadata: { index: String(index) },
        timestamp: '2026-01-02T03:04:05Z'
      })
    }\n`
  ).join('')
const namesIn = (text: string): readonly string[] =>
  text.trim().split('\n').map((line) => (JSON.parse(line) as { name: string }).name).toSorted()

describe.skipIf(program === undefined)(
  `Go and pinswarm configuration folders${needs('go')}`,
  () => {
    test.each(['pebble', 'badger3', 'badger', 'leveldb'])(
      'refuses to use a Go folder with a %s datastore until its state is exported and imported',
      async (engine) => {
        go('a', 'init', '--datastore', engine)
        await writeFile(join(home, 'in.json'), pins)
        go('a', 'state', 'import', '-f', join(home, 'in.json'))
        const refused = await runService('a', 'state', 'export')
        expect([refused.code, refused.stdout.toString(), refused.stderr]).toEqual([
          1,
          '',
          expect.stringContaining('daemon --resync') as string
        ])
        go('a', 'state', 'export', '-f', join(home, 'out.json'))
        await done('a', 'state', 'import', '-f', join(home, 'out.json'))
        expect(await done('a', 'state', 'export')).toBe(await readFile(join(home, 'out.json'), 'utf8'))
      }
    )

    test('migrates a pinswarm peer to Go with config export, state export and state import', async () => {
      await done('a', 'init')
      await writeFile(join(home, 'in.json'), pins)
      await done('a', 'state', 'import', '-f', join(home, 'in.json'))
      await done('a', 'state', 'export', '-f', join(home, 'out.json'))
      await mkdir(join(home, 'b'))
      await done('a', 'config', 'export', '--for', 'go', '-f', join(home, 'b/service.json'))
      await copyFile(join(home, 'a/identity.json'), join(home, 'b/identity.json'))
      go('b', 'state', 'import', '-f', join(home, 'out.json'))
      expect(namesIn(go('b', 'state', 'export'))).toEqual(['pin 0', 'pin 1'])
    })
  }
)

test('refuses to export a configuration for Go if it uses the embedded IPFS store', async () => {
  await done('a', 'init', '--ipfs', 'helia')
  const refused = await runService('a', 'config', 'export')
  expect([refused.code, refused.stdout.toString(), refused.stderr]).toEqual([
    1,
    '',
    expect.stringContaining('ipfs_connector.helia') as string
  ])
})
