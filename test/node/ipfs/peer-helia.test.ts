/** Tests `helia()` of `createNodePeer`. */
import { unixfs } from '@helia/unixfs'
import { multiaddr } from '@multiformats/multiaddr'
import { Key } from 'interface-datastore'
import { Socket as UdpSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { mkdtemp, rm } from 'node:fs/promises'
import { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest'
import { folderAt } from '../../../node/folder/folder.ts'
import { setUpFolder } from '../../../node/folder/setup.ts'
import type { NodePeer, NodePeerOptions } from '../../../node/node-peer.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { bytesOf, drain, heliaContract, textOf } from '../../contract/helia.ts'
import { rawBlock } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { freePort } from '../../ports.ts'

let home = ''
const started: NodePeer[] = []
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-helia-'))
})
afterAll(async () => {
  await Promise.all(started.map(async (peer) => await peer.stop()))
  await rm(home, { recursive: true, force: true })
})

async function start (name: string, options: NodePeerOptions = {}): Promise<NodePeer> {
  const listenMultiaddress = [multiaddr('/ip4/127.0.0.1/tcp/0')]
  const peer = await createNodePeer({
    folder: join(home, name),
    restApi: false,
    configure: (config) => ({
      ...config,
      cluster: {
        ...config.cluster,
        secret: 'ab'.repeat(32),
        mdnsInterval: 0,
        monitorPingInterval: 1000,
        listenMultiaddress
      }
    }),
    ...options
  })
  started.push(peer)
  await peer.start()
  return peer
}

let shared: Promise<NodePeer> | undefined
heliaContract('a peer in Node.js', async () => await (await (shared ??= start('contract'))).helia())

it('reads content that only another peer has, and replicates content that is pinned by CID', async () => {
  const writer = await start('writer')
  const reader = await start('reader', { bootstrap: writer.addresses() })
  const [there, here] = [unixfs(await writer.helia()), unixfs(await reader.helia())]
  const unpinned = await there.addBytes(new TextEncoder().encode('only there'))
  expect(await textOf(here.cat(unpinned))).toBe('only there')

  const folder = await there.addFile({ path: 'a.txt', content: new TextEncoder().encode('replicated') })
  await writer.pin(folder)
  await vi.waitFor(async () => {
    expect([...(await reader.status(folder)).peerMap.values()].map(({ status }) => status)).toEqual([
      'pinned',
      'pinned'
    ])
  }, { timeout: 45_000, interval: 100 })
  await writer.stop()
  expect(await textOf(here.cat(folder, { path: 'a.txt', offline: true }))).toBe('replicated')
})

it('keeps pins and the datastore across a restart', async () => {
  const before = await start('restarted')
  const helia = await before.helia()
  const { cid, bytes } = await rawBlock('kept')
  await helia.blockstore.put(cid, bytes)
  await drain(helia.pins.add(cid))
  await helia.datastore.put(new Key('/note'), bytes)
  await before.stop()
  expect(helia.status).toBe('stopped')
  await expect(before.helia()).rejects.toThrow('the peer is not running')

  const { pins, datastore } = await (await start('restarted')).helia()
  expect((await collect(pins.ls())).map((pin) => pin.cid)).toEqual([cid])
  expect(await textOf([await datastore.get(new Key('/note'))])).toBe('kept')
})

it('rejects if the peer uses kubo', async () => {
  const environment = { CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()}` }
  await setUpFolder(folderAt(join(home, 'kubo')), { ipfs: 'ipfshttp', environment, freePorts: true })
  const peer = await start('kubo', { environment })
  await expect(peer.helia()).rejects.toThrow('stores its content in kubo, so it has no Helia node')
  await peer.stop()
})

it('contacts no gateway, router, resolver or bootstrapper', async () => {
  await Promise.all(started.map(async (peer) => await peer.stop()))
  const peer = await start('private')
  const refuse = (): never => {
    throw new Error('the test has no network')
  }
  const spies = [
    vi.spyOn(globalThis, 'fetch').mockImplementation(refuse),
    vi.spyOn(Socket.prototype, 'connect').mockImplementation(refuse),
    vi.spyOn(UdpSocket.prototype, 'bind').mockImplementation(refuse),
    vi.spyOn(Resolver.prototype, 'resolveTxt').mockImplementation(refuse)
  ]
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore()
  })
  const helia = await peer.helia()
  await peer.pin(await unixfs(helia).addBytes(new Uint8Array([1])))
  const { cid } = await rawBlock('nobody has this')
  await expect(bytesOf(helia.blockstore.get(cid, { signal: AbortSignal.timeout(300) }))).rejects.toThrow()
  await expect(collect(helia.routing.findProviders(cid))).rejects.toThrow()
  expect(spies.map(({ mock }) => mock.calls)).toEqual([[], [], [], []])
})
