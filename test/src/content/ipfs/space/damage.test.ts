/** How damaged blocks affect collections and erasures. */
import type { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { pinKey } from '../../../../../src/content/ipfs/embedded/pins/pin-value.ts'
import { day } from '../../../../../src/content/ipfs/space/bin.ts'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import { collect } from '../../../../contract/values.ts'
import { chunks, type Content, file, folder, TestStore } from './test-store.ts'

const [a, b, c] = await Promise.all([file('a', 10), file('b', 10), file('c', 10)])
const nested = await folder({ 'docs/a': chunks('a', 10), 'docs/b': chunks('b', 10), 'c': chunks('c', 10) })
const { size } = a

const cidAt = ({ blocks }: Content, at: number): CID => blocks.at(at)?.cid ?? expect.unreachable()
/** The block that links to the leaves of the file in a folder. */
const fileNode = (content: Content): CID => cidAt(content, -2)
const gc = async (store: TestStore): Promise<unknown> => await store.run(collect(store.ipfs.repoGc()))
const withLoss = (fault: 'damaged' | 'missing', store: TestStore, cid: CID): unknown =>
  fault === 'damaged' ? store.storage.damaged.add(blockKey(cid)) : store.storage.delete(cid)

describe.for(['damaged', 'missing'] as const)('a %s block', (fault) => {
  it('stops no collection and no erasure if it is a leaf', async () => {
    const store = await TestStore.open(3 * size)
    await store.add(a, b)
    await withLoss(fault, store, cidAt(a, 0))
    await store.remove(b)
    expect(await store.run(store.ipfs.erase([b.pin]))).toMatchObject([{ deleted: b.blocks.length }])
    await store.add(b, c)
    await store.remove(b, c)
    await gc(store)
    expect(await store.has({ blocks: a.blocks.slice(1) }, a, b)).toEqual([true, fault === 'damaged', false])
  })

  it('stops both if it has links, until the loss is accepted', async () => {
    const store = await TestStore.open(10 * size)
    await store.add(nested)
    await withLoss(fault, store, fileNode(b))
    const refusal = `affects /docs/b; add its content again, start a machine that has it, or give up those paths with `
      + `"pinswarm pin accept-loss ${nested.pin.cid}"`
    await expect(gc(store)).rejects.toThrow(refusal)
    await expect(store.run(store.ipfs.erase([c.pin]))).rejects.toThrow(refusal)
    const [leavesOfA, leavesOfB] = [a, b].map(({ blocks }) => ({ blocks: blocks.slice(0, -2) }))
    expect(await store.has(leavesOfB ?? b)).toEqual([true])

    expect(await store.run(store.ipfs.acceptLoss(nested.pin.cid, {}))).toEqual(['/docs/b'])
    await store.restart()
    await gc(store)
    expect(await store.has(leavesOfA ?? a, leavesOfB ?? b)).toEqual([true, false])
    expect(await store.ipfs.pinStatus(nested.pin)).toBe('indirect')
  })

  it('does not hide its descendants from an erasure', async () => {
    const store = await TestStore.open(10 * size)
    await store.add(a, b)
    await store.remove(a)
    await withLoss(fault, store, fileNode(a))
    await store.run(store.ipfs.erase([a.pin]))
    expect(Number(await store.storage.size())).toBe(b.size)
  })

  it('is not given up while a peer has it, and needs a new decision after a repair', async () => {
    const store = await TestStore.open(10 * size)
    await store.add(a)
    await withLoss(fault, store, fileNode(a))
    store.offer(a)
    expect(await store.run(store.ipfs.acceptLoss(a.pin.cid, {}))).toEqual([])
    store.remote.clear()
    await expect(gc(store)).rejects.toThrow('accept-loss')
    expect(await store.run(store.ipfs.acceptLoss(a.pin.cid, {}))).toEqual(['/a'])
    store.storage.damaged.clear()
    await store.add(a)
    await withLoss(fault, store, fileNode(a))
    await expect(gc(store)).rejects.toThrow('accept-loss')
  })
})

it('keeps the content of a pin whose record is damaged', async () => {
  const store = await TestStore.open(10 * size)
  await store.add(a, b)
  await store.remove(b)
  await store.records.batch([{ type: 'put', key: pinKey(a.pin.cid), value: Uint8Array.of(255, 0) }])
  await store.restart()
  await gc(store)
  expect(await store.has(a, b)).toEqual([true, false])
})

it('deletes nothing of a listed pin without a record while one of its reads fails', async () => {
  const store = await TestStore.open(10 * size)
  for (const block of a.blocks) await store.storage.put(block)
  store.assigned.push(a.pin)
  store.storage.damaged.add(blockKey(cidAt(a, 0)))
  await gc(store)
  store.storage.damaged.add(blockKey(fileNode(a)))
  await store.wait(day)
  await expect(gc(store)).rejects.toThrow('accept-loss')
  await expect(store.run(store.ipfs.emptyBin())).rejects.toThrow('accept-loss')
  expect(await store.has(a)).toEqual([true])
})

it('deletes nothing while a scan may have overlooked the root of an upload, but does not wait for a new pin', async () => {
  const store = await TestStore.open(10 * size)
  store.storage.isInDoubt = () => true
  store.assigned.push(b.pin)
  await store.run(store.ipfs.emptyBin())
  await store.upload(a)
  await store.storage.delete(a.pin.cid)
  await store.restart()
  await expect(gc(store)).rejects.toThrow('try again in ten minutes')
  await expect(store.run(store.ipfs.emptyBin())).rejects.toThrow('try again in ten minutes')
  expect(await store.has({ blocks: a.blocks.slice(0, -1) })).toEqual([true])
})

it('keeps removed content through a failed read, but waits only ten minutes for it', async () => {
  const store = await TestStore.open(2 * size + 100)
  await store.add(a, b)
  await store.remove(a)
  store.storage.damaged.add(blockKey(fileNode(a)))
  await expect(store.add(c)).rejects.toThrow('try again in ten minutes')
  expect(await store.has(a)).toEqual([true])
  await store.wait(600_000)
  await store.add(c)
})

it.for(['time', 'removal'])('keeps the bin if a digit of its %s is flipped', async (record) => {
  const store = await TestStore.open(10 * size, { gcInterval: day })
  await store.wait(20 * day)
  await store.add(a, b)
  await store.remove(a, b)
  const entries = (await collect(store.records.entries({ gte: 'bin/', lt: 'bin0' }))).flat()
  const [key, value] = entries.at(record === 'time' ? -1 : -2) ?? expect.unreachable()
  await store.records.batch([
    { type: 'del', key },
    record === 'time'
      ? { type: 'put', key, value: value.with(0, (value[0] ?? 0) ^ 8) }
      : { type: 'put', key: key.replace('/00', '/08'), value }
  ])
  await store.restart()
  await store.wait(day)
  expect(await store.has(a, b)).toEqual([true, true])
  await store.wait(30 * day)
  expect(await store.has(a, b)).toEqual([false, false])
})
