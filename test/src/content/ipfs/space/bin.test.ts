import * as dagPb from '@ipld/dag-pb'
import * as fc from 'fast-check'
import { expect, it, vi } from 'vitest'
import { day } from '../../../../../src/content/ipfs/space/bin.ts'
import { isPbLeaf } from '../../../../../src/model/blocks/block.ts'
import { collect } from '../../../../contract/values.ts'
import { chunks, file, folder, TestStore } from './test-store.ts'

const [a, b, c, d, e] = await Promise.all([file('a', 10), file('b', 10), file('c', 10), file('d', 10), file('e', 10)])
const { size } = a

it('deletes garbage first, and then only the oldest removal, also after a restart', async () => {
  const store = await TestStore.open(3 * size)
  await store.add(a, b, c)
  await store.remove(b)
  store.skew = -day
  await store.restart()
  await store.remove(a)
  await store.ipfs.unpin(c.pin.cid)
  await store.add(d)
  expect(await store.has(a, b, c)).toEqual([true, true, false])
  await store.add(e)
  expect(await store.has(a, b, d, e)).toEqual([true, false, true, true])
})

it('counts the bin as free, but not the blocks that a pin shares', async () => {
  const both = await folder({ a: chunks('a', 10), b: chunks('b', 10) })
  const store = await TestStore.open(10 * size)
  await store.add(a, both)
  await store.remove(both)
  await store.wait()
  expect(await store.space()).toEqual({ free: 9 * size, bin: Number(await store.storage.size()) - size })
  await store.run(store.ipfs.pin(both.pin))
  await store.wait()
  expect((await store.space()).bin).toBe(0)
})

it('keeps the blocks that a later removal shares with an evicted one', async () => {
  const both = await folder({ a: chunks('a', 10), b: chunks('b', 10) })
  const store = await TestStore.open(2 * size + 200)
  await store.add(both, a)
  await store.remove(both, a)
  await store.add(c)
  expect(await store.has(both, a, c)).toEqual([false, true, true])
})

it('fails a write only if the pins leave no room, and reclaims the failed upload', async () => {
  const store = await TestStore.open(2 * size)
  await store.add(a)
  await expect(store.upload(await file('large', 15))).rejects.toThrow('store is full')
  await store.add(b)
  expect(await store.has(a, b)).toEqual([true, true])
})

it('collects at the high-water mark, but gives a removal one day', async () => {
  const store = await TestStore.open(3 * size + 100)
  await store.add(a, b, c)
  await store.remove(a, b)
  await store.wait()
  expect(await store.has(a, b)).toEqual([true, true])
  await store.wait(day)
  expect(await store.has(a, b, c)).toEqual([false, true, true])
})

it.each([[day, false], [0, true]])('expires a removal after 30 days, with gcInterval %i', async (gcInterval, stays) => {
  const store = await TestStore.open(10 * size, { gcInterval })
  await store.add(a)
  await store.remove(a)
  store.skew = 730 * day
  await store.wait(29 * day)
  await store.restart()
  await store.wait(day / 2)
  expect(await store.has(a)).toEqual([true])
  await store.wait(day)
  expect(await store.has(a)).toEqual([stays])
  expect(await store.space()).toEqual({ free: 10 * size, bin: 0 })
})

it('keeps collecting after the machine was suspended during a pass', async () => {
  const store = await TestStore.open(10 * size, { gcInterval: day })
  await store.add(a, b)
  const get = store.storage.get.bind(store.storage)
  vi.spyOn(store.storage, 'get').mockImplementationOnce(async (cid) => {
    store.skip(20 * day)
    return await get(cid)
  })
  await store.remove(a)
  await store.wait()
  expect(await store.has(a)).toEqual([true])
  await store.wait(11 * day)
  expect(await store.has(a)).toEqual([false])
})

it('keeps an upload without a pin for a day, also after a restart', async () => {
  const store = await TestStore.open(size + 100)
  await store.upload(a)
  store.ipfs.expectNoPin(a.pin.cid)
  await store.restart()
  await store.wait(day / 2)
  await expect(store.add(b)).rejects.toThrow(/store is full.*uploads without a pin/)
  expect(await store.has(a)).toEqual([true])
  await store.wait(day / 2)
  await store.add(b)
})

it('keeps content whose restore is running', async () => {
  const store = await TestStore.open(2 * size)
  await store.add(a, b)
  await store.remove(a, b)
  await store.ipfs.keepForRestore(a.pin, {})
  await store.add(c)
  expect(await store.has(a, b)).toEqual([true, false])
})

it('keeps the blocks of an interrupted fetch', async () => {
  const store = await TestStore.open(10 * size, { gcInterval: day })
  store.assigned.push(a.pin)
  store.offer({ blocks: a.blocks.filter((_, index) => index !== 9) })
  await expect(store.run(store.ipfs.pin(a.pin))).rejects.toThrow('the source is gone')
  await store.restart()
  await store.wait(day)
  expect(await store.storage.size()).toBeGreaterThan(size / 2)
  store.assigned.pop()
  await store.wait(day)
  expect(await store.storage.size()).toBe(0n)
})

it('does not evict a removal to cache a read', async () => {
  const store = await TestStore.open(size)
  await store.add(a)
  await store.remove(a)
  store.offer(b)
  for (const { cid, bytes } of b.blocks) expect(await store.ipfs.blockGet(cid)).toEqual(bytes)
  expect(await store.has(a)).toEqual([true])
})

it('deletes nothing, and counts nothing as free, while the links of a pin are unknown', async () => {
  const store = await TestStore.open(2 * size)
  await store.add(a, b)
  await store.restart()
  await store.storage.delete(a.pin.cid)
  await store.remove(b)
  await expect(store.add(c)).rejects.toThrow(`the file ${a.pin.cid} is unreadable`)
  expect(await store.has({ blocks: a.blocks.slice(0, -1) })).toEqual([true])
  expect((await store.space()).free).toBeLessThan(100)
})

it('empties the bin on request, while ipfs gc also deletes uploads without a pin', async () => {
  const store = await TestStore.open(10 * size)
  await store.add(a, b)
  await store.upload(c)
  store.ipfs.expectNoPin(c.pin.cid)
  await store.remove(a)
  await store.ipfs.emptyBin()
  expect(await store.has(a, b, c)).toEqual([false, true, true])
  await store.remove(b)
  await collect(store.ipfs.repoGc())
  expect(await store.storage.size()).toBe(0n)
})

it('reports a block that it cannot delete from the bin, and deletes the others', async () => {
  const store = await TestStore.open(10 * size)
  await store.add(a)
  await store.remove(a)
  vi.spyOn(store.storage, 'delete').mockRejectedValueOnce(new Error('EPERM'))
  await expect(store.ipfs.emptyBin()).rejects.toThrow('failed to delete a block: EPERM')
  expect(await collect(store.storage.all())).toHaveLength(1)
})

it('erases only the chosen removals, and reports the blocks that other content uses', async () => {
  const both = await folder({ a: chunks('a', 10), b: chunks('b', 10) })
  const store = await TestStore.open(10 * size)
  await store.add(a, both, c)
  await store.remove(a, both)
  expect(await store.ipfs.erase([both.pin, c.pin])).toEqual([
    { deleted: 12, shared: 11, isStored: false },
    { deleted: 0, shared: 12, isStored: true }
  ])
  expect(await store.storage.size()).toBe(BigInt(2 * size))
})

it('recognizes a DAG-PB leaf by its first bytes, in either order of the fields', async () => {
  const isLeaf = (bytes: Uint8Array): boolean => isPbLeaf(bytes.subarray(0, 5), bytes.length)
  const link = dagPb.encode({ Links: [{ Hash: a.pin.cid }] })
  await fc.assert(
    fc.property(fc.nat(40_000), (length) => {
      const leaf = dagPb.encode({ Links: [], Data: new Uint8Array(length) })
      expect([leaf, Uint8Array.from([...leaf, ...link]), Uint8Array.from([...link, ...leaf])].map(isLeaf))
        .toEqual([true, false, false])
    }),
    { seed: 1 }
  )
})

it('keeps a pin without a record through ipfs gc, before the tracker has queued it', async () => {
  const store = await TestStore.open(10 * size)
  for (const block of [...a.blocks, ...b.blocks]) await store.storage.put(block)
  store.assigned.push(a.pin)
  await collect(store.ipfs.repoGc())
  expect(await store.has(a, b)).toEqual([true, false])
})

it('keeps stored content that is pinned after a collection has marked the needed blocks', async () => {
  const store = await TestStore.open(10 * size)
  for (const block of [...a.blocks, ...b.blocks]) await store.storage.put(block)
  const all = store.storage.all.bind(store.storage)
  vi.spyOn(store.storage, 'all').mockImplementationOnce(async function* () {
    await store.ipfs.pin(a.pin)
    yield* all()
  })
  await store.run(collect(store.ipfs.repoGc()))
  expect(await store.has(a, b)).toEqual([true, false])
})

it('cancels and suspends the background passes during ipfs gc', async () => {
  const store = await TestStore.open(10 * size)
  for (const block of b.blocks) await store.storage.put(block)
  const stalled = Promise.withResolvers<void>()
  let listed = 0
  const all = vi.spyOn(store.storage, 'all').mockImplementationOnce(async function* () {
    await stalled.promise
    for (; listed < 1000; listed++) yield a.pin.cid
  })
  await store.wait()
  const collection = store.ipfs.repoGc()
  await collection.next()
  stalled.resolve()
  await store.wait()
  await store.wait(7 * day)
  expect(listed).toBeLessThan(1000)
  expect(all).toHaveBeenCalledTimes(2)

  await collect(collection)
  await store.wait()
  expect(all).toHaveBeenCalledTimes(3)
})

it('keeps an unfinished upload for a day, but gives its space away before that of the bin', async () => {
  const store = await TestStore.open(10 * size, { gcInterval: 3_600_000 })
  for (const each of [a, b, c]) await store.upload(each)
  store.ipfs.keepUnfinished([a.pin.cid, b.pin.cid], [c.pin.cid])
  store.ipfs.keepUnfinished([], [b.pin.cid])
  await store.restart()
  await store.wait(day / 2)
  expect([await store.has(a, b, c), (await store.space()).free]).toEqual([[true, false, false], 10 * size])
  await store.wait(day)
  expect(await store.has(a)).toEqual([false])

  const small = await TestStore.open(2 * size)
  await small.add(b)
  await small.remove(b)
  await small.upload(a)
  small.ipfs.keepUnfinished([a.pin.cid], [])
  await small.add(c)
  expect(await small.has(a, b, c)).toEqual([false, true, true])
})

it('erases the unfinished uploads together with any content', async () => {
  const store = await TestStore.open(10 * size)
  await store.upload(a)
  store.ipfs.keepUnfinished([a.pin.cid], [])
  expect(await store.run(store.ipfs.erase([b.pin]))).toHaveLength(1)
  expect(await store.has(a)).toEqual([false])
})
