/** Tests the reconciler on complete in-memory peers. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it, vi } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { StorageFullError } from '../../../../src/model/blocks/errors.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'
import { type Member, type MemberOptions, repinning, runningCluster, TestCluster } from '../../cluster/test-cluster.ts'
import { spyOnScans, watched } from './watched.ts'

const minute = 60_000
const grace = 2 * minute
const cid = testCid(1)

const ids = (...members: readonly Member[]): string[] => members.map(({ id }) => id.toString()).toSorted()
const holders = async ({ peer }: Member, pinned = cid): Promise<string[]> =>
  (await peer.pinGet(pinned)).allocations.map(String).toSorted()
const holds = async ({ connector }: Member): Promise<boolean> =>
  (await collect(connector.pins())).some((pin) => pin.cid.equals(cid))

/** Starts three peers, of which `a` is the only candidate, with one pin on `a` and `c`. */
async function started (prepare?: (c: Member) => void, options: MemberOptions = {}) {
  const cluster = new TestCluster()
  const [a, b, c] = [cluster.create({ ...repinning(2), ...options }), cluster.create(), cluster.create()]
  await cluster.start()
  prepare?.(c)
  await a.peer.pin(cid, { userAllocations: [a.id, c.id] })
  await cluster.clock.advance(1000)
  const replaced = async (limit = 5 * minute): Promise<void> =>
    await cluster.until(async () => expect(await holders(a)).toEqual(ids(a, b)), limit)
  return { cluster, a, b, c, replaced }
}

it('replaces a lost holder after the grace period, keeps the timestamp, and the holder unpins on return', async () => {
  const { cluster, a, b, c, replaced } = await started()
  const before = await a.peer.pinGet(cid)
  cluster.network.partition([c.id])
  await cluster.clock.advance(grace / 6)
  expect(await holders(a)).toEqual(ids(a, c))
  await replaced()
  expect([await holds(b), await a.peer.pinGet(cid)]).toEqual([true, { ...before, allocations: [a.id, b.id] }])
  cluster.network.heal()
  await cluster.until(async () => expect(await holds(c)).toBe(false), 5 * minute)
})

it('a peer that joins after a holder died, and never saw it, replaces that holder for all pins', async () => {
  const cluster = new TestCluster()
  const [survivor, lost, late] = [cluster.create(), cluster.create(), cluster.create(repinning(2))]
  await cluster.start([survivor, lost])
  const cids = Array.from({ length: 120 }, (_, index) => testCid(index))
  for (const each of cids) await survivor.peer.pin(each, { replicationFactorMin: 2, replicationFactorMax: 2 })
  await lost.peer.stop()
  await cluster.clock.advance(minute)
  await cluster.start([late])
  await cluster.until(async () => {
    for (const each of cids) expect(await holders(survivor, each)).toEqual(ids(survivor, late))
  }, 5 * minute)
})

it('replaces a holder that is out of space without waiting for the grace period', async () => {
  const { cluster, a, b } = await started(({ connector }) => connector.fail('pin', new StorageFullError(1n, 1n)))
  await cluster.until(async () => expect(await holders(a)).toContain(b.id.toString()), grace / 6 + 5000)
})

it('does not restart the grace period when a failed replica is retried', async () => {
  const { cluster, a, b, c } = await started(({ connector }) => connector.fail('pin', new Error('a block is corrupt')))
  const fail = c.connector.pin.bind(c.connector)
  vi.spyOn(c.connector, 'pin').mockImplementation(async (pin, options) => {
    await cluster.clock.sleep(5000, options)
    await fail(pin, options)
  })
  const replication = await watched(a)
  for (let retry = 0; retry < 3; retry++) {
    await c.peer.recover(cid, { local: true })
    await cluster.clock.advance(1000)
    await replication.report()
    await cluster.clock.advance(10_000)
    await replication.report()
    await cluster.clock.advance(5000)
  }
  expect(await holders(a)).toContain(b.id.toString())
})

it('does not bring back a pin that is removed just before the write', async () => {
  const { cluster, a, c } = await started()
  const { log } = a.peer.consensus
  const { reconciliation = expect.unreachable() } = log
  const write = reconciliation.write.bind(reconciliation)
  const spy = vi.spyOn(reconciliation, 'write').mockImplementation(async (...change) => {
    await log.delete(cid)
    return await write(...change)
  })
  await c.peer.stop()
  await cluster.until(() => expect(spy).toHaveResolvedWith(false), 5 * minute)
  expect(a.peer.pinCount()).toBe(0)
})

it('only one candidate writes, and the next one takes over', async () => {
  const cluster = await runningCluster(4, repinning(2))
  const [first, second, third, fourth] = cluster.members.toSorted((one, other) =>
    `${one.id}` < `${other.id}` ? -1 : 1
  ) as [Member, Member, Member, Member]
  await first.peer.pin(cid, { userAllocations: [first.id, fourth.id] })
  await cluster.clock.advance(5000)
  expect((await watched(third)).active).toBe(first.id.toString())
  const writes = [second, third].map(({ peer }) =>
    vi.spyOn(peer.consensus.log.reconciliation ?? expect.unreachable(), 'write')
  )
  await first.peer.stop()
  await cluster.until(async () => expect(await holders(third)).not.toContain(first.id.toString()), 5 * minute)
  expect(writes.map(({ mock }) => mock.calls.length)).toEqual([2, 0])
})

it('a peer is no candidate if it is not in its own trusted peers, and those refuse its requests', async () => {
  const cluster = new TestCluster()
  const operator = cluster.create({ crdt: { trustedPeers: [testPeer(1)] } })
  const member = cluster.create({ ...repinning(2), crdt: { trustedPeers: [operator.id] } })
  cluster.create()
  cluster.create()
  await cluster.start()
  await cluster.clock.advance(minute)
  const replication = await watched(member)
  expect(replication.active).toBeUndefined()
  operator.peer.consensus.trust.trust(member.id)
  await cluster.until(() => expect(replication.active).toBe(member.id.toString()))
})

it('reads the pinset once per grace period while nothing changes', async () => {
  const { cluster, a } = await started()
  await cluster.clock.advance(grace * 0.75)
  const scans = spyOnScans(a)
  await cluster.clock.advance(grace)
  expect(scans).toHaveBeenCalledTimes(1)
})

it('learns the size of a pin from a holder, skips peers that cannot fit it, and deletes unused sizes', async () => {
  const cluster = new TestCluster()
  const store = new MemoryStore()
  // Without the size, repair would prefer the small peer, which is in an unused group.
  const small = cluster.create({ ...repinning(2), storageMax: 999n, tags: { group: 'other' }, components: { store } })
  const [holder, lost, large] = [cluster.create(repinning(2)), cluster.create(), cluster.create()]
  vi.spyOn(holder.peer.consensus.log, 'reconciliation', 'get').mockReturnValue(undefined)
  await cluster.start()
  const bytes = new Uint8Array(1000)
  const root = CID.createV1(raw.code, await sha256.digest(bytes))
  vi.spyOn(holder.connector, 'blockGetLocal').mockResolvedValue(bytes)
  await store.batch([{ type: 'put', key: `/size/${cid.toString()}`, value: bytes }])
  await small.peer.pin(root, { userAllocations: [holder.id, lost.id] })
  await lost.peer.stop()
  await cluster.until(async () => expect(await holders(small, root)).toEqual(ids(holder, large)), 5 * minute)
  expect(await store.getMany([root, cid].map((each) => `/size/${each.toString()}`)))
    .toEqual([new TextEncoder().encode('file 1000'), undefined])
})
