import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished } from 'vitest'
import { encodeMetric } from '../../../../src/network/monitor/metric-codec.ts'
import { MetricStore } from '../../../../src/network/monitor/metric-store.ts'
import { metricsTopic, pubsubMonitor } from '../../../../src/network/monitor/pubsub-monitor.ts'
import { monitorContract } from '../../../contract/monitor.ts'
import { ManualClock, testMetric, testPeer } from '../../../contract/values.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'

monitorContract('pubsub', (components) => pubsubMonitor(components))

describe('pubsub monitor', () => {
  it('survives arbitrary bytes on the metrics topic', async () => {
    const clock = new ManualClock()
    const network = createMemoryNetwork({ clock })
    const [sender, receiver, honest] = [network.join(testPeer(1)), network.join(testPeer(2)), network.join(testPeer(3))]
    await Promise.all([sender, receiver, honest].map((member) => member.start()))
    const monitor = pubsubMonitor({ transport: receiver, clock })
    await monitor.start()
    onTestFinished(() => monitor.stop())
    await network.connectAll()
    const good = encodeMetric(testMetric('ping', testPeer(1), { value: '{}' }))
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 200 }),
        fc.nat(good.length - 1),
        fc.nat(255),
        async (noise, at, byte) => {
          await sender.pubsub.publish(metricsTopic, noise)
          await sender.pubsub.publish(metricsTopic, good.subarray(0, at))
          await sender.pubsub.publish(metricsTopic, good.with(at, byte))
        }
      )
    )
    await network.settled()
    expect(receiver.connectedPeers().map(String)).toEqual([testPeer(3).toString()])
    await honest.pubsub.publish(metricsTopic, encodeMetric(testMetric('ping', testPeer(3), { value: '{}' })))
    await network.settled()
    expect(monitor.latestPing(testPeer(3))).toMatchObject({ peerName: '' })
  })
})

/** Sets up a peer that keeps pinging, a peer that pinged once, and the monitor of a third peer. */
async function setUpPingingPeers () {
  const clock = new ManualClock()
  const network = createMemoryNetwork({ clock })
  const [alive, dead, observer] = [network.join(testPeer(1)), network.join(testPeer(2)), network.join(testPeer(3))]
  await Promise.all([alive, dead, observer].map((member) => member.start()))
  const monitor = pubsubMonitor({ transport: observer, clock })
  await monitor.start()
  onTestFinished(() => monitor.stop())
  await network.connectAll()
  const ping = async ({ peerId, pubsub }: typeof alive): Promise<void> => {
    await pubsub.publish(
      metricsTopic,
      encodeMetric(testMetric('ping', peerId, { expire: BigInt(clock.now() + 30_000) * 1_000_000n }))
    )
    await network.settled()
  }
  await ping(alive)
  await ping(dead)
  const { now } = clock
  return {
    monitor,
    present: () => monitor.latestValid('ping').length,
    dead: dead.peerId.toString(),
    /** Sets the clock's offset from its original time, in ms. */
    setAhead: (ms: number): void => {
      clock.now = () => now() + ms
    },
    pass: async (seconds: number): Promise<void> => {
      for (let passed = 0; passed < seconds; passed += 15) {
        await clock.advance(15_000)
        await ping(alive)
      }
    }
  }
}

it.each([25, 600])(
  'after a suspension or clock jump of %i s, raises an alert only for the peer that stopped pinging',
  async (seconds) => {
    const { monitor, dead, present, setAhead, pass } = await setUpPingingPeers()
    await pass(15)
    setAhead(seconds * 1000)
    expect(present()).toBe(2)
    await pass(15)
    expect(monitor.alerts()).toEqual([])
    await pass(45)
    expect([monitor.alerts().map(({ peer }) => peer.toString()), present()]).toEqual([[dead], 1])
  }
)

it('raises no false alert after the clock is set back, and still detects a lost peer', async () => {
  const { monitor, dead, present, setAhead, pass } = await setUpPingingPeers()
  setAhead(-3_600_000)
  expect(present()).toBe(2)
  await pass(15)
  expect(monitor.alerts()).toEqual([])
  await pass(45)
  setAhead(-7_200_000)
  await pass(15)
  expect([monitor.alerts().map(({ peer }) => peer.toString()), present()]).toEqual([[dead], 1])
})

describe('metric store', () => {
  const now = Date.UTC(2026, 10, 22)

  it('rejects metrics that exceed the limits on length, names or peers', () => {
    const store = new MetricStore({ namesPerPeer: 2, nameLength: 4, valueLength: 4, peers: 2 })
    expect(store.add(testMetric('', testPeer(1)), now)).toBe('too large')
    expect(store.add(testMetric('12345', testPeer(1)), now)).toBe('too large')
    expect(store.add(testMetric('a', testPeer(1), { value: '12345' }), now)).toBe('too large')
    expect(['a', 'b', 'c', 'a'].map((name) => store.add(testMetric(name, testPeer(1)), now))).toEqual([
      'stored',
      'stored',
      'too large',
      'stored'
    ])
    expect([2, 3].map((number) => store.add(testMetric('a', testPeer(number)), now))).toEqual(['stored', 'full'])
  })

  it('evicts a peer whose metrics have expired to make space for a new peer', () => {
    const store = new MetricStore({ peers: 2 })
    store.add(testMetric('a', testPeer(1), { expire: 1n }), now)
    store.add(testMetric('a', testPeer(2)), now)
    expect(store.add(testMetric('a', testPeer(3)), now)).toBe('stored')
    expect(store.latestValid('a', now).map(({ peer }) => peer.toString())).toEqual(
      [testPeer(2), testPeer(3)].map(String)
    )
  })

  it('stays within the per-peer limit and keeps the latest value of each name', async () => {
    const additions = fc.array(fc.record({ name: fc.constantFrom('a', 'b', 'c', 'd'), length: fc.nat(40) }), {
      maxLength: 200
    })
    await fc.assert(fc.property(additions, (list) => {
      const store = new MetricStore({ lengthPerPeer: 100, valueLength: 40 })
      const expected = new Map<string, string>()
      for (const [index, { name, length }] of list.entries()) {
        const value = String(index).padEnd(length, '.').slice(0, 40)
        if (store.add(testMetric(name, testPeer(1), { value }), now) === 'stored') expected.set(name, value)
      }
      const kept = [...store.newest()]
      expect(kept.reduce((sum, metric) => sum + metric.name.length + metric.value.length, 0)).toBeLessThanOrEqual(100)
      for (const [name, value] of expected) expect(store.latest(name, testPeer(1))?.value).toBe(value)
    }))
  })
})
