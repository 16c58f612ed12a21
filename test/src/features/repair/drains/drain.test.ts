import { describe, expect, it, vi } from 'vitest'
import { RpcError } from '../../../../../src/base/errors.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../../src/cluster/peer.ts'
import type { Replication } from '../../../../../src/features/repair/replication.ts'
import { testCid, testPeer } from '../../../../contract/values.ts'
import { type Member, runningCluster, type TestCluster } from '../../../cluster/test-cluster.ts'
import { drainingAt, drainsOf, heldBy, holdersAt, repairing } from './drain-helpers.ts'

const cid = testCid(1)
const rpcOf = ({ peer }: Member): ClusterPeer['context']['rpc'] => (peer as ClusterPeer).context.rpc

async function three (options = {}): Promise<{ cluster: TestCluster, a: Member, b: Member, c: Member }> {
  const cluster = await runningCluster(3, { ...repairing, ...options })
  await cluster.clock.advance(2000)
  return { cluster, a: cluster.at(0), b: cluster.at(1), c: cluster.at(2) }
}

const untilPinned = async (cluster: TestCluster, { peer }: Member): Promise<void> =>
  await cluster.until(async () =>
    expect([...(await peer.status(cid, { local: true })).peerMap.values()]).toMatchObject([{ status: 'pinned' }])
  )

describe('a drain', () => {
  it('moves the pins of a peer, and keeps new pins away from it until it is cancelled', async () => {
    const { cluster, a, b, c } = await three()
    await a.peer.pin(cid, heldBy(c.id))
    await a.peer.pin(testCid(2), heldBy(c.id, b.id))
    await drainsOf(b).drain(c.id)
    expect(await drainsOf(a).status(c.id)).toMatchObject({ complete: false, allocated: 2, unprotected: 0 })
    await a.peer.pin(testCid(3), heldBy(c.id))
    expect((await a.peer.pinGet(testCid(3))).allocations.map(String)).not.toContain(c.id.toString())
    await cluster.until(async () => expect(await drainsOf(b).status(c.id)).toMatchObject({ complete: true }))
    expect(await holdersAt(a)).toHaveLength(4)
    expect(await holdersAt(a)).not.toContain(c.id.toString())
    await drainsOf(c).cancel(c.id)
    expect((await a.peer.pin(testCid(4), heldBy(c.id))).allocations.map(String)).toEqual([c.id.toString()])
  })

  it('lets a pin that is added again keep its draining holder, which may have the only replica', async () => {
    const { cluster, a, b, c } = await three()
    for (const { connector } of [a, b]) connector.fail('pin', new Error('no route'))
    await a.peer.pin(cid, heldBy(c.id))
    await untilPinned(cluster, c)
    await drainsOf(a).drain(c.id)
    await a.peer.pin(cid, { replicationFactorMin: 1, replicationFactorMax: 1, name: 'renamed' })
    expect(await holdersAt(a)).toContain(c.id.toString())
  })

  it('lists the blocked pins of this peer with the reason, on any server', async () => {
    const { cluster, a, b, c } = await three()
    await a.peer.pin(cid, heldBy(a.id, b.id, c.id))
    await drainsOf(a).drain(c.id)
    for (const member of [a, b, c]) {
      await cluster.until(async () =>
        expect(await drainsOf(member).status(c.id)).toMatchObject({
          complete: false,
          blockedPins: [{ cid: cid.toString(), reason: 'no eligible peer' }]
        })
      )
    }
  })

  it('is complete only when a server that is not draining confirms the pins with factor -1', async () => {
    const { cluster, a, b, c } = await three()
    a.connector.fail('pin', new Error('no route'))
    await a.peer.pin(cid)
    for (const member of [b, c]) await untilPinned(cluster, member)
    for (const { id } of [b, c]) await drainsOf(a).drain(id)
    expect(await drainsOf(a).status(c.id)).toMatchObject({ complete: false, allocated: 0, unconfirmed: 1 })
    await drainsOf(a).cancel(b.id)
    expect(await drainsOf(a).status(c.id)).toMatchObject({ complete: true, unconfirmed: 0 })
  })

  it('no longer relies on a hashed copy after its holder has restarted', async () => {
    const cluster = await runningCluster(2, repairing)
    const [a, b] = [cluster.at(0), cluster.at(1)]
    await a.peer.pin(cid)
    for (const member of [a, b]) await untilPinned(cluster, member)
    await drainsOf(a).drain(a.id)
    await cluster.until(async () => expect(await drainsOf(a).status(a.id)).toMatchObject({ complete: true }))

    // From now on, the holder still reports the status `pinned`, but a new check of its blocks fails.
    const { rpc, monitor } = (a.peer as ClusterPeer).context
    const [call, latestPing] = [rpc.call.bind(rpc), monitor.latestPing.bind(monitor)]
    vi.spyOn(rpc, 'call').mockImplementation(async (peer, method, ...rest) => {
      const reply = await call(peer, method, ...rest)
      return method === 'PinTracker.Check' ? { state: 'missing', bytes: 0 } : reply
    })
    expect(await drainsOf(a).status(a.id)).toMatchObject({ complete: true })
    vi.spyOn(monitor, 'latestPing').mockImplementation((peer) => {
      const ping = latestPing(peer)
      return ping && peer.equals(b.id) ? { ...ping, instance: 'restarted' } : ping
    })
    expect(await drainsOf(a).status(a.id)).toMatchObject({ complete: false, unconfirmed: 1 })
  })

  it('can use a server whose storage works again before its next regular ping', async () => {
    const cluster = await runningCluster(2, { ...repairing, monitorPingInterval: 60_000 })
    const [a, b] = [cluster.at(0), cluster.at(1)]
    const { monitor } = (a.peer as ClusterPeer).context
    const seen = (): unknown => [monitor.latestPing(b.id)?.storageFailed === true, a.peer.metrics('freespace').length]
    const checkStorage = vi.fn<() => Promise<void>>().mockRejectedValue(new Error('the disk is missing'))
    Object.assign(b.connector, { checkStorage }).fail('repoStat', new Error('the disk is missing'))
    await cluster.clock.advance(130_000)
    expect(seen()).toEqual([true, 1])
    checkStorage.mockResolvedValue()
    b.connector.fail('repoStat')
    await cluster.clock.advance(2000)
    expect(seen()).toEqual([false, 2])
  })

  it('counts the pins that it has moved to a peer that cannot check its blocks', async () => {
    const cluster = await runningCluster(2, repairing)
    const [a, b] = [cluster.at(0), cluster.at(1)]
    const { monitor } = (a.peer as ClusterPeer).context
    const latestPing = monitor.latestPing.bind(monitor)
    vi.spyOn(monitor, 'latestPing').mockImplementation((peer) => {
      const ping = latestPing(peer)
      return ping && { ...ping, verifies: peer.equals(a.id) }
    })
    await a.peer.pin(cid, heldBy(a.id))
    await a.peer.pin(testCid(2), heldBy(b.id))
    await drainsOf(a).drain(a.id)
    await cluster.until(async () => expect(await drainsOf(a).status(a.id)).toMatchObject({ complete: true }))
    await cluster.clock.advance(60_000)
    expect(await drainsOf(a).status(a.id)).toMatchObject({ statusOnly: 1 })
  })

  it('counts the pins whose holders all lack retention', async () => {
    const { a, b, c } = await three()
    await a.peer.pin(cid, heldBy(c.id))
    await a.peer.pin(testCid(2), heldBy(c.id, b.id))
    const rpc = rpcOf(a)
    const call = rpc.call.bind(rpc)
    vi.spyOn(rpc, 'call').mockImplementation(async (peer, method, ...rest) => {
      if (peer.equals(c.id) && method === 'PinTracker.Holds') throw new RpcError("rpc: can't find method", 'server')
      return await call(peer, method, ...rest)
    })
    expect(await drainsOf(a).status(c.id)).toMatchObject({ allocated: 2, unprotected: 1 })
  })

  it('is refused for an unknown peer, and on a peer that no server trusts', async () => {
    const { a, b, c } = await three({ crdt: { trustedPeers: [testPeer(1), testPeer(2)] } })
    await expect(drainsOf(a).drain(testPeer(99))).rejects.toThrow('is not a member')
    await expect(drainsOf(c).drain(b.id)).rejects.toThrow('do not trust this machine')
    expect([a, b, c].flatMap(drainingAt)).toEqual([])
  })
})

describe('drain records', () => {
  it('reach a server that was cut off, after which no more calls are made', async () => {
    const { cluster, a, b, c } = await three()
    cluster.network.partition([c.id])
    await cluster.clock.advance(15_000)
    await drainsOf(a).drain(b.id)
    expect(drainingAt(c)).toEqual([])
    cluster.network.heal()
    await cluster.until(() => expect(drainingAt(c)).toEqual([b.id.toString()]))
    await cluster.clock.advance(15_000)
    const spies = [a, b, c].map((member) => vi.spyOn(rpcOf(member), 'call'))
    await cluster.clock.advance(60_000)
    expect(spies.flatMap(({ mock }) => mock.calls).filter(([, method]) => method === 'Replication.Drains')).toEqual([])
  })

  it('are cancelled on a server that had not seen a record from a clock that is ahead', async () => {
    const { cluster, a, b, c } = await three()
    await drainsOf(a).exchange([{ peer: c.id, state: 'draining', time: cluster.clock.now() + 1e12 }])
    await drainsOf(b).cancel(c.id)
    await cluster.clock.advance(15_000)
    expect([a, b, c].flatMap(drainingAt)).toEqual([])
  })

  it('are loaded when the peer starts', async () => {
    const options = { ...repairing, components: { store: new MemoryStore() } }
    const before = await runningCluster(1, options)
    await drainsOf(before.at(0)).drain(before.at(0).id)
    await before.stop()
    expect(drainingAt((await runningCluster(1, options)).at(0))).toEqual([before.at(0).id.toString()])
  })
})

describe('peers rm with CRDT', () => {
  it('refuses a running holder until it is drained, and forgets it once it has stopped', async () => {
    const { cluster, a, b, c } = await three()
    await a.peer.pin(cid, heldBy(c.id, b.id))
    await expect(a.peer.peerRemove(c.id)).rejects.toThrow(
      `still holds ${cid.toString()}. Run "pinswarm peers drain --wait`
    )
    expect(drainingAt(a)).toEqual([])
    await drainsOf(a).drain(c.id)
    await cluster.until(async () => await a.peer.peerRemove(c.id))
    await cluster.clock.advance(40_000)
    expect(drainingAt(b)).toEqual([c.id.toString()])
    await c.peer.stop()
    await cluster.until(() => expect([a, b].flatMap(drainingAt)).toEqual([]), 300_000)
    for (const { peer } of [a, b]) expect(peer.members?.()).toHaveLength(2)
  })

  it('does not forget a removed peer that has joined again briefly', async () => {
    const { cluster, a, b, c } = await three()
    const states = (): unknown => [a, b].map(({ peer }) => peer.members?.().find(({ id }) => id.equals(c.id))?.state)
    cluster.network.partition([c.id])
    await cluster.clock.advance(20_000)
    await a.peer.peerRemove(c.id)
    await cluster.until(() => expect(states()).toEqual([undefined, undefined]))
    cluster.network.heal()
    await cluster.until(() => expect(states()).toEqual(['present', 'present']))
    cluster.network.partition([c.id])
    await cluster.clock.advance(60_000)
    expect(states()).toEqual(['silent', 'silent'])
  })

  it('with force, drains a running holder', async () => {
    const { cluster, a, c } = await three()
    await a.peer.pin(cid, heldBy(c.id))
    await a.peer.peerRemove(c.id, { force: true })
    await cluster.until(async () => expect(await holdersAt(a)).not.toContain(c.id.toString()))
  })

  it('repairs the pins of a dead holder within the grace period, and then ends its drain', async () => {
    const { cluster, a, b, c } = await three({ replicationGracePeriod: 600_000 })
    await a.peer.pin(cid, heldBy(c.id, b.id))
    await cluster.clock.advance(110_000)
    cluster.network.partition([c.id])
    await cluster.clock.advance(5000)
    await b.peer.peerRemove(c.id)
    await cluster.until(
      async () => expect((await holdersAt(a)).toSorted()).toEqual([a.id, b.id].map(String).toSorted()),
      30_000
    )
    await cluster.until(() => expect([a, b].flatMap(drainingAt)).toEqual([]), 400_000)
  })

  it('removes a peer that died just now with the last replica, and ends its drain if it returns', async () => {
    const { cluster, a, b, c } = await three()
    await a.peer.pin(cid, heldBy(c.id))
    await untilPinned(cluster, c)
    cluster.network.partition([c.id])
    const removal = a.peer.peerRemove(c.id)
    await cluster.clock.advance(20_000)
    await removal
    await cluster.clock.advance(40_000)
    expect([drainingAt(b), await holdersAt(b)]).toEqual([[c.id.toString()], [c.id.toString()]])
    expect(await rpcOf(b).call(b.id, 'Replication.Inventory', {})).toContain('"peername":"peer-3"')
    cluster.network.heal()
    await cluster.until(() => expect([a, b, c].flatMap(drainingAt)).toEqual([]))
  })

  it('refuses the last replica of a pin with factor -1, also through RPC and while its IPFS is down', async () => {
    const { cluster, a, b, c } = await three()
    for (const { connector } of [a, b]) connector.fail('pin', new Error('no route'))
    await a.peer.pin(cid)
    await untilPinned(cluster, c)
    const refusal = `holds the last copy of ${cid.toString()}`
    await expect(a.peer.peerRemove(c.id)).rejects.toThrow(refusal)
    await expect(rpcOf(c).call(a.id, 'Cluster.PeerRemove', c.id)).rejects.toThrow(refusal)
    c.connector.fail('pinStatus', new Error('connection refused'))
    await expect(a.peer.peerRemove(c.id)).rejects.toThrow(refusal)
    // No content is lost with a peer that never got it.
    await a.peer.peerRemove(b.id)
  })

  it('refuses to leave, or to remove a peer at the request of a Go peer, while changes are missing', async () => {
    const { cluster, a, b, c } = await three()
    vi.spyOn(a.store, 'batch').mockRejectedValue(new Error('the disk is full'))
    await b.peer.pin(cid, heldBy(c.id))
    await cluster.until(() => expect((a.peer as ClusterPeer<Replication>).replication?.lagWatch.lag).toBeDefined())
    const remove = vi.fn(async () => {})
    const removals = Promise.allSettled([drainsOf(a).leave(remove), drainsOf(a).removeForGo(c.id, remove)])
    await cluster.clock.advance(20_000)
    expect(remove).not.toHaveBeenCalled()
    const refusal = { reason: { message: expect.stringContaining('this machine does not know yet') as string } }
    expect(await removals).toMatchObject([refusal, refusal])
  })

  it('refuses a peer that retains the last copy of a moved pin', async () => {
    const { cluster, a, b, c } = await three()
    for (const { connector } of [a, b]) connector.fail('pin', new Error('no route'))
    const pin = await a.peer.pin(cid, heldBy(c.id))
    await untilPinned(cluster, c)
    await a.peer.consensus.log.put({ ...pin, allocations: [b.id] })
    await cluster.until(() => expect([...c.peer.retained?.() ?? []]).toHaveLength(1))
    await expect(a.peer.peerRemove(c.id)).rejects.toThrow(`holds the last copy of ${cid.toString()}`)
  })
})
