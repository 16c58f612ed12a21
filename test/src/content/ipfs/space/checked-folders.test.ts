/** Tests that a pin skips the folders of an earlier version only while their blocks are known to exist. */
import { expect, it } from 'vitest'
import { day } from '../../../../../src/content/ipfs/space/bin.ts'
import { collect } from '../../../../contract/values.ts'
import { chunks, type Content, folder, TestStore } from './test-store.ts'

const files = 1200
const version = async (number: number): Promise<Content> =>
  await folder({
    ...Object.fromEntries(chunks('file', files).map((name, at) => [`top/${Math.floor(at / 40)}/${name}`, [name]])),
    'top/note': [`version ${number}`]
  })

const first = await version(1)
const second = await version(2)
const [leaf = expect.unreachable()] = first.blocks

async function open (): Promise<TestStore> {
  const store = await TestStore.open(1e9)
  await store.fetch(first)
  await store.wait()
  return store
}

async function lookupsOfSecond (store: TestStore): Promise<number> {
  store.storage.counts.lookups = 0
  await store.fetch(second)
  return store.storage.counts.lookups
}

it('does not look up the files of unchanged folders, and keeps them after the first version is gone', async () => {
  const store = await open()
  expect(await lookupsOfSecond(store)).toBeLessThan(files / 10)
  await store.ipfs.unpin(first.pin.cid)
  await store.run(collect(store.ipfs.repoGc({ force: true })))
  expect(await store.has(first, second)).toEqual([false, true])
})

it('looks them up again after a day', async () => {
  const store = await open()
  store.skip(day)
  expect(await lookupsOfSecond(store)).toBeGreaterThan(files)
})

it('fetches them again after a collection', async () => {
  const store = await open()
  await store.ipfs.unpin(first.pin.cid)
  await store.run(collect(store.ipfs.repoGc({ force: true })))
  expect(await store.has({ blocks: [leaf] })).toEqual([false])
  await store.fetch(second)
  expect(await store.has(second)).toEqual([true])
})

it('fetches a block that was found to be lost', async () => {
  const store = await open()
  await store.storage.delete(leaf.cid)
  await store.ipfs.markLost(first.pin.cid, leaf.cid)
  await store.fetch(second)
  expect(await store.has(second)).toEqual([true])
})
