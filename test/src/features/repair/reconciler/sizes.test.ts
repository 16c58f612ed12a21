/** Tests when the reconciler reads sizes, and how it accounts for them. */
import { expect, it, vi } from 'vitest'
import { Archive } from '../../../../runs/repair/simulator/archive.ts'
import { hour, minute } from '../../../../runs/repair/simulator/world.ts'
import { pinJson, versionJson } from './fixtures.ts'

const gb = 1e9

/** Creates peers with disks of these sizes in GB, and pins at factor 2 on the first two. */
function archiveOf (disks: readonly number[], sizes: readonly number[], rebalance = false) {
  const archive = new Archive(1, rebalance)
  for (const size of disks) archive.join(size * gb)
  for (const size of sizes) archive.store(size * gb, archive.alive.slice(0, 2))
  const run = async (hours: number): Promise<void> => {
    for (const end = archive.now + hours * hour; archive.now < end;) await archive.step(5 * minute)
  }
  return { archive, run, used: () => archive.alive.map(({ used }) => used / gb) }
}

it('gives no peer more repairs than fit together', async () => {
  const { archive, run, used } = archiveOf([500, 500, 60, 60, 60, 60, 60, 49], [50, 50, 50, 50, 50])
  Object.assign(archive.alive[1] ?? {}, { isDead: true })
  await run(4)
  expect([used(), archive.refusals]).toEqual([[250, 50, 50, 50, 50, 50, 0], 0])
})

it('counts the fetches that it has not started', async () => {
  const { archive, run } = archiveOf([5000, 5000, 1000, 60], [50])
  archive.pins.set('new', pinJson('new', 2, 2, ['p0', 'p2']))
  archive.sizes.set('new', 990 * gb)
  archive.alive[0]?.copies.add('new')
  archive.alive[2]?.queue.set('new', 0)
  Object.assign(archive.alive[1] ?? {}, { isDead: true })
  await run(4)
  expect(archive.pins.get('c0')?.allocations).toEqual(['p0', 'p3'])
})

it('evens out bytes among peers that hold the same number of pins', async () => {
  const { archive, run, used } = archiveOf([100, 100, 100, 100], [10, 10, 10, 10], true)
  for (let count = 0; count < 4; count++) archive.store(1000, archive.alive.slice(2))
  await run(30)
  expect([used().map(Math.round), archive.moved.rebalance / gb]).toEqual([[20, 20, 20, 20], 40])
})

it.for([false, true])('reads no size in an idle cluster (rebalance: %s)', async (rebalance) => {
  const { archive, run } = archiveOf([100, 100], [1, 2], rebalance)
  await run(rebalance ? 1 : 0)
  const read = vi.spyOn(archive, 'sizeOf')
  await run(3)
  expect([archive.reconciler.findings?.pins, read.mock.calls]).toEqual([2, []])
})

/** Adds versions with these sizes in GB, oldest first. Returns a function that lists their distinct allocations. */
function addVersions (archive: Archive, sizes: readonly number[], holders: readonly string[], factor = 2) {
  const cids = sizes.map((size, number) => {
    const pin = versionJson({ number, size: size * gb }, holders)
    archive.pins.set(pin.cid, { ...pin, replication_factor_min: factor, replication_factor_max: factor })
    archive.sizes.set(pin.cid, size * gb)
    for (const disk of archive.holdersOf(pin.cid)) disk.copies.add(pin.cid)
    return pin.cid
  })
  return () => [...new Set(cids.map((cid) => archive.pins.get(cid)?.allocations?.join()))]
}

const times = (count: number, size: number): number[] => Array.from({ length: count }, () => size)

it('repairs more versions than one batch holds onto the same peer', async () => {
  const { archive, run } = archiveOf(times(8, 100), [])
  const allocations = addVersions(archive, times(150, 0.01), ['p0', 'p1'])
  Object.assign(archive.alive[1] ?? {}, { isDead: true })
  await run(3)
  expect(allocations()).toEqual([expect.stringMatching(/^p0,p[2-7]$/)])
})

it('uses further peers for versions that share no blocks and do not fit together', async () => {
  const { archive, run } = archiveOf([100, 100, 4.5, 4.5, 4.5], [])
  addVersions(archive, times(10, 1), ['p0', 'p1'])
  Object.assign(archive.alive[1] ?? {}, { isDead: true })
  await run(6)
  expect([...archive.pins.keys()].map((cid) => archive.copiesOf(cid))).toEqual(times(10, 2))
})

it('trims all versions from the same holder', async () => {
  const { archive, run } = archiveOf(times(3, 100), [])
  const allocations = addVersions(archive, times(10, 1), ['p0', 'p1', 'p2'])
  await run(1)
  expect(allocations()).toEqual([expect.stringMatching(/^p.,p.$/)])
})

it('weighs a name once at its current size, and moves other pins instead', async () => {
  const { archive, run, used } = archiveOf(times(4, 100), times(6, 1), true)
  const allocations = addVersions(archive, [...times(9, 5), 2], ['p0', 'p1'])
  await run(30)
  // The used space omits the 2 GB of the name.
  expect([allocations(), used()]).toEqual([['p0,p1'], [2, 2, 4, 4]])
})
