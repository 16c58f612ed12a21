import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { AllocationRequest } from '../../../../src/cluster/allocator/allocator.ts'
import { balancedAllocator } from '../../../../src/cluster/allocator/balanced.ts'
import type { Metric } from '../../../../src/network/monitor/metric.ts'
import { allocatorContract } from '../../../contract/allocator.ts'
import { testMetric, testPeer } from '../../../contract/values.ts'

allocatorContract('balanced', () => balancedAllocator({ allocateBy: ['freespace'] }))

interface Host {
  readonly number: number
  readonly region: string
  readonly free: bigint
}
const tag = ({ number, region }: Host): Metric =>
  testMetric('tag:region', testPeer(number), { value: region, partitionable: true })
const space = ({ number, free }: Host): Metric =>
  testMetric('freespace', testPeer(number), { value: String(free), weight: free })
const requestOf = (hosts: readonly Host[], change: Partial<AllocationRequest> = {}): AllocationRequest => ({
  replicationFactorMin: 1,
  replicationFactorMax: hosts.length,
  current: [],
  priority: [],
  blacklist: [],
  eligible: () => true,
  metrics: new Map([['tag:region', hosts.map(tag)], ['freespace', hosts.map(space)]]),
  ...change
})
const byRegion = balancedAllocator({ allocateBy: ['tag:region', 'freespace'] })
const order = (request: AllocationRequest): string[] => byRegion.allocate(request).map(String)
const names = (...numbers: number[]): string[] => numbers.map((number) => String(testPeer(number)))

describe('balanced allocator', () => {
  it('picks groups round-robin by weight, and peers within a group by free space', () => {
    const hosts = [
      { number: 1, region: 'eu', free: 10n },
      { number: 2, region: 'eu', free: 30n },
      { number: 3, region: 'us', free: 100n },
      { number: 4, region: 'as', free: 5n },
      { number: 5, region: 'us', free: 1n }
    ]
    expect(order(requestOf(hosts))).toEqual(names(3, 2, 4, 5, 1))
  })

  it.each([undefined, (_: unknown, free: number) => free])('puts no pin twice on one host (chance: %s)', (chance) => {
    const peers = [1, 2, 3].map((number) => ({ number, region: 'eu', free: number === 3 ? 1n : 100n }))
    const hostOf = (peer: unknown): string | undefined => names(1, 2).includes(String(peer)) ? 'shared' : undefined
    const request = requestOf(peers, { replicationFactorMin: 2, replicationFactorMax: 2, chance, hostOf })
    const pins = Array.from({ length: 30 }, () => order(request))
    expect(pins.filter((holders) => holders.every(hostOf))).toEqual([])
    expect(order({ ...request, replicationFactorMax: 3 })).toHaveLength(3)
  })

  it('prefers another group to another host', () => {
    const peers = [1, 2, 3].map((number) => ({ number, region: number === 2 ? 'us' : 'eu', free: 9n - BigInt(number) }))
    const hostOf = (peer: unknown): string => names(1, 2).includes(String(peer)) ? 'shared' : 'other'
    expect(order(requestOf(peers, { replicationFactorMax: 2, hostOf }))).toEqual(names(1, 2))
  })

  it('orders groups of the same weight by their tag value', () => {
    expect(order(requestOf([{ number: 1, region: 'b', free: 7n }, { number: 2, region: 'a', free: 7n }]))).toEqual(
      names(2, 1)
    )
  })

  it('does not merge peers with equal free space into one partition', () => {
    const hosts = [
      { number: 1, region: 'eu', free: 100n },
      { number: 2, region: 'eu', free: 100n },
      { number: 3, region: 'eu', free: 150n }
    ]
    expect(order(requestOf(hosts))[0]).toBe(String(testPeer(3)))
  })

  it('puts preferred peers first, and sorts them by free space', () => {
    const hosts = [1, 2, 3, 4].map((number) => ({ number, region: 'eu', free: BigInt(number) }))
    expect(order(requestOf(hosts, { priority: [testPeer(1), testPeer(2)] }))).toEqual(names(2, 1, 4, 3))
  })

  it('adds holders from the groups with the fewest holders, after the preferred peers', () => {
    const hosts = ['eu', 'eu', 'eu', 'us', 'us', 'as'].map((region, index) => ({
      number: index + 1,
      region,
      free: BigInt(100 - 10 * index)
    }))
    const adding = { current: [testPeer(1)], replicationFactorMin: 2 }
    expect(order(requestOf(hosts, adding))).toEqual(names(1, 4, 6, 2, 5, 3))
    expect(order(requestOf(hosts, { ...adding, priority: [testPeer(5)] }))).toEqual(names(1, 5, 6, 2, 4, 3))
  })

  it('compares nested groups from the outside in, and counts the group of a full holder', () => {
    const places = [['eu', 'a'], ['eu', 'a'], ['eu', 'b'], ['us', 'a']] as const
    const tags = (level: 0 | 1): Metric[] =>
      places.map((place, index) => testMetric('tag', testPeer(index + 1), { value: place[level], partitionable: true }))
    const free = [2, 3, 4].map((number) => space({ number, region: '', free: BigInt(100 - number) }))
    const metrics = new Map([['region', tags(0)], ['rack', tags(1)], ['freespace', free]])
    const holder = [testPeer(1)]
    const request = { metrics, current: holder, full: holder, replicationFactorMin: 3, replicationFactorMax: 3 }
    expect(balancedAllocator({ allocateBy: [...metrics.keys()] }).allocate(requestOf([], request)).map(String))
      .toEqual(names(1, 4, 3))
  })

  it('breaks ties between equal peers randomly', () => {
    const hosts = [1, 2, 3, 4].map((number) => ({ number, region: 'eu', free: 5n }))
    const random = (() => {
      let step = 0
      return () => (step++ * 0.37) % 1
    })()
    const allocator = balancedAllocator({ allocateBy: ['tag:region', 'freespace'], random })
    const first = new Set(
      Array.from({ length: 40 }, () => String(allocator.allocate(requestOf(hosts, { replicationFactorMax: 1 }))[0]))
    )
    expect(first.size).toBe(4)
  })

  const host = fc.record({ region: fc.constantFrom('a', 'b', 'c'), free: fc.bigInt({ min: 1n, max: 5n }) })
  const hosts = fc.array(host, { minLength: 1, maxLength: 12 }).map((list) =>
    list.map((one, index): Host => ({ ...one, number: index + 1 }))
  )

  it('never picks two peers from one group while another group has peers left', async () => {
    await fc.assert(fc.property(hosts, (list) => {
      const regionOf = new Map(list.map((one) => [String(testPeer(one.number)), one.region]))
      const left = Map.groupBy(list, ({ region }) => region)
      const remaining = new Map([...left].map(([region, members]) => [region, members.length]))
      let round = new Set<string>()
      for (const peer of order(requestOf(list))) {
        const region = regionOf.get(peer) ?? ''
        if (round.has(region)) {
          const others = [...remaining].filter(([name, count]) => count > 0 && !round.has(name))
          expect(others).toEqual([])
          round = new Set()
        }
        round.add(region)
        remaining.set(region, (remaining.get(region) ?? 0) - 1)
      }
    }))
  })

  it('returns distinct peers, respects the replication factors and keeps valid current allocations', async () => {
    const some = fc.uniqueArray(fc.integer({ min: 1, max: 14 }), { maxLength: 6 })
    await fc.assert(
      fc.property(
        hosts,
        some,
        some,
        some,
        fc.integer({ min: 1, max: 6 }),
        fc.integer({ min: 0, max: 4 }),
        (list, current, priority, blacklist, min, extra) => {
          const request = requestOf(list, {
            replicationFactorMin: min,
            replicationFactorMax: min + extra,
            current: current.map(testPeer),
            priority: priority.map(testPeer),
            blacklist: blacklist.map(testPeer)
          })
          const isEligible = (number: number): boolean => number <= list.length && !blacklist.includes(number)
          const holding = current.filter(isEligible)
          const available = list.filter(({ number }) => isEligible(number) && !current.includes(number)).length
          if (holding.length < min && available < min - holding.length) {
            expect(() => byRegion.allocate(request)).toThrow(/not enough peers/)
            return
          }
          const chosen = order(request)
          expect(new Set(chosen).size).toBe(chosen.length)
          if (holding.length > min + extra) {
            expect(chosen).toEqual(names(...holding.slice(0, min + extra)))
          } else if (holding.length >= min) {
            expect(chosen).toEqual(names(...current))
          } else {
            expect(chosen.length).toBe(Math.min(min + extra, holding.length + available))
            expect(chosen.slice(0, holding.length)).toEqual(names(...holding))
          }
        }
      )
    )
  })
})
