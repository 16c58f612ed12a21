/** Tests that a former holder of a pin keeps its copy until enough new holders confirm that they have the content. */
import type { PeerId } from '@libp2p/interface'
import { describe, expect, it } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { RpcError } from '../../../../src/base/errors.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { Holders } from '../../../../src/cluster/holders/holders.ts'
import { statelessTracker } from '../../../../src/cluster/tracker/stateless.ts'
import { peerConnector } from '../../../../src/content/ipfs/peer-connector.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock, testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { withoutCluster } from '../../../doubles/without-cluster.ts'
import type { Member } from '../test-cluster.ts'
import { repinning, runningCluster, TestCluster } from '../test-cluster.ts'

const cid = testCid(1)
const holds = async ({ connector }: Pick<Member, 'connector'>): Promise<boolean> =>
  (await collect(connector.pins())).some((pin) => pin.cid.equals(cid))
const allocatedTo = (allocations: readonly PeerId[], min = allocations.length): Pin => ({
  ...pinWith(cid, { replicationFactorMin: min, replicationFactorMax: allocations.length }),
  allocations,
  timestamp: 1
})

/** Re-allocates a pin from an untrusted follower to two peers that cannot fetch its content. */
async function movedFromFollower (): Promise<
  { cluster: TestCluster, follower: Member, newHolders: readonly Member[] }
> {
  const cluster = new TestCluster()
  const crdt = { trustedPeers: [testPeer(1)] }
  const newHolders = [cluster.create({ crdt }), cluster.create({ crdt })]
  const follower = cluster.create({ crdt, followerMode: true })
  await cluster.start()
  const { log } = cluster.at(0).peer.consensus
  await log.put(allocatedTo([follower.id]))
  await cluster.until(async () => {
    expect(await holds(follower)).toBe(true)
  })
  for (const { connector } of newHolders) connector.fail('pin', new Error('no peer has the content'))
  await log.put(allocatedTo(newHolders.map(({ id }) => id)))
  await cluster.until(async () => {
    expect((await follower.peer.pinGet(cid)).allocations).toHaveLength(2)
  })
  await cluster.clock.advance(300_000)
  return { cluster, follower, newHolders }
}

const repair = async ({ connector, peer }: Member): Promise<void> => {
  connector.fail('pin')
  await peer.recover(cid, { local: true })
}

describe('a follower whose pin was re-allocated to other peers', () => {
  it('keeps its copy until the minimum number of holders have pinned it', async () => {
    const { cluster, follower } = await movedFromFollower()
    expect(await holds(follower)).toBe(true)
    await repair(cluster.at(0))
    await cluster.until(() => {
      expect([...follower.peer.retained?.() ?? []].map(({ reason }) => reason)).toEqual([
        `retained: 1 of 2 replicas confirmed; ${cluster.at(1).id.toString()} has not pinned it`
      ])
    }, 900_000)
    expect(await holds(follower)).toBe(true)
    await repair(cluster.at(1))
    await cluster.until(async () => {
      expect([await holds(follower), [...follower.peer.retained?.() ?? []]]).toEqual([false, []])
    }, 900_000)
  })

  it('lists its retained copy, and unpins the copy when the operator releases it', async () => {
    const { follower } = await movedFromFollower()
    const client = new ClusterClient({ transport: localTransport(createApi(follower.peer)) })
    expect(await collect(client.retained())).toEqual([{ cid, reason: expect.stringContaining('0 of 2') as string }])
    await expect(client.release(testCid(2))).rejects.toMatchObject({ code: 404 })
    await client.release(cid)
    expect([await holds(follower), await collect(client.retained())]).toEqual([false, []])
    expect([...(await client.status(cid)).peerMap.values()]).toMatchObject([{ status: 'remote', error: '' }])
  })

  it('stops retaining its copy when the pin is unpinned or allocated to it again', async () => {
    const { cluster, follower } = await movedFromFollower()
    const { log } = cluster.at(0).peer.consensus
    const expectState = async (held: boolean, retained: number): Promise<void> => {
      await cluster.until(async () => {
        expect([await holds(follower), [...follower.peer.retained?.() ?? []].length]).toEqual([held, retained])
      })
    }
    await log.put(allocatedTo([follower.id]))
    await expectState(true, 0)
    await log.put(allocatedTo([cluster.at(1).id]))
    await expectState(true, 1)
    await log.delete(cid)
    await expectState(false, 0)
  })
})

it('the only copy of a direct pin is retained until its new holder has pinned it', async () => {
  const cluster = await runningCluster(2)
  const [former, next] = [cluster.at(0), cluster.at(1)]
  const pin = await former.peer.pin(cid, {
    mode: 'direct',
    replicationFactorMin: 1,
    replicationFactorMax: 1,
    userAllocations: [former.id]
  })
  await cluster.until(async () => expect(await holds(former)).toBe(true))
  next.connector.fail('pin', new Error('no peer has the content'))
  await former.peer.consensus.log.put({ ...pin, allocations: [next.id] })
  await cluster.clock.advance(10_000)
  expect([await holds(former), [...former.peer.retained?.() ?? []].length]).toEqual([true, 1])
  await repair(next)
  await cluster.until(async () => expect(await holds(former)).toBe(false))
})

it('a retained copy is checked again after a restart', async () => {
  const [clock, store, pinset, connector] = [
    new ManualClock(),
    new MemoryStore(),
    new TestPinset(),
    new MemoryConnector()
  ]
  const moved = pinset.put(allocatedTo([testPeer(2)]))
  await connector.pin(moved)
  const run = async (reason: string | undefined, changed?: Pin): Promise<readonly string[]> => {
    const tracker = statelessTracker({
      ...withoutCluster,
      peerId: testPeer(1),
      pinset,
      connector: peerConnector(connector),
      store,
      clock,
      identity: () => ({ peerName: '', ipfsAddresses: [] }),
      reasonToRetain: async () => reason
    })
    await tracker.start()
    if (changed !== undefined) tracker.track(changed)
    await clock.advance(1000)
    await tracker.stop()
    return [...tracker.retained()].map((copy) => copy.reason)
  }
  expect(await run('first', moved)).toEqual(['first'])
  expect([await run('second'), await holds({ connector })]).toEqual([['second'], true])
  expect([await run(undefined), await holds({ connector })]).toEqual([[], false])
  expect((await collect(store.keys({}))).flat()).toEqual([])
})

describe('a pin holder that does not support the PinTracker.Holds RPC method', () => {
  const holder = testPeer(2)
  const check = (status: () => string, calls: string[] = []): Holders =>
    new Holders({
      clock: new ManualClock(),
      random: () => 0,
      log: silentLogger.forComponent('test'),
      monitor: { latestValid: () => [{ peer: holder }], latestPing: () => ({}) } as never,
      rpc: {
        call: async (_peer: PeerId, method: string) => {
          calls.push(method)
          if (method === 'PinTracker.Holds') throw new RpcError("rpc: can't find method Holds", 'server')
          return { status: status() }
        }
      } as never
    })

  it('confirms a replica through PinTracker.Status', async () => {
    const calls: string[] = []
    const statuses = ['pinned', 'pinning']
    const replicas = check(() => statuses.pop() ?? '', calls)
    expect(await replicas.reasonToRetain(allocatedTo([holder]), {}, false, undefined)).toContain('has not pinned it')
    expect(await replicas.reasonToRetain(allocatedTo([holder]), {}, false, undefined)).toBeUndefined()
    expect(calls).toEqual(['PinTracker.Holds', 'PinTracker.Status', 'PinTracker.Status'])
  })

  it('does not count as a replica if it refuses the status request', async () => {
    const replicas = check(() => {
      throw new RpcError('client does not have permissions', 'authorization')
    })
    expect(await replicas.reasonToRetain(allocatedTo([holder]), {}, false, undefined)).toContain(
      'refuses status requests'
    )
  })
})

describe('repair', () => {
  const options = repinning(2)

  it('waits to move a pin whose holders are all offline until one of them returns', async () => {
    const cluster = await runningCluster(4, options)
    const { peer } = cluster.at(0)
    const [one, two] = [cluster.at(2), cluster.at(3)]
    const before = await peer.pin(cid, { userAllocations: [one.id, two.id] })
    await cluster.until(async () => {
      expect([await holds(one), await holds(two)]).toEqual([true, true])
    })
    cluster.network.partition([one.id, two.id])
    await cluster.clock.advance(300_000)
    expect(peer.metrics('ping')).toHaveLength(2)
    expect((await peer.pinGet(cid)).allocations).toEqual(before.allocations)
    await two.peer.stop()
    cluster.network.heal()
    await cluster.until(async () => {
      const holders = (await peer.pinGet(cid)).allocations.map(String)
      expect([holders.includes(one.id.toString()), holders.includes(two.id.toString())]).toEqual([true, false])
    }, 900_000)
  })

  it("does not re-allocate a removed peer's pin if that peer is offline and has the only copy", async () => {
    const cluster = await runningCluster(2, { ...options, replicationFactorMin: 1, replicationFactorMax: 1 })
    const [{ peer }, holder] = [cluster.at(0), cluster.at(1)]
    await peer.pin(cid, { userAllocations: [holder.id] })
    await holder.peer.stop()
    await cluster.clock.advance(60_000)
    await peer.peerRemove(holder.id)
    expect((await peer.pinGet(cid)).allocations.map(String)).toEqual([holder.id.toString()])
  })
})
