/** Tests which holders an existing pin keeps and gains, and that its conversion to factor -1 loses no content. */
import { describe, expect, it } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { keepWithin } from '../../../../src/cluster/tracker/budget/budget-keeper.ts'
import type { StatelessTrackerOptions } from '../../../../src/cluster/tracker/stateless.ts'
import { StorageFullError } from '../../../../src/model/blocks/errors.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock, testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import type { Member } from '../test-cluster.ts'
import { repinning, TestCluster } from '../test-cluster.ts'
import { testTracker } from '../tracker/test-tracker.ts'

const cid = testCid(1)
const ids = (...members: readonly Member[]): string[] => members.map(({ id }) => id.toString())
const everywhere = { replicationFactorMin: -1, replicationFactorMax: -1 }

describe('a holder without a free space metric', () => {
  async function withFullHolder (prepare?: (holder: Member) => void, replicationRepair = true) {
    const cluster = new TestCluster()
    const options = { ...repinning(2), storageMax: 1000n, replicationRepair }
    const [writer, full, other] = [cluster.create(options), cluster.create(options), cluster.create(options)]
    cluster.create(options)
    await cluster.start()
    prepare?.(full)
    await writer.peer.pin(cid, { userAllocations: [full.id, other.id] })
    await cluster.clock.advance(5000)
    full.connector.addBlock({ cid: testCid(2), bytes: new Uint8Array(1000) })
    await cluster.until(() => {
      expect(writer.peer.metrics('freespace')).toHaveLength(3)
    })
    const holders = async (): Promise<string[]> => (await writer.peer.pinGet(cid)).allocations.map(String)
    return { cluster, writer, full, other, holders }
  }

  it.each([false, true])('keeps a pin that is added again, and gets no new pins (repair: %s)', async (repair) => {
    const { writer, full, other, holders } = await withFullHolder(undefined, repair)
    await writer.peer.pin(cid)
    expect((await holders()).toSorted()).toEqual(ids(full, other).toSorted())
    const { allocations } = await writer.peer.pin(testCid(3), { userAllocations: [full.id] })
    expect(allocations.map(String)).not.toContain(full.id.toString())
  })

  it('keeps the pin when the other holder is lost', async () => {
    const { cluster, full, other, holders } = await withFullHolder()
    await other.peer.stop()
    await cluster.until(async () => {
      expect(await holders()).not.toContain(other.id.toString())
    }, 300_000)
    expect(await holders()).toEqual([full.id.toString(), expect.any(String)])
  })

  it.each([['pin', new StorageFullError(1n, 1n)], ['pinStatus', new Error('IPFS is down')]] as const)(
    'is replaced without repair if it does not have the content (%s fails)',
    async (operation, error) => {
      const { writer, full, holders } = await withFullHolder(({ connector }) => connector.fail(operation, error), false)
      await writer.peer.pin(cid)
      expect(await holders()).not.toContain(full.id.toString())
    }
  )
})

it('repair restores a replica in each of two zones', async () => {
  const cluster = new TestCluster()
  const create = (group: string, storageMax: bigint): Member =>
    cluster.create({ ...repinning(2), tags: { group }, storageMax })
  const [kept, , lost, spare] = [create('a', 900n), create('a', 800n), create('b', 200n), create('b', 100n)]
  await cluster.start()
  await kept.peer.pin(cid, { userAllocations: [kept.id, lost.id] })
  await lost.peer.stop()
  await cluster.until(async () => {
    expect((await kept.peer.pinGet(cid)).allocations.map(String).toSorted()).toEqual(ids(kept, spare))
  }, 300_000)
})

describe('a pin that is converted to replication factor -1', () => {
  it('stays on a peer with a storage budget until another server has it', async () => {
    const [first, second] = [await rawBlock('1'.repeat(60)), await rawBlock('2'.repeat(60))]
    const cluster = new TestCluster()
    const server = cluster.create()
    const holder = cluster.create({ tracker: { share: keepWithin(100) } })
    await cluster.start()
    for (const block of [first, second]) holder.connector.addBlock(block)
    server.connector.fail('pin', new Error('not fetched yet'))
    const onHolder = { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [holder.id] }
    const change = async (...args: Parameters<typeof server.peer.pin>): Promise<string[]> => {
      await server.peer.pin(...args)
      await cluster.clock.advance(5000)
      return (await collect(holder.connector.pins())).map((pin) => pin.cid.toString())
    }
    await change(first.cid, onHolder)
    await change(first.cid, everywhere)
    expect(await change(second.cid, onHolder)).toEqual([first.cid, second.cid].map(String))
    expect([...holder.peer.retained?.() ?? []]).toEqual([
      { cid: first.cid, reason: 'retained: no other server has confirmed a replica' }
    ])
    server.connector.fail('pin')
    await server.peer.recover(first.cid, { local: true })
    await cluster.until(async () => {
      expect(await collect(holder.connector.pins())).toMatchObject([{ cid: second.cid }])
    })
  })

  /** Returns a function that runs a tracker for a while, and returns the number of its IPFS pins. */
  async function restartable () {
    const block = await rawBlock('1'.repeat(60))
    const parts = { clock: new ManualClock(), store: new MemoryStore(), pinset: new TestPinset() }
    const connector = new MemoryConnector()
    connector.addBlock(block)
    const run = async (options: StatelessTrackerOptions, factors: readonly number[], reason?: string) => {
      const tracker = testTracker({ ...parts, connector, reasonToRetain: async () => reason }, options)
      await tracker.start()
      await parts.clock.advance(2000)
      for (const factor of factors) {
        const pin = pinWith(block.cid, { replicationFactorMin: factor, replicationFactorMax: factor })
        tracker.track(parts.pinset.put({ ...pin, allocations: factor < 0 ? [] : [testPeer(1)] }))
        await parts.clock.advance(2000)
      }
      await tracker.stop()
      return (await collect(connector.pins())).length
    }
    return { run, store: parts.store }
  }

  it.each(
    [
      ['a lower storage budget', { share: keepWithin(100) }, { share: keepWithin(10) }],
      ['a tab that keeps no such pins', { light: { keepEverywhere: false } }, { light: { keepEverywhere: false } }]
    ] as const
  )('survives a restart with %s, until it is confirmed', async (_, before, after) => {
    const { run, store } = await restartable()
    expect([await run(before, [1, -1], 'no'), await run(after, [], 'no'), await run(after, [])]).toEqual([1, 1, 0])
    expect((await collect(store.keys({}))).flat()).toEqual([])
  })

  it('keeps a copy beyond a lowered storage budget until another server confirms one', async () => {
    const { run } = await restartable()
    const [large, small] = [{ share: keepWithin(100) }, { share: keepWithin(10) }]
    expect([await run(large, [-1], 'no'), await run(small, [], 'no'), await run(small, [])]).toEqual([1, 1, 0])
  })
})
