/** Tests that a malicious peer cannot use metrics to impersonate other peers or to exhaust memory. */
import type { PeerId } from '@libp2p/interface'
import { expect, it, onTestFinished } from 'vitest'
import { encodeMetric } from '../../../../src/network/monitor/metric-codec.ts'
import { MetricStore } from '../../../../src/network/monitor/metric-store.ts'
import type { Metric } from '../../../../src/network/monitor/metric.ts'
import { metricsTopic, pubsubMonitor } from '../../../../src/network/monitor/pubsub-monitor.ts'
import { ManualClock, testMetric, testPeer } from '../../../contract/values.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'

const second = 1_000_000_000n
const hour = 3_600_000

async function open () {
  const clock = new ManualClock()
  const network = createMemoryNetwork({ clock })
  const [self, evil, honest] = [network.join(testPeer(1)), network.join(testPeer(2)), network.join(testPeer(3))]
  for (const member of [self, evil, honest]) await member.start()
  const [warnings, infos]: [unknown[][], unknown[][]] = [[], []]
  const log = {
    debug: () => {},
    info: (...values: unknown[]) => {
      infos.push(values)
    },
    error: () => {},
    warn: (...values: unknown[]) => {
      warnings.push(values)
    }
  }
  const monitor = pubsubMonitor({ transport: self, clock, logger: { forComponent: () => log } })
  await monitor.start()
  onTestFinished(() => monitor.stop())
  await network.connectAll()
  const nowNs = (): bigint => BigInt(clock.now()) * 1_000_000n
  const send = async (by: 'evil' | 'honest', metric: Metric): Promise<void> => {
    await (by === 'evil' ? evil : honest).pubsub.publish(metricsTopic, encodeMetric(metric))
    await network.settled()
  }
  const alive = (name = 'ping'): readonly PeerId[] => monitor.latestValid(name).map(({ peer }) => peer)
  const isConnected = (): boolean => self.connectedPeers().some((peer) => peer.equals(evil.peerId))
  return { clock, network, self, evil, honest, monitor, warnings, infos, nowNs, send, alive, isConnected }
}

it("rejects metrics sent in another peer's name and disconnects the sender", async () => {
  const { send, nowNs, alive, isConnected, self } = await open()
  await send(
    'honest',
    testMetric('ping', testPeer(3), { expire: nowNs() + 30n * second, value: '{"peer_name":"honest"}' })
  )
  for (let times = 0; times < 10; times++) {
    await send('evil', testMetric('ping', testPeer(3), { expire: nowNs() + 60n * second, valid: false, value: '{}' }))
  }
  expect(alive()).toHaveLength(1)
  expect(isConnected()).toBe(false)
  expect(self.connectedPeers()).toHaveLength(1)
})

it('ignores a replayed old ping, whether its author is online or offline', async () => {
  const { clock, send, nowNs, alive, monitor, warnings } = await open()
  const old = testMetric('ping', testPeer(3), { expire: nowNs() + 30n * second })
  await send('honest', old)
  await clock.advance(2 * hour)
  expect(alive()).toEqual([])
  // The network accepts the replay, because the message has the author's genuine old signature.
  await send('honest', old)
  expect(alive()).toEqual([])
  await send('honest', testMetric('ping', testPeer(3), { expire: nowNs() + 30n * second }))
  const before = monitor.alerts().length
  await send('honest', old)
  await clock.advance(16_000)
  expect(alive()).toHaveLength(1)
  expect(monitor.alerts()).toHaveLength(before)
  expect(warnings.filter(([message]) => String(message).includes('clock'))).toHaveLength(1)
})

it('caps the TTL at one hour for pings and one day for other metrics', async () => {
  const { clock, send, alive } = await open()
  const expire = 2n ** 63n - 1n
  await send('evil', testMetric('ping', testPeer(2), { expire }))
  await send('evil', testMetric('freespace', testPeer(2), { expire }))
  await clock.advance(hour - 1)
  expect(alive()).toHaveLength(1)
  await clock.advance(2)
  expect([alive().length, alive('freespace').length]).toEqual([0, 1])
  await clock.advance(24 * hour)
  expect(alive('freespace')).toHaveLength(0)
})

it('limits the number of names and the size of the values stored per peer', async () => {
  const { send, nowNs, monitor, alive } = await open()
  await send('honest', testMetric('ping', testPeer(3), { expire: nowNs() + 30n * second }))
  for (let number = 0; number < 1000; number++) {
    await send(
      'evil',
      testMetric(`name ${number}`, testPeer(2), { expire: nowNs() + 30n * second, value: 'x'.repeat(1000) })
    )
  }
  expect(monitor.metricNames().length).toBeLessThanOrEqual(129)
  await send('evil', testMetric('large', testPeer(2), { expire: nowNs() + 30n * second, value: 'x'.repeat(100_000) }))
  expect(monitor.metricNames()).not.toContain('large')
  expect(alive()).toHaveLength(1)
})

it('stays within its limits when flooded with fake peers, and still admits connected peers', () => {
  const now = Date.UTC(2026, 10, 25)
  const [neighbour, newcomer] = [testPeer(100_001), testPeer(100_002)]
  const store = new MetricStore(
    { peers: 100, length: 20_000, lengthPerPeer: 1000 },
    (peer) => peer.equals(neighbour) || peer.equals(newcomer)
  )
  expect(store.add(testMetric('ping', neighbour), now)).toBe('stored')
  for (let number = 0; number < 1000; number++) {
    for (const name of ['ping', 'a', 'b']) {
      store.add(testMetric(name, testPeer(number), { value: 'x'.repeat(300) }), now)
    }
  }
  // Try to exceed the store's total size limit by sending more metrics from peers that it already knows.
  for (let number = 0; number < 1000; number++) {
    for (let times = 0; times < 5; times++) {
      store.add(testMetric('ping', testPeer(number), { value: String(times).padEnd(300) }), now)
    }
  }
  expect(store.length).toBeLessThanOrEqual(20_000)
  expect(store.length).toBe(
    [...Array.from({ length: 1000 }, (_, number) => testPeer(number)), neighbour].reduce(
      (sum, peer) => sum + store.lengthOf(peer),
      0
    )
  )
  expect(store.latestValid('ping', now).length).toBeLessThanOrEqual(100)
  expect(store.add(testMetric('ping', newcomer, { value: 'x'.repeat(900) }), now)).toBe('displaced')
  const alive = store.latestValid('ping', now).map(({ peer }) => peer.toString())
  expect(alive).toContain(neighbour.toString())
  expect(alive).toContain(newcomer.toString())
})

it('rate-limits the log and keeps only 1000 alerts when the pings of thousands of fake peers expire', async () => {
  const { clock, monitor, infos, nowNs } = await open()
  for (let number = 1000; number < 3000; number++) {
    monitor.log(testMetric('ping', testPeer(number), { expire: nowNs() + second }))
  }
  await clock.advance(15_000)
  expect(monitor.alerts()).toHaveLength(1000)
  expect(infos.length).toBeLessThanOrEqual(20)
  await clock.advance(15_000)
  monitor.log(testMetric('ping', testPeer(1), { expire: nowNs() + second }))
  await clock.advance(15_000)
  expect(infos.at(-1)?.at(-1)).toBe('(1980 similar lines suppressed)')
})

it('limits the total number of metric names, but always allows eight names per peer', () => {
  const now = Date.UTC(2026, 10, 25)
  const store = new MetricStore({ names: 100 })
  for (let number = 0; number < 50; number++) {
    for (let name = 0; name < 20; name++) store.add(testMetric(`name ${name}`, testPeer(number)), now)
  }
  expect([...store.newest()].length).toBe(5 * 20 + 45 * 8)
})

it('stores the metrics of 4,096 members whose pings have 20 long addresses, and reports a member that does not fit', async () => {
  const { clock, monitor, warnings, nowNs, alive } = await open()
  const address = `/ip6/2001:db8:1234:5678:9abc:def0:1234:5678/udp/4001/quic-v1/webtransport${
    `/certhash/${'u'.repeat(47)}`.repeat(2)
  }/p2p/${testPeer(1).toString()}`
  const value = JSON.stringify({ ipfs_addresses: Array.from({ length: 20 }, () => address), rest: 'x'.repeat(1000) })
  const announce = (number: number): void => {
    const expire = nowNs() + 3000n * second
    monitor.log(testMetric('ping', testPeer(number), { expire, value }))
    for (const name of ['freespace', 'pinqueue', 'tag:group']) {
      monitor.log(testMetric(name, testPeer(number), { expire }))
    }
  }
  for (let round = 0; round < 3; round++) for (let number = 10; number < 4106; number++) announce(number)
  expect([alive().length, alive('tag:group').length, monitor.isOverLimit?.(), warnings]).toEqual([
    4096,
    4096,
    false,
    []
  ])
  announce(5000)
  expect([alive().length, monitor.isOverLimit?.()]).toEqual([4096, true])
  expect(String(warnings[0])).toContain('the metric store is full')
  // A member that this peer knows takes the place of a stranger.
  monitor.setPolicy?.({ isRecognized: (peer) => peer.equals(testPeer(5000)), longestTtl: () => Infinity })
  announce(5000)
  expect(alive()).toContainEqual(testPeer(5000))
  await clock.advance(21 * 60_000)
  expect(monitor.isOverLimit?.()).toBe(false)
})
