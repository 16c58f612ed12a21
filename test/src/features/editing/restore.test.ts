import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { RemovalLog } from '../../../../src/features/editing/removal-log.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { collect, ManualClock, testCid } from '../../../contract/values.ts'
import { MemoryCluster } from '../../pinset/consensus/raft/in-memory.ts'
import { EditingCluster, editorOf, factors, holdersOf, ids, removedNames } from './editing-cluster.ts'

const day = 86_400_000

it('restores pins that another peer removed, with their parts and options, and reports the content', async () => {
  const cluster: EditingCluster = await EditingCluster.of(
    {},
    { fetch: async (cid) => await cluster.at(0).connector.blockGetLocal(cid) }
  )
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const options = { ...factors(2), metadata: { k: 'v' }, expireAt: cluster.clock.now() + day }
  const sharded = await cluster.add('a', { ...options, name: 'sharded', shardSize: 3000 })
  const damaged = await cluster.add('b', { ...options, name: 'damaged' })
  const leaf = (await collect(a.peer.add(
    (async function* () {
      yield { kind: 'file', path: 'x', content: new Blob(['b 4'.padEnd(1000)]).stream() } as const
    })(),
    { noPin: true, pin: pinWith(damaged) }
  ))).at(-1)?.cid ?? damaged
  const before = await collect(a.peer.pins())
  await cluster.until(() => expect(b.peer.pinCount()).toBe(before.length))
  for (const cid of [sharded, damaged]) await a.peer.unpin(cid)
  await cluster.until(() => expect(b.peer.pinCount()).toBe(0))
  for (const { connector } of cluster.members) connector.loseBlock(leaf)
  expect((await removedNames(b)).toSorted()).toEqual(['damaged', 'sharded'])

  const restore = async (dryRun: boolean) =>
    (await collect(editorOf(b).pinRestore({ since: cluster.clock.now() - 60_000 }, { dryRun })))
      .map(({ outcome, pin, content }) => `${pin?.name} ${outcome} ${content}`).toSorted()
  const expected = ['damaged restored missing', 'sharded restored present']
  expect([await restore(true), b.peer.pinCount()]).toEqual([expected, 0])
  expect(await restore(false)).toEqual(expected)
  expect((await collect(b.peer.pins())).map(encodePin)).toEqual(before.map(encodePin))
  expect([await removedNames(b), await restore(false)]).toEqual([[], []])
})

it('replaces an offline former holder only if another one has the content', async () => {
  const cluster = await EditingCluster.of({}, {}, {})
  const [a, b, c] = [cluster.at(0), cluster.at(1), cluster.at(2)]
  const options = { ...factors(2), userAllocations: [b.id, c.id] }
  const cids = [await cluster.add('a', options), await cluster.add('b', options)] as const
  await c.peer.stop()
  await cluster.until(() => expect(a.peer.metrics('ping')).toHaveLength(2))
  for (const cid of cids) await a.peer.unpin(cid)
  b.connector.loseBlock(cids[1])
  const results = await collect(editorOf(a).pinRestore(cids))
  expect(results.map(({ content, pin }) => [content, holdersOf(pin)])).toEqual([
    ['present', ids(a, b)],
    ['unknown', ids(b, c)]
  ])
})

it('selects by time, and restores an expired pin only on request and without its expiry', async () => {
  const cluster = await EditingCluster.of({})
  const { peer } = cluster.at(0)
  await peer.pin(testCid(1), { name: 'old' })
  await peer.unpin(testCid(1))
  await cluster.clock.advance(2000)
  const since = cluster.clock.now()
  await peer.pin(testCid(2), { name: 'expired', expireAt: since + 5000 })
  await cluster.until(() => expect(peer.pinCount()).toBe(0), 600_000)
  expect(await removedNames({ peer })).toEqual(['expired', 'old'])
  const { pinRestore } = editorOf({ peer })
  expect(await collect(pinRestore({ since }))).toMatchObject([{ outcome: 'expired' }])
  expect(await collect(pinRestore([testCid(2), testCid(3)]))).toMatchObject([
    { outcome: 'restored', expiryCleared: true, pin: { expireAt: undefined } },
    { outcome: 'failed', error: expect.stringContaining('no record') as string }
  ])
})

it('never replaces a pin, even one that is added during the restore', async () => {
  const { peer } = (await EditingCluster.of({})).at(0)
  const cids = [testCid(1), testCid(2)]
  for (const cid of cids) await peer.unpin((await peer.pin(cid, { name: 'old' })).cid)
  await peer.pin(testCid(1), { name: 'new' })
  const { log } = peer.consensus
  const { put } = log
  vi.spyOn(log, 'put').mockImplementation(async (pin, options) => {
    await put({ ...pin, name: 'new' })
    await put(pin, options)
  })
  expect((await collect(editorOf({ peer }).pinRestore(cids))).map(({ outcome }) => outcome)).toEqual([
    'exists',
    'exists'
  ])
  expect((await collect(peer.pins())).map(({ name }) => name)).toEqual(['new', 'new'])
})

it('a new Raft member records no replayed removals, but later ones', async () => {
  const cluster = new MemoryCluster()
  cluster.hasEditors = true
  const [leader, follower] = await cluster.found(2)
  // Large pins put the additions and the removals into different batches.
  const cids = Array.from({ length: 6 }, (_, at) => testCid(at))
  for (const cid of cids) await leader.peer.pin(cid, { name: 'old', metadata: { a: 'a'.repeat(60_000) } })
  for (const cid of cids.slice(1)) await leader.peer.unpin(cid)
  await cluster.clock.sleep(2000)
  const added = await cluster.add({ joinThrough: leader.addresses })
  await added.peer.ready()
  expect(added.hookCalls).toEqual([`pinned ${testCid(0)} old`])
  expect(await removedNames(added)).toEqual([])
  expect(await collect(editorOf(follower).pinSet([testCid(0)], { name: 'new' }))).toMatchObject([{
    outcome: 'changed'
  }])
  await leader.peer.unpin(testCid(0))
  expect(await collect(editorOf(added).pinRestore({}))).toMatchObject([{ outcome: 'restored', pin: { name: 'new' } }])
})

it('a new CRDT peer records no replayed removals, but later ones and those during its downtime', async () => {
  const cluster = await EditingCluster.of({})
  const { peer } = cluster.at(0)
  for (const at of [1, 2, 3]) await peer.pin(testCid(at), { name: `${at}` })
  await peer.unpin(testCid(1))
  // Each block is merged by itself, as the blocks of a long history are merged in several batches.
  const added = cluster.create({ crdt: { fetching: { maxWaitingBlocks: 1 } } })
  await cluster.start([added])
  await cluster.until(() => expect(added.peer.sync()).toMatchObject({ synced: 4, dirty: false }), 600_000)
  expect(await removedNames(added)).toEqual([])
  await peer.unpin(testCid(2))
  await cluster.until(async () => expect(await removedNames(added)).toEqual(['2']))
  await added.peer.stop()
  await peer.unpin(testCid(3))
  const restarted = cluster.create({ store: added.store })
  await cluster.start([restarted])
  await cluster.until(() => expect(restarted.peer.pinCount()).toBe(0), 600_000)
  expect(await removedNames(restarted)).toEqual(['3', '2'])
})

it.each([{ maxPins: 10 }, { maxBytes: 700 }])('keeps the latest records within %o and 30 days', async (limits) => {
  const [store, clock] = [new MemoryStore(), new ManualClock()]
  const open = (): RemovalLog => new RemovalLog({ store, clock, log: silentLogger.forComponent('') }, limits)
  for (const at of [...Array(30).keys(), 29, 29, 25]) {
    const removals = open()
    removals.add(pinWith(testCid(at), { name: String(at).padStart(16) }))
    await removals.flush()
    await clock.advance(day / 2)
  }
  const names = async () => (await collect(open().list(0, {}))).flat().map(({ pin }) => Number(pin.name))
  expect((await names()).slice(0, 8)).toEqual([25, 29, 28, 27, 26, 24, 23, 22])
  expect((await names()).length).toBeLessThanOrEqual(10)
  await open().expire(clock.now() + 29 * day)
  expect(await names()).toEqual([25, 29])
  expect((await collect(store.keys({}))).flat()).toHaveLength(5)
})
