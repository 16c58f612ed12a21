/** Runs the programs and the npm scripts on real versions of Node.js that are too old. */
import { spawnSync } from 'node:child_process'
import { mkdtempDisposable, readdir, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { supervisedVariable } from '../../../node/autostart/supervised.ts'
import { isSupportedNode, requiredNode } from '../../../node/system/node-version.mjs'
import manifest from '../../../package.json' with { type: 'json' }
import { nodeProgram } from '../../node-builds.ts'
import { programPath } from '../../processes.ts'

const root = join(import.meta.dirname, '../../..')
const programs = [...Object.keys(manifest.bin), 'supervisor']

it('supports the versions that package.json states', () => {
  expect(manifest.engines.node).toBe(`>=${requiredNode}`)
  const versions = ['9.11.2', '24.21.0', '26.0.0', '26.1.0', '26.15.1', '27.0.0', '100.0.0', '']
  expect(versions.filter((version) => isSupportedNode(version))).toEqual(['26.1.0', '26.15.1', '27.0.0', '100.0.0'])
})

describe.each(['20.20.2', '22.19.0', '24.21.0'])('on Node.js %s', (version) => {
  let node = ''
  beforeAll(async () => void (node = await nodeProgram(version)), 300_000)
  const message = (): string =>
    `pinswarm needs Node.js 26.1 or later, but ${node} is version ${version}. Install the latest Node.js 26`

  /** Runs a command with an empty home folder, checks that it fails without writing there, and returns its stderr. */
  async function failureOf (command: string, ...args: readonly string[]): Promise<string> {
    await using home = await mkdtempDisposable(join(tmpdir(), 'pinswarm-old-node-'))
    const env = { PATH: `${dirname(node)}${delimiter}${process.env['PATH']}`, HOME: home.path }
    const { status, stdout, stderr } = spawnSync(command, args, { cwd: root, env, encoding: 'utf8', timeout: 60_000 })
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' })
    expect((await readdir(home.path)).filter((name) => name !== '.npm')).toEqual([])
    return stderr
  }

  it.each(programs)('%s prints only the cause and the remedy', async (program) => {
    expect((await failureOf(node, programPath(program))).split('\n')).toEqual([
      expect.stringContaining(`error: ${message()}`),
      ''
    ])
  })

  it('the log of a service, and its server or job, also say to register the service again', async () => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'pinswarm-old-node-'))
    await failureOf(node, programPath('supervisor'), directory.path)
    const expected = new RegExp(`${RegExp.escape(message())}.* pinswarm autostart on\n$`)
    expect(await readFile(join(directory.path, 'server.log'), 'utf8')).toMatch(expected)
    expect(await failureOf('env', `${supervisedVariable}=1`, node, programPath('pinswarm'))).toMatch(expected)
  })

  // `npm ci` and `npm pack` run `prepare`.
  it.each(['prepare', 'start', 'service', 'ctl'])('npm run %s prints the cause and the remedy', async (script) => {
    expect(await failureOf('npm', 'run', '--silent', '--no-update-notifier', script)).toContain(message())
  })

  it('importing pinswarm/node fails', async () => {
    const script = "await import('pinswarm/node')"
    // Older versions can already fail on an import from Node.js that they lack.
    expect(await failureOf(node, '--input-type=module', '--eval', script))
      .toContain(version.startsWith('24.') ? message() : 'Error')
  })
})
