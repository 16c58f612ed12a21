/**
 * Tests peers whose clocks are wrong by several minutes. No pin may expire early, and every peer must report which peer
 * has the wrong clock.
 */
import { expect, it } from 'vitest'
import type { Clock } from '../../../../src/base/component.ts'
import { testCid } from '../../../contract/values.ts'
import type { Member, MemberOptions } from '../test-cluster.ts'
import { runningCluster, TestCluster } from '../test-cluster.ts'

const minute = 60_000

/** Starts a cluster with one peer per argument. Each argument is how far that peer's clock is ahead, in ms. */
async function clusterWith (...ahead: readonly number[]): Promise<TestCluster> {
  const cluster = new TestCluster()
  for (const lead of ahead) {
    const clock: Clock = { now: () => cluster.clock.now() + lead, sleep: cluster.clock.sleep }
    const options: MemberOptions = {
      disableRepinning: false,
      replicationFactorMin: 1,
      replicationFactorMax: 1,
      components: { clock }
    }
    cluster.create(options)
  }
  for (const { peer } of cluster.members) await peer.start()
  await cluster.network.connectAll()
  await cluster.clock.advance(2 * minute)
  return cluster
}

const clockAlerts = ({ peer }: Member): readonly string[] =>
  peer.alerts().filter(({ name }) => name === 'clock').map(({ peer: source, value }) =>
    `${source.toString()}: ${value}`
  )

it('a peer whose clock is ahead removes no pin early and reports its own skew', async () => {
  const cluster = await clusterWith(20 * minute, 0, 0)
  const [fast, one] = [cluster.at(0), cluster.at(1)]
  const numbers = Array.from({ length: 12 }, (_, index) => index + 1)
  const expireAt = cluster.clock.now() + 15 * minute
  for (const number of numbers) await one.peer.pin(testCid(number), { expireAt, userAllocations: [one.id] })
  await cluster.clock.advance(12 * minute)
  for (const { peer } of cluster.members) expect(peer.pinCount()).toBe(numbers.length)
  for (const member of cluster.members) {
    expect(clockAlerts(member)).toEqual([
      `${fast.id.toString()}: its clock is 20 min ahead of the clocks of the other machines`
    ])
  }
  await cluster.until(() => {
    for (const { peer } of cluster.members) expect(peer.pinCount()).toBe(0)
  }, 20 * minute)
})

it('an explicit unpin removes a pin on every peer even though the pin has not expired yet', async () => {
  const cluster = await clusterWith(0, 0, 0)
  const [one, two] = [cluster.at(0), cluster.at(1)]
  await one.peer.pin(testCid(1), { expireAt: cluster.clock.now() + 60 * minute })
  await cluster.until(() => {
    expect(two.peer.pinCount()).toBe(1)
  })
  await two.peer.consensus.log.delete(testCid(1))
  await cluster.until(() => {
    for (const { peer } of cluster.members) expect(peer.pinCount()).toBe(0)
  })
})

it("when a peer's clock jumps forward and the others appear offline, no pins are removed or re-allocated", async () => {
  const cluster = new TestCluster()
  const factors = {
    replicationFactorMin: 1,
    replicationFactorMax: 1,
    disableRepinning: false,
    replicationGracePeriod: 6 * minute
  }
  let lead = 0
  cluster.create({
    ...factors,
    stateSyncInterval: 5000,
    components: { clock: { now: () => cluster.clock.now() + lead, sleep: cluster.clock.sleep } }
  })
  for (let number = 0; number < 2; number++) cluster.create(factors)
  await cluster.start()
  await cluster.clock.advance(2 * minute)
  const [fast, one] = [cluster.at(0), cluster.at(1)]
  const numbers = Array.from({ length: 12 }, (_, index) => index + 1)
  for (const number of numbers) {
    await one.peer.pin(testCid(number), {
      expireAt: number % 2 === 0 ? undefined : cluster.clock.now() + 30 * minute,
      userAllocations: [one.id]
    })
  }
  await cluster.until(() => {
    expect(fast.peer.pinCount()).toBe(numbers.length)
  })
  lead = 60 * minute
  await cluster.clock.advance(10 * minute)
  expect(fast.peer.alerts().map(({ name }) => name)).toContain('ping')
  for (const { peer } of cluster.members) {
    for (const number of numbers) {
      expect((await peer.pinGet(testCid(number))).allocations.map(String)).toEqual([one.id.toString()])
    }
  }
})

it('peers with correct clocks raise no alert, whatever their ping intervals', async () => {
  const cluster = new TestCluster()
  for (const monitorPingInterval of [1000, 15_000, 4 * minute]) cluster.create({ monitorPingInterval })
  for (const { peer } of cluster.members) await peer.start()
  await cluster.network.connectAll()
  await cluster.clock.advance(40 * minute)
  for (const member of cluster.members) expect(clockAlerts(member)).toEqual([])
})

it('a lone peer removes expired pins', async () => {
  const cluster = await runningCluster(1)
  await cluster.at(0).peer.pin(testCid(1), { expireAt: cluster.clock.now() + minute })
  await cluster.until(() => {
    expect(cluster.at(0).peer.pinCount()).toBe(0)
  }, 10 * minute)
})

it('raises no clock alert when a browser tab is hidden, shown again and then closed', async () => {
  const cluster = new TestCluster()
  let minTtl = 0
  cluster.create({ stateSyncInterval: 5000 })
  cluster.create({ stateSyncInterval: 5000 })
  const tab = cluster.create({ lightPeer: { keepEverywhere: true }, leastMetricTtl: () => minTtl })
  await cluster.start()
  await cluster.clock.advance(minute)
  for (const ttl of [180_000, 0]) {
    minTtl = ttl
    await tab.peer.announce()
    await cluster.clock.advance(minute)
  }
  await tab.peer.announce({ isLeaving: true })
  await cluster.clock.advance(minute)
  for (const member of cluster.members) expect(clockAlerts(member)).toEqual([])
})
