import { expect, it } from 'vitest'
import { PeerClocks } from '../../../../src/network/monitor/peer-clocks.ts'
import { testPeer } from '../../../contract/values.ts'

const minute = 60_000
const at = (ms: number): bigint => BigInt(ms) * 1_000_000n

/**
 * Records a ping every `interval` ms from a peer whose clock is `ahead` ms ahead. Each ping has a TTL of two intervals.
 * Returns the time one interval after the last ping.
 */
function ping (
  clocks: PeerClocks,
  peer: number,
  { ahead, interval, from = 0, count = 6, late = () => 0 }: {
    readonly ahead: number,
    readonly interval: number,
    readonly from?: number,
    readonly count?: number,
    readonly late?: (index: number) => number
  }
): number {
  for (let index = 0; index < count; index++) {
    const sent = from + index * interval
    clocks.record({ peer: testPeer(peer), expire: at(sent + ahead + 2 * interval) }, sent + late(index))
  }
  return from + count * interval
}

const aheadIn = (clocks: PeerClocks, now: number): readonly number[] | undefined =>
  clocks.all(now)?.map(({ ahead }) => ahead)

it.each([1000, 15_000, 5 * minute])('estimates the clock offset for a ping interval of %i ms', (interval) => {
  for (const ahead of [0, 7 * minute, -7 * minute]) {
    const clocks = new PeerClocks(0)
    expect(aheadIn(clocks, ping(clocks, 1, { ahead, interval }))).toEqual([ahead])
  }
})

it('is not misled by delayed pings', () => {
  const clocks = new PeerClocks(0)
  expect(aheadIn(clocks, ping(clocks, 1, { ahead: 0, interval: 15_000, late: (index) => index === 3 ? 0 : 9000 })))
    .toEqual([0])
})

it("does not report a peer's clock as behind just because pings were lost or extra pings were sent", () => {
  const clocks = new PeerClocks(0)
  for (const sent of [0, 15_000, 16_000, 60_000]) clocks.record({ peer: testPeer(1), expire: at(sent + 30_000) }, sent)
  expect(aheadIn(clocks, 61_000)?.[0]).toBeGreaterThanOrEqual(0)
  expect(aheadIn(clocks, 61_000)?.[0]).toBeLessThanOrEqual(30_000)
})

it('reports offsets only after a ping or a one-minute wait, both at startup and after a local clock jump', () => {
  const clocks = new PeerClocks(0)
  expect(clocks.all(59_000)).toBeUndefined()
  expect(clocks.all(61_000)).toEqual([])
  const now = ping(clocks, 1, { ahead: 0, interval: 15_000 })
  clocks.restart(now + 5 * minute)
  expect(clocks.all(now + 5 * minute)).toBeUndefined()
  ping(clocks, 1, { ahead: -5 * minute, interval: 15_000, from: now + 5 * minute })
  expect(aheadIn(clocks, now + 7 * minute)).toEqual([-5 * minute])
})

it('forgets peers that stop pinging, and limits the number of tracked peers', () => {
  const clocks = new PeerClocks(0)
  const now = ping(clocks, 1, { ahead: 0, interval: 15_000 })
  expect(clocks.all(now + 16 * minute)).toEqual([])
  for (let peer = 0; peer < 4200; peer++) clocks.record({ peer: testPeer(peer), expire: at(now) }, now)
  expect(clocks.all(now)).toHaveLength(4096)
})
