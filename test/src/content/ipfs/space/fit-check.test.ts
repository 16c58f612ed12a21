import { expect, it } from 'vitest'
import { day } from '../../../../../src/content/ipfs/space/bin.ts'
import { StorageFullError } from '../../../../../src/model/blocks/errors.ts'
import { nodeBlock } from '../../../../contract/ipfs-connector.ts'
import { chunks, contentOf, file, folder, TestStore } from './test-store.ts'

const [small, large] = await Promise.all([file('small', 10), file('large', 150)])

it('does not fetch a pin that cannot fit, and offers it again when it can', async () => {
  const store = await TestStore.open(50_000)
  await store.add(small)
  await store.remove(small)
  await expect(store.fetch(large)).rejects.toThrow(/store is full.*pinswarm settings set storage-limit/)
  const { fetchedBytes } = store
  expect(fetchedBytes).toBeLessThan(large.size - 150_000)
  store.setLimit(100_000)
  await store.wait()
  await expect(store.fetch(large)).rejects.toThrow('store is full')
  expect([store.fetchedBytes, store.offered, await store.has(small)]).toEqual([fetchedBytes, [], [true]])

  store.setLimit(large.size)
  await store.wait()
  expect(store.offered).toEqual([large.pin.cid.toString()])
  await store.fetch(large)
  expect(await store.has(large)).toEqual([true])
})

it('accepts an upload, the next version of a folder and a repair in a nearly full store', async () => {
  const store = await TestStore.open(large.size + 10_000)
  await store.add(large)
  const next = await folder({ large: chunks('large', 151) })
  await store.fetch(next)
  for (const { cid } of large.blocks.slice(0, 1)) {
    await store.storage.delete(cid)
    await store.ipfs.markLost(large.pin.cid, cid)
  }
  await store.fetch(large)
  expect(await store.has(large, next)).toEqual([true, true])
})

it('counts a repeated block once', async () => {
  const store = await TestStore.open(20_000)
  const sparse = await folder({ zeros: Array.from({ length: 150 }, () => '') })
  await store.fetch(sparse)
  expect(await store.has(sparse)).toEqual([true])
})

it('does not count the blocks of the pin itself as space for it', async () => {
  const store = await TestStore.open(large.size + 30_000)
  await store.add(small, large)
  await store.remove(small, large)
  const next = await file('large', 200)
  for (let attempt = 0; attempt < 4; attempt++) {
    await expect(store.fetch(next)).rejects.toThrow('store is full')
    await store.wait()
  }
  expect(await store.has(small, large)).toEqual([true, true])
  expect(store.offered.length).toBeLessThanOrEqual(1)
})

it('completes one of two concurrent pins that fit only alone', async () => {
  const store = await TestStore.open(200_000)
  const other = await file('other', 150)
  const results = await Promise.allSettled([store.fetch(large), store.fetch(other)])
  expect(results.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected'])
  expect(store.fetchedBytes).toBeLessThan(1.2 * large.size)
})

it('lets a DAG that is larger than it declares evict only once, also after a restart', async () => {
  const lying = contentOf([...large.blocks, await nodeBlock(large.blocks.slice(-1))])
  const store = await TestStore.open(50_000)
  store.assigned.push(lying.pin)
  await expect(store.fetch(lying)).rejects.toThrow('store is full')
  const { fetchedBytes } = store
  await store.add(small)
  await store.remove(small)
  await store.restart()
  await store.wait(2 * day)
  await expect(store.fetch(lying)).rejects.toThrow('store is full')
  expect(store.fetchedBytes).toBe(fetchedBytes)

  store.setLimit(120_000)
  await expect(store.fetch(lying)).rejects.toThrow('store is full')
  expect(await store.has(small)).toEqual([true])
  store.setLimit(200_000)
  await store.fetch(lying)
  expect(await store.has(small, lying)).toEqual([true, true])
})

it('backs off while writes fail although space seems to be free', async () => {
  const store = await TestStore.open(1_000_000)
  let writes = 0
  store.storage.put = async () => {
    writes++
    throw new StorageFullError(0n, 0n)
  }
  for (let attempt = 0; attempt < 10; attempt++) await expect(store.fetch(small)).rejects.toThrow('store is full')
  expect(writes).toBe(4)
  Reflect.deleteProperty(store.storage, 'put')
  await store.wait()
  await store.fetch(small)
})
