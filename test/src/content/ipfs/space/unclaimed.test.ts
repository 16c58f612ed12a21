import * as dagCbor from '@ipld/dag-cbor'
import { expect, it } from 'vitest'
import { day } from '../../../../../src/content/ipfs/space/bin.ts'
import { addUnclaimed } from '../../../../../src/content/ipfs/space/unclaimed-records.ts'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import { rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect } from '../../../../contract/values.ts'
import { blockOf } from '../../../model/blocks/codec-blocks.ts'
import { chunks, type Content, contentOf, file, folder, TestStore } from './test-store.ts'

const [a, b, c] = await Promise.all([file('a', 10), file('b', 10), file('c', 10)])
const both = await folder({ a: chunks('a', 10), b: chunks('b', 10) })
const { size } = a

/** Puts content on the disk without any record, and does what a storage does when it finds the disk newer. */
async function rollBack (store: TestStore, ...unknown: readonly Content[]): Promise<void> {
  for (const block of unknown.flatMap(({ blocks }) => blocks)) await store.storage.put(block)
  await addUnclaimed(store.records, (await collect(store.storage.all())).map(blockKey))
  await store.restart()
}

const gc = async (store: TestStore): Promise<unknown> => await store.run(collect(store.ipfs.repoGc()))
const roots = async (store: TestStore): Promise<readonly string[]> =>
  (await store.run(collect(store.ipfs.unclaimed({}))))
    .map(({ cid, size, isComplete }) => `${cid} ${size} ${isComplete}`).sort()
const lineOf = ({ pin, size }: Content): string => `${pin.cid} ${size} true`

it('counts unclaimed content as used, and deletes none of it in a full store', async () => {
  const store = await TestStore.open(2 * size + 100, { gcInterval: day })
  await store.add(a)
  await rollBack(store, b)
  await store.wait(40 * day)
  await expect(store.add(c)).rejects.toThrow('pinswarm ipfs unclaimed')
  await gc(store)
  await store.run(store.ipfs.emptyBin())
  expect([await store.has(a, b), store.ipfs.unclaimedBytes(), (await store.space()).free])
    .toEqual([[true, true], size, 100])
})

it('lists the roots with their CIDs, and what is missing', async () => {
  const store = await TestStore.open(10 * size)
  const leaf = await rawBlock('{"a":{"/":"bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"}}')
  const linked = await rawBlock('linked')
  const node = contentOf([linked, await blockOf(dagCbor.code, dagCbor.encode({ link: linked.cid }))])
  const small = contentOf(c.blocks.slice(0, 1))
  const partial = contentOf(b.blocks.slice(1))
  await rollBack(store, a, partial, small, node, contentOf([leaf]))
  expect(await roots(store))
    .toEqual([...[a, small, node, contentOf([leaf])].map(lineOf), `${b.pin.cid} ${partial.size} false`].sort())
})

it('makes content ordinary when a pin claims it, even if no pass has seen that pin', async () => {
  const store = await TestStore.open(10 * size)
  await rollBack(store, a, b)
  await store.run(store.ipfs.pin(a.pin))
  await store.remove(a)
  await gc(store)
  expect([await store.has(a, b), await roots(store)]).toEqual([[false, true], [lineOf(b)]])
  await store.run(store.ipfs.pin(b.pin))
  await store.wait()
  expect(store.ipfs.unclaimedBytes()).toBe(0)
})

it('keeps the blocks that unclaimed content shares with a removed or an erased pin', async () => {
  const store = await TestStore.open(10 * size)
  await store.add(a)
  await rollBack(store, both)
  await store.wait()
  await store.remove(a)
  await gc(store)
  expect(await store.run(store.ipfs.erase([b.pin]))).toMatchObject([{ deleted: 0 }])
  expect([await store.has(a, both), await roots(store)]).toEqual([[false, true], [lineOf(both)]])
})

it('deletes unclaimed content that is erased or released', async () => {
  const store = await TestStore.open(10 * size)
  await store.add(a)
  await rollBack(store, b, c)
  expect(await store.run(store.ipfs.erase([b.pin]))).toEqual([{ deleted: b.blocks.length, shared: 0, isStored: false }])
  expect(await store.has(a, b, c)).toEqual([true, false, true])
  await store.run(store.ipfs.releaseUnclaimed({}))
  await gc(store)
  expect([Number(await store.storage.size()), await roots(store)]).toEqual([size, []])
})

it('keeps blocks that become unclaimed during a collection', async () => {
  const store = await TestStore.open(10 * size)
  const all = store.storage.all.bind(store.storage)
  store.storage.all = async function* () {
    await addUnclaimed(store.records, a.blocks.map(({ cid }) => blockKey(cid)))
    for (const block of a.blocks) await store.storage.put(block)
    yield* all()
  }
  await gc(store)
  store.storage.all = all
  expect(await store.has(a)).toEqual([true])
})

it('reports only the unclaimed content while a damaged pin stops collections', async () => {
  const store = await TestStore.open(10 * size)
  await store.add(a, b)
  await rollBack(store, c)
  // The other pin is marked after the damaged one.
  const first = String(a.pin.cid) < String(b.pin.cid) ? a : b
  store.storage.damaged.add(blockKey(first.pin.cid))
  await expect(gc(store)).rejects.toThrow('accept-loss')
  const listed = await roots(store)
  expect(listed).toContain(lineOf(c))
  expect(listed.filter((line) => [a, b].some(({ pin }) => line.includes(String(pin.cid))))).toEqual([])
})
