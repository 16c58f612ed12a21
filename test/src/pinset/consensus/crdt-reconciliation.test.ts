import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { stopAll } from '../../../../src/base/component.ts'
import { decodePin, encodePin } from '../../../../src/model/pin/pin-proto.ts'
import { hasSameOptions, isMarked, withMark } from '../../../../src/model/pin/reconciled.ts'
import { conflictOf } from '../../../../src/pinset/consensus/conflicts.ts'
import type { PinLog, Reconciliation } from '../../../../src/pinset/consensus/consensus.ts'
import { ContestedKeys } from '../../../../src/pinset/consensus/crdt/contested-keys.ts'
import { reallocate, reconciliationOf, testPin } from '../../../contract/consensus.ts'
import { collect, ManualClock, testCid, testPeer } from '../../../contract/values.ts'
import { runningCluster } from '../../cluster/test-cluster.ts'
import { type CrdtClusterOptions, type CrdtMember, openCrdtCluster } from './crdt-peers.ts'

const wait = { timeout: 60_000, interval: 10 }
const factors = { replicationFactorMin: 1, replicationFactorMax: 1 }
const text = (number: number): string => testCid(number).toString()
const logOf = ({ consensus }: CrdtMember): PinLog => consensus.log
const accessOf = (member: CrdtMember): Reconciliation => reconciliationOf(logOf(member))
const contestedAt = async (member: CrdtMember): Promise<string[]> =>
  (await collect(accessOf(member).contested())).sort()
const marksOf = async (member: CrdtMember, number: number): Promise<boolean[]> =>
  (await accessOf(member).elements(text(number))).map(({ marked }) => marked)

async function open (count: number, options: CrdtClusterOptions = {}) {
  const { members, network } = await openCrdtCluster(count, {
    consensus: { rebroadcastInterval: 50 },
    ...options
  })
  onTestFinished(() => stopAll(members.map(({ consensus }) => consensus)))
  const converged = async (): Promise<void> => {
    await vi.waitFor(() => {
      const stats = members.map(({ consensus }) => consensus.stats())
      expect(new Set(stats.map(({ heads, missing }) => heads.map(({ cid }) => cid).join() + missing)).size).toBe(1)
    }, wait)
  }
  return { members: members as readonly [CrdtMember, CrdtMember, CrdtMember], network, converged }
}

describe('the reconciled mark', () => {
  it('is not part of the decoded pin', () => {
    const value = encodePin(testPin(1, { name: 'one' }))
    expect([isMarked(value), isMarked(withMark(value))]).toEqual([false, true])
    expect(encodePin(decodePin(withMark(value)))).toEqual(value)
  })

  it('is not confused with metadata that ends in the same bytes', () => {
    const value = encodePin({ ...testPin(1, { metadata: { key: 'à\u0006\u0001' } }), timestamp: undefined })
    expect(Array.from(value.subarray(-3))).toEqual([...withMark(new Uint8Array(0))])
    expect(isMarked(value)).toBe(false)
  })

  it('is ignored when options are compared, as are allocations and the timestamp', () => {
    const value = encodePin(testPin(1, { name: 'one' }))
    const moved = { ...testPin(1, { name: 'one' }), allocations: [testPeer(1)], timestamp: 5000 }
    expect(hasSameOptions(value, withMark(encodePin(moved)))).toBe(true)
    expect(hasSameOptions(value, withMark(encodePin({ ...moved, name: 'two' })))).toBe(false)
    expect(hasSameOptions(value, withMark(encodePin({ ...moved, maxDepth: 0 })))).toBe(false)
  })
})

describe("the reconciler's writes to the CRDT", () => {
  it('are marked, are reported on other peers only, and lose the mark when a user writes the pin again', async () => {
    const { members: [one, other], converged } = await open(2)
    const [own, foreign, removed] = [vi.fn(), vi.fn(), vi.fn()]
    accessOf(one).onForeignWrite(own)
    accessOf(other).onForeignWrite(foreign)
    accessOf(other).onForeignWrite(removed)()
    await logOf(one).put(testPin(1, factors))
    await converged()
    expect(foreign).not.toHaveBeenCalled()
    await reallocate(logOf(one), 1, 7)
    await converged()
    expect([own, foreign, removed].map(({ mock }) => mock.calls.length)).toEqual([0, 1, 0])
    expect(await marksOf(other, 1)).toEqual([true, false])
    await logOf(other).put(await logOf(other).pinset.get(testCid(1)) ?? expect.unreachable())
    expect(await marksOf(other, 1)).toEqual([false, true, false])
  })

  it.each([false, true])('are contested only where they beat an edit or a removal (bulk sync: %s)', async (bulk) => {
    const { members, members: [reconciler, user, late], network, converged } = await open(3, { bulk })
    network.partition([late.peerId])
    // These two peers follow the changes. The third one scans its store.
    for (const member of [reconciler, user]) expect(await contestedAt(member)).toEqual([])
    for (let number = 1; number <= 40; number++) await logOf(user).put(testPin(number, factors))
    await vi.waitFor(() => expect(logOf(reconciler).pinset.count()).toBe(40), wait)
    network.partition([late.peerId], [user.peerId])
    await logOf(user).put(testPin(38, { ...factors, name: 'edited' }))
    await logOf(user).delete(testCid(39))
    await logOf(user).put({ ...testPin(40, factors), timestamp: 1_800_000_000_000 })
    for (let number = 1; number <= 40; number++) await reallocate(logOf(reconciler), number, 7)
    expect(await contestedAt(reconciler)).toEqual([])
    network.heal()
    await network.connectAll()
    await converged()
    const both = [text(38), text(39)].sort()
    for (const member of members) expect(await contestedAt(member)).toEqual(both)
    await user.restart()
    expect(await contestedAt(user)).toEqual(both)

    expect(conflictOf(await accessOf(late).elements(text(39)))).toEqual({ kind: 'reappeared' })
    const elements = await accessOf(reconciler).elements(text(38))
    const conflict = conflictOf(elements)
    if (conflict?.kind !== 'overwritten' || elements[0] === undefined) return expect.unreachable()
    expect(await accessOf(reconciler).write(conflict.restored, elements[0].pin)).toBe(true)
    await logOf(user).delete(testCid(39))
    await converged()
    for (const member of members) expect(await contestedAt(member)).toEqual([])
    expect(await logOf(late).pinset.get(testCid(38))).toMatchObject({ name: 'edited', allocations: [testPeer(7)] })
  })

  it('are listed without reading the pins that have not changed since the last listing', async () => {
    const { members: [member] } = await open(1)
    for (let number = 1; number <= 50; number++) {
      await logOf(member).put(testPin(number, factors))
      await reallocate(logOf(member), number, 7)
    }
    const reads = vi.spyOn(member.store, 'entries')
    await contestedAt(member)
    expect(reads).toHaveBeenCalledTimes(2)
    await contestedAt(member)
    expect(reads).toHaveBeenCalledTimes(2)
  })

  it('are found by a new scan after too many changes or a failed listing', async () => {
    const value = withMark(encodePin(testPin(1)))
    const liveValues = vi.fn(async () => [value])
    const scanLiveValues = vi.fn(async function* () {
      yield [['/A', [value]] as const]
    })
    const keys = new ContestedKeys({ liveValues, scanLiveValues }, 2)
    await keys.list({})
    for (const key of ['/B', '/C']) keys.changed(key, value)
    expect(await keys.list({})).toEqual(['/A', '/B', '/C'])
    for (const key of ['/B', '/C', '/D']) keys.changed(key, value)
    expect(await keys.list({})).toEqual(['/A'])
    liveValues.mockRejectedValueOnce(new Error('read error'))
    await expect(keys.list({})).rejects.toThrow('read error')
    await keys.list({})
    expect(scanLiveValues).toHaveBeenCalledTimes(3)
  })
})

describe("the reconciler's writes with batching", () => {
  async function batching (): Promise<{ member: CrdtMember, log: PinLog, clock: ManualClock }> {
    const clock = new ManualClock()
    const consensus = { batching: { maxBatchSize: 100, maxBatchAge: 60_000 } }
    const { members: [member] } = await open(1, { clock, consensus })
    const log = logOf(member)
    await log.put(testPin(1, factors))
    await Promise.all([log.settled(), clock.advance(60_000)])
    return { member, log, clock }
  }

  it('do not wait for the batch timer', async () => {
    const { member, log } = await batching()
    expect(await reallocate(log, 1, 7)).toBe(true)
    expect(await marksOf(member, 1)).toEqual([true, false])
  })

  it.each([
    ['an edit', async (log: PinLog) => await log.put(testPin(1, { ...factors, name: 'edited' })), [false, false]],
    ['an identical pin', async (log: PinLog) => await log.put(testPin(1, factors)), [false, false]],
    ['a removal', async (log: PinLog) => await log.delete(testCid(1)), []]
  ])('yield to %s that waits in the batch', async (_, change, marks) => {
    const { member, log } = await batching()
    await change(log)
    expect(await reallocate(log, 1, 7)).toBe(false)
    expect(await marksOf(member, 1)).toEqual(marks)
  })

  it('are removed by a removal that is requested while they are being committed', async () => {
    const { member, log, clock } = await batching()
    const batch = member.store.batch.bind(member.store)
    vi.spyOn(member.store, 'batch').mockImplementationOnce(async (...args) => {
      await log.delete(testCid(1))
      await batch(...args)
    })
    await reallocate(log, 1, 7)
    await Promise.all([log.settled(), clock.advance(60_000)])
    expect(await marksOf(member, 1)).toEqual([])
  })

  it('are not retried after a failed commit, when their decision may be outdated', async () => {
    const { member, log, clock } = await batching()
    vi.spyOn(member.store, 'batch').mockRejectedValueOnce(new Error('disk full'))
    await expect(reallocate(log, 1, 7)).rejects.toThrow('disk full')
    await Promise.all([log.settled(), clock.advance(60_000)])
    expect(await marksOf(member, 1)).toEqual([false])
  })
})

describe('a cluster with reconciler writes', () => {
  it('moves the content when only the allocations change', async () => {
    const cluster = await runningCluster(2)
    const holders = async (): Promise<number[]> =>
      await Promise.all(cluster.members.map(async ({ connector }) => (await collect(connector.pins())).length))
    const { log } = cluster.at(0).peer.consensus
    await log.put({ ...testPin(1, factors), allocations: [testPeer(1)] })
    await cluster.until(async () => expect(await holders()).toEqual([1, 0]))
    await reallocate(log, 1, 1, 2)
    await cluster.until(async () => expect(await holders()).toEqual([1, 1]))
    await reallocate(log, 1, 2)
    await cluster.until(async () => expect(await holders()).toEqual([0, 1]))
  })

  it('does not expire a pin whose extension was overwritten', async () => {
    const cluster = await runningCluster(2, { stateSyncInterval: 2000, crdt: { rebroadcastInterval: 2000 } })
    const [reconciler, user] = [cluster.at(0).peer.consensus.log, cluster.at(1).peer.consensus.log]
    const expireAt = cluster.clock.now() + 20_000
    for (const number of [1, 2]) await user.put(testPin(number, { ...factors, expireAt }))
    await cluster.until(() => expect(reconciler.pinset.count()).toBe(2))
    cluster.network.partition([testPeer(1)])
    await user.put(testPin(1, factors))
    for (const number of [2, 1]) await reallocate(reconciler, number, 1)
    cluster.network.heal()
    for (const log of [reconciler, user]) {
      await cluster.until(async () => expect(await reconciliationOf(log).elements(text(1))).toHaveLength(3))
    }
    await cluster.until(async () => expect(await user.pinset.has(testCid(2))).toBe(false))
    await cluster.clock.advance(6000)
    expect([await reconciler.pinset.has(testCid(1)), await user.pinset.has(testCid(1))]).toEqual([true, true])
  })
})
