import { describe, expect, it } from 'vitest'
import type { AllocationRequest, Allocator } from '../../src/cluster/allocator/allocator.ts'
import { testMetric, testPeer, testPeers } from './values.ts'

/**
 * Contract tests for every allocator, regardless of how it orders peers. `open` returns an allocator that needs only
 * the `freespace` metric.
 */
export function allocatorContract (name: string, open: () => Allocator): void {
  const freespace = (numbers: readonly number[]) =>
    new Map([[
      'freespace',
      numbers.map((number) =>
        testMetric('freespace', testPeer(number), { weight: BigInt(number), value: String(number) })
      )
    ]])
  const request = (change: Partial<AllocationRequest> = {}): AllocationRequest => ({
    replicationFactorMin: 2,
    replicationFactorMax: 3,
    current: [],
    priority: [],
    blacklist: [],
    metrics: freespace([1, 2, 3, 4, 5, 6]),
    eligible: () => true,
    ...change
  })
  const ids = (allocations: ReturnType<Allocator['allocate']>): string[] => allocations.map(String)

  describe(`allocator: ${name}`, () => {
    it('returns no allocations for a pin that is replicated everywhere', () => {
      expect(open().allocate(request({ replicationFactorMin: -1, replicationFactorMax: -1, metrics: new Map() })))
        .toEqual([])
    })

    it('allocates distinct peers up to the maximum', () => {
      const chosen = ids(open().allocate(request()))
      expect(chosen).toHaveLength(3)
      expect(new Set(chosen).size).toBe(3)
    })

    it('allocates fewer than the maximum if the minimum is met', () => {
      expect(ids(open().allocate(request({ replicationFactorMax: 5, metrics: freespace([1, 2]) }))).toSorted()).toEqual(
        ids(testPeers(2)).toSorted()
      )
    })

    it('keeps the current allocations if they meet the minimum', () => {
      const current = [testPeer(9), testPeer(4), testPeer(2)]
      expect(open().allocate(request({ current }))).toEqual(current)
    })

    it('replaces unavailable peers, and lists the remaining current peers first', () => {
      const chosen = ids(open().allocate(request({ current: [testPeer(9), testPeer(4)] })))
      expect(chosen).toHaveLength(3)
      expect(chosen[0]).toBe(String(testPeer(4)))
      expect(chosen).not.toContain(String(testPeer(9)))
    })

    it('drops allocations beyond the maximum', () => {
      const current = testPeers(5)
      expect(open().allocate(request({ current }))).toEqual(current.slice(0, 3))
    })

    it('picks priority peers first and skips unavailable ones', () => {
      const chosen = ids(
        open().allocate(
          request({ replicationFactorMin: 1, replicationFactorMax: 2, priority: [testPeer(9), testPeer(1)] })
        )
      )
      expect(chosen[0]).toBe(String(testPeer(1)))
      expect(chosen).toHaveLength(2)
    })

    it('never chooses a peer that is blacklisted, ineligible or without a valid metric', () => {
      const metrics = new Map([['freespace', [
        ...freespace([1, 2, 3, 4, 5]).get('freespace') ?? [],
        testMetric('freespace', testPeer(6), { valid: false })
      ]]])
      const chosen = ids(
        open().allocate(
          request({
            metrics,
            blacklist: [testPeer(5)],
            eligible: (peer) => !peer.equals(testPeer(4)),
            replicationFactorMax: 6
          })
        )
      )
      expect(chosen.toSorted()).toEqual(ids([testPeer(1), testPeer(2), testPeer(3)]).toSorted())
    })

    it('does not count a peer that is blacklisted or has no metric as holding the pin', () => {
      const chosen = ids(
        open().allocate(
          request({ current: [testPeer(1), testPeer(2)], blacklist: [testPeer(1)], metrics: freespace([1, 2, 3]) })
        )
      )
      expect(chosen).toEqual(ids([testPeer(2), testPeer(3)]))
    })

    it('throws a "not enough peers" error if the minimum cannot be met', () => {
      expect(() =>
        open().allocate(
          request({
            current: [testPeer(1)],
            replicationFactorMin: 3,
            replicationFactorMax: 5,
            metrics: freespace([1, 2])
          })
        )
      ).toThrow(
        'not enough peers to allocate CID. Needed at least: 2. Wanted at most: 4. Available candidates: 1. See logs for more info.'
      )
    })

    it('ignores peers that lack a required metric', () => {
      const allocator = open()
      expect(() => allocator.allocate(request({ metrics: new Map() }))).toThrow(/Available candidates: 0/)
      // Peers 3 to 6 report only an unrelated metric, so they must not be chosen, even if they already hold the pin or
      // have priority.
      const metrics = new Map([
        ...freespace([1, 2]),
        ['ping', testPeers(6).map((peer) => testMetric('ping', peer))]
      ])
      const chosen = allocator.allocate(
        request({ metrics, current: [testPeer(3)], priority: [testPeer(4)], replicationFactorMax: 6 })
      )
      expect(ids(chosen).toSorted()).toEqual(ids(testPeers(2)).toSorted())
    })
  })
}
