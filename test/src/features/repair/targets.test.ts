/** Tests the reconciler's time limits on complete in-memory peers, with the default grace period and ping interval. */
import { expect, it, vi } from 'vitest'
import { testCid } from '../../../contract/values.ts'
import { runningCluster } from '../../cluster/test-cluster.ts'
import { watched } from './watched.ts'

const minute = 60_000
const hour = 60 * minute
/** Each test simulates more than an hour of four peers, which takes long on a busy machine. */
const timeout = 300_000

/** The holders of each pin, by rank of peer ID. Every peer has its share, and the first pin has factor -1. */
const layout = [[], [3], [0, 2], [1, 2], [0, 1, 3]]

/** Starts four candidates with rebalancing. `holder` is not active, and has one pin with factor 2 and one with 3. */
async function started () {
  const cluster = await runningCluster(4, { replicationRepair: true, replicationRebalance: true })
  const members = cluster.members.toSorted((one, other) => `${one.id}` < `${other.id}` ? -1 : 1)
  const [active = expect.unreachable(), holder = expect.unreachable()] = members
  const writes: Array<{ readonly factor: number, readonly holders: number }> = []
  for (const { peer } of members) {
    const { reconciliation = expect.unreachable() } = peer.consensus.log
    const write = reconciliation.write.bind(reconciliation)
    vi.spyOn(reconciliation, 'write').mockImplementation(async (pin, ...rest) => {
      writes.push({ factor: pin.replication_factor_min, holders: pin.allocations?.length ?? 0 })
      return await write(pin, ...rest)
    })
  }
  for (const [index, ranks] of layout.entries()) {
    const factor = ranks.length === 0 ? -1 : ranks.length
    await active.peer.pin(testCid(index), {
      replicationFactorMin: factor,
      replicationFactorMax: factor,
      userAllocations: ranks.flatMap((rank) => members[rank]?.id ?? [])
    })
  }
  // A reconciler does not write in its first 5 minutes.
  await cluster.clock.advance(6 * minute)
  const replication = await watched(active)
  /** Makes the reconciler scan now, and thus again every 5 minutes from now. */
  const scan = async (): Promise<unknown> => await replication.report()
  return { cluster, holder, writes, scan }
}

it('a healthy cluster writes nothing for an hour, and an 8-minute outage copies nothing', { timeout }, async () => {
  const { cluster, holder, writes, scan } = await started()
  const heights = (): number[] => cluster.members.map(({ peer }) => peer.consensus.progress().height)
  const before = heights()
  await cluster.clock.advance(hour)
  expect([writes, heights()]).toEqual([[], before])
  // The outage ends just after a scan, so that this scan sees almost all of it.
  await scan()
  await cluster.clock.advance(2.2 * minute)
  cluster.network.partition([holder.id])
  await cluster.clock.advance(8 * minute)
  cluster.network.heal()
  await cluster.network.connectAll()
  await cluster.clock.advance(11 * minute)
  expect([writes, heights()]).toEqual([[], before])
})

it('repair starts within 5 minutes after the grace period', { timeout }, async () => {
  const { cluster, holder, writes, scan } = await started()
  // In the worst case, the grace period ends just after a scan.
  await scan()
  await cluster.clock.advance(1000)
  await holder.peer.stop()
  const added = () => writes.filter(({ factor, holders }) => holders > factor).map(({ factor }) => factor)
  for (const [minutes, factors] of [[10, []], [5, [2]], [45, [2]], [5, [2, 3]]] as const) {
    await cluster.clock.advance(minutes * minute)
    expect(added()).toEqual(factors)
  }
})
