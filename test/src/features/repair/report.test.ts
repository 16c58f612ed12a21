/** Tests the replication report, its routes and its alert with in-memory peers. */
import type { PeerId } from '@libp2p/interface'
import { expect, it, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { replicationRoutes } from '../../../../src/api/routes/replication.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'
import type { Member } from '../../cluster/test-cluster.ts'
import { runningCluster, TestCluster } from '../../cluster/test-cluster.ts'
import { spyOnScans, watched } from './watched.ts'

const minute = 60_000
const grace = 4 * minute
const options = { replicationGracePeriod: grace }

async function allocate (
  { peer }: Member,
  number: number,
  allocations: readonly PeerId[],
  min = allocations.length
): Promise<void> {
  const factors = { replicationFactorMin: min, replicationFactorMax: allocations.length }
  await peer.consensus.log.put({ ...pinWith(testCid(number), { name: `pin ${number}`, ...factors }), allocations })
}
const alertsOf = ({ peer }: Member): readonly string[] =>
  peer.alerts().filter(({ name }) => name === 'replication').map(({ value }) => value)

it('reports the pins of a dead holder, and raises one alert after the grace period', async () => {
  const cluster = await runningCluster(3, options)
  const [a, b, c] = [cluster.at(0), cluster.at(1), cluster.at(2)]
  const api = createApi(a.peer, { routes: replicationRoutes(await watched(a)) })
  const client = new ClusterClient({ transport: localTransport(api) })
  await allocate(a, 1, [b.id, c.id])
  await allocate(a, 2, [c.id])
  await allocate(a, 3, [b.id, c.id], 1)
  await a.peer.pin(testCid(4))
  await cluster.clock.advance(minute)
  expect(await client.replication()).toMatchObject({ pins: 4, counts: { under_replicated: 0 }, offline: [] })

  await c.peer.stop()
  await cluster.clock.advance(grace)
  expect(await client.replication()).toMatchObject({
    counts: { under_replicated: 2, unavailable: 1 },
    overdue: 0,
    gracePeriod: grace,
    repair: 'off',
    reconciler: undefined,
    basis: 'statuses',
    caveats: [],
    offline: [{ id: c.id.toString(), name: 'peer-3', lastSeen: expect.any(Number) as number, pins: 3 }]
  })
  expect(await collect(client.replicationPins('under_replicated'))).toHaveLength(2)
  expect(await collect(client.replicationPins('unavailable'))).toEqual([
    {
      cid: testCid(2).toString(),
      name: 'pin 2',
      healthy: 0,
      minimum: 1,
      allocations: [c.id.toString()],
      offline: [c.id.toString()]
    }
  ])
  await expect(collect(client.json.replicationPins('lost'))).rejects.toMatchObject({ code: 400 })
  expect(alertsOf(a)).toEqual([])

  await cluster.clock.advance(3 * grace)
  expect(alertsOf(a)).toEqual([
    expect.stringMatching(
      /^2 items have too few copies\. No machine has automatic repair.* 1 item has no reachable copy/
    )
  ])
  // A second loss is reported without waiting for the daily reminder.
  await b.peer.stop()
  await cluster.clock.advance(2 * grace)
  expect(alertsOf(a)).toEqual([expect.stringMatching(/^4 items .*may be cut off/), expect.any(String)])
})

it('raises no alert for outages that each end within the grace period', async () => {
  const cluster = await runningCluster(2, options)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const health = await watched(a)
  await a.peer.pin(testCid(1))
  for (let outage = 0; outage < 2; outage++) {
    cluster.network.partition([a.id])
    await cluster.clock.advance(3 * minute)
    expect(await health.report()).toMatchObject({
      counts: { under_replicated: 1, unavailable: 0 },
      caveats: ['isolated'],
      offline: [{ id: b.id.toString(), pins: 0 }]
    })
    cluster.network.heal()
    await cluster.network.connectAll()
    await cluster.until(() => expect(health.counts?.under_replicated).toBe(0))
  }
  expect(alertsOf(a)).toEqual([])
})

it('finds a single peer healthy, repeats the alert for a holder that was never seen, and ends it', async () => {
  const cluster = await runningCluster(1, { replicationGracePeriod: minute })
  const a = cluster.at(0)
  const health = await watched(a)
  await a.peer.pin(testCid(1))
  expect([await health.report(), health.counts]).toMatchObject([{ caveats: ['starting'] }, undefined])
  await cluster.clock.advance(minute)
  expect(await health.report()).toMatchObject({ pins: 1, counts: { under_replicated: 0 }, caveats: [] })

  await a.peer.unpin(testCid(1))
  await allocate(a, 2, [a.id, testPeer(9)])
  expect(await health.report()).toMatchObject({
    counts: { under_replicated: 1, unavailable: 0 },
    offline: [{ id: testPeer(9).toString(), name: '', lastSeen: undefined, pins: 1 }]
  })
  await cluster.clock.advance(26 * minute)
  expect(alertsOf(a)).toHaveLength(2)
  await a.peer.unpin(testCid(2))
  await cluster.clock.advance(25 * minute)
  expect(alertsOf(a)).toHaveLength(2)
})

it('reports on a follower, which raises no alert', async () => {
  const cluster = new TestCluster()
  const crdt = { trustedPeers: [testPeer(1)] }
  const a = cluster.create({ crdt })
  const follower = cluster.create({ ...options, crdt, followerMode: true, disableRepinning: false })
  await cluster.start()
  const health = await watched(follower)
  const raise = vi.spyOn((follower.peer as ClusterPeer).context.monitor, 'raise')
  await allocate(a, 1, [a.id, follower.id])
  await allocate(a, 2, [follower.id, testPeer(9)])
  await cluster.until(async () => {
    expect(await health.report()).toMatchObject({ pins: 2, counts: { under_replicated: 1 }, repair: 'follower' })
  })
  await cluster.clock.advance(2 * grace)
  expect([(await health.report()).overdue, raise.mock.calls]).toEqual([1, []])
})

it('scans only after a change that can affect the report', async () => {
  const cluster = await runningCluster(3, options)
  const a = cluster.at(0)
  const health = await watched(a)
  await allocate(a, 1, [a.id, cluster.at(1).id])
  await cluster.clock.advance(minute)
  const scans = spyOnScans(a)
  await cluster.at(2).peer.stop()
  await cluster.clock.advance(grace / 2)
  await health.report()
  await collect(health.list('under_replicated'))
  expect(scans).toHaveBeenCalledTimes(0)

  // The number of pins stays the same.
  await allocate(a, 1, [a.id, testPeer(9)])
  const reports = await Promise.all([health.report(), health.report()])
  expect(reports.map(({ counts }) => counts.under_replicated)).toEqual([1, 1])
  expect(scans).toHaveBeenCalledTimes(1)
  await cluster.clock.advance(2 * grace)
  scans.mockClear()
  // The daily checks of single replicas need one scan per grace period.
  await cluster.clock.advance(grace)
  expect(scans).toHaveBeenCalledTimes(1)
})

it.each([
  ['warns once if repair is off and a pin has allocations', {}, {}, 1],
  ['does not warn about repair on a follower', { followerMode: true }, {}, 0],
  ['does not warn about repair if another peer reconciles', {}, { replicationRepair: true }, 0]
])('%s', async (_, own, others, count) => {
  const warn = vi.fn()
  const logger = { forComponent: () => ({ ...silentLogger.forComponent(''), warn }) }
  const warnings = (): number => warn.mock.calls.filter(([text]) => String(text).includes('replication enable')).length
  const cluster = new TestCluster()
  const local = cluster.create({ ...options, ...own, components: { logger } })
  const writer = cluster.create({ ...options, ...others })
  await cluster.start()
  await watched(local)
  await writer.peer.pin(testCid(1))
  await cluster.clock.advance(2 * minute)
  expect(warnings()).toBe(0)
  await allocate(writer, 2, [writer.id])
  await cluster.until(async () => expect(await local.peer.pinGet(testCid(2))).toBeDefined())
  await cluster.clock.advance(2 * minute)
  expect(warnings()).toBe(count)
})
