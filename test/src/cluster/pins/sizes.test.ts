/** Tests how the size of new content affects its allocation. The clock stands still, so that no metric is updated. */
import { expect, it, vi } from 'vitest'
import type { AddOptions } from '../../../../src/content/adder/adder.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { seeded, TestCluster } from '../test-cluster.ts'

const size = 10_000

/** Starts peers whose stores fit these numbers of files. Each is in its own group, so that space is not weighed. */
async function started (capacities: readonly number[]) {
  const cluster = new TestCluster()
  for (const [index, files] of capacities.entries()) {
    cluster.create({ replicationRepair: true, storageMax: BigInt(files * size), tags: { group: String(index) } })
  }
  await cluster.start()
  const { peer } = cluster.at(0)
  const indexes = (peers: readonly unknown[]): number[] =>
    peers.map((each) => cluster.members.findIndex(({ id }) => id.toString() === String(each))).toSorted((a, b) => a - b)
  const add = async (seed: number, min: number, max: number, options: Partial<AddOptions> = {}) => {
    const random = seeded(seed)
    const content = async function* () {
      yield Uint8Array.from({ length: size }, () => random() * 256)
    }
    const entries = async function* () {
      yield { kind: 'file', path: 'file', content: content() } as const
    }
    const pin = pinWith(testCid(0), { replicationFactorMin: min, replicationFactorMax: max, shardSize: size / 4 })
    const results = await collect(peer.add(entries(), { pin, size, ...options }))
    const cid = results.at(-1)?.cid ?? expect.unreachable()
    return { cid, sentTo: indexes([...new Set(results.flatMap(({ allocations }) => allocations.map(String)))]) }
  }
  return { cluster, peer, add, indexes }
}

it('skips peers that cannot fit an upload, unless it needs them', async () => {
  const { add } = await started([9, 0.5, 9])
  expect((await add(1, 1, 3)).sentTo).toEqual([0, 2])
  expect((await add(2, -1, -1)).sentTo).toEqual([0, 2])
  expect((await add(3, 3, 3)).sentTo).toEqual([0, 1, 2])
  expect((await add(4, 1, 3, { size: undefined })).sentTo).toEqual([0, 1, 2])
  expect((await add(5, 2, 3, { size: Number.MAX_SAFE_INTEGER })).sentTo).toHaveLength(2)
})

it('counts the bytes on their way, but neither fails an add nor lowers its copies for them', async () => {
  const { add } = await started([1.5, 1.5, 1.5, 1.5, 1.5])
  const added = await Promise.all([1, 2, 3, 4, 5].map(async (seed) => await add(seed, 1, 1)))
  expect(new Set(added.flatMap(({ sentTo }) => sentTo)).size).toBe(5)
  expect((await add(6, 1, 3)).sentTo).toHaveLength(3)
})

it('releases a reservation after the upload', async () => {
  const { cluster, add } = await started([1000, 2])
  await add(1, 1, 1, { size: 1000 * size })
  expect((await add(2, 1, 1, { size: 1 })).sentTo).toEqual([1])
  await cluster.clock.advance(60_000)
  expect((await add(3, 1, 1, { size: 1 })).sentTo).toEqual([0])
})

it('allocates each shard by its own size', async () => {
  const { add } = await started([0.1, 0.75, 0.75])
  expect((await add(1, 1, 3, { shard: true, chunker: 'size-1000' })).sentTo).toEqual([1, 2])
})

it('keeps the copies of content that is added again to peers that it has filled', async () => {
  const { cluster, peer, add, indexes } = await started([1.25, 1.25, 0.875, 0.875, 0.875])
  const { cid } = await add(1, 1, 2)
  await cluster.clock.advance(60_000)
  await add(1, 1, 2)
  expect(indexes((await peer.pinGet(cid)).allocations)).toEqual([0, 1])
})

it('uses space that was freed after the last metric', async () => {
  const { cluster, add } = await started([1.5, 1.5, 1.5])
  await add(1, 3, 3)
  await cluster.clock.advance(60_000)
  for (const { connector } of cluster.members.slice(1)) {
    vi.spyOn(connector, 'repoStat').mockResolvedValue({ ...await connector.repoStat(), reclaimable: BigInt(size) })
  }
  expect((await add(2, 1, 3)).sentTo).toEqual([1, 2])
})
