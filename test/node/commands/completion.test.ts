/** Tests the completion scripts in real shells. Tests for shells that are not installed are skipped. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../../processes.ts'

const programs = ['ipfs-cluster-ctl', 'ipfs-cluster-service'] as const
const shells = ['bash', 'zsh', 'fish'] as const
const isInstalled = (name: string): boolean =>
  (process.env['PATH'] ?? '').split(delimiter).some((path) => existsSync(join(path, name)))
let folder = ''

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-completion-'))
  for (const program of programs) {
    for (const shell of shells) {
      const { code, stdout, stderr } = await run(program, ['completion', shell])
      expect([code, stderr], `${program} ${shell}`).toEqual([0, ''])
      await writeFile(join(folder, `${program}.${shell}`), stdout)
    }
  }
})
afterAll(async () => {
  await rm(folder, { recursive: true, force: true })
})

/** Command lines and the expected completions of their last word. */
const cases: ReadonlyArray<readonly [words: readonly string[], offered: readonly string[]]> = [
  [['ipfs-cluster-ctl', 'pi'], ['pin']],
  [['ipfs-cluster-ctl', 'pin', ''], ['accept-loss', 'add', 'erase', 'import', 'ls', 'restore', 'rm', 'set', 'update']],
  [['ipfs-cluster-ctl', '--enc', ''], ['json', 'text']],
  [['ipfs-cluster-ctl', '--host', '/ip4/127.0.0.1/tcp/9094', '--enc', 'json', 'health', 'm'], ['metrics']],
  // Here `status` is the value of `--name`, so it must not be taken for the `status` command.
  [['ipfs-cluster-ctl', 'pin', 'add', '--name', 'status', '--wait-'], ['--wait-limit', '--wait-timeout']],
  [['ipfs-cluster-ctl', 'pin', 'ls', '--fil'], ['--filter']],
  [['ipfs-cluster-service', 'state', 'crdt', 'm'], ['mark-clean', 'mark-dirty']],
  [['ipfs-cluster-service', 'init', '--ipfs', ''], ['helia', 'kubo']],
  [['ipfs-cluster-service', 'daemon', '--bo'], ['--bootstrap']]
]

const output = (shell: string, args: readonly string[]): readonly string[] => {
  const { stdout, stderr } = spawnSync(shell, args, { encoding: 'utf8', cwd: folder })
  expect(stderr).toBe('')
  return stdout.split('\n').map((line) => line.split('\t')[0] ?? '').filter((line) => line !== '').toSorted()
}

test.skipIf(!isInstalled('bash'))('bash completes commands, options and values', () => {
  const script =
    'source "$1.bash"; f=_${1//-/_}; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); $f; printf "%s\\n" "${COMPREPLY[@]}"'
  for (const [words, completions] of cases) {
    expect(output('bash', ['--norc', '-c', script, 'bash', ...words]), words.join(' ')).toEqual(completions)
  }
  expect(output('bash', ['--norc', '-c', script, 'bash', 'ipfs-cluster-ctl', '--enc', '=', 'j'])).toEqual(['json'])
})

test.skipIf(!isInstalled('fish'))('fish completes commands, options and values', () => {
  for (const [words, completions] of cases) {
    expect(
      output('fish', ['--no-config', '-c', `source ${words[0] ?? ''}.fish; complete -C '${words.join(' ')}'`]),
      words.join(' ')
    ).toEqual(completions)
  }
})

test.skipIf(!isInstalled('zsh'))('zsh accepts the syntax of the scripts', () => {
  for (const program of programs) expect(output('zsh', ['-f', '-n', `${program}.zsh`])).toEqual([])
})

test('completion covers every command and rejects an unknown shell', async () => {
  const listed = (await run('ipfs-cluster-ctl', ['commands'])).stdout.toString().trim().split('\n').map((line) =>
    line.slice('ipfs-cluster-ctl '.length)
  ).filter((name) => name !== 'commands' && name !== 'help')
  const { stdout } = await run('ipfs-cluster-ctl', ['completion', 'bash'])
  for (const name of listed) expect(stdout.toString()).toContain(`'${name}')`)
  for (const program of programs) {
    const refused = await run(program, ['completion', 'nu'])
    expect([refused.code, refused.stdout.toString(), refused.stderr]).toEqual([
      1,
      '',
      expect.stringContaining('unsupported shell. Supported shells: bash, zsh, fish') as string
    ])
  }
})
