/** Tests the DHT client with js-libp2p servers on loopback, and the reachability check with mock servers. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished, vi } from 'vitest'
import { DhtClient, regionOf } from '../../../node/ipfs/dht/dht-client.ts'
import type { Ask } from '../../../node/ipfs/dht/lookup.ts'
import { findClosest } from '../../../node/ipfs/dht/lookup.ts'
import { Reachability } from '../../../node/ipfs/dht/reachability.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { distance, positionOf } from '../../../src/features/sharing/keyspace.ts'
import { ManualClock, testCid, testPeer, testPeers } from '../../contract/values.ts'
import { startDhtNode } from './dht-node.ts'
import { startMockDht } from './mock-dht.ts'

it('counts the servers that have stored a batch of provider records', async () => {
  const [client, server, bystander] = await Promise.all([
    startDhtNode('client'),
    startDhtNode('server'),
    startDhtNode('client')
  ])
  for (const node of [client, server, bystander]) onTestFinished(async () => await node.stop())
  for (const node of [server, bystander]) await client.dial(node.getMultiaddrs())
  const dht = new DhtClient(client)
  const cids = [testCid(1), testCid(2), testCid(3)]
  const keys = cids.map(({ multihash }) => multihash.bytes)
  const { servers } = await dht.lookup(testCid(1).multihash.bytes, {})
  expect(servers.map(String)).toEqual([server.peerId.toString()])
  // The server silently ignores a record without addresses.
  expect(await dht.provide(servers, keys, [], {})).toBe(0)
  expect(await dht.provide(servers, keys, client.getMultiaddrs(), {})).toBe(1)
  for (const cid of cids) {
    const { value } = await server.contentRouting.findProviders(cid)[Symbol.asyncIterator]().next()
    expect(value).toMatchObject({ id: expect.toSatisfy((id: unknown) => String(id) === client.peerId.toString()) })
  }
  await server.stop()
  expect(await dht.provide(servers, keys, client.getMultiaddrs(), {})).toBe(0)
})

it('does not take the echo of a record for a confirmation', async () => {
  const [client, servers] = [await startDhtNode('client'), await startMockDht('127.0.0.1', 1, { maxRecords: 2 })]
  for (const node of [client, ...servers]) onTestFinished(async () => await node.stop())
  const { remotePeer } = await client.dial(servers.flatMap((server) => server.getMultiaddrs()))
  const keys = [1, 2, 3].map((number) => testCid(number).multihash.bytes)
  const dht = new DhtClient(client)
  expect(await dht.provide([remotePeer], keys.slice(0, 2), client.getMultiaddrs(), {})).toBe(1)
  expect(await dht.provide([remotePeer], keys, client.getMultiaddrs(), {})).toBe(0)
})

/** Simulates servers that each know 30 others, from a third of their own rank on. Rank 0 is closest to the key. */
function simulatedServers (key: Uint8Array, isDead: (rank: number) => boolean) {
  const distanceOf = (id: Uint8Array): bigint => distance(positionOf(key), positionOf(id))
  const peers = testPeers(200).map((id) => ({ id: id.toMultihash().bytes, addresses: [] }))
    .map((peer) => ({ ...peer, distance: distanceOf(peer.id) })).sort((a, b) => a.distance < b.distance ? -1 : 1)
  const ask: Ask = async ({ id }) => {
    const rank = peers.findIndex((peer) => peer.id === id)
    if (isDead(rank)) throw new Error('the dial failed')
    return peers.slice(Math.floor(rank / 3)).slice(0, 30)
  }
  return { peers, ask }
}

it('finds the closest live servers from any starting point', async () => {
  const key = testCid(1).multihash.bytes
  const { peers, ask } = simulatedServers(key, (rank) => rank % 3 === 1)
  const expected = peers.filter((_, rank) => rank % 3 !== 1).slice(0, 20).map(({ id }) => id)
  for (const seeds of [peers.slice(0, 1), peers.slice(-2)]) {
    expect((await findClosest(key, seeds, ask)).responding.map(({ id }) => id)).toEqual(expected)
  }
})

it('fails a lookup in which most servers do not respond', async () => {
  const key = testCid(1).multihash.bytes
  const { peers, ask } = simulatedServers(key, (rank) => rank < 198)
  await expect(findClosest(key, peers.slice(-2), ask)).rejects.toThrow('only 2 of 32 DHT servers responded')
})

it.each([20, 200])('reports a lookup that reaches 7 of the 20 closest among %i servers', async (count) => {
  const key = testCid(1).multihash.bytes
  const { peers, ask } = simulatedServers(key, (rank) => rank >= 7 && rank < 20)
  const region = regionOf(await findClosest(key, peers.slice(0, count), async (peer) => await ask(peer).then(() => [])))
  expect(region.shortfall).toBe('only 7 of the 20 closest DHT servers responded')
  expect(region.radius).toBeLessThan(2n ** 256n)
})

const [lan, outside, other] = ['/ip4/192.168.1.2/tcp/4011', '/ip4/11.1.0.2/tcp/4011', '/ip4/11.2.0.2/tcp/4011']

it.each([
  ['a public address', outside, [outside, outside], 'reachable', [outside]],
  ['a forwarded port', lan, ['failed', outside, 'refused', outside], 'reachable', [outside]],
  ['a firewall', outside, ['failed', 'failed'], 'unreachable', [outside]],
  ['NAT, and one server that lies', lan, [other, 'failed', 'failed'], 'unreachable', []],
  ['servers that reuse the connection', lan, ['/ip4/11.1.0.2/tcp/50000', '/ip4/11.1.0.2/tcp/50000'], 'unknown', []],
  ['servers that refuse', lan, ['refused', 'refused', 'failed'], 'unknown', []],
  ['a configured name', '/dns4/a.test/tcp/4011', [outside, outside], 'reachable', ['/dns4/a.test/tcp/4011']],
  ['a configured address that is wrong', other, [outside, outside], 'unknown', [other]]
])('reports the reachability with %s', async (title, own, responses, reachability, addresses) => {
  const onChecked = vi.fn()
  const left = [...responses]
  const check = new Reachability({
    node: { peerId: testPeer(99), getMultiaddrs: () => [multiaddr(`${own}/p2p/${testPeer(99)}`)] },
    dht: { lookup: async () => ({ servers: testPeers(responses.length), radius: 1n }) },
    dialBack: async () => {
      const response = left.shift()
      return response === 'failed' || response === 'refused' ? response : multiaddr(response)
    },
    onChecked,
    clock: new ManualClock(),
    log: silentLogger.forComponent('reachability')
  }, title.includes('configured'))
  await check.start()
  onTestFinished(async () => await check.stop())
  await vi.waitFor(() => expect(onChecked).toHaveBeenCalled(), { interval: 1 })
  expect([check.info().reachability, check.addresses().map(String)]).toEqual([reachability, addresses])
  expect(check.info().advice === '').toBe(reachability === 'reachable')
})
