/** Contract tests for every Consensus implementation. */
import type { PeerId } from '@libp2p/interface'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { stopAll } from '../../src/base/component.ts'
import { encodePinLine } from '../../src/model/pin/pin-json.ts'
import type { Pin, PinOptions } from '../../src/model/pin/pin.ts'
import { pinTypeFlag, pinWith } from '../../src/model/pin/pin.ts'
import type { Metric } from '../../src/network/monitor/metric.ts'
import type { Consensus, PinLog, Reconciliation } from '../../src/pinset/consensus/consensus.ts'
import type { PinsFilter } from '../../src/pinset/reader/pinset.ts'
import { collect, testCid, testMetric, testPeer } from './values.ts'

/** A started peer of the cluster under test, connected to the others. */
export interface ConsensusMember {
  readonly peerId: PeerId
  readonly consensus: Consensus
  /** The recorded hook calls: `pinned <cid> <name>` and `unpinned <cid>`. */
  readonly hookCalls: string[]
  /** The metrics that the peer's monitor reports. */
  readonly metrics: Metric[]
  /** Stops the consensus and starts a new one on the same store. */
  readonly restart: () => Promise<Consensus>
}

/** Creates a new cluster whose peers have the IDs `testPeer(1)`, `testPeer(2)` and so on. */
export type OpenConsensus = (
  count: number,
  options?: { readonly trustedPeers?: readonly PeerId[] }
) => Promise<readonly ConsensusMember[]>

export const testPin = (number: number, options: Partial<PinOptions> = {}): Pin => ({
  ...pinWith(testCid(number), { replicationFactorMin: -1, replicationFactorMax: -1, ...options }),
  timestamp: 1_700_000_000_000
})

export const linesOf = async (consensus: Consensus, filter?: PinsFilter): Promise<string[]> =>
  (await collect(consensus.log.pinset.lines(filter))).flat().map((line) => new TextDecoder().decode(line))
export const namesOf = async (consensus: Consensus, filter?: PinsFilter): Promise<string[]> =>
  (await collect(consensus.log.pinset.pins(filter))).map(({ name }) => name)

export const reconciliationOf = (log: PinLog): Reconciliation => log.reconciliation ?? expect.unreachable()

/** Allocates a pin to these test peers as the reconciler does, and returns whether it was written. */
export async function reallocate (log: PinLog, number: number, ...peers: readonly number[]): Promise<boolean> {
  const reconciliation = reconciliationOf(log)
  const [{ pin } = expect.unreachable()] = await reconciliation.elements(testCid(number).toString())
  return await reconciliation.write({ ...pin, allocations: peers.map((peer) => testPeer(peer).toString()) }, pin)
}

export function consensusContract (name: string, openCluster: OpenConsensus, { hasVoters = false } = {}): void {
  const openMany: OpenConsensus = async (count, options) => {
    const members = await openCluster(count, options)
    onTestFinished(() => stopAll(members.map(({ consensus }) => consensus)))
    return members
  }
  async function openOne (): Promise<ConsensusMember> {
    const [member] = await openMany(1)
    if (member === undefined) throw new Error('expected one peer')
    await member.consensus.ready()
    return member
  }
  const line = (pin: Pin): string => new TextDecoder().decode(encodePinLine(pin, { fromState: true }))

  describe(`consensus: ${name}`, () => {
    it('stores a pin and calls the pin hook', async () => {
      const { consensus, hookCalls } = await openOne()
      const pin = testPin(1, {
        name: 'first',
        metadata: { a: '1' },
        expireAt: 2_000_000_000_500,
        userAllocations: [testPeer(9)]
      })
      await consensus.log.put(pin)
      const { pinset } = consensus.log
      expect(await pinset.get(pin.cid)).toMatchObject({
        cid: pin.cid,
        name: 'first',
        mode: 'recursive',
        maxDepth: -1,
        metadata: { a: '1' },
        expireAt: 2_000_000_000_000,
        timestamp: 1_700_000_000_000,
        userAllocations: []
      })
      expect([await pinset.has(pin.cid), await pinset.has(testCid(2)), await pinset.get(testCid(2)), pinset.count()])
        .toEqual([true, false, undefined, 1])
      expect(await linesOf(consensus)).toEqual([line(pin)])
      const [stored, one] = [await pinset.get(pin.cid), await pinset.line(pin.cid)]
      expect([
        new TextDecoder().decode(one),
        new TextDecoder().decode(stored && encodePinLine(stored)),
        await pinset.line(testCid(2))
      ]).toEqual([line(pin), line(pin), undefined])
      expect(hookCalls).toEqual([`pinned ${pin.cid} first`])
    })

    it('replaces and removes a pin, and ignores removal of an unknown CID', async () => {
      const { consensus, hookCalls } = await openOne()
      const { log } = consensus
      await log.delete(testCid(1))
      await log.put(testPin(1, { name: 'one' }))
      await log.put(testPin(1, { name: 'two', mode: 'direct' }))
      expect(await log.pinset.get(testCid(1))).toMatchObject({ name: 'two', mode: 'direct', maxDepth: 0 })
      expect([log.pinset.count(), await namesOf(consensus)]).toEqual([1, ['two']])
      await log.delete(testCid(1))
      await log.delete(testCid(1))
      expect([
        await log.pinset.get(testCid(1)),
        await log.pinset.has(testCid(1)),
        log.pinset.count(),
        await linesOf(consensus)
      ]).toEqual([undefined, false, 0, []])
      await log.put(testPin(1, { name: 'back' }))
      expect(await namesOf(consensus)).toEqual(['back'])
      expect(hookCalls).toEqual([
        `pinned ${testCid(1)} one`,
        `pinned ${testCid(1)} two`,
        `unpinned ${testCid(1)}`,
        `pinned ${testCid(1)} back`
      ])
    })

    it('skips an `unlessExists` write if the CID is in the pinset', async () => {
      for (const [number, { consensus }] of (await openMany(2)).entries()) {
        await consensus.ready()
        const put = async (name: string): Promise<void> =>
          await consensus.log.put(testPin(number, { name }), { unlessExists: true })
        await Promise.all([put('first'), put('same batch')])
        await put('later')
        expect((await consensus.log.pinset.get(testCid(number)))?.name).toBe('first')
      }
    })

    it('skips an `unlessChanged` write if the pin has since been changed or removed', async () => {
      const { consensus: { log } } = await openOne()
      const read = async (): Promise<Pin | undefined> => await log.pinset.get(testCid(1))
      await log.put(testPin(1, { name: 'one' }))
      const one = await read()
      await log.put(testPin(1, { name: 'two' }), { unlessChanged: one })
      const two = await read()
      expect(two?.name).toBe('two')
      await log.put(testPin(1, { name: 'late' }), { unlessChanged: one })
      await log.delete(testCid(1), { unlessChanged: one })
      expect((await read())?.name).toBe('two')
      // The write is also skipped if an earlier operation in the same batch changed the pin.
      await Promise.all([
        log.put(testPin(2)),
        log.delete(testCid(1)),
        log.put(testPin(1, { name: 'late' }), { unlessChanged: two }),
        log.delete(testCid(2), { unlessChanged: two })
      ])
      expect([await read(), log.pinset.count()]).toEqual([undefined, 1])
      await log.put(testPin(1, { name: 'late' }), { unlessChanged: two })
      expect(await read()).toBeUndefined()
    })

    it("applies a reconciler's write only to the expected pin, and keeps the options and the timestamp", async () => {
      const members = await openMany(2)
      for (const [number, { consensus, hookCalls }] of members.entries()) {
        await consensus.ready()
        const { log } = consensus
        const { elements, write, contested } = reconciliationOf(log)
        const cid = testCid(number)
        expect(await elements(cid.toString())).toEqual([])
        await log.put(testPin(number, { name: 'one', metadata: { b: '1', 10: '2', 9: '3' }, mode: 'direct' }))
        const before = await log.pinset.get(cid)
        const listed = (await collect(log.pinset.listed())).flat().find((pin) => pin.cid === cid.toString())
        if (listed === undefined) return expect.unreachable()
        expect(await write({ ...listed, allocations: [testPeer(7).toString()] }, listed)).toBe(true)
        expect(await log.pinset.get(cid)).toEqual({ ...before, allocations: [testPeer(7)] })
        expect(hookCalls.filter((call) => call === `pinned ${cid} one`)).toHaveLength(2)
        expect(await write({ ...listed, allocations: [testPeer(8).toString()] }, listed)).toBe(false)
        expect(await collect(contested())).toEqual([])
        // The removal is not committed yet when the write reads the pin.
        const [{ pin } = expect.unreachable()] = await elements(cid.toString())
        const [, isWritten] = await Promise.all([log.delete(cid), write({ ...pin, allocations: [] }, pin)])
        expect([isWritten, await log.pinset.has(cid)]).toEqual([false, false])
      }
    })

    it('completes many concurrent writes', async () => {
      const { consensus, hookCalls } = await openOne()
      const numbers = Array.from({ length: 200 }, (_, index) => index)
      await Promise.all(numbers.map((number) => consensus.log.put(testPin(number, { name: `n${number}` }))))
      expect(consensus.log.pinset.count()).toBe(200)
      expect((await namesOf(consensus)).length).toBe(200)
      await Promise.all(
        numbers.map((number) =>
          number % 2 === 0
            ? consensus.log.delete(testCid(number))
            : consensus.log.put(testPin(number, { name: 'again' }))
        )
      )
      expect([consensus.log.pinset.count(), new Set(await namesOf(consensus))]).toEqual([100, new Set(['again'])])
      expect(hookCalls.length).toBe(400)
    })

    it('filters pins by type', async () => {
      const { consensus } = await openOne()
      const meta: Pin = { ...testPin(2, { name: 'meta' }), type: 'meta-pin', reference: testCid(3) }
      const dag: Pin = { ...testPin(3, { name: 'dag' }), type: 'clusterdag-pin', maxDepth: 0, reference: testCid(2) }
      const shard: Pin = { ...testPin(4, { name: 'shard' }), type: 'shard-pin', maxDepth: 1 }
      for (const pin of [testPin(1, { name: 'plain' }), meta, dag, shard]) await consensus.log.put(pin)
      expect((await namesOf(consensus)).sort()).toEqual(['dag', 'meta', 'plain', 'shard'])
      expect(await namesOf(consensus, { types: pinTypeFlag('pin') })).toEqual(['plain'])
      expect((await namesOf(consensus, { types: pinTypeFlag('meta-pin') | pinTypeFlag('shard-pin') })).sort()).toEqual([
        'meta',
        'shard'
      ])
      expect(await linesOf(consensus, { types: pinTypeFlag('clusterdag-pin') })).toEqual([line(dag)])
      expect((await namesOf(consensus, { types: pinTypeFlag('meta-pin') | pinTypeFlag('pin') })).sort()).toEqual([
        'meta',
        'plain'
      ])
      expect(await namesOf(consensus, { types: pinTypeFlag('bad-type') })).toEqual([])
      await consensus.log.delete(meta.cid)
      expect(await namesOf(consensus, { types: pinTypeFlag('meta-pin') })).toEqual([])
    })

    it('lists expired pins, using the latest version of each pin', async () => {
      const { consensus } = await openOne()
      const at = 1_800_000_000_000
      await consensus.log.put(testPin(1, { name: 'early', expireAt: at - 10_000 }))
      await consensus.log.put(testPin(2, { name: 'exact', expireAt: at }))
      await consensus.log.put(testPin(3, { name: 'never' }))
      await consensus.log.put(testPin(4, { name: 'prolonged', expireAt: at - 20_000 }))
      await consensus.log.put(testPin(4, { name: 'prolonged', expireAt: at + 20_000 }))
      await consensus.log.put(testPin(5, { name: 'gone', expireAt: at - 30_000 }))
      await consensus.log.delete(testCid(5))
      const expired = async (now: number): Promise<string[]> =>
        (await collect(consensus.log.pinset.expired(now))).map((pin) => pin.name)
      expect(await expired(at - 20_000)).toEqual([])
      expect(await expired(at)).toEqual(['early'])
      expect(await expired(at + 1)).toEqual(['early', 'exact'])
      expect(await expired(at + 20_001)).toEqual(['early', 'exact', 'prolonged'])
    })

    it('lists a large pinset in chunks while it is being modified', async () => {
      const { consensus } = await openOne()
      await Promise.all(Array.from({ length: 2500 }, (_, index) => consensus.log.put(testPin(index))))
      let chunks = 0
      let total = 0
      for await (const chunk of consensus.log.pinset.lines()) {
        if (chunks++ === 0) await consensus.log.put(testPin(5000))
        total += chunk.length
        expect(chunk.length).toBeLessThanOrEqual(1000)
      }
      expect([2500, 2501]).toContain(total)
      expect(chunks).toBeLessThan(100)
      expect(consensus.log.pinset.count()).toBe(2501)
    })

    it('keeps the pinset across a restart without calling hooks again', async () => {
      const member = await openOne()
      await member.consensus.log.put(testPin(1, { name: 'kept', expireAt: 1_800_000_000_000 }))
      await member.consensus.log.put(testPin(2, { name: 'gone' }))
      await member.consensus.log.delete(testCid(2))
      const hookCalls = [...member.hookCalls]
      const again = await member.restart()
      onTestFinished(() => again.stop())
      await again.ready()
      expect([await namesOf(again), again.log.pinset.count()]).toEqual([['kept'], 1])
      expect(await collect(again.log.pinset.expired(1_900_000_000_000))).toHaveLength(1)
      await again.log.put(testPin(3, { name: 'new' }))
      expect((await namesOf(again)).sort()).toEqual(['kept', 'new'])
      expect(member.hookCalls).toEqual([...hookCalls, `pinned ${testCid(3)} new`])
    })

    it('replicates every change to every peer', async () => {
      const members = await openMany(3)
      await Promise.all(members.map(({ consensus }) => consensus.ready()))
      for (const [index, { consensus }] of members.entries()) {
        await consensus.log.put(testPin(index, { name: `from ${index}` }))
      }
      await vi.waitFor(() => {
        expect(members.map(({ consensus }) => consensus.log.pinset.count())).toEqual([3, 3, 3])
      })
      await members[0]?.consensus.log.delete(testCid(2))
      await vi.waitFor(() => {
        expect(members.map(({ consensus }) => consensus.log.pinset.count())).toEqual([2, 2, 2])
      })
      const [first, ...others] = await Promise.all(members.map(({ consensus }) => linesOf(consensus)))
      for (const lines of others) expect(lines).toEqual(first)
      for (const { hookCalls } of members) expect(hookCalls).toContain(`unpinned ${testCid(2)}`)
    })

    it('rejects `ready`, `put` and `delete` if the signal is aborted', async () => {
      const { consensus } = await openOne()
      const reason = new Error('enough')
      await expect(consensus.ready({ signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
      await expect(consensus.log.put(testPin(1), { signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
      await expect(consensus.log.delete(testCid(1), { signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
      expect(consensus.log.pinset.count()).toBe(0)
    })

    it('allows `clean` to delete its state only while it is stopped', async () => {
      const member = await openOne()
      await member.consensus.log.put(testPin(1, { name: 'one', expireAt: 1_700_000_001_000 }))
      await expect(member.consensus.clean()).rejects.toThrow('stopped')
      await member.consensus.stop()
      await member.consensus.clean()
      const again = await member.restart()
      onTestFinished(() => again.stop())
      expect([
        again.log.pinset.count(),
        await linesOf(again),
        await collect(again.log.pinset.expired(1_800_000_000_000))
      ]).toEqual([0, [], []])
    })

    it('can be stopped twice, and rejects writes afterwards', async () => {
      const { consensus } = await openOne()
      await consensus.stop()
      await consensus.stop()
      await expect(consensus.log.put(testPin(1))).rejects.toThrow()
    })

    // The remaining tests do not apply to Raft, where the log defines the peerset and every voter is trusted.
    if (hasVoters) return

    it('returns a sorted peerset made up of this peer and the peers that sent ping metrics', async () => {
      const [member] = await openMany(2)
      if (member === undefined) throw new Error('no member')
      expect((await member.consensus.peerset.peers()).map(String)).toContain(member.peerId.toString())
      member.metrics.push(
        testMetric('ping', testPeer(2)),
        testMetric('ping', testPeer(1)),
        testMetric('freespace', testPeer(3))
      )
      expect((await member.consensus.peerset.peers()).map(String)).toEqual([testPeer(1), testPeer(2)].map(String))
      await member.consensus.peerset.add(testPeer(2))
    })

    it('trusts itself and the configured peers', async () => {
      const [member] = await openMany(1, { trustedPeers: [testPeer(7)] })
      const trust = member?.consensus.trust
      expect([testPeer(1), testPeer(7), testPeer(8)].map((peer) => trust?.isTrusted(peer))).toEqual([true, true, false])
      trust?.trust(testPeer(8))
      trust?.distrust(testPeer(7))
      trust?.distrust(testPeer(1))
      expect([testPeer(1), testPeer(7), testPeer(8)].map((peer) => trust?.isTrusted(peer))).toEqual([true, false, true])
      trust?.configure([testPeer(9)])
      expect([1, 7, 8, 9].map((number) => trust?.isTrusted(testPeer(number)))).toEqual([true, false, true, true])
      trust?.configure('*')
      trust?.configure([])
      expect([1, 7, 8, 9].map((number) => trust?.isTrusted(testPeer(number)))).toEqual([true, false, true, false])
    })
  })
}
