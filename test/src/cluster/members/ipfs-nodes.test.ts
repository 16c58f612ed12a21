/** Servers that report the same IPFS node. */
import { expect, it } from 'vitest'
import { Holders } from '../../../../src/cluster/holders/holders.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { assess } from '../../../../src/features/repair/reconciler/assessment.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { heldBy, holdersAt, repairing } from '../../features/repair/drains/drain-helpers.ts'
import { type MemberOptions, TestCluster } from '../test-cluster.ts'

const cid = testCid(1)

/** Starts three servers, of which the first two use one IPFS node. */
async function sharing (options: MemberOptions = {}) {
  const cluster = new TestCluster()
  const node = new MemoryConnector({ id: testPeer(999) })
  const create = (components = {}) => cluster.create({ ...repairing, replicationRepair: false, ...options, components })
  const [first, second, apart] = [create({ connector: node }), create({ connector: node }), create()]
  await cluster.start()
  const isPinned = async (): Promise<boolean> => await node.pinStatus(pinWith(cid)) === 'recursive'
  return { cluster, first, second, apart, isPinned }
}

it('counts the copies on one node once, also those that are being fetched', () => {
  const nodeOf = (peer: string): string => peer.slice(0, 1)
  expect(assess(2, ['a1', 'a2'], () => undefined, nodeOf)).toMatchObject({ state: 'at_risk', copies: 1 })
  expect(assess(2, ['a1', 'a2'], (peer) => peer === 'a2' ? 'fetching' : undefined, nodeOf).state).toBe('at_risk')
  expect(assess(2, ['a1', 'a2', 'b'], (peer) => peer === 'a1' ? 'offline' : undefined, nodeOf).state).toBe('safe')
})

it('accepts a pin for both, but takes their confirmations for one', async () => {
  const { cluster, first, second, apart } = await sharing()
  await apart.peer.pin(cid, heldBy(first.id, second.id))
  await cluster.clock.advance(6000)
  const holders = new Holders((apart.peer as ClusterPeer).context)
  expect(await holders.confirm(cid, [first.id, second.id], 2, { byStatus: true }))
    .toMatchObject({ isEnough: false, confirmed: 1 })
})

it('keeps the pin that the other server needs, although a third confirms it, and until neither needs it', async () => {
  const { cluster, first, second, apart, isPinned } = await sharing()
  await apart.peer.pin(cid, { ...heldBy(first.id, apart.id), replicationFactorMin: 1 })
  await cluster.clock.advance(6000)
  await (second.peer as ClusterPeer).consensus.log.put(await second.peer.pinGet(cid))
  await cluster.clock.advance(6000)
  await expect(second.peer.release?.(cid)).rejects.toThrow('uses the same IPFS node')
  await cluster.clock.advance(300_000)
  expect(await isPinned()).toBe(true)
  await (apart.peer as ClusterPeer).consensus.log.put({ ...await apart.peer.pinGet(cid), allocations: [apart.id] })
  await cluster.until(async () => expect(await isPinned()).toBe(false))
})

it('is no evidence for the other server, even if that one is not trusted', async () => {
  const { cluster, first, second, apart, isPinned } = await sharing({ crdt: { trustedPeers: [testPeer(3)] } })
  const pin = await apart.peer.pin(cid, heldBy(first.id))
  await cluster.clock.advance(6000)
  await (apart.peer as ClusterPeer).consensus.log.put({ ...pin, allocations: [second.id] })
  await cluster.clock.advance(120_000)
  expect(await isPinned()).toBe(true)
})

it('lets the claim of an untrusted server block no removal that other holders confirm', async () => {
  const { cluster, first, second, apart, isPinned } = await sharing({
    crdt: { trustedPeers: [testPeer(1), testPeer(3)] }
  })
  const pin = await apart.peer.pin(cid, heldBy(first.id))
  await cluster.clock.advance(6000)
  await second.peer.stop()
  await (apart.peer as ClusterPeer).consensus.log.put({ ...pin, allocations: [second.id, apart.id] })
  await cluster.until(async () => expect(await isPinned()).toBe(false), 300_000)
})

it('never makes repair trim a pin to the copies on one node', async () => {
  const { cluster, first, second, apart } = await sharing({ replicationRepair: true })
  const pin = await apart.peer.pin(cid, heldBy(first.id, second.id, apart.id))
  await (apart.peer as ClusterPeer).consensus.log.put({ ...pin, replicationFactorMin: 2, replicationFactorMax: 2 })
  await cluster.clock.advance(600_000)
  expect(await holdersAt(apart)).toHaveLength(3)
})
