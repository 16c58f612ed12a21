/** Tests what all commands of `pinswarm` share: errors, suggestions, common options and the layout on a terminal. */
import { exec } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { beforeEach, describe, expect, test } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { createApi } from '../../../src/api/api.ts'
import { freePort } from '../../ports.ts'
import { programPath } from '../../processes.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { serveApi } from '../http/serve-api.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { runCtlAt } from './ctl/peer.ts'
import type { RunResult } from './run-in-process.ts'
import { runInProcess } from './run-in-process.ts'
import { runPinswarm } from './run-pinswarm.ts'

const cid = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'
let cluster: MemoryCluster
let [host, folder] = ['', '']
beforeEach(async () => {
  cluster = new MemoryCluster()
  host = (await serveApi(createApi(cluster))).host
  folder = await temporaryFolder()
})

const pinswarm = async (line: string, columns?: number): Promise<RunResult> =>
  await runInProcess(async (args, streams) => await runPinswarm(args, { ...streams, columns }), line.split(' '), {
    env: { IPFS_CLUSTER_PATH: folder }
  })
const client = async (line: string, columns?: number): Promise<RunResult> =>
  await pinswarm(`${line} --host ${host}`, columns)

describe('errors', () => {
  test.each([
    ['stauts', 1, "unknown command 'stauts'. Did you mean 'status'?"],
    ['--enc json upload', 1, "unknown command 'upload'. Did you mean 'add'?"],
    ['delete', 1, "unknown command 'delete'. Did you mean 'rm'?"],
    ['daemon', 1, "unknown command 'daemon'. Did you mean 'service daemon'?"],
    [
      '--debug service join -',
      1,
      "'service' must come before all options other than --config, as in: pinswarm service [options] COMMAND"
    ],
    [
      'start',
      1,
      "unknown command 'start'. To start the server, run pinswarm without a command. To start it in the background, use 'autostart on'"
    ],
    ['autostart stop', 1, "unknown command 'autostart stop'. Did you mean 'autostart off'?"],
    ['name share', 3, "unknown command 'name share'. Did you mean 'share'?"],
    ['xyzzy', 1, "unknown command 'xyzzy'"],
    ['rotate', 1, "unknown command 'rotate'"],
    ['login', 1, "unknown command 'login'"],
    ['pause', 1, "unknown command 'pause'"],
    ['delete', 1, "unknown command 'delete'. Did you mean 'rm'?"],
    ['alert', 1, "unknown command 'alert'. Did you mean 'health alerts'?"],
    ['pin list', 3, "unknown command 'pin list'. Did you mean 'pin ls'?"],
    ['token craete', 1, "unknown command 'token craete'. Did you mean 'token create'?"],
    ['pin add --copys 2', 1, 'unknown option --copys. Did you mean --copies?'],
    ['--hots x id', 1, 'unknown option --hots. Did you mean --host?'],
    ['token ls --host x', 1, "--host cannot be used with 'token ls'"],
    ['invite --role x', 1, 'creating the invitation: invalid --role "x": expected member or reader'],
    ['pin add --copies 0', 1, '--copies must be at least 1'],
    ['pin add --copies 3-2', 1, 'a range of --copies must start with the smaller number, as in 2-3'],
    ['pin set --copies 2 --rmax 3', 1, '--copies cannot be used with --replication-max'],
    ['pin import -r 1 --copies 2', 1, '--copies cannot be used with --replication']
  ])('pinswarm %s', async (line, code, message) => {
    const result = await pinswarm(line)
    expect([result.code, result.stdout, result.stderr.split('\n')[0]]).toEqual([code, '', `error: ${message}`])
  })

  test('name -r if a folder is added without it', async () => {
    expect((await client(`add ${folder}`)).stderr).toBe(
      `error: ${folder} is a folder. To add it with its files, use -r\n`
    )
  })

  test('of the API reach stdout only as JSON', async () => {
    const message = 'pin is not part of the pinset'
    expect(await client(`pin rm ${cid}`)).toEqual({ code: 2, stdout: '', stderr: `error: ${message}\n` })
    const { stdout, stderr } = await client(`pin --enc json rm ${cid}`)
    expect([JSON.parse(stdout), stderr]).toEqual([{ code: 404, message }, `error: ${message}\n`])
  })

  test('reach stderr if the peer is down, and stdout only from the ctl commands that Go has', async () => {
    host = `/ip4/127.0.0.1/tcp/${await freePort()}`
    const refused = expect.stringContaining('ECONNREFUSED') as string
    for (const [line, isGo] of [['health replication', false], [`cat ${cid}`, false], ['peers ls', true]] as const) {
      expect(await client(line)).toEqual({ code: 1, stdout: '', stderr: refused })
      expect(await runCtlAt(host, line.split(' '))).toEqual({ code: 1, out: isGo ? refused : '', error: refused })
    }
  })

  test('appear once if stderr is redirected to stdout', async () => {
    const line = `"${process.execPath}" "${programPath('pinswarm')}" pin rm ${cid} --host ${host} --enc json 2>&1 | cat`
    expect(JSON.parse((await promisify(exec)(line)).stdout)).toMatchObject({ code: 404 })
  })
})

test.each([['1', 1, 1], ['1-2', 1, 2], ['all', -1, -1]])('--copies %s sets both factors', async (copies, min, max) => {
  const factors = { replication_factor_min: min, replication_factor_max: max }
  expect(JSON.parse((await client(`pin add --ns --copies ${copies} ${cid} --enc json`)).stdout)).toMatchObject(factors)
  const file = join(folder, 'pins.json')
  await writeFile(file, JSON.stringify({ cid, replication_factor_min: 4, replication_factor_max: 5 }))
  await runInProcess(runService, ['-c', folder, 'init'])
  await pinswarm(`state import -f --copies ${copies} ${file}`)
  expect(JSON.parse((await pinswarm('state export')).stdout)).toMatchObject(factors)
})

test.each(['backup --verify', 'restore --list', 'restore --snapshots'])('%s needs no running peer', async (line) => {
  const missing = join(folder, 'missing')
  expect((await pinswarm(`${line} ${missing}`)).stderr).toContain(missing)
})

test('token and secret need no prefix, and suggest commands without one', async () => {
  await runInProcess(runService, ['-c', folder, 'init'], {
    env: { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:password' }
  })
  expect((await pinswarm('token create ana --scope read')).stderr).toContain('pinswarm token revoke')
  expect((await pinswarm('secret rotate')).stderr).toContain('pinswarm secret finish')
})

test('reports fit a terminal and use plain words there, but not in a pipe', async () => {
  cluster.raised = [cluster.alert()]
  await client(`pin add --ns --copies 1-2 --name replicas ${cid}`)
  const health = ['alerts', 'bandwidth', 'sync', 'metrics freespace'].map((name) => `health ${name}`)
  for (const line of ['id', 'pin ls', `status ${cid}`, `recover ${cid}`, ...health]) {
    const { code, stdout } = await client(line, 80)
    // Addresses are not split.
    expect([code, stdout.split('\n').filter((row) => row.length > 80 && !/^ +- \/\S+$/.test(row))], line).toEqual([
      0,
      []
    ])
    expect(stdout).not.toMatch(/\bp(?:eer|in)s\b/)
    expect((await client(line)).stdout.split('\n').length).toBe(
      (await runCtlAt(host, line.split(' '))).out.split('\n').length
    )
  }
  expect((await client('pin ls', 80)).stdout).toContain(`${cid} | replicas | copies: 1-2`)
  expect((await client('pin ls')).stdout).toContain(`${cid} | replicas | PIN | Repl. Factor: 1--2`)
})
