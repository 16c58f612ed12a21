/** Tests sharing with real peers, and the commands and token scope that control it. */
import { multiaddr } from '@multiformats/multiaddr'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { createNodePeer } from '../../../../node/peer.ts'
import { scopedCluster } from '../../../../src/api/auth/scoped-cluster.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { listedRequest } from '../../../../src/api/pin-lists/request.ts'
import { editingRoutes } from '../../../../src/api/routes/editing.ts'
import { sharingRoutes } from '../../../../src/api/routes/sharing.ts'
import { defaultConfig } from '../../../../src/config/config.ts'
import { readConfig } from '../../../../src/config/decode.ts'
import { encodeConfig } from '../../../../src/config/encode.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { file } from '../../../src/content/adder/fake-cluster.ts'
import { EditingCluster, editorOf } from '../../../src/features/editing/editing-cluster.ts'
import { ctlFor, runCtlAt } from '../../commands/ctl/peer.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const [one, two] = [testCid(1), testCid(2)]
const mark = { [shareKey]: one.toString() }

it('relays shared content from its holder without storing it, until it is unshared', async () => {
  const home = await temporaryFolder()
  const anyPort = '/ip4/127.0.0.1/tcp/0'
  const start = async (name: string, more: Record<string, string>, through?: NodePeer): Promise<NodePeer> => {
    const environment = {
      CLUSTER_SECRET: 'ab'.repeat(32),
      CLUSTER_MDNSINTERVAL: '0s',
      CLUSTER_LISTENMULTIADDRESS: anyPort,
      CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
      CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
      CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort,
      ...more
    }
    const peer = await createNodePeer({ folder: join(home, name), environment, bootstrap: through?.addresses() })
    onTestFinished(async () => await peer.stop())
    await peer.start()
    await peer.ready()
    return peer
  }
  const holder = await start('holder', {})
  const name = `${'é'.repeat(60)}.txt`
  const pin = { replicationFactorMin: 1, replicationFactorMax: 1 }
  const added = await collect(holder.add([{ kind: 'directory', path: 'site' }, file(`site/${name}`, 'hello')], { pin }))
  const root = String(added.at(-1)?.cid)
  const relay = await start('relay', { CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort }, holder)
  await vi.waitFor(async () => expect(await collect(relay.pins())).toHaveLength(1), 30_000)
  const ctl = async (peer: NodePeer, ...args: string[]) => await runCtlAt(peer.restAddresses()[0] ?? '', args)

  expect(await ctl(holder, 'share', root)).toMatchObject({ code: 1, error: expect.stringContaining('--gateway on') })
  expect((await ctl(holder, 'pin', 'add', `/ipns/${relay.peerId}`)).out).toMatch(/400[^]*helia\.network/)
  const link = (await ctl(relay, 'share', root)).out.trim()
  expect(await (await fetch(`${link}/${name}`)).text()).toBe('hello')
  const input = await (await fetch(`${link}?format=tar`)).bytes()
  expect(spawnSync('tar', ['-xO', `${root}/${name}`], { input, encoding: 'utf8' }).stdout).toBe('hello')
  expect(await (await relay.helia()).blockstore.getAll().next()).toMatchObject({ done: true })

  const allowedOrigin = async (address = ''): Promise<string | null> => {
    const { port } = /(?<port>\d+)$/.exec(multiaddr(address).toString())?.groups ?? {}
    const response = await fetch(`http://127.0.0.1:${port}/health`, { headers: { origin: 'http://localhost' } })
    return response.headers.get('access-control-allow-origin')
  }
  const apis = [holder.restAddresses()[0], relay.restAddresses()[0], relay.pinsvcAddresses()[0]]
  expect(await Promise.all(apis.map(allowedOrigin))).toEqual(['http://localhost', null, null])

  await vi.waitFor(async () => expect((await ctl(holder, 'share')).out).toContain(root), 30_000)
  expect((await ctl(holder, 'unshare', root)).out).toBe(`${root} is no longer shared\n`)
  await vi.waitFor(async () => expect((await fetch(`${link}/${name}`, { method: 'HEAD' })).status).toBe(404), 30_000)
})

it('prints links with file names, says what else is public, and exits with 1 if a pin fails', async () => {
  const cluster = await EditingCluster.of({})
  const { peer } = cluster.at(0)
  await peer.pin(one, { name: 'trip/a b.jpg' })
  const info = { url: 'https://files.example', serves_all: true, public_network: false, kubo: true }
  const { ctl } = await ctlFor(peer, {
    routes: [...editingRoutes, ...sharingRoutes(async () => info)],
    clock: cluster.clock
  })
  const shared = await ctl('share', String(one), String(two))
  expect(shared).toMatchObject({ code: 1, out: `https://files.example/ipfs/${one}?filename=a%20b.jpg\n` })
  expect(shared.error).toMatch(/not part of the pinset\n.*serve: "all".*\n.*kubo/)
  expect((await ctl('unshare', String(one))).error).toMatch(/^Copies .* remain\.\n.*serve: "all"/)
  expect((await ctl('share')).out).toBe('')
})

it('says whether other IPFS nodes can find and reach the peer', async () => {
  const cluster = await EditingCluster.of({})
  const { peer } = cluster.at(0)
  await peer.pin(one)
  let info: SharingInfo = { url: '', serves_all: false, public_network: true, kubo: false }
  const routes = [...editingRoutes, ...sharingRoutes(async () => info)]
  const { ctl } = await ctlFor(peer, { routes, clock: cluster.clock })
  expect((await ctl('share', String(one))).error).toMatch(/^This machine does not announce files.*helia\.announce/)
  const reachability = { reachability: 'unreachable', addresses: [], advice: 'Open the port.' } as const
  info = { ...info, announce: { ...reachability, roots: 3, announced: 1, error: 'offline' } }
  expect((await ctl('share', String(one))).error).toMatch(/announces .*\n.*cannot connect.*Open the port\.\n.*offline/)
  expect((await ctl('share', '--status')).out).toMatch(/1 of 3 public files.*\nReachability: unreachable\n[^]*Open the/)
  expect(JSON.parse((await ctl('--enc', 'json', 'share', '--status')).out)).toEqual(info)
  expect((await ctl('unshare', String(one))).error).toContain('48 more hours')
})

it('drops the mark when a pin is updated, restored or read from a list', async () => {
  const member = (await EditingCluster.of({})).at(0)
  const metadata = { ...mark, k: 'v' }
  await member.peer.pin(one, { metadata })
  expect((await member.peer.pin(two, { pinUpdate: one })).metadata).toEqual({ k: 'v' })
  await member.peer.unpin(one)
  await collect(editorOf(member).pinRestore([one]))
  expect((await member.peer.pinGet(one)).metadata).toEqual({ k: 'v' })
  expect(listedRequest({ metadata }, {}).metadata).toEqual({ k: 'v' })
})

it('lets only a token with the scope `share` set the mark', async () => {
  const { peer } = (await EditingCluster.of({})).at(0)
  const ana = scopedCluster(peer, { owner: 'ana', scopes: ['read', 'pin', 'unpin'] })
  const attempts = [
    async () => await ana.pin(one, { metadata: mark }),
    async () => await ana.pinPath(`/ipfs/${one}`, { metadata: mark }),
    async () => await collect(ana.add(each([file('a', 'a')]), { pin: { ...defaultPinOptions, metadata: mark } })),
    async () => ana.pinSet?.([one], { metadata: mark })
  ]
  for (const attempt of attempts) await expect(attempt()).rejects.toThrow('needs the scope share')
  await scopedCluster(peer, { owner: 'bo', scopes: ['read', 'pin', 'share'] }).pin(one, { metadata: mark })
  // A request that keeps the mark of a shared pin publishes nothing new.
  expect((await ana.pin(one, { name: 'renamed', metadata: mark })).metadata).toMatchObject(mark)
  await peer.pin(one, { metadata: mark })
  expect((await ana.pin(two, { pinUpdate: one })).metadata).not.toHaveProperty([shareKey])
})

it('serves all pins on the public network only if the configuration says so or predates `serve`', () => {
  const initial = encodeConfig(defaultConfig({ peername: 'a', secret: 'ab'.repeat(32), ipfs: 'helia' }))
  const read = (helia: object | undefined, environment = {}) => {
    const document = helia === undefined ? initial : { ...initial, ipfs_connector: { helia: { ...helia } } }
    const { ipfsConnector, gateway } = readConfig(document, environment, { peername: 'a' }).config
    return [ipfsConnector.kind === 'helia' && ipfsConnector.helia.serve, gateway]
  }
  expect(read(undefined, { CLUSTER_HELIA_NETWORK: 'public' })).toEqual(['shared', undefined])
  expect(read({ network: 'private' })).toEqual(['shared', undefined])
  expect(read({ network: 'public' })).toEqual(['all', undefined])
})
