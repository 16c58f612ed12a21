/** Tests a Raft voter that cannot write its log or its pinset. */
import { expect, it, vi } from 'vitest'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import type { Replication } from '../../../../src/features/repair/replication.ts'
import { testCid } from '../../../contract/values.ts'
import { MemoryCluster, type MemoryMember } from '../../pinset/consensus/raft/in-memory.ts'
import { heldBy } from './drains/drain-helpers.ts'

function replicationOf ({ peer }: MemoryMember): Replication {
  const { replication } = peer as ClusterPeer<Replication>
  if (replication === undefined) throw new Error('the peer has no replication service')
  return replication
}

/** Founds a cluster, and fills the disk of its reconciler. */
async function withFullReconciler () {
  const cluster = new MemoryCluster({}, { replicationRepair: true, monitorPingInterval: 5000 })
  const members = await cluster.found(3)
  const [full, next] = members.toSorted((one, other) => one.peerId.toString() < other.peerId.toString() ? -1 : 1)
  if (full === undefined || next === undefined) throw new Error('the cluster is too small')
  await cluster.until(() =>
    members.every((each) =>
      each.peer.metrics('freespace').length === 3 && replicationOf(each).active === full.peerId.toString()
    )
  )
  full.storage.isFull = true
  await next.peer.pin(testCid(1), heldBy(full.peerId, next.peerId))
  return { cluster, members, full, next }
}

it('a voter with a full disk is behind, gives up the role of reconciler, and takes it back with space', async () => {
  const { cluster, members, full, next } = await withFullReconciler()
  await cluster.until(async () => (await replicationOf(next).report()).behind !== undefined)
  for (const member of members) {
    expect(await replicationOf(member).report()).toMatchObject({
      reconciler: { id: next.peerId.toString() },
      states: { at_risk: 1 },
      behind: [{ id: full.peerId.toString(), cause: 'disk_full' }]
    })
  }
  expect((await replicationOf(full).inventory.summary()).caveats).toContain('behind')

  full.storage.isFull = false
  await cluster.until(async () => {
    const { reconciler, states } = await replicationOf(next).report()
    return reconciler?.id === full.peerId.toString() && states?.safe === 1
  })
  expect(replicationOf(full).lagWatch.lag).toBeUndefined()
})

it('a voter with a full disk is behind voters that report no position, such as Go peers', async () => {
  const { cluster, full } = await withFullReconciler()
  const { monitor } = (full.peer as ClusterPeer).context
  const latestPing = monitor.latestPing.bind(monitor)
  vi.spyOn(monitor, 'latestPing').mockImplementation((peer) => {
    const ping = latestPing(peer)
    return ping && { ...ping, position: undefined }
  })
  const { lagWatch } = replicationOf(full)
  await cluster.until(() => lagWatch.lag?.state === 'behind')
  expect(lagWatch.lag?.cause).toBe('disk_full')
  full.storage.isFull = false
  await cluster.until(() => lagWatch.lag === undefined)
  expect(full.peer.sync().pins).toBe(1)
})
