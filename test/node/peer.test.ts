/** Tests `createNodePeer`, the library entry point for Node.js. */
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readdir } from 'node:fs/promises'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import type { NodePeer, NodePeerOptions } from '../../node/node-peer.ts'
import { createNodePeer } from '../../node/peer.ts'
import { silentLogger } from '../../src/base/component.ts'
import type { Allocator } from '../../src/cluster/allocator/allocator.ts'
import type { InformerFactory } from '../../src/cluster/informer/index.ts'
import type { Config } from '../../src/config/config.ts'
import type { AddEntry } from '../../src/content/adder/adder.ts'
import { freePort } from '../ports.ts'
import { temporaryFolder } from './temporary-folder.ts'
import { freeUdpPort, newMember } from './transport/network.ts'
import { start as startMembers } from './transport/test-members.ts'

const waitOptions = { timeout: 30_000, interval: 100 }
let home = ''
let running: NodePeer[] = []
beforeEach(async () => {
  home = await temporaryFolder()
})
afterEach(async () => {
  await Promise.all(running.map(async (peer) => {
    await peer.stop()
  }))
  running = []
})

const loopback = (config: Config, port: number): Config => ({
  ...config,
  cluster: {
    ...config.cluster,
    secret: 'ab'.repeat(32),
    mdnsInterval: 0,
    monitorPingInterval: 1000,
    listenMultiaddress: [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)]
  }
})

async function open (name: string, options: NodePeerOptions & { readonly port?: number } = {}): Promise<NodePeer> {
  const port = options.port ?? 0
  const peer = await createNodePeer({
    folder: join(home, name),
    restApi: false,
    configure: (config) => loopback(config, port),
    ...options
  })
  running.push(peer)
  return peer
}
async function start (name: string, options?: NodePeerOptions & { readonly port?: number }): Promise<NodePeer> {
  const peer = await open(name, options)
  await peer.start()
  await peer.ready()
  return peer
}
const file = (path: string, text: string): AddEntry => ({
  kind: 'file',
  path,
  content: (async function* () {
    yield await Promise.resolve(new TextEncoder().encode(text))
  })()
})
async function addText (peer: NodePeer, text: string): Promise<CID> {
  let root: CID | undefined
  for await (const { cid } of peer.add([file('hello.txt', text)], { pin: { name: 'greeting' } })) root = cid ?? root
  if (root === undefined) throw new Error('nothing was added')
  return root
}
async function readText (peer: NodePeer, cid: CID): Promise<string> {
  const node = await peer.get(cid)
  if (node.kind !== 'file') throw new Error(`a ${node.kind}`)
  let text = ''
  for await (const chunk of node.content()) text += new TextDecoder().decode(chunk)
  return text
}
async function names (peer: NodePeer): Promise<string[]> {
  const found: string[] = []
  for await (const { name } of peer.pins()) found.push(name)
  return found
}

test('two peers replicate added content and still have it after a restart', async () => {
  const alpha = await start('alpha')
  const [address] = alpha.addresses()
  if (address === undefined) throw new Error('alpha has no address')
  const beta = await start('beta', { bootstrap: [address] })
  await vi.waitFor(async () => {
    for (const peer of [alpha, beta]) expect((await peer.cluster.id()).clusterPeers).toHaveLength(2)
  }, waitOptions)
  const events: string[] = []
  beta.addEventListener('pin:added', ({ detail }) => {
    events.push(`added ${detail.name}`)
  })
  beta.addEventListener('pin:removed', ({ detail }) => {
    events.push(`removed ${detail.toString()}`)
  })

  const cid = await addText(alpha, 'hello from alpha')
  await vi.waitFor(async () => {
    expect([...(await beta.status(cid)).peerMap.values()].map(({ status }) => status)).toEqual(['pinned', 'pinned'])
  }, waitOptions)
  expect(await readText(beta, cid)).toBe('hello from alpha')
  expect(events).toContain('added greeting')
  await beta.stop()

  const again = await start('beta')
  expect(await names(again)).toEqual(['greeting'])
  expect(await readText(again, cid)).toBe('hello from alpha')
  expect((await again.unpin(cid)).name).toBe('greeting')
  await vi.waitFor(async () => {
    expect(await names(alpha)).toEqual([])
  }, waitOptions)
})

test('keeps a permanent file that is added again with an expiry, and warns of that', async () => {
  const peer = await start('a')
  const cid = await addText(peer, 'permanent')
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  for await (const _ of peer.add([file('again.txt', 'permanent')], { pin: { expireAt: Date.now() + 60_000 } }));
  expect((await peer.cluster.pinGet(cid)).expireAt).toBeUndefined()
  expect(warn).toHaveBeenCalledWith(expect.stringContaining(`pin set --expire-in DURATION ${cid.toString()}`))
  await peer.put('brief', { expireAt: Date.now() + 3_600_000 })
  await peer.put('brief')
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('is now kept permanently'))
})

test('pins a CID with options, and rejects the unpin of an unknown CID', async () => {
  const peer = await start('alpha')
  const cid = await addText(peer, 'x')
  expect(await peer.pin(cid, { name: 'other', metadata: { a: '1' } })).toMatchObject({
    name: 'other',
    metadata: { a: '1' }
  })
  expect(await names(peer)).toEqual(['other'])
  await expect(peer.unpin(CID.parse('bafkqaaa'))).rejects.toThrow('pin is not part of the pinset')
})

test('start and stop are idempotent, and the cluster is unavailable before start', async () => {
  const peer = await open('alpha')
  expect(() => peer.cluster).toThrow('Call start() first')
  expect(peer.addresses()).toEqual([])
  await peer.start()
  await peer.start()
  await peer.stop()
  await peer.stop()
  expect(await readdir(join(home, 'alpha'))).not.toContain('cluster.lock')
})

test('a peer that is stopped while it starts does not run afterwards', async () => {
  const peer = await open('alpha')
  const starting = Promise.all([peer.start(), peer.start()])
  await peer.stop()
  await starting
  expect(await readdir(join(home, 'alpha'))).not.toContain('cluster.lock')
})

test('a failed start releases the lock and the port', async () => {
  const port = await freePort()
  const alpha = await start('alpha', { port })
  const beta = await open('beta', { port })
  await expect(beta.start()).rejects.toThrow(/cluster\.listen_multiaddress: .* already in use/)
  expect(await readdir(join(home, 'beta'))).not.toContain('cluster.lock')
  await alpha.stop()
  const again = await start('beta', { port })
  expect(again.addresses().map(String)).toEqual([`/ip4/127.0.0.1/tcp/${port}/p2p/${again.peerId.toString()}`])
})

test('refuses to start a second peer in the same folder', async () => {
  await start('alpha')
  await expect((await open('alpha')).start()).rejects.toMatchObject({ name: 'FolderLockedError' })
})

test('serves the REST API and the Pinning Service API when they are enabled', async () => {
  const [port, pinsvc] = [await freePort(), await freePort()]
  const peer = await open('alpha', {
    restApi: true,
    configure: (config) => {
      const base = loopback(config, 0)
      return {
        ...base,
        api: {
          restapi: base.api.restapi === undefined
            ? undefined
            : { ...base.api.restapi, httpListenMultiaddress: [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)] },
          pinsvcapi: base.api.pinsvcapi === undefined
            ? undefined
            : { ...base.api.pinsvcapi, httpListenMultiaddress: [multiaddr(`/ip4/127.0.0.1/tcp/${pinsvc}`)] }
        }
      }
    }
  })
  await peer.start()
  expect(peer.restAddresses()).toEqual([`/ip4/127.0.0.1/tcp/${port}`])
  expect((await fetch(`http://127.0.0.1:${port}/version`)).status).toBe(200)
  expect(peer.pinsvcAddresses()).toEqual([`/ip4/127.0.0.1/tcp/${pinsvc}`])
  expect(await (await fetch(`http://127.0.0.1:${pinsvc}/pins`)).json()).toEqual({ count: 0, results: [] })
  // Leave a request to the Pinning Service API unfinished. Shutdown must close the REST API's event stream without
  // waiting for that request.
  const held = connect(pinsvc, '127.0.0.1').on('error', () => {})
  await once(held, 'ready')
  held.write('POST /pins HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{')
  const events = await fetch(`http://127.0.0.1:${port}/events`)
  const stopping = peer.stop()
  await events.text()
  expect(held.closed).toBe(false)
  await stopping
  for (const each of [port, pinsvc]) await expect(fetch(`http://127.0.0.1:${each}/version`)).rejects.toThrow()
})

test('a custom allocator selects peers by the metric of a custom informer', async () => {
  const price = (weight: bigint): InformerFactory => () => ({
    name: 'price',
    metricTtl: 4000,
    metrics: async () => [{ name: 'price', value: String(weight), weight, partitionable: false, valid: true }]
  })
  // The ranking is the reverse of the balanced allocator's.
  const cheapest: Allocator = {
    metricNames: ['price'],
    allocate: ({ metrics }) =>
      (metrics.get('price') ?? []).toSorted((a, b) => Number(a.weight - b.weight)).slice(0, 1).map(({ peer }) => peer)
  }
  const configure = (config: Config): Config => ({
    ...loopback(config, 0),
    allocator: { balanced: { allocateBy: ['price'] } }
  })
  const cheap = await start('cheap', { informers: [price(1n)] })
  const costly = await start('costly', {
    informers: [price(9n)],
    allocator: cheapest,
    configure,
    bootstrap: cheap.addresses()
  })
  await vi.waitFor(() => {
    expect(costly.cluster.metrics('price')).toHaveLength(2)
    expect(costly.cluster.metrics('freespace')).not.toEqual([])
  }, waitOptions)
  const pin = await costly.pin(CID.parse('bafkqaaa'), { replicationFactorMin: 1, replicationFactorMax: 1 })
  expect(pin.allocations.map(String)).toEqual([cheap.peerId.toString()])
})

const addressOf = ({ peerId }: NodePeer, port: number) =>
  multiaddr(`/ip4/127.0.0.1/tcp/${port}/p2p/${peerId.toString()}`)

/** Waits until both peers list each other, and `joiner` has the pin that `member` adds. */
async function expectJoined (member: NodePeer, joiner: NodePeer): Promise<void> {
  await addText(member, 'hello')
  await vi.waitFor(async () => {
    for (const peer of [member, joiner]) expect((await peer.cluster.id()).clusterPeers).toHaveLength(2)
    expect(await names(joiner)).toEqual(['greeting'])
  }, waitOptions)
}

test('joins and trusts a bootstrap peer that starts later, while another one stays down', async () => {
  const port = await freePort()
  const [down, alpha] = [await open('down'), await open('alpha', { port })]
  const error = vi.fn()
  const beta = await start('beta', {
    bootstrap: [addressOf(down, await freePort()), addressOf(alpha, port)],
    configure: (config) => ({
      ...loopback(config, 0),
      consensus: { ...config.consensus, crdt: { ...config.consensus.crdt, trustedPeers: [] } }
    }),
    logger: { forComponent: (name) => ({ ...silentLogger.forComponent(name), error }) }
  })
  await vi.waitFor(() => {
    expect(error.mock.calls.join()).toContain(`bootstrap to ${addressOf(alpha, port).toString()} failed`)
  }, waitOptions)
  await alpha.start()
  await alpha.ready()
  await expectJoined(alpha, beta)
})

test('joins a bootstrap peer whose every handshake takes longer than dial_peer_timeout', async () => {
  const [port, proxyPort] = [await freePort(), await freePort()]
  const alpha = await start('alpha', { port })
  const proxy = createServer((near) => {
    near.on('error', () => {})
    setTimeout(() => {
      // `pipeline` throws if the dialer has already reset the connection.
      if (!near.destroyed) pipeline(near, connect(port, '127.0.0.1'), near, () => {})
    }, 400)
  }).listen(proxyPort, '127.0.0.1')
  onTestFinished(() => void proxy.close())
  await once(proxy, 'listening')
  const beta = await start('beta', {
    bootstrap: [addressOf(alpha, proxyPort)],
    configure: (config) => ({ ...config, cluster: { ...loopback(config, 0).cluster, dialPeerTimeout: 200 } })
  })
  await expectJoined(alpha, beta)
})

const listeningOn = (address: string): NodePeerOptions => ({
  configure: (config) => ({
    ...config,
    cluster: { ...loopback(config, 0).cluster, listenMultiaddress: [multiaddr(address)] }
  })
})

test('each peer that a process creates on one webrtc-direct port accepts connections', async () => {
  const port = await freeUdpPort()
  // The last peer has another identity and certificate.
  for (const name of ['first', 'first', 'second']) {
    const peer = await start(name, listeningOn(`/ip4/127.0.0.1/udp/${port}/webrtc-direct`))
    const tab = await newMember({ secret: peer.config.cluster.secret, dialTimeout: 25_000 })
    await startMembers(tab)
    expect(await Promise.all(peer.addresses().map(async (address) => String(await tab.connect(address)))))
      .toEqual([peer.peerId.toString()])
    await tab.stop()
    await peer.stop()
  }
  await expect(start('first', listeningOn(`/ip4/127.0.0.2/udp/${port}/webrtc-direct`)))
    .rejects.toThrow(`UDP port ${port} stays bound to 127.0.0.1`)
})

test('a peer starts on a webrtc-direct port that was in use at its first attempt', async () => {
  const socket = createSocket('udp4').bind(0, '127.0.0.1')
  await once(socket, 'listening')
  const options = listeningOn(`/ip4/127.0.0.1/udp/${socket.address().port}/webrtc-direct`)
  await expect(start('peer', options)).rejects.toThrow(/webrtc-direct: .*the UDP port is in use/)
  await once(socket.close(), 'close')
  expect((await start('peer', options)).addresses()).toHaveLength(1)
})
