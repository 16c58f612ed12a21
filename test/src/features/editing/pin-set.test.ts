import { describe, expect, it, vi } from 'vitest'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import type { PinEdit } from '../../../../src/model/pin/editing.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { EditingCluster, editorOf, factors, holdersOf, ids } from './editing-cluster.ts'

const cid = testCid(1)
const set = async (cluster: EditingCluster, edit: PinEdit, target = cid) =>
  (await cluster.run(collect(editorOf(cluster.at(0)).pinSet([target], edit))))[0]

it('changes only the given options, and writes nothing for a pin that has the values or in a dry run', async () => {
  const cluster = await EditingCluster.of({}, {})
  const { peer } = cluster.at(0)
  const expireAt = cluster.clock.now() + 3_600_000
  await peer.pin(cid, { ...factors(1), name: 'a', mode: 'direct', metadata: { kept: '1', gone: '2' }, expireAt })
  const before = await peer.pinGet(cid)
  await cluster.clock.advance(5000)
  const edit = { metadata: { gone: null, added: '' } }
  expect(await collect(editorOf({ peer }).pinSet([cid], edit, { dryRun: true }))).toMatchObject([{
    outcome: 'changed'
  }])
  expect(await peer.pinGet(cid)).toEqual(before)
  expect(await set(cluster, edit)).toMatchObject({ outcome: 'changed' })
  expect(await peer.pinGet(cid)).toEqual({ ...before, metadata: { kept: '1', added: '' } })
  const { height } = peer.sync()
  expect([(await set(cluster, edit))?.outcome, peer.sync().height]).toEqual(['unchanged', height])
  await set(cluster, { name: '', expireAt: null })
  expect(await peer.pinGet(cid)).toMatchObject({ name: '', expireAt: undefined, allocations: before.allocations })
  expect((await set(cluster, { replicationFactorMin: 2 }))?.error).toContain('must not exceed the maximum')
  expect((await set(cluster, factors(3)))?.error).toContain('not enough machines for 3 copies (')
  expect((await set(cluster, edit, testCid(2)))?.error).toContain('not part of the pinset')
})

it('sees the changes that wait in a batch, and does not overwrite or revive those that follow', async () => {
  const cluster = await EditingCluster.of({ crdt: { batching: { maxBatchSize: 100, maxBatchAge: 2000 } } })
  const { peer } = cluster.at(0)
  const cids = [1, 2, 3].map(testCid)
  for (const each of cids) await peer.pin(each, { name: 'queued' })
  const { log } = peer.consensus
  const { put } = log
  // Queue another user's change between the read and the write of each edit.
  vi.spyOn(log, 'put').mockImplementation(async (pin, options) => {
    if (pin.cid.equals(cids[1])) await put({ ...pin, name: 'concurrent', metadata: {} })
    if (pin.cid.equals(cids[2])) await log.delete(pin.cid)
    await put(pin, options)
  })
  const results = await cluster.run(collect(editorOf({ peer }).pinSet(cids, { metadata: { a: 'b' } })))
  expect(results.map(({ outcome, error }) => error ?? outcome)).toEqual([
    'changed',
    expect.stringContaining('changed in the meantime'),
    expect.stringContaining('removed in the meantime')
  ])
  expect((await collect(peer.pins())).map(({ name }) => name).toSorted()).toEqual(['concurrent', 'queued'])
})

describe('replication factors', () => {
  it('raising keeps every holder, even an offline one', async () => {
    const cluster = await EditingCluster.of({}, {}, {}, {})
    await cluster.at(0).peer.pin(cid, { ...factors(1), userAllocations: [cluster.at(3).id] })
    await cluster.at(3).peer.stop()
    await cluster.until(() => expect(cluster.at(0).peer.metrics('ping')).toHaveLength(3))
    const { pin } = await set(cluster, factors(2)) ?? {}
    expect(pin?.allocations).toEqual([cluster.at(3).id, expect.anything()])
  })

  it.each([4, -1])('lowering from %i keeps confirmed holders in different failure domains', async (factor) => {
    const cluster = await EditingCluster.of(...['a', 'a', 'b', 'c'].map((group) => ({ tags: { group } })))
    cluster.at(3).connector.fail('pin', new Error('no content'))
    const cids = Array.from({ length: 20 }, (_, at) => testCid(at))
    for (const each of cids) await cluster.at(0).peer.pin(each, factors(factor))
    await cluster.pinnedOn(3, ...cids)
    const { rpc } = (cluster.at(0).peer as ClusterPeer).context
    const [calls, streams] = [vi.spyOn(rpc, 'call'), vi.spyOn(rpc, 'stream')]
    const results = await collect(editorOf(cluster.at(0)).pinSet({}, factors(2)))
    expect(new Set(results.map(({ pin }) => holdersOf(pin).join()))).toEqual(
      new Set([0, 1].map((at) => ids(cluster.at(at), cluster.at(2)).join()))
    )
    // One request to each holder, including a local call, covers all pins.
    expect([...calls.mock.calls, ...streams.mock.calls].map(([, name]) => name).filter((name) => /Status/.test(name)))
      .toEqual(Array(4).fill('PinTracker.StatusMany'))
  })

  it.each([2, -1])('lowering from %i changes nothing without a confirmed holder', async (factor) => {
    const cluster = await EditingCluster.of({}, {})
    for (const { connector } of cluster.members) connector.fail('pin', new Error('no content'))
    await cluster.at(0).peer.pin(cid, factors(factor))
    const before = await cluster.at(0).peer.pinGet(cid)
    expect((await set(cluster, { ...factors(1), name: 'b' }))?.error).toContain('no holder confirms')
    expect(await cluster.at(0).peer.pinGet(cid)).toEqual(before)
  })
})

it('applies an edit of sharded content to its parts, and refuses a part', async () => {
  const cluster = await EditingCluster.of({}, {})
  const { peer } = cluster.at(0)
  const root = await cluster.add('a', { ...factors(1), name: 'old', shardSize: 3000 })
  const results = await collect(editorOf({ peer }).pinSet({ namePrefix: 'old' }, { ...factors(2), name: 'new' }))
  expect(results).toMatchObject([{ cid: root, outcome: 'changed' }])
  const pins = await collect(peer.pins())
  expect(pins.map((pin) => `${pin.name} ${pin.replicationFactorMin} ${pin.allocations.length}`).toSorted()).toEqual([
    'new 2 0',
    'new-clusterDAG -1 0',
    'new-shard-0 2 2',
    'new-shard-1 2 2',
    'new-shard-2 2 2'
  ])
  const shard = pins.find(({ type }) => type === 'shard-pin')?.cid
  expect((await set(cluster, factors(1), shard))?.error).toContain('a part of sharded content')
})

it('refuses on a follower', async () => {
  const cluster = await EditingCluster.of({ followerMode: true })
  await expect(set(cluster, { name: 'a' })).rejects.toThrow('follower mode')
})
