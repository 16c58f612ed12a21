/**
 * Tests every flag of the three programs. For an invalid value, the program must name the flag on stderr and exit with
 * code 1, without sending a request or changing anything.
 */
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Program } from '../../../node/commands/cli/command.ts'
import { allCommands, loaded } from '../../../node/commands/cli/command.ts'
import { dashed } from '../../../node/commands/cli/flags.ts'
import { ctlProgram } from '../../../node/commands/ctl/commands.ts'
import { runCtl } from '../../../node/commands/ctl/program.ts'
import { followProgram } from '../../../node/commands/follow/commands.ts'
import { runFollow } from '../../../node/commands/follow/program.ts'
import { serviceProgram } from '../../../node/commands/service/commands.ts'
import { runService } from '../../../node/commands/service/program.ts'
import { runInProcess } from './run-in-process.ts'

const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'
let folder = ''
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-flags-'))
})
afterAll(async () => {
  await rm(folder, { recursive: true, force: true })
})

async function refused (
  program: Parameters<typeof runInProcess>[0],
  args: readonly string[],
  text: string
): Promise<void> {
  const { code, stdout, stderr } = await runInProcess(program, args, {
    env: { IPFS_CLUSTER_PATH: join(folder, 'peer') }
  })
  expect([args.join(' '), code, stdout, stderr]).toEqual([args.join(' '), 1, '', expect.stringContaining(text)])
}

/** Defines one test per command of a program. Each test passes an invalid value to every flag of that command. */
function testFlags (program: Program, refuse: (args: readonly string[], text: string) => Promise<void>): void {
  test.each(allCommands(program).map(([words, command]) => [words.join(' '), words, command] as const))(
    'rejects invalid flags of "%s"',
    async (_, words, command) => {
      for (const [key, flag] of Object.entries((await loaded(command)).flags ?? {})) {
        const name = dashed(key)
        if (flag.value === undefined) {
          await refuse([...words, `--${name}=maybe`], `invalid boolean value "maybe" for -${name}`)
        } else await refuse([...words, `--${name}`], `flag needs an argument: -${name}`)
      }
      if (words.length > 0 && command.commands !== undefined && program.showsGroupHelpOnFlag === true) return
      await refuse([...words, '--nope'], 'flag provided but not defined: -nope')
    }
  )
}

describe('ipfs-cluster-ctl', () => {
  // Nothing listens on this port, so an unexpected request would print an error to stdout and fail the test.
  const ctl = async (args: readonly string[], text: string): Promise<void> => {
    await refused(runCtl, ['--host', '/ip4/127.0.0.1/tcp/1', ...args], text)
  }

  testFlags(ctlProgram, ctl)

  test.each([
    ['--timeout x id', '-timeout'],
    ['--timeout -1 id', '--timeout'],
    ['--secret ab id', '--secret'],
    ['--encoding yaml id', 'encoding'],
    ['--host x id', 'host'],
    ['--host= id', 'error parsing host multiaddress'],
    ...['add x', `pin add ${cid}`].flatMap((command) =>
      [
        ['replication-min x', 'replication-min'],
        ['replication-max 1.5', 'replication-max'],
        ['allocations x', 'allocations'],
        ['expire-in soon', 'expire-in'],
        ['metadata x', 'metadata'],
        ['wait-timeout soon', 'wait-timeout'],
        ['wait-timeout -5s', 'wait-timeout']
      ].map(([flag = '', text = '']) => [`${command} --${flag}`, text])
    ),
    [`pin add ${cid} --replication x`, 'replication'],
    [`pin add ${cid} --mode sideways`, '--mode'],
    [`pin rm ${cid} --wait-limit x`, 'wait-limit'],
    [`pin update ${cid} ${cid} --expire-in x`, 'expire-in'],
    ['add x --cid-version 7', 'CID Version'],
    ['status --filter nope', 'filter'],
    ['pin add x', 'invalid path "/ipfs/x"'],
    ['pin update x x', 'Cid'],
    ['peers rm x', 'peer ID'],
    ['status x', 'cid'],
    ['completion x', 'bash, zsh, fish'],
    ['add -rQ x', 'flag provided but not defined: -rQ']
  ])('rejects %s', async (line = '', text = '') => {
    await ctl(line.split(' '), text)
  })
})

describe('ipfs-cluster-service', () => {
  testFlags(serviceProgram, async (args, text) => await refused(runService, args, text))

  test.each([
    ['init --consensus paxos', 'consensus'],
    ['init --datastore mysql', 'datastore'],
    ['init --ipfs floppy', 'IPFS'],
    ['init --peers x', '--peers'],
    ['--loglevel loud state export', 'loglevel'],
    ['state import -f --rmin x', '--rmin'],
    ['state import -f --rmax 2147483648', '--rmax'],
    ['state import -f --allocs x', '--allocs'],
    ['config export --for rust', '--for'],
    ['state export -force', 'flag provided but not defined: -force'],
    ['init -fx', 'flag provided but not defined: -fx'],
    ['token create ana', 'Required flag "scope" not set'],
    ['token revoke', 'missing argument <id>']
  ])('rejects %s', async (line, text) => {
    await refused(runService, line.split(' '), text)
    expect(await readdir(folder)).toEqual([])
  })

  test('the last value of a repeated boolean flag wins, as in the Go implementation', async () => {
    const env = { IPFS_CLUSTER_PATH: join(folder, 'repeated') }
    const init = async (...flags: readonly string[]) => await runInProcess(runService, ['init', ...flags], { env })
    expect((await init()).code).toBe(0)
    expect((await init('-f', '-f=false')).stdout).toMatch(/^The configuration file will be overwritten/)
    expect((await init('--force', '--force=0')).stdout).toMatch(/^The configuration file will be overwritten/)
    expect(await init('-f=false', '-f')).toMatchObject({ code: 0, stdout: '' })
  })

  test('boolean flags accept a value, as in the Go implementation', async () => {
    const env = { IPFS_CLUSTER_PATH: join(folder, 'switches') }
    const init = async (...flags: readonly string[]) => await runInProcess(runService, ['init', ...flags], { env })
    expect((await init('--randomports=true')).code).toBe(0)
    expect((await init('-force=false')).stdout).toMatch(/^The configuration file will be overwritten/)
    expect(await init('-force=T')).toMatchObject({ code: 0, stdout: '' })
    expect(await init('-f=true')).toMatchObject({ code: 0, stdout: '' })
    const withCredentials = { ...env, CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:secret' }
    for (
      const [flags, text] of [
        [['--expires', 'soon'], '--expires'],
        [['--expires', '0s'], '--expires'],
        [['--max-pins', '-1'], '--max-pins'],
        [['--scope', 'all'], '--scope']
      ] as const
    ) {
      expect(
        await runInProcess(runService, ['token', 'create', '--scope', 'read', ...flags, 'ana'], {
          env: withCredentials
        })
      )
        .toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(text) as string })
    }
  })
})

test('short flags accept a value after =, as in the Go implementation', async () => {
  const [peer, file] = [join(folder, 'short'), join(folder, 'short.json')]
  expect(await runInProcess(runService, [`-c=${peer}`, '-d=false', 'init'])).toMatchObject({
    code: 0,
    stderr: expect.stringContaining(`configuration written to ${peer}/service.json`) as string
  })
  expect((await runInProcess(runService, [`-c=${peer}`, 'config', 'export', `-f=${file}`])).code).toBe(0)
  expect(await readFile(file, 'utf8')).toContain('"cluster"')
  expect((await runInProcess(runFollow, [`-c=${folder}`])).stdout).toContain('ipfs-cluster-follow "short"')
})

test('short flags can be combined, and take an attached value', async () => {
  const peer = join(folder, 'a=b')
  for (const args of [[`-c${peer}`, 'init'], ['-fc', peer, 'init', '-f'], [`-fc${peer}`, 'init', '-f']]) {
    expect((await runInProcess(runService, args)).stderr).toContain(`configuration written to ${peer}/service.json`)
  }
})

test('ipfs-cluster-service accepts --flag=false even if the flag belongs to another command', async () => {
  expect(await runInProcess(runService, ['version', '--debug=false'])).toEqual(
    await runInProcess(runService, ['version'])
  )
})

describe('ipfs-cluster-follow', () => {
  testFlags(followProgram, async (args, text) => await refused(runFollow, args, text))
})
