/** Tests the DHT client with js-libp2p servers on loopback, and the reachability check with mock servers. */
import { identify } from '@libp2p/identify'
import { kadDHT, passthroughMapper } from '@libp2p/kad-dht'
import { noise } from '@libp2p/noise'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { DhtNode } from '../../../node/ipfs/dht/dht-client.ts'
import { DhtClient } from '../../../node/ipfs/dht/dht-client.ts'
import { dhtProtocol } from '../../../node/ipfs/dht/messages.ts'
import { Reachability } from '../../../node/ipfs/dht/reachability.ts'
import { silentLogger } from '../../../src/component.ts'
import { noRandomWalk } from '../../../src/transport/libp2p/full-services.ts'
import { ManualClock, testCid, testPeer, testPeers } from '../../contract/values.ts'

async function startNode (clientMode: boolean): Promise<DhtNode> {
  const node = await createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: {
      noRandomWalk,
      identify: identify(),
      ping: ping(),
      dht: kadDHT({ protocol: dhtProtocol, clientMode, peerInfoMapper: passthroughMapper, initialQuerySelfInterval: 1 })
    }
  })
  onTestFinished(async () => await node.stop())
  return node
}

it('counts the servers that have stored a batch of provider records', async () => {
  const [client, server] = [await startNode(true), await startNode(false)]
  await client.dial(server.getMultiaddrs())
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
  await expect(dht.lookup(testCid(1).multihash.bytes, {})).rejects.toThrow('no DHT server responded')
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
  expect(check.info()).toMatchObject({ reachability, addresses })
  expect(check.info().advice === '').toBe(reachability === 'reachable')
})
