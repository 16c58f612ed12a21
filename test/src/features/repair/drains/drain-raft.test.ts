/** Tests the removal of Raft voters that hold pins. */
import { describe, expect, it, vi } from 'vitest'
import { ClusterPeer } from '../../../../../src/cluster/peer.ts'
import { Replication } from '../../../../../src/features/repair/replication.ts'
import { testCid } from '../../../../contract/values.ts'
import { MemoryCluster, type MemoryMember, votersOf } from '../../../pinset/consensus/raft/in-memory.ts'
import { drainingAt, drainsOf, heldBy, holdersAt, repairing } from './drain-helpers.ts'

const cid = testCid(1)
const refusal = `holds the last copy of ${cid.toString()}`
const contextOf = ({ peer }: MemoryMember): ClusterPeer['context'] => (peer as ClusterPeer).context

async function found (cluster: MemoryCluster): ReturnType<MemoryCluster['found']> {
  cluster.createPeer = (components, options) => new ClusterPeer(components, options, (parts) => new Replication(parts))
  const members = await cluster.found(3)
  await cluster.until(() =>
    members.every(({ peer }) => peer.metrics('freespace').length === 3 && peer.members?.().length === 3)
  )
  return members
}

async function pinOn (cluster: MemoryCluster, ...holders: readonly MemoryMember[]): Promise<void> {
  await holders[0]?.peer.pin(cid, heldBy(...holders.map(({ peerId }) => peerId)))
  for (const member of cluster.members) await member.consensus.log.confirm?.()
  for (const holder of holders) {
    await cluster.until(async () => (await contextOf(holder).tracker.status(cid)).status === 'pinned')
  }
}

describe('without repair', () => {
  it('the holder of a last replica is removed only with force', async () => {
    const cluster = new MemoryCluster()
    const [leader, , holder] = await found(cluster)
    await pinOn(cluster, holder)
    await expect(leader.peer.peerRemove(holder.peerId)).rejects.toThrow(new RegExp(`${refusal}.*replication enable`))
    await expect(holder.peer.peerRemove(holder.peerId)).rejects.toThrow(refusal)
    await expect(drainsOf(leader).drain(holder.peerId)).rejects.toThrow('replication enable')
    await leader.peer.peerRemove(holder.peerId, { force: true })
    expect([await votersOf(leader), drainingAt(leader)]).toEqual([2, []])
  })

  it('only one of two holders is removed, even if both removals run at once', async () => {
    const cluster = new MemoryCluster()
    const [leader, one, other] = await found(cluster)
    await pinOn(cluster, one, other)
    const results = await Promise.allSettled(
      [one, other].map(async ({ peerId }) => await leader.peer.peerRemove(peerId))
    )
    expect(results).toMatchObject([
      { status: 'fulfilled' },
      { reason: { message: expect.stringContaining(refusal) as string } }
    ])
  })

  it('the holder of a last replica stays a voter instead of leaving at shutdown, and can be removed then', async () => {
    const cluster = new MemoryCluster({ leaveOnShutdown: true })
    const [leader, , holder] = await found(cluster)
    await pinOn(cluster, holder)
    await holder.stop()
    expect(holder.lines.join('\n')).toContain(refusal)
    expect(await votersOf(leader)).toBe(3)
    await leader.peer.peerRemove(holder.peerId)
    expect(await votersOf(leader)).toBe(2)
  })

  it('the leader refuses a removal that a Go peer forwards', async () => {
    const cluster = new MemoryCluster()
    const [leader, go, holder] = await found(cluster)
    await pinOn(cluster, holder)
    const { monitor } = contextOf(leader)
    const latestPing = monitor.latestPing.bind(monitor)
    vi.spyOn(monitor, 'latestPing').mockImplementation((peer) => {
      const ping = latestPing(peer)
      return ping !== undefined && peer.equals(go.peerId) ? { ...ping, instance: undefined } : ping
    })
    await expect(contextOf(go).rpc.call(leader.peerId, 'Consensus.RmPeer', holder.peerId)).rejects.toThrow(refusal)
  })
})

describe('with repair', () => {
  it('the pins of a peer that leaves at shutdown are repaired', async () => {
    const cluster = new MemoryCluster({ leaveOnShutdown: true }, repairing)
    const [leader, other, holder] = await found(cluster)
    await pinOn(cluster, holder, other)
    await holder.stop()
    expect(drainingAt(leader)).toEqual([holder.peerId.toString()])
    await cluster.until(async () => !(await holdersAt(leader)).includes(holder.peerId.toString()))
    await cluster.until(() => drainingAt(leader).length === 0)
  })

  it('the drain of a peer ends with its removal', async () => {
    const cluster = new MemoryCluster({}, repairing)
    const [leader, other, holder] = await found(cluster)
    await drainsOf(leader).drain(holder.peerId)
    await other.peer.peerRemove(holder.peerId)
    expect([leader, other].flatMap(drainingAt)).toEqual([])
  })

  it('the drain of a peer ends if a peer without drains removes it', async () => {
    const cluster = new MemoryCluster({}, repairing)
    const [leader, , holder] = await found(cluster)
    await drainsOf(leader).drain(holder.peerId)
    await leader.consensus.peerset.remove(holder.peerId)
    await cluster.until(() => drainingAt(leader).length === 0)
  })
})
