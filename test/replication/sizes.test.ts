/** Tests when the reconciler reads sizes, and how it accounts for them. */
import { expect, it, vi } from 'vitest'
import { pinJson } from './fixtures.ts'
import { Archive } from './simulator/archive.ts'
import { hour, minute } from './simulator/world.ts'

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
