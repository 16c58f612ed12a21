/** Tests that the work on versions of a folder grows with their differences, and that no shared block is lost. */
import { expect, it, vi } from 'vitest'
import { day } from '../../../../../src/content/ipfs/space/bin.ts'
import { blockKey, isLeaf } from '../../../../../src/model/blocks/block.ts'
import { collect } from '../../../../contract/values.ts'
import { chunks, type Content, folder, TestStore } from './test-store.ts'

/** Returns a folder with 10 subfolders of 20 files, and one file that belongs only to this version. */
const version = async (number: number): Promise<Content> =>
  await folder({
    ...Object.fromEntries(chunks('file', 200).map((name, at) => [`top/${Math.floor(at / 20)}/${name}`, [name]])),
    'top/note': [`version ${number}`]
  })

const versions = await Promise.all([1, 2, 3, 4, 5].map(version))
const [first = expect.unreachable(), second = expect.unreachable()] = versions
const [sharedLeaf = expect.unreachable()] = first.blocks
const sharedFolder = first.blocks.find((block) => !isLeaf(block)) ?? expect.unreachable()
const sizeOfLinks = ({ blocks }: Content): number =>
  blocks.reduce((sum, block) => sum + (isLeaf(block) ? 0 : block.bytes.length), 0)

async function open (...contents: readonly Content[]): Promise<TestStore> {
  const store = await TestStore.open(1e9)
  for (const content of contents) await store.fetch(content)
  await store.wait()
  return store
}

/** Returns what `work` reads from the blocks of a store. */
async function costOf ({ storage: { counts } }: TestStore, work: () => Promise<unknown>) {
  Object.assign(counts, { bytes: 0, lookups: 0 })
  await work()
  return { ...counts }
}

it('pins a version without reading its stored leaves, and does not count that as hashing', async () => {
  const store = await open(first)
  expect(store.ipfs.wasHashed(first.pin.cid)).toBe(true)
  store.offer(second)
  const onProgress = vi.fn()
  const { bytes } = await costOf(store, () => store.ipfs.pin(second.pin, { onProgress }))
  expect(bytes).toBeLessThan(sizeOfLinks(second))
  expect(onProgress).toHaveBeenLastCalledWith(second.blocks.length, second.size)
  expect([await store.has(second), store.ipfs.wasHashed(second.pin.cid)]).toEqual([[true], false])
})

it('reads the stored leaves if a power loss can leave a part of a block', async () => {
  const store = await open(first)
  store.storage.hasAtomicBlocks = () => false
  expect((await costOf(store, () => store.fetch(second))).bytes).toBeGreaterThan(200_000)
  expect(store.ipfs.wasHashed(second.pin.cid)).toBe(true)
})

it('fetches a leaf that is known to be damaged', async () => {
  const store = await open(first)
  store.storage.damaged.add(blockKey(sharedLeaf.cid))
  const put = vi.spyOn(store.storage, 'put')
  await store.fetch(second)
  expect(put.mock.calls.map(([{ cid }]) => cid)).toContainEqual(sharedLeaf.cid)
})

it('marks every version that has a lost block, and reads all blocks in their repair', async () => {
  const store = await open(...versions)
  await store.storage.delete(sharedLeaf.cid)
  await store.ipfs.markLost(first.pin.cid, sharedLeaf.cid)
  await store.wait()
  expect((await collect(store.ipfs.pins())).map(({ status }) => status)).toEqual(versions.map(() => 'indirect'))
  expect((await costOf(store, () => store.ipfs.pin(second.pin))).bytes).toBeGreaterThan(200_000)
  expect(store.ipfs.wasHashed(second.pin.cid)).toBe(true)
})

it.each([0, 2, 5])('walks a shared folder once in a collection, with %i of five versions in the bin', async (count) => {
  const costs: number[] = []
  for (const contents of [versions.slice(0, 1), versions]) {
    const store = await open(...contents)
    await store.remove(...contents.slice(0, count === 5 ? undefined : Math.min(count, contents.length - 1)))
    await store.wait()
    // Listing the unclaimed blocks runs one pass of the collector.
    costs.push((await costOf(store, () => collect(store.ipfs.unclaimed({})))).lookups)
    expect(await store.has(...contents)).not.toContain(false)
  }
  const [one = 0, five = 0] = costs
  expect(one).toBeGreaterThan(200)
  expect(five).toBeLessThan(1.2 * one)
})

it('keeps the blocks below a folder that another pin has only to a limited depth', async () => {
  for (const [shallow, deep] of [[first, second], [second, first]] as const) {
    const store = await open({ ...shallow, pin: { ...shallow.pin, maxDepth: 2 } }, deep)
    await store.wait(day)
    await store.run(collect(store.ipfs.repoGc({ force: true })))
    expect(await store.has(deep)).toEqual([true])
  }
})

it('deletes nothing if a shared folder is lost, unless the loss is accepted for every version', async () => {
  for (const accepted of [first, second]) {
    const store = await open(first, second)
    store.remote.clear()
    await store.storage.delete(sharedFolder.cid)
    await store.run(store.ipfs.acceptLoss(accepted.pin.cid, {}))
    await expect(store.run(collect(store.ipfs.repoGc()))).rejects.toThrow('is lost')
    expect(await store.has({ blocks: [sharedLeaf] })).toEqual([true])
  }
})

it('writes nothing while it is idle with an empty bin, and once a day otherwise', async () => {
  const store = await open(first)
  const batch = vi.spyOn(store.records, 'batch')
  const writesIn = async (hours: number): Promise<number> => {
    batch.mockClear()
    for (let hour = 0; hour < hours; hour++) await store.wait(3_600_000)
    return batch.mock.calls.filter(([operations]) => operations.length > 0).length
  }
  expect(await writesIn(48)).toBe(0)
  await store.remove(first)
  await store.wait(2 * day)
  expect(await writesIn(48)).toBeOneOf([1, 2])
})
