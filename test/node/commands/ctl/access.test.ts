/** Tests what commands say and do about revoked machines and managers, with in-memory peers. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect, it, onTestFinished } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { formatListed } from '../../../../node/commands/ctl/summary.ts'
import type { SignerOptions } from '../../../../node/features/access/open-signer.ts'
import { serverMembership } from '../../../../node/features/access/server-membership.ts'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { replicationRoutes } from '../../../../src/api/routes/replication.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { ListEnforcer } from '../../../../src/features/access/enforcer.ts'
import { ListSigner, publicKeyOf } from '../../../../src/features/access/list-signer.ts'
import { listsInStore, MemberList } from '../../../../src/features/access/member-list.ts'
import { modeId } from '../../../../src/features/access/records.ts'
import type { Replication } from '../../../../src/features/repair/replication.ts'
import type { Rewards } from '../../../../src/features/rewards/rewards.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import { type MemberOptions, runningCluster } from '../../../src/cluster/test-cluster.ts'
import { repairing } from '../../../src/features/repair/drains/drain-helpers.ts'
import { watched } from '../../../src/features/repair/watched.ts'
import { MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { serveApi } from '../../http/serve-api.ts'
import { runInProcess } from '../run-in-process.ts'

/** Serves the first peer of a cluster. It has the manager key, but has not looked for it yet. */
async function serve (size: number, rewards?: Rewards, options: MemberOptions = {}) {
  const [cluster, key, store] = [
    await runningCluster(size, options),
    await generateKeyPair('Ed25519'),
    new MemoryStore()
  ]
  const [peer, storage] = [cluster.at(0).peer as ClusterPeer<Replication>, listsInStore(store)]
  const list = await new MemberList(storage).load(publicKeyOf(key))
  const signer = new ListSigner({
    list,
    storage,
    clock: cluster.clock,
    readKey: async () => key,
    saveKey: async () => {}
  })
  const enforcer = new ListEnforcer(peer.context, list)
  const { routes } = serverMembership(
    { config: () => ({ rewards: rewards && { payer: rewards.context.self } }) } as SignerOptions,
    {
      peer,
      signer,
      enforcer,
      headsOf: async () => undefined,
      hasPublicInvitation: () => false,
      beforeRevoking: async () => {}
    },
    rewards
  )
  const { host } = await serveApi(
    createApi(peer, {
      login: loginWith({ root: 'password' }),
      routes: [...routes, ...replicationRoutes(await watched(cluster.at(0)))]
    })
  )
  const login = ['--host', host, '--basic-auth', 'root:password', '--force-http']
  const run = async (line: string, terminal: { readonly columns?: number } = {}) =>
    await runInProcess(runClient, [...login, ...line.split(' ')], terminal)
  return { cluster, signer, run }
}

it('counts the closed browsers instead of listing them, once there are many', () => {
  const listWith = (browsers: number): string => {
    const peers = Array.from({ length: browsers + 1 }, (_, number) => {
      const [id, kind] = [testPeer(number + 1).toString(), number === 0 ? 'server' : 'tab'] as const
      return {
        id,
        kind,
        name: `${kind}-${number}`,
        role: 'member',
        access: 'write',
        online: false,
        list: 'unknown'
      } as const
    })
    return formatListed([], { mode: 'open', isManager: true, peers }, { noun: 'file' })
  }
  expect(listWith(12).match(/\(browser\)/g)).toHaveLength(12)
  expect(listWith(13)).toMatch(/^MACHINE.*\nserver-0 .*\nand 13 closed browsers/)
})

it('tells machines with the same name apart', async () => {
  const { cluster, signer, run } = await serve(1)
  const ids = [testPeer(71), testPeer(72)].map(String)
  const [old, other] = ids.map((id) => `attic@${id.slice(-6)}`)
  await signer.set([
    { id: cluster.at(0).id.toString(), name: '', value: 'manager' },
    ...ids.map((id) => ({ id, name: 'attic', value: 'member' as const }))
  ])
  expect((await run('peers mode')).stdout).toContain(old)
  const { stdout } = await run(`peers rm --revoke ${old}`)
  expect(stdout).toContain(`Revoked ${old}.`)
  expect(stdout).toContain(`Not confirmed yet by: ${other}.`)
})

it('tells a revoked machine that it has lost its access, and to become a reader first', async () => {
  const { cluster, signer, run } = await serve(1)
  const id = cluster.at(0).id.toString()
  expect((await run('status --summary')).stdout).toContain('MACHINE')
  await signer.set([{ id, name: '', value: 'revoked' }, { id: modeId, name: '', value: 'closed' }])
  const { stdout } = await run('status --summary')
  expect(stdout).toMatch(/^This machine has lost its access.*--role reader/s)
  expect(stdout).not.toContain('MACHINE')
  expect((await run(`pin add ${testCid(1).toString()}`)).stderr).toContain(`peers set ${id} --role reader`)
})

it('shows a new manager at once, and advises a new key after the removal of a lost one', async () => {
  const { cluster, signer, run } = await serve(2)
  const id = cluster.at(1).id.toString()
  await signer.set([{ id, name: '', value: 'manager' }])
  expect((await run('peers mode')).stdout).toMatch(new RegExp(`manager\\s+${cluster.at(0).id.toString()}`))
  await cluster.clock.advance(5000)
  await cluster.at(1).peer.stop()
  await cluster.clock.advance(60_000)
  expect((await run(`peers rm ${id}`)).stderr).toMatch(/^Removed .*peers manage/s)
})

const everywhere = { replicationFactorMin: -1, replicationFactorMax: -1 }

/** Serves two peers, of which the second has just stopped. Its last ping is still valid. */
async function serveWithStopped () {
  const served = await serve(2, undefined, repairing)
  const { cluster } = served
  await cluster.clock.advance(5000)
  await cluster.at(0).peer.pin(testCid(1), everywhere)
  const { name } = cluster.at(0).peer.members?.().find(({ id }) => id.equals(cluster.at(1).id)) ?? expect.unreachable()
  await cluster.at(1).peer.stop()
  await cluster.clock.advance(5000)
  return { ...served, name, id: cluster.at(1).id.toString() }
}

it('neither lists nor waits for a removed machine that has just stopped, but revokes it by name', async () => {
  const { run, name, id } = await serveWithStopped()
  const status = async () => (await run(`status ${testCid(1).toString()}`)).stdout
  expect(await status()).toContain('CLUSTER_ERROR')
  expect(await run(`peers rm ${name}`)).toMatchObject({ code: 0 })
  expect(await status()).not.toContain('CLUSTER_ERROR')
  expect((await run('peers mode')).stdout).not.toContain(id)
  expect((await run(`peers rm --revoke ${name}`)).stdout).toContain(`Revoked ${name}.`)
  expect((await run('peers mode')).stdout).toMatch(new RegExp(`${name}\\s+revoked\\s+${id}`))
})

it('does not tell a person that an offline machine has unpinned a file', async () => {
  const { run, name, cluster } = await serveWithStopped()
  const remove = `rm ${testCid(1).toString()}`
  expect((await run(remove, { columns: 80 })).stdout).toMatch(new RegExp(`${name} +OFFLINE: unpins it when it is back`))
  await cluster.at(0).peer.pin(testCid(1), everywhere)
  expect((await run(remove)).stdout).toMatch(new RegExp(`> ${name} +: UNPINNED`))
})

it("ends the pay of an owner's machine that the payer revokes", async () => {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  await community.found({ slots: 4, rules: 2 })
  const { id } = await community.admit('owner')
  const { run } = await serve(1, community.payer)
  expect(await run(`peers rm --revoke ${id}`)).toMatchObject({ code: 0, stderr: '' })
  const { owners } = await community.payer.overview(new Map(), {})
  expect(owners.find(({ peer }) => peer === id)).toMatchObject({ standing: 'removed by the payer (revoked)' })
})
