/** Tests the member list and its routes with real peers. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { tcp } from '@libp2p/tcp'
import { multiaddr } from '@multiformats/multiaddr'
import { readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { type Folder, folderAt } from '../../../../node/folder/folder.ts'
import { readLocalToken } from '../../../../node/folder/local-tokens.ts'
import { exists, setUpFolder, type SetupOptions } from '../../../../node/folder/setup.ts'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { createNodePeer } from '../../../../node/peer.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { JsonClient } from '../../../../src/api/client/json-client.ts'
import { memberListApi } from '../../../../src/api/definitions/member-list.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { createLibp2pTransport, type Libp2pTransport } from '../../../../src/network/transport/libp2p/libp2p.ts'
import { collect, testPeer } from '../../../contract/values.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const anyPort = '/ip4/127.0.0.1/tcp/0'
const local = {
  CLUSTER_MDNSINTERVAL: '0s',
  CLUSTER_MONITORPINGINTERVAL: '2s',
  CLUSTER_LISTENMULTIADDRESS: anyPort,
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort
}
const soon = async (check: () => unknown): Promise<unknown> =>
  await vi.waitFor(check, { timeout: 25_000, interval: 200 })

async function run (folder: Folder, through: readonly NodePeer[] = []) {
  const peer = await createNodePeer({ folder: folder.path, bootstrap: through.flatMap((each) => each.addresses()) })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const port = peer.restAddresses()[0]?.split('/')[4] ?? ''
  const credentials = { token: await readLocalToken(folder, 'admin') ?? '' }
  const api = clientOf(memberListApi, new JsonClient({ url: `http://127.0.0.1:${port}`, credentials }))
  return Object.assign(peer, { folder, api, id: peer.peerId.toString() })
}
type Server = Awaited<ReturnType<typeof run>>

async function create (options: Partial<SetupOptions> = {}, through: readonly NodePeer[] = []): Promise<Server> {
  const folder = folderAt(join(await temporaryFolder(), 'peer'))
  const environment = { ...local, ...options.environment }
  await setUpFolder(folder, { ipfs: 'helia', manager: true, ...options, environment })
  return await run(folder, through)
}

const joining = async (first: Server, key = first.config.cluster.memberListKey): Promise<Server> =>
  await create({ environment: { CLUSTER_SECRET: first.config.cluster.secret, CLUSTER_MEMBERLISTKEY: key } }, [first])

async function add (peer: NodePeer, name: string): Promise<void> {
  const content = new Blob([name]).stream()
  await collect(peer.add([{ kind: 'file', path: name, content }], { pin: { name }, local: true }))
}
const namesOn = async (peer: NodePeer): Promise<readonly string[]> =>
  (await collect(peer.pins())).map(({ name }) => name).sort()
const expectOnline = async ({ api }: Server, count: number): Promise<unknown> =>
  await soon(async () => {
    const { peers } = await api.memberList()
    expect(peers.filter(({ online, list }) => online && list !== 'unknown')).toHaveLength(count)
  })
const failure = (errorCode: string, text = ''): object => ({
  errorCode,
  message: expect.stringContaining(text) as string
})

it(
  'revokes a running server, also under a new identity and on a server that was offline, and undoes that',
  async () => {
    const a = await create()
    const [b, c] = [await joining(a), await joining(a)]
    expect((await stat(a.folder.at('manager.key'))).mode & 0o777).toBe(0o600)
    expect(await exists(b.folder.at('manager.key'))).toBe(false)
    await expectOnline(a, 3)
    const revoke = async (on: Server, more = {}) =>
      await on.api.memberSet({ peer: b.id, body: { role: 'revoked', ...more } })
    await expect(revoke(c)).rejects.toMatchObject(failure('not_manager'))
    await expect(revoke(a)).rejects.toMatchObject(failure('undecided_peers'))
    expect(await revoke(a, { dryRun: true })).toMatchObject({ mode: 'closed', undecided: [{ id: c.id }] })
    expect(await a.api.memberList()).toMatchObject({ mode: 'open', isManager: true })
    await c.stop()
    expect(await revoke(a, { members: [c.id], force: true })).toMatchObject({
      unconfirmed: [{ id: c.id }],
      remaining: { read: 'no', write: 'no', kubo: false },
      warnings: []
    })
    await expect(add(b, 'refused')).rejects.toMatchObject(failure('untrusted_peer', 'lost its access'))
    await add(a, 'new')

    const stranger = await joining(a, '')
    await add(stranger, 'forbidden')
    const back = await run(c.folder, [stranger, a])
    await soon(async () => expect(await namesOn(back)).toEqual(['new']))
    await soon(() => expect(String(back.config.consensus.crdt.trustedPeers)).toBe(a.id))
    const relayed = multiaddr(`${String(a.addresses()[0])}/p2p-circuit/p2p/${back.id}`)
    for (const outsider of [b, stranger]) {
      for (const address of [...a.addresses(), ...back.addresses(), relayed]) {
        await expect(outsider.cluster.join(address)).rejects.toBeInstanceOf(Error)
      }
      expect(await namesOn(outsider)).not.toContain('new')
    }

    await a.api.memberSet({ peer: b.id, body: { role: 'reader' } })
    await soon(async () => await b.cluster.join(a.addresses()[0] ?? relayed))
    await soon(async () => expect(await namesOn(b)).toEqual(['new']))
    await a.api.memberSet({ peer: b.id, body: { role: 'member' } })
    await add(b, 'again')
    await soon(async () => expect(await namesOn(back)).toEqual(['again', 'new']))
  },
  120_000
)

it('needs force for a member that lacks the list or has unknown changes', async () => {
  const a = await create()
  const b = await joining(a)
  await expectOnline(a, 2)
  await b.stop()
  await a.api.memberMode({ body: { mode: 'restricted', unlisted: [b.id] } })
  await a.stop()
  const unaware = await run(b.folder)
  await add(unaware, 'ignored')
  const manager = await run(a.folder, [unaware])
  const keyless = await joining(manager, '')
  await expectOnline(manager, 3)
  const promote = async ({ id }: Server, force = false) =>
    await manager.api.memberSet({ peer: id, body: { role: 'member', force } })
  await expect(promote(keyless)).rejects.toMatchObject(failure('needs_force', 'does not have the member list'))
  await expect(promote(b)).rejects.toMatchObject(failure('needs_force', 'has changes'))
  expect(await namesOn(manager)).toEqual([])
  await promote(keyless, true)
  const { remaining } = await manager.api.memberSet({
    peer: testPeer(1).toString(),
    body: { role: 'revoked', force: true }
  })
  expect(remaining).toMatchObject({ read: 'yes', write: 'everywhere', peers: [{ id: keyless.id }] })
}, 120_000)

it('replaces a lost key without a restart, and does not start with a damaged list that has no copy', async () => {
  const a = await create()
  const b = await joining(a)
  await expectOnline(a, 2)
  await a.api.memberMode({ body: { mode: 'closed', members: [b.id] } })
  await a.stop()
  const { key = '' } = await b.api.memberKey()
  await b.api.memberSet({ peer: a.id, body: { role: 'revoked' } })
  await soon(() => expect(String(b.config.consensus.crdt.trustedPeers)).toBe(b.id))
  await b.stop()
  const back = await run(b.folder)
  const peers = [{ role: 'manager' }, { role: 'revoked', online: false }]
  expect(await back.api.memberList()).toMatchObject({ key, mode: 'closed', isManager: true, peers })
  await back.stop()
  const path = b.folder.at(`members-${key}.json`)
  await writeFile(path, (await readFile(path, 'utf8')).replace('revoked', 'member'))
  await rm(b.folder.at('leveldb'), { recursive: true })
  await expect(run(b.folder)).rejects.toThrow('is damaged')
}, 120_000)

it('a refused peer stops redialing a peer that it trusts', async () => {
  const open = async (): Promise<Libp2pTransport> => {
    const components = { privateKey: await generateKeyPair('Ed25519'), logger: silentLogger, transports: [tcp()] }
    const transport = await createLibp2pTransport(components, { listen: [multiaddr(anyPort)], secret: 'ab'.repeat(32) })
    onTestFinished(async () => await transport.stop())
    await transport.start()
    return transport
  }
  const [manager, revoked] = [await open(), await open()]
  const redials = async (): Promise<boolean> =>
    (await revoked.node.peerStore.get(manager.peerId)).tags.has('keep-alive-pinswarm')
  await revoked.remember(manager.addresses())
  await revoked.connect(manager.peerId)
  revoked.protect(manager.peerId)
  await soon(async () => expect([await redials(), manager.connectedPeers().length]).toEqual([true, 1]))
  manager.refuse?.(() => true)
  await soon(async () => expect([await redials(), revoked.connectedPeers()]).toEqual([false, []]))
  manager.refuse?.(() => false)
  await revoked.connect(manager.peerId)
  await soon(async () => expect(await redials()).toBe(true))
}, 120_000)

it('is refused with Raft', async () => {
  const { api } = await create({ consensus: 'raft', manager: false })
  await expect(api.memberKey()).rejects.toMatchObject(failure('conflict', 'Raft'))
  await expect(api.memberMode({ body: { mode: 'closed' } })).rejects.toMatchObject(failure('conflict', 'Raft'))
  await expect(create({ consensus: 'raft' })).rejects.toThrow('a Raft cluster has no member list')
}, 120_000)
