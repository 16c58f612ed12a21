/** Tests the sharing of a tab, through its REST client, in a simulated cluster with two servers. */
import { expect, it, vi } from 'vitest'
import { createLocalApi } from '../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../src/api/client.ts'
import { nameRoutesFor } from '../../../src/api/routes/names.ts'
import { tokenIn } from '../../../src/features/sharing/private-links/token.ts'
import { isShared, shareKey } from '../../../src/model/pin/sharing.ts'
import type { TrustPolicy } from '../../../src/pinset/consensus/consensus.ts'
import { tabNames } from '../../../web/features/publishing/tab-names.ts'
import { tabSharingRoutes } from '../../../web/features/sharing/tab-sharing.ts'
import { collect } from '../../contract/values.ts'
import { minute, type Script, scripted, type ScriptOptions } from './scripted.ts'
import type { Member } from './workloads/actions.ts'
import { createFile } from './workloads/files.ts'
import { serves } from './workloads/links.ts'

const file = await createFile(1, 'recursive')
const cid = file.root.toString()
const gateway = 'https://files.example.com'

interface Scene {
  readonly script: Script
  readonly run: Script['run']
  /** The server with the member list's key. */
  readonly manager: Member
  /** The servers, in the order in which the tab tries them. Only the second has a gateway. */
  readonly servers: readonly [Member, Member]
  readonly tab: Member
  readonly client: ClusterClient
  readonly servedBy: (url?: string) => Promise<readonly boolean[]>
}

async function withTab (options: ScriptOptions, steps: (scene: Scene) => Promise<void>): Promise<void> {
  await scripted(options, async (script, manager, other, tab) => {
    await script.restart(tab, () => tab.ipfs.isTab = tab.ipfs.unpinsLikeTab = true)
    await script.add(manager, file)
    await script.wait(minute)
    const servers = String(manager.id) < String(other.id) ? [manager, other] as const : [other, manager] as const
    servers[1].ipfs.gatewayUrl = gateway
    const { peer } = tab.ipfs
    const names = tabNames(peer)
    const api = createLocalApi(peer, { routes: [...tabSharingRoutes(peer, () => ''), ...nameRoutesFor(() => names)] })
    const client = new ClusterClient({ transport: localTransport(api) })
    const run = script.run.bind(script)
    const servedBy = async (url = ''): Promise<readonly boolean[]> =>
      await run(Promise.all(servers.map(async (server) => await serves(server, tokenIn(url) ?? ''))))
    await steps({ script, run, manager, servers, tab, client, servedBy })
  })
}

/** Expects that every way of sharing and unsharing fails with this error. */
async function expectRefusal ({ run, client }: Scene, errorCode: string, text: string): Promise<void> {
  const calls = [
    async () => await client.links.create({ cid }),
    async () => await collect(client.links.list()),
    async () => await client.links.revoke('0123456789ab'),
    async () => await client.share(cid),
    async () => await client.unshare(cid)
  ]
  for (const call of calls) {
    await expect(run<unknown>(call())).rejects.toMatchObject({ errorCode, message: expect.stringContaining(text) })
  }
}

it('creates, lists and revokes links, which outlive the revocation of the tab', async () => {
  await withTab({ memberList: true }, async (scene) => {
    const { script, run, manager, tab, client: { links }, servedBy } = scene
    const [kept, revoked] = [await run(links.create({ cid, label: 'Ana' })), await run(links.create({ cid }))]
    expect(kept).toMatchObject({ url: gateway + kept.urlPath, creator: { id: tab.id.toString(), name: tab.name } })
    expect(await servedBy(revoked.url)).toEqual([true, true])
    expect(await run(links.revoke(revoked.id))).toEqual({ unconfirmed: [] })
    expect(await servedBy(revoked.url)).toEqual([false, false])
    expect(await run(collect(links.list()))).toMatchObject([{ id: kept.id, label: 'Ana', creator: kept.creator }])
    for (const id of ['0123456789ab', 'a'.repeat(5000)]) {
      await expect(run(links.revoke(id))).rejects.toMatchObject({ code: 404 })
    }
    for (
      const bad of [{ cid: 'none' }, { cid, expiresIn: 0 }, { cid, label: 'a'.repeat(201) }, { cid, path: 'none' }]
    ) {
      await expect(run(links.create(bad))).rejects.toMatchObject({ code: 400 })
    }
    await expect(run(links.create({ cid: 'bafkqaaa' }))).rejects.toMatchObject({ code: 404 })

    await run(manager.ipfs.membership.manager.revoke(tab.id, { force: true }))
    await script.wait(minute)
    // The simulated network disconnects the tab before it can learn of its revocation.
    await expectRefusal(scene, 'peer_unreachable', 'has not been revoked')
    expect(await servedBy(kept.url)).toEqual([true, true])
  })
})

it('takes a CID object, and a lifetime as text or in seconds', async () => {
  await withTab({}, async ({ run, client: { links } }) => {
    for (const expiresIn of ['1h', 3600]) {
      const { createdAt, expiresAt = 0 } = await run(links.create({ cid: file.root, expiresIn }))
      expect(Math.round((expiresAt - createdAt) / minute)).toBe(60)
    }
    await expect(links.create({ cid, expiresIn: 'soon' })).rejects.toThrow('invalid duration')
  })
})

it('shares and unshares files and names, and reads its own changes at once', async () => {
  await withTab({}, async ({ run, servers, client }) => {
    expect(await run(client.share(cid))).toEqual({ url: `${gateway}/ipfs/${cid}` })
    expect(isShared(await client.pinGet(cid))).toBe(true)
    expect(isShared(await servers[1].peer.pinGet(file.root))).toBe(true)
    await expect(run(client.links.create({ cid }))).rejects.toThrow('this content is public')
    expect([await run(client.unshare(await client.pinGet(cid))), await run(client.unshare(cid))]).toEqual([true, false])
    expect(isShared(await client.pinGet(cid))).toBe(false)

    const { version } = await run(client.names.publish('notes', 'text'))
    expect(await run(client.links.create({ cid: version.cid }))).toMatchObject({ path: 'content' })
    expect(await run(client.share({ name: 'notes' }))).toEqual({ url: `${gateway}/name/notes` })
    expect((await client.names.get('notes'))?.current.shared).toBe(true)
    expect(await run(client.unshare({ name: 'notes' }))).toBe(true)
    expect((await client.names.get('notes'))?.current.shared).toBe(false)

    // Other edits are not forwarded, so that the dashboard can still make them offline.
    const unshare = { [shareKey]: null }
    for (const edit of [{ name: 'a' }, { name: 'a', metadata: unshare }, { metadata: { ...unshare, a: null } }]) {
      await expect(run(collect(client.pinSet([cid], edit)))).rejects.toMatchObject({ code: 404 })
    }
    const dryRun = client.pinSet([cid], { metadata: { [shareKey]: cid } }, { dryRun: true })
    await expect(run(collect(dryRun))).rejects.toMatchObject({ code: 404 })
  })
})

it('shares a file whose pin has not left the tab yet', async () => {
  await withTab({ crdt: { batching: { maxBatchSize: 100, maxBatchAge: 2000, maxQueueSize: 1000 } } }, async (scene) => {
    const { run, client, servedBy } = scene
    await run(client.pin('bafkqaaa'))
    expect(await servedBy((await run(client.links.create({ cid: 'bafkqaaa' }))).url)).toEqual([true, true])
  })
})

it('unshares a file although the server has not learned that it is public', async () => {
  await withTab({ memberList: true }, async ({ script, run, servers: [, { consensus, peer }], client }) => {
    // The server responds to calls, but receives no changes of the pinset.
    const policy = consensus.trust.policy as TrustPolicy
    const mocks = [vi.spyOn(policy, 'holds').mockReturnValue(true), vi.spyOn(policy, 'released').mockResolvedValue()]
    await run(client.pin(cid, { metadata: { [shareKey]: cid } }))
    expect(await run(client.unshare(cid))).toBe(true)
    for (const mock of mocks) mock.mockRestore()
    await script.wait(2 * minute)
    expect(isShared(await peer.pinGet(file.root))).toBe(false)
  })
})

it('uses the gateway with the widest reach, and never one that only its own machine can open', async () => {
  await withTab({}, async ({ run, servers, client }) => {
    const setGateways = (...urls: readonly string[]): void =>
      servers.forEach(({ ipfs }, at) => ipfs.gatewayUrl = urls[at] ?? '')
    const origin = async (): Promise<string> => new URL((await run(client.links.create({ cid }))).url ?? '').origin
    setGateways('http://192.168.1.5:8090', gateway)
    expect(await origin()).toBe(gateway)
    setGateways('http://127.0.0.1:8090', 'http://192.168.1.5:8090')
    expect(await origin()).toBe('http://192.168.1.5:8090')
    setGateways('http://localhost:8090', '')
    const refusal = { errorCode: 'conflict', message: expect.stringContaining('pinswarm share --gateway on') }
    await expect(origin()).rejects.toMatchObject(refusal)
    await expect(run(client.share(cid))).rejects.toMatchObject(refusal)
    expect(isShared(await client.pinGet(cid))).toBe(false)
    const links = await run(collect(client.links.list()))
    expect(links).toHaveLength(2)
    expect(await run(client.links.revoke(links[0]?.id ?? ''))).toEqual({ unconfirmed: [] })
  })
})

it('is refused by the servers if they do not trust it, or list it as a reader of an open cluster', async () => {
  await withTab({ memberList: true }, async (scene) => {
    const { script, run, manager, servers, tab } = scene
    for (const { consensus } of servers) consensus.trust.configure(servers.map(({ id }) => id))
    await expectRefusal(scene, 'untrusted_peer', `Add ${tab.id.toString()} to consensus.crdt.trusted_peers`)
    for (const { consensus } of servers) consensus.trust.configure('*')
    await run(manager.ipfs.membership.signer.listInvited(tab.id.toString(), tab.name, 'reader'))
    await script.wait(minute)
    expect(manager.ipfs.membership.list.mode).toBe('open')
    await expectRefusal(scene, 'untrusted_peer', 'this tab is not a member')
    // The refusal does not depend on the tab's check that the server is ready.
    const { rpc } = tab.ipfs.peer.context
    const request = { json: JSON.stringify({ cid }), heads: [] }
    await expect(run(rpc.call(manager.id, 'Sharing.Create', request))).rejects.toMatchObject({ errorCode: 'forbidden' })
  })
})

it('follows the role of the tab in a closed cluster, whatever trusted_peers says', async () => {
  await withTab({ memberList: true }, async (scene) => {
    const { script, run, manager: { ipfs: { membership: { manager } } }, servers, tab, client } = scene
    for (const { consensus } of servers) consensus.trust.configure(servers.map(({ id }) => id))
    await run(manager.setMode('closed', {}))
    await run(manager.setRole(tab.id, 'member', { force: true }))
    await script.wait(minute)
    await run(client.links.create({ cid }))
    await run(manager.setRole(tab.id, 'reader', {}))
    await script.wait(minute)
    await expectRefusal(scene, 'untrusted_peer', 'is a reader')
  })
})

it('accepts no creator that the caller names', async () => {
  await withTab({}, async ({ run, manager, tab }) => {
    const json = JSON.stringify({ cid, creator: { id: manager.id.toString(), name: manager.name } })
    const call = tab.ipfs.peer.context.rpc.call(manager.id, 'Sharing.Create', { json, heads: [] })
    await expect(run(call)).rejects.toThrow('creator')
    expect(manager.ipfs.links.list()).toEqual([])
  })
})

it('says why no server can be used, and revokes through the one that is left', async () => {
  await withTab({}, async (scene) => {
    const { script, run, servers: [first, second], tab, client: { links }, servedBy } = scene
    first.ipfs.traits = ['public']
    await script.wait(minute)
    const { id, url } = await run(links.create({ cid }))
    script.cluster.network.partition([first.id])
    expect(await run(links.revoke(id))).toEqual({ unconfirmed: [first.name] })
    await script.cluster.heal()
    await script.wait(2 * minute)
    expect(await servedBy(url)).toEqual([false, false])

    for (const server of [first, second]) await script.restart(server, () => server.ipfs.sharesForTabs = false)
    await script.wait(minute)
    await expectRefusal(scene, 'unknown_method', 'too old to let a tab share files. Upgrade one')
    script.cluster.network.partition([tab.id])
    await script.wait(2 * minute)
    await expectRefusal(scene, 'peer_unreachable', 'this device is online')
  })
})

it('creates no second link if the reply is lost', async () => {
  await withTab({}, async ({ script, run, servers: [, server], tab, client: { links } }) => {
    const create = server.ipfs.links.create.bind(server.ipfs.links)
    vi.spyOn(server.ipfs.links, 'create').mockImplementationOnce(async (...args) =>
      await create(...args).finally(() => script.cluster.network.partition([tab.id]))
    )
    await expect(run(links.create({ cid }))).rejects.toMatchObject({ errorCode: 'outcome_unknown' })
    await script.cluster.heal()
    await script.wait(minute)
    expect(await run(collect(links.list()))).toHaveLength(1)
  })
})
