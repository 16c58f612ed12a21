import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { Maintenance } from '../../../../src/cluster/tasks/maintenance.ts'
import { closestAmong } from '../../../../src/model/pin/distance.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { collect, settle, testCid } from '../../../contract/values.ts'
import type { Member } from '../test-cluster.ts'
import { runningCluster, TestCluster } from '../test-cluster.ts'
import { testTracker } from '../tracker/test-tracker.ts'

const texts = (items: ReadonlyArray<{ toString: () => string }>): readonly string[] => items.map(String).toSorted()

/** Returns the allocations of a test CID, as the first peer sees them. */
async function holders (cluster: TestCluster, number: number): Promise<readonly string[]> {
  return texts((await cluster.at(0).peer.pinGet(testCid(number))).allocations)
}
const holds = async ({ connector }: Member, number: number): Promise<boolean> =>
  (await collect(connector.pins())).some(({ cid }) => cid.equals(testCid(number)))

describe('when a peer goes offline', () => {
  it('the returning peer keeps its copy of a re-allocated pin until the new holder has the content', async () => {
    const cluster = await runningCluster(2, { replicationFactorMin: 1, replicationFactorMax: 1 })
    const [newHolder, lost] = [cluster.at(0), cluster.at(1)]
    await newHolder.peer.pin(testCid(1), { userAllocations: [lost.id] })
    await cluster.until(async () => {
      expect(await holds(lost, 1)).toBe(true)
    })
    newHolder.connector.fail('pin', new Error('nobody has the content'))
    cluster.network.partition([lost.id])
    await cluster.clock.advance(60_000)
    await newHolder.peer.pin(testCid(1), { name: 'pinned again while the holder is offline' })
    expect(await holders(cluster, 1)).toEqual([newHolder.id.toString()])
    cluster.network.heal()
    await cluster.until(async () => {
      expect((await lost.peer.pinGet(testCid(1))).allocations.map(String)).toEqual([newHolder.id.toString()])
    }, 300_000)
    await cluster.clock.advance(300_000)
    expect(await holds(lost, 1)).toBe(true)
    newHolder.connector.fail('pin')
    await newHolder.peer.recover(testCid(1))
    await cluster.until(async () => {
      expect([await holds(newHolder, 1), await holds(lost, 1)]).toEqual([true, false])
    }, 300_000)
  })

  it('the peer is dropped from the peerset and from status responses', async () => {
    const cluster = await runningCluster(3)
    await cluster.at(0).peer.pin(testCid(1))
    await cluster.at(2).peer.stop()
    const before = await collect(cluster.at(0).peer.peers())
    expect(before.find(({ id }) => id.equals(cluster.at(2).id))?.error).not.toBe('')
    expect(
      [...(await cluster.at(0).peer.status(testCid(1))).peerMap].find(([id]) => id === cluster.at(2).id.toString())?.[1]
        .status
    ).toBe('cluster_error')
    await cluster.until(async () => {
      expect(texts((await collect(cluster.at(0).peer.peers())).map(({ id }) => id))).toEqual(
        texts([cluster.at(0).id, cluster.at(1).id])
      )
    })
    expect((await cluster.at(0).peer.status(testCid(1))).peerMap.size).toBe(2)
  })
})

describe('recovery', () => {
  async function failing () {
    const cluster = await runningCluster(1)
    const { peer: { peerId, consensus }, connector } = cluster.at(0)
    const { clock } = cluster
    connector.fail('pin', new Error('no content'))
    for (let number = 1; number <= 10; number++) await cluster.at(0).peer.pin(testCid(number))
    await cluster.until(() => {
      expect(cluster.at(0).peer.sync().pinError).toBe(10)
    })
    await clock.advance(1000)
    const tracker = testTracker({ peerId, pinset: consensus.log.pinset, connector, clock }, { concurrentPins: 1 })
    const components = {
      self: peerId,
      options: { followerMode: false },
      consensus,
      tracker,
      clock,
      monitor: { latestPing: () => undefined, clocks: () => [] },
      pipeline: { unpin: () => undefined },
      log: silentLogger.forComponent('cluster')
    }
    return {
      cluster,
      connector,
      clock,
      tracker,
      maintenance: new Maintenance(components as unknown as ConstructorParameters<typeof Maintenance>[0], {
        recoveredAtOnce: 3
      }),
      calls: (): number => connector.calls.filter((call) => call.startsWith('pin ')).length
    }
  }

  it('retries failed pins in batches, and tries each pin only once per recovery', async () => {
    const { cluster, connector, clock, tracker, maintenance, calls } = await failing()
    const before = calls()
    const recovering = maintenance.recover()
    const joined = maintenance.recover()
    await settle()
    expect(tracker.counts()).toEqual({ pinQueued: 3, pinning: 0, pinError: 0 })
    await tracker.start()
    await cluster.until(() => {
      expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 10 })
    })
    await clock.advance(10_000)
    await Promise.all([recovering, joined])
    expect(calls() - before).toBe(10)
    connector.fail('pin')
    const again = maintenance.recover()
    await cluster.until(() => {
      expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
    })
    await clock.advance(10_000)
    await again
    expect(calls() - before).toBe(20)
  })
})

describe('expiry', () => {
  it('each expired pin is unpinned by the peer that is closest to its CID', async () => {
    const cluster = await runningCluster(3, { stateSyncInterval: 60_000 })
    for (let number = 1; number <= 5; number++) {
      await cluster.at(0).peer.pin(testCid(number), { expireAt: cluster.clock.now() + 30_000 })
    }
    await cluster.at(0).peer.pin(testCid(6), { expireAt: cluster.clock.now() + 10_000_000 })
    await cluster.until(async () => {
      for (const { peer } of cluster.members) expect(peer.pinCount()).toBe(1)
    }, 200_000)
    await expect(cluster.at(1).peer.pinGet(testCid(6))).resolves.toBeDefined()
  })

  it('keeps a pin whose expiry is extended while other expired pins are being removed', async () => {
    const cluster = await runningCluster(1, { stateSyncInterval: 60_000 })
    const { peer } = cluster.at(0)
    const { log } = peer.consensus
    const numbers = [1, 2, 3, 4]
    for (const number of numbers) await peer.pin(testCid(number), { expireAt: cluster.clock.now() + 30_000 })
    const remove = log.delete.bind(log)
    const renewed: number[] = []
    log.delete = async (cid, options) => {
      // Extend the expiry of two pins while the first removal is pending: the pin that is being removed, and one that
      // has not been processed yet.
      for (
        const number of renewed.length > 0
          ? []
          : [numbers.find((each) => testCid(each).equals(cid)) ?? 0, testCid(1).equals(cid) ? 2 : 1]
      ) {
        renewed.push(number)
        await peer.pin(testCid(number), { name: 'renewed', expireAt: cluster.clock.now() + 10_000_000 })
      }
      await remove(cid, options)
    }
    await cluster.until(() => {
      expect(peer.pinCount()).toBe(2)
    }, 200_000)
    await cluster.clock.advance(1_000)
    expect((await collect(peer.pins())).map(({ cid, name }) => `${cid.toString()} ${name}`).toSorted()).toEqual(
      renewed.map((number) => `${testCid(number).toString()} renewed`).toSorted()
    )
  })

  it('removes other expired pins even if the shard list of an expired sharded pin is unavailable', async () => {
    const cluster = await runningCluster(1, { stateSyncInterval: 60_000 })
    const { peer, connector } = cluster.at(0)
    const everywhere = { replicationFactorMin: -1, replicationFactorMax: -1 }
    const [root, list, plain] = [testCid(1), testCid(2), testCid(3)]
    await peer.consensus.log.put({
      ...pinWith(list, { ...everywhere, mode: 'direct' }),
      type: 'clusterdag-pin',
      reference: root
    })
    await peer.consensus.log.put({
      ...pinWith(root, { ...everywhere, expireAt: cluster.clock.now() + 10_000 }),
      type: 'meta-pin',
      reference: list
    })
    await peer.pin(plain, { expireAt: cluster.clock.now() + 20_000 })
    connector.before('blockGet', () => new Promise<void>(() => {}))
    await cluster.until(async () => {
      expect(texts((await collect(peer.pins())).map(({ cid }) => cid))).toEqual(texts([root, list]))
    }, 200_000)
  })

  it('a peer does not unpin an expired pin if another peer is closer to its CID', async () => {
    const cluster = new TestCluster()
    cluster.create({ stateSyncInterval: 60_000 })
    cluster.create({ stateSyncInterval: 1_000_000_000 })
    await cluster.start()
    const ids = cluster.members.map(({ id }) => id)
    const closestTo = (number: number, index: number): boolean =>
      closestAmong(cluster.at(index).id, ids.filter((id) => !id.equals(cluster.at(index).id)))(testCid(number))
    const numbers = Array.from({ length: 20 }, (_, index) => index + 1)
    for (const number of numbers) {
      await cluster.at(0).peer.pin(testCid(number), { expireAt: cluster.clock.now() + 10_000 })
    }
    await cluster.clock.advance(150_000)
    await cluster.until(async () => {
      const left = (await collect(cluster.at(0).peer.pins())).map(({ cid }) => cid.toString()).toSorted()
      expect(left).toEqual(
        numbers.filter((number) => closestTo(number, 1)).map((number) => testCid(number).toString()).toSorted()
      )
    })
    expect(numbers.some((number) => closestTo(number, 0)) && numbers.some((number) => closestTo(number, 1))).toBe(true)
  })
})

describe('a follower', () => {
  it("stores the cluster's pins but rejects all changes", async () => {
    const cluster = new TestCluster()
    cluster.create({ disableRepinning: false })
    const follower = cluster.create({ followerMode: true, disableRepinning: false, stateSyncInterval: 1_000 })
    await cluster.start()
    const followerError = 'this peer is configured to be in follower mode. Write operations are disabled'
    await expect(follower.peer.pin(testCid(1))).rejects.toThrow(followerError)
    await expect(follower.peer.unpin(testCid(1))).rejects.toThrow(followerError)
    await expect(
      collect(
        follower.peer.add((async function* () {})(), {
          pin: {
            replicationFactorMin: -1,
            replicationFactorMax: -1,
            name: '',
            mode: 'recursive',
            shardSize: 0,
            userAllocations: [],
            metadata: {},
            origins: []
          }
        })
      )
    ).rejects.toThrow(followerError)
    await cluster.at(0).peer.pin(testCid(1), { expireAt: cluster.clock.now() + 5_000 })
    await cluster.until(async () => {
      const info = await follower.peer.status(testCid(1))
      expect([...info.peerMap].map(([id, { status }]) => `${id} ${status}`)).toEqual([
        `${follower.id.toString()} pinned`
      ])
    })
    expect((await collect(follower.peer.statusAll(0))).map(({ peerMap }) => peerMap.size)).toEqual([1])
    await cluster.clock.advance(20_000)
    await expect(follower.peer.pinGet(testCid(1))).resolves.toBeDefined()
    await cluster.at(0).peer.stop()
    await cluster.clock.advance(120_000)
    expect(follower.peer.alerts()).toEqual([])
  })
})

describe('trust', () => {
  it('accepts pins only from trusted peers', async () => {
    const cluster = new TestCluster()
    const [trusting, trusted, untrusted] = [
      cluster.create({ crdt: { trustedPeers: [] } }),
      cluster.create(),
      cluster.create()
    ]
    trusting.peer.consensus.trust.trust(trusted.id)
    await cluster.start()
    await untrusted.peer.pin(testCid(1))
    await cluster.until(() => {
      expect(trusted.peer.pinCount()).toBe(1)
    })
    expect(trusting.peer.pinCount()).toBe(0)
    await trusted.peer.pin(testCid(2))
    // The untrusted peer's pin now arrives too, because merging a trusted peer's CRDT head also merges all its
    // ancestors.
    await cluster.until(() => {
      expect(trusting.peer.pinCount()).toBe(2)
    })
  })

  it('restricts allocations to trusted or untrusted peers if configured', async () => {
    for (const [option, index] of [['pinOnlyOnTrustedPeers', 0], ['pinOnlyOnUntrustedPeers', 1]] as const) {
      const cluster = new TestCluster()
      const first = cluster.create({
        crdt: { trustedPeers: [] },
        replicationFactorMin: 1,
        replicationFactorMax: 2,
        [option]: true
      })
      cluster.create()
      await cluster.start()
      expect(texts((await first.peer.pin(testCid(1))).allocations)).toEqual([cluster.at(index).id.toString()])
    }
  })
})

it('can allocate to a peer soon after connecting to it, before its next regular metrics', async () => {
  const cluster = await runningCluster(2, { replicationFactorMin: 2, replicationFactorMax: 2 })
  cluster.network.partition([cluster.at(1).id])
  await cluster.clock.advance(61_000)
  await expect(cluster.at(0).peer.pin(testCid(1))).rejects.toMatchObject({ errorCode: 'not_enough_peers' })
  cluster.network.heal()
  await cluster.at(0).transport.connect(cluster.at(1).id)
  await cluster.clock.advance(2000)
  expect((await cluster.at(0).peer.pin(testCid(1))).allocations).toHaveLength(2)
})
