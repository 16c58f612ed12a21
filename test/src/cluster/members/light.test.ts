/**
 * Tests light peers (browser tabs) in a cluster of servers. Light peers are regular members, but their copies do not
 * count as replicas.
 */
import { describe, expect, it } from 'vitest'
import { waitForStatus } from '../../../../src/api/client/wait.ts'
import { globalPinInfoToJson } from '../../../../src/api/json/status.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asObject, asText, parseJson } from '../../../../src/base/encoding/go/json.ts'
import { testCid } from '../../../contract/values.ts'
import type { MemberOptions } from '../test-cluster.ts'
import { TestCluster } from '../test-cluster.ts'

async function clusterWithTab (options: MemberOptions = {}): Promise<TestCluster> {
  const cluster = new TestCluster()
  cluster.create(options)
  cluster.create(options)
  cluster.create({ ...options, lightPeer: { keepEverywhere: true }, peername: 'tab' })
  await cluster.start()
  return cluster
}

describe('a light peer', () => {
  it('identifies itself as light in its pings and in the peer list', async () => {
    const cluster = await clusterWithTab()
    const light = new Map<string, boolean>()
    for await (const { peerName, light: isLight } of cluster.at(0).peer.peers()) light.set(peerName, isLight === true)
    expect(Object.fromEntries(light)).toEqual({ 'peer-1': false, 'peer-2': false, tab: true })
    expect((await cluster.at(2).peer.id()).light).toBe(true)
  })

  it('gets no allocations by default, and an explicit allocation fails with the reason', async () => {
    const cluster = await clusterWithTab()
    const tab = cluster.at(2).id
    for (let n = 1; n <= 10; n++) {
      const { allocations } = await cluster.at(0).peer.pin(testCid(n), {
        replicationFactorMin: 1,
        replicationFactorMax: 2
      })
      expect(allocations.map(String)).not.toContain(tab.toString())
      expect(allocations).toHaveLength(2)
    }
    await expect(
      cluster.at(0).peer.pin(testCid(49), { replicationFactorMin: 1, replicationFactorMax: 2, userAllocations: [tab] })
    ).rejects.toThrow(`${tab.toString()} is a browser tab`)
    await cluster.at(0).peer.pin(testCid(49), { userAllocations: [tab] })
    await expect(cluster.at(0).peer.pin(testCid(50), { replicationFactorMin: 3, replicationFactorMax: 3 })).rejects
      .toThrow(/allocat/)
  })

  it('gets allocations if allowLightPeers is set', async () => {
    const cluster = await clusterWithTab({ allowLightPeers: true })
    const { allocations } = await cluster.at(0).peer.pin(testCid(1), {
      replicationFactorMin: 3,
      replicationFactorMax: 3
    })
    expect(allocations.map(String)).toContain(cluster.at(2).id.toString())
  })

  it("disappears from a pin's status after closing unexpectedly, provided that a server holds the pin", async () => {
    const cluster = await clusterWithTab({ monitorPingInterval: 600_000, allowLightPeers: true })
    const [{ peer }, tab] = [cluster.at(0), cluster.at(2)]
    await peer.pin(testCid(1))
    await peer.pin(testCid(2), { userAllocations: [tab.id], replicationFactorMin: 1, replicationFactorMax: 1 })
    const status = async (number: number): Promise<JsonObject> =>
      globalPinInfoToJson(await peer.status(testCid(number)))
    await cluster.until(async () => {
      expect([...(await peer.status(testCid(1))).peerMap.values()].map(({ status: word }) => word)).toEqual([
        'pinned',
        'pinned',
        'pinned'
      ])
    })
    await cluster.until(() => {
      expect(tab.peer.pinCount()).toBe(2)
    })
    await tab.transport.stop()
    expect(peer.metrics('ping')).toHaveLength(3)

    const servers = cluster.members.slice(0, 2).map(({ id }) => id.toString()).toSorted()
    const listed = new Map<string, readonly string[]>()
    for await (const { cid, peerMap } of peer.statusAll(0)) listed.set(cid.toString(), [...peerMap.keys()].toSorted())
    for await (const lines of peer.statusLines(0)) {
      for (const line of lines) {
        expect(Object.keys(asObject(asObject(parseJson(line), 'line')['peer_map'], 'peer_map')).toSorted()).toEqual(
          listed.get(asText(asObject(parseJson(line), 'line')['cid'], 'cid'))
        )
      }
    }
    expect(listed.get(testCid(1).toString())).toEqual(servers)
    expect(
      Object.keys(
        asObject(
          (await waitForStatus(async () => await status(1), 'pinned', { clock: cluster.clock }))['peer_map'],
          'peer_map'
        )
      ).toSorted()
    ).toEqual(servers)
    // The tab stays in the status of pin 2, because no other peer holds that pin.
    expect(listed.get(testCid(2).toString())).toHaveLength(3)
    await expect(waitForStatus(async () => await status(2), 'pinned', { clock: cluster.clock })).rejects.toThrow(
      'error has occurred'
    )
  })

  it('is never responsible for removing expired pins', async () => {
    const cluster = new TestCluster()
    cluster.create({ stateSyncInterval: 60_000 })
    cluster.create({ lightPeer: { keepEverywhere: true }, followerMode: true })
    await cluster.start()
    for (let n = 1; n <= 16; n++) await cluster.at(0).peer.pin(testCid(n), { expireAt: cluster.clock.now() + 1_000 })
    expect(cluster.at(0).peer.pinCount()).toBe(16)
    await cluster.until(async () => {
      expect(cluster.at(0).peer.pinCount()).toBe(0)
    })
  })
})

it('a peer that announces that it is leaving is dropped without waiting for its last ping to expire', async () => {
  const cluster = await clusterWithTab({ monitorPingInterval: 600_000 })
  const [{ peer }, tab] = [cluster.at(0), cluster.at(2)]
  await tab.peer.announce({ isLeaving: true })
  await cluster.clock.advance(15_000)
  expect(peer.metrics('ping').map(({ peer: source }) => source.toString())).not.toContain(tab.id.toString())
  expect(peer.metrics('ping')).toHaveLength(2)
})

it('a tab whose timers are throttled publishes pings with a longer TTL', async () => {
  let minTtl = 0
  const cluster = new TestCluster()
  cluster.create()
  const tab = cluster.create({
    lightPeer: { keepEverywhere: true },
    monitorPingInterval: 10_000,
    leastMetricTtl: () => minTtl
  })
  await cluster.start()
  const left = (): number =>
    Number((cluster.at(0).peer.metrics('ping').find(({ peer }) => peer.equals(tab.id))?.expire ?? 0n) / 1_000_000n)
    - cluster.clock.now()
  expect(left()).toBeLessThanOrEqual(20_000)
  minTtl = 180_000
  await tab.peer.announce()
  await cluster.until(() => {
    expect(left()).toBeGreaterThan(150_000)
  })
})
