import type { PeerId } from '@libp2p/interface'
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { Holders } from '../../../../src/cluster/holders/holders.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { embeddedProperties, statedProperties } from '../../../../src/content/ipfs/connector-properties.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { ManualClock, testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { repairing } from '../../features/repair/drains/drain-helpers.ts'
import { runningCluster, seeded, TestCluster } from '../test-cluster.ts'

const cid = testCid(1)

it('does not count a fetch as a hash if the IPFS node, like kubo, does not hash the blocks that it has', async () => {
  const cluster = await runningCluster(2, repairing)
  const [asker, { id, connector }] = [cluster.at(0), cluster.at(1)]
  connector.before('pin', (_, { onProgress }) => onProgress?.(1, 100))
  connector.blockGetLocal = async () => {
    throw Object.assign(new Error('the block does not match its hash'), { name: 'CorruptBlockError' })
  }
  await asker.peer.pin(cid)
  await cluster.clock.advance(6000)
  const holders = new Holders((asker.peer as ClusterPeer).context)
  expect(await holders.confirm(cid, [id], 1, { byStatus: true })).toMatchObject({ isEnough: true })
  const confirmation = holders.confirm(cid, [id], 1, {})
  await cluster.clock.advance(6000)
  expect(await confirmation).toMatchObject({ isEnough: false, hashedBy: undefined })
})

it.each([
  { name: 'a built-in connector that read all blocks', stated: embeddedProperties, wasHashed: true, isEnough: true },
  { name: 'a built-in connector that skipped blocks', stated: embeddedProperties, wasHashed: false, isEnough: false },
  { name: 'a custom connector, even with `wasHashed`', stated: undefined, wasHashed: true, isEnough: false }
])('counts a fetch by $name as a hash: $isEnough', async ({ stated, wasHashed, isEnough }) => {
  const connector = Object.assign(new MemoryConnector({ id: testPeer(1002) }), {
    [statedProperties]: stated,
    properties: embeddedProperties,
    markLost: async () => {},
    wasHashed: () => wasHashed,
    blockGetLocal: async () => {
      throw Object.assign(new Error('the block does not match its hash'), { name: 'CorruptBlockError' })
    }
  })
  connector.before('pin', (_, { onProgress }) => onProgress?.(1, 100))
  const cluster = new TestCluster()
  const [asker, holder] = [cluster.create(repairing), cluster.create({ ...repairing, components: { connector } })]
  await cluster.start()
  await asker.peer.pin(cid)
  await cluster.clock.advance(6000)
  const confirmation = new Holders((asker.peer as ClusterPeer).context).confirm(cid, [holder.id], 1, {})
  await cluster.clock.advance(6000)
  expect(await confirmation).toMatchObject({ isEnough })
})

it('finds the only one of 40 servers that has a pin with factor -1, and then asks it first', async () => {
  const servers = Array.from({ length: 40 }, (_, index) => testPeer(index + 1))
  const asked: PeerId[] = []
  const holders = new Holders({
    clock: new ManualClock(),
    random: seeded(1),
    log: silentLogger.forComponent('test'),
    monitor: { latestValid: () => servers.map((peer) => ({ peer })), latestPing: () => ({}) } as never,
    rpc: { call: async (peer: PeerId) => asked.push(peer) > 0 && peer === holder } as never
  })
  const first = holders.servers()
  const holder: PeerId | undefined = servers.find((peer) => !first.includes(peer))
  const pin = pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1 })
  for (let round = 0; round < 50; round++) {
    await holders.reasonToRetain(pin, {}, false, undefined)
    expect(asked.splice(0).length).toBeLessThanOrEqual(16)
  }
  expect(await holders.reasonToRetain(pin, {}, false, undefined)).toBeUndefined()
  expect(asked).toEqual([holder])
})
