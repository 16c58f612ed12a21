/** Tests `replication enable`, and the replication settings of new folders and of peers that join. */
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { peerOptions } from '../../../../node/component-options.ts'
import { folderAt, inspectFolder } from '../../../../node/folder/folder.ts'
import { resolveOptions } from '../../../../src/cluster/components.ts'
import { editConfig } from '../../../processes.ts'
import { runInProcess } from '../run-in-process.ts'

type Variables = Readonly<Record<string, string>>
const local = { CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/19096' }

/** Creates a folder by running a command in it. */
async function peerFrom (command: string, variables: Variables = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-replication-'))
  onTestFinished(async () => await rm(folder, { recursive: true, force: true }))
  const run = async (line: string, env: Variables = {}) =>
    await runInProcess(runService, line.split(' '), { env: { IPFS_CLUSTER_PATH: folder, ...env } })
  expect(await run(command, { ...local, ...variables })).toMatchObject({ code: 0 })
  const path = join(folder, 'service.json')
  return {
    folder,
    path,
    run,
    text: async () => await readFile(path, 'utf8'),
    invitation: async () => /join (\S+)/.exec((await run('invite')).stdout)?.[1] ?? '',
    warnings: async () => (await inspectFolder(folderAt(folder), {})).findings.all.map(({ key, text }) => key + text),
    /** Returns the settings that the peer would run with: repair, rebalance, and the scrub interval in hours. */
    settings: async () => {
      const options = resolveOptions(peerOptions((await inspectFolder(folderAt(folder), {})).config))
      return [options.replicationRepair, options.replicationRebalance, options.scrubInterval / 3_600_000]
    }
  }
}

test('enable changes only the replication settings, reports them, and can be repeated', async () => {
  const peer = await peerFrom('init')
  expect(await peer.settings()).toEqual([false, false, 720])
  // Earlier releases wrote no scrub interval.
  await editConfig(peer, 'cluster', { disable_repinning: false, mine: 1, replication: undefined })
  const before = await peer.text()
  const { code, stderr } = await peer.run('replication enable')
  expect(code).toBe(0)
  expect(stderr).toContain(`:
  cluster.replication.repair: (none) -> true
  cluster.replication.scrub_interval: (none) -> "720h0m0s"
  cluster.disable_repinning: false -> true\n`)
  expect(stderr).toMatch(/every server stores every file[^]*A running server applies the changes/)
  expect((await peer.text()).replace(/,\s*"replication": \{[^}]*\}/, '').trimEnd())
    .toBe(before.replace('"disable_repinning": false', '"disable_repinning": true'))
  expect((await stat(peer.path)).mode & 0o777).toBe(0o600)
  expect(await peer.settings()).toEqual([true, false, 720])
  expect((await peer.run('replication enable --rebalance')).stderr).toContain('rebalance: (none) -> true')
  expect((await peer.run('replication enable')).stderr).toContain('Nothing was changed')
  expect(await peer.settings()).toEqual([true, true, 720])
})

test("enable keeps the operator's intervals, and explains its effect on a follower", async () => {
  const peer = await peerFrom('init', { CLUSTER_REPLICATION_SCRUBINTERVAL: '48h', CLUSTER_FOLLOWERMODE: 'true' })
  expect((await peer.run('replication enable')).stderr).toMatch(/every 48h[^]*is a follower/)
  expect(await peer.settings()).toEqual([true, false, 48])
})

test('enable writes nothing if the environment, a remote source or an invalid file would defeat it', async () => {
  const peer = await peerFrom('init')
  const refused = async (message: string, env?: Variables): Promise<void> => {
    const before = await peer.text()
    const { code, stderr } = await peer.run('replication enable --rebalance', env)
    expect([code, stderr, await peer.text()]).toEqual([1, expect.stringContaining(message), before])
  }
  for (const name of ['CLUSTER_REPLICATION_REPAIR', 'CLUSTER_REPLICATION_REBALANCE']) {
    await refused(`${name} is false`, { [name]: 'false' })
  }
  await editConfig(peer, 'cluster', { replication: 'yes' })
  await refused('cluster.replication: expected an object')
  await writeFile(peer.path, '{"source":"http://127.0.0.1:1/service.json"}')
  await refused('"replication":{"repair":true,"rebalance":true')
})

test.each<[string, Variables, unknown[], RegExp]>([
  ['init --ipfs helia', {}, [true, false, 720], /^$/],
  ['init --ipfs helia', { CLUSTER_REPLICATION_REPAIR: 'false' }, [false, false, 720], /^$/],
  ['init --ipfs helia', { CLUSTER_DISABLEREPINNING: 'true' }, [false, false, 720], /^$/],
  ['init', { CLUSTER_DISABLEREPINNING: 'false' }, [true, false, 720], /enables repair.*1h0m0s.*replication enable/],
  ['init', { CLUSTER_DISABLEREPINNING: 'false', CLUSTER_FOLLOWERMODE: 'true' }, [true, false, 720], /^$/],
  [
    'init',
    { CLUSTER_DISABLEREPINNING: 'false', CLUSTER_REPLICATION_REPAIR: 'false' },
    [false, false, 720],
    /no effect/
  ],
  ['init', { CLUSTER_REPLICATION_REBALANCE: 'true' }, [false, true, 720], /rebalance has no effect/]
])('%s with %j', async (command, variables, settings, warning) => {
  const peer = await peerFrom(command, variables)
  expect(await peer.settings()).toEqual(settings)
  expect((await peer.warnings()).join()).toMatch(warning)
})

test.each([
  [
    {},
    {},
    [2, 3],
    /were -1 \(all machines\), and are now 2 to 3[^]*pin set --all --replication-min 2 --replication-max 3/
  ],
  [{ CLUSTER_REPLICATIONFACTORMIN: '1', CLUSTER_REPLICATIONFACTORMAX: '4' }, {}, [1, 4], /remain 1 to 4/],
  [{}, { CLUSTER_REPLICATIONFACTORMIN: '-1', CLUSTER_REPLICATIONFACTORMAX: '-1' }, [2, 3], /The environment sets/]
])('rewards init sets real replication factors in a file from %j, with %j', async (initial, env, factors, message) => {
  const peer = await peerFrom('init', initial)
  const { stderr } = await peer.run('rewards init --rate 1 --pool 1 --unit EUR --only-this-peer-pins', env)
  const { cluster } = (await inspectFolder(folderAt(peer.folder), {})).config
  expect([cluster.replicationFactorMin, cluster.replicationFactorMax]).toEqual(factors)
  expect(stderr).toMatch(message)
})

test('a peer that joins repairs and rebalances only if its cluster does', async () => {
  const [plain, repairing, paying] = [
    await peerFrom('init'),
    await peerFrom('init --ipfs helia'),
    await peerFrom('init')
  ]
  await paying.run('rewards init --rate 1 --pool 1 --unit EUR --only-this-peer-pins')
  expect(await paying.settings()).toEqual([true, true, 720])
  expect(await (await peerFrom(`join ${await plain.invitation()}`)).settings()).toEqual([false, false, 720])
  expect((await plain.run('invite')).stdout).toContain('CLUSTER_REPLICATION_REPAIR=false npm start')

  const peer = await peerFrom(`join ${await paying.invitation()}`)
  expect(await peer.settings()).toEqual([true, true, 720])
  await peer.run(`join -y ${await repairing.invitation()}`)
  expect(await peer.settings()).toEqual([true, false, 720])
  expect((await peer.run(`join -y ${await plain.invitation()}`)).stderr).toContain('repair: true -> (none)')
  expect(await peer.settings()).toEqual([false, false, 720])

  // A member keeps its own choice, because the invitation may come from a release without repair.
  await peer.run('replication enable')
  await peer.run(`join -y ${await plain.invitation()}`)
  expect(await peer.settings()).toEqual([true, false, 720])
})
