/** Tests block storage on a real IndexedDB: the faults that it survives and the writes that it rejects. */
import { openDB } from 'idb'
import type { CID } from 'multiformats/cid'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { StoreError } from '../../src/base/store/errors.ts'
import type { BlockStorage } from '../../src/content/ipfs/embedded/block-storage.ts'
import { blockKey } from '../../src/model/blocks/block.ts'
import { deleteDatabase } from '../../web/store/database.ts'
import type { IdbBlocksOptions } from '../../web/store/idb-blocks.ts'
import { openIdbBlocks } from '../../web/store/idb-blocks.ts'
import type { QuotaEstimate } from '../../web/store/quota.ts'
import { blockStorageContract, numberedBlock } from '../contract/block-storage.ts'
import { collect } from '../contract/values.ts'

let serial = 0
const newName = (): string => `test-blocks-${Date.now()}-${serial++}`

async function open (name = newName(), options: IdbBlocksOptions = {}): Promise<BlockStorage> {
  const storage = await openIdbBlocks(name, options)
  onTestFinished(() => storage.close())
  return storage
}

/** Passes every stored value through `change`, until the test ends or `restore` is called. */
function changeValues (change: (value: Uint8Array) => Uint8Array): { readonly restore: () => void } {
  const put = Reflect.get(IDBObjectStore.prototype, 'put') as (
    this: IDBObjectStore,
    value: unknown,
    key?: IDBValidKey
  ) => IDBRequest<IDBValidKey>
  const spy = vi.spyOn(IDBObjectStore.prototype, 'put').mockImplementation(
    function (this: IDBObjectStore, value: unknown, key?: IDBValidKey) {
      return put.call(this, value instanceof Uint8Array ? change(value) : value, key)
    }
  )
  const restore = (): void => {
    spy.mockRestore()
  }
  onTestFinished(restore)
  return { restore }
}

/** Modifies a block directly in the database, bypassing the storage. */
async function tamper (
  name: string,
  change: (key: string, value: Uint8Array) => Uint8Array | undefined,
  cid: CID
): Promise<void> {
  const database = await openDB(name)
  const keys = await database.getAllKeys('blocks') as string[]
  const key = keys.find((one) => one.startsWith(`${blockKey(cid)}.`)) ?? ''
  const changed = change(key, await database.get('blocks', key) as Uint8Array)
  if (changed === undefined) await database.delete('blocks', key)
  else await database.put('blocks', changed, key)
  database.close()
}

blockStorageContract('IndexedDB', async (storageMax) => await openIdbBlocks(newName(), { storageMax }))

it('keeps blocks and the total size when reopened', async () => {
  const name = newName()
  const blocks = await Promise.all(Array.from({ length: 50 }, (_, number) => numberedBlock(number, 100 + number)))
  const before = await open(name)
  await Promise.all(blocks.map((block) => before.put(block)))
  const size = await before.size()
  // Reopens without closing, as after a tab crash.
  const after = await open(name)
  expect(await after.size()).toBe(size)
  for (const { cid, bytes } of blocks) expect(await after.get(cid)).toEqual(bytes)
})

it('isolates two storages from each other', async () => {
  const [one, two] = [await open(), await open()]
  const block = await numberedBlock(1)
  await one.put(block)
  expect([await two.get(block.cid), await two.size(), await one.size()]).toEqual([undefined, 0n, 100n])
})

it('applies concurrent operations in call order', async () => {
  const storage = await open()
  const block = await numberedBlock(1)
  expect(
    await Promise.all([
      storage.put(block),
      storage.delete(block.cid),
      storage.delete(block.cid),
      storage.put(block),
      storage.delete(block.cid)
    ])
  ).toEqual([undefined, true, false, undefined, true])
  expect([await storage.has(block.cid), await storage.size()]).toEqual([false, 0n])
})

it('treats a corrupt block as missing, removes it and accepts it again', async () => {
  const name = newName()
  const storage = await open(name)
  const [broken, intact] = [await numberedBlock(1), await numberedBlock(2)]
  for (const block of [broken, intact]) await storage.put(block)
  await tamper(name, (_key, value) => value.with(50, 255), broken.cid)
  expect(await Promise.all([storage.get(broken.cid), storage.get(intact.cid)])).toEqual([undefined, intact.bytes])
  expect([await storage.has(broken.cid), await storage.size()]).toEqual([false, 100n])
  await storage.put(broken)
  expect([await storage.get(broken.cid), await storage.size()]).toEqual([broken.bytes, 200n])
})

it('replaces a corrupt block on put, even if it was never read', async () => {
  const name = newName()
  const storage = await open(name)
  const block = await numberedBlock(1)
  await storage.put(block)
  await tamper(name, (_key, value) => value.subarray(0, 10), block.cid)
  await storage.put(block)
  expect([await storage.get(block.cid), await storage.size()]).toEqual([block.bytes, 100n])
})

it('rejects a put whose bytes do not read back correctly', async () => {
  const storage = await open()
  const block = await numberedBlock(1)
  const { restore } = changeValues((value) => new Uint8Array(value.length))
  await expect(storage.put(block)).rejects.toMatchObject({ name: 'StoreError', reason: 'damaged' })
  restore()
  await storage.put(block)
  expect(await storage.get(block.cid)).toEqual(block.bytes)
})

it('rewrites a block whose first write did not read back correctly', async () => {
  const storage = await open()
  const [lost, kept] = [await numberedBlock(1), await numberedBlock(2)]
  let lose = 1
  changeValues((value) => lose-- > 0 ? new Uint8Array(value.length) : value)
  await Promise.all([storage.put(lost), storage.put(kept)])
  expect([await storage.get(lost.cid), await storage.get(kept.cid), await storage.size()]).toEqual([
    lost.bytes,
    kept.bytes,
    200n
  ])
})

const mockQuota = (room: Partial<QuotaEstimate>): () => Promise<QuotaEstimate> => async () => ({
  usage: 0,
  quota: 1000,
  persisted: false,
  ...room
})

it('limits its size to half of the browser quota by default, or less if little space is free', async () => {
  expect((await open(newName(), { room: mockQuota({}) })).storageMax).toBe(500n)
  expect((await open(newName(), { room: mockQuota({ usage: 600 }) })).storageMax).toBe(300n) // The limit is 300 instead of 400, because a tenth of the quota is kept free.
  expect((await open(newName(), { room: mockQuota({ usage: 2000 }) })).storageMax).toBe(0n)
  expect((await open(newName(), { room: mockQuota({}), storageMax: 700n })).storageMax).toBe(700n)
  expect((await open(newName(), { room: mockQuota({ usage: 600 }), storageMax: 700n })).storageMax).toBe(300n)
  expect((await open(newName(), { room: async () => undefined })).storageMax).toBe(1024n ** 3n)
})

it('rejects blocks before the browser quota is reached, and accepts them again once space is free', async () => {
  let usage = 600
  const storage = await open(newName(), { room: async () => ({ usage, quota: 1000, persisted: true }) })
  const blocks = await Promise.all([1, 2, 3, 4].map((number) => numberedBlock(number)))
  const outcomes = await Promise.allSettled(blocks.map((block) => storage.put(block)))
  expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled', 'rejected'])
  expect(await storage.size()).toBe(300n)
  usage = 300
  const last = await numberedBlock(4)
  await vi.waitFor(() => storage.put(last), { timeout: 5000, interval: 100 })
  expect(await storage.size()).toBe(400n)
})

it('accepts blocks once space is available, even if the clock was set back', async () => {
  let usage = 1000
  const storage = await open(newName(), { room: async () => ({ usage, quota: 1000, persisted: true }) })
  const block = await numberedBlock(1)
  await expect(storage.put(block)).rejects.toMatchObject({ name: 'StorageFullError' })
  usage = 0
  const now = vi.spyOn(Date, 'now').mockImplementation(() => performance.timeOrigin + performance.now() - 3_600_000)
  onTestFinished(() => {
    now.mockRestore()
  })
  await storage.put(block)
})

it('throws StorageFullError on a quota error and recovers afterwards', async () => {
  const storage = await open()
  const [first, second] = [await numberedBlock(1), await numberedBlock(2)]
  await storage.put(first)
  const { restore } = changeValues(() => {
    throw new DOMException('no room', 'QuotaExceededError')
  })
  await expect(storage.put(second)).rejects.toMatchObject({ name: 'StorageFullError' })
  restore()
  expect([await storage.get(first.cid), await storage.size(), await storage.has(second.cid)]).toEqual([
    first.bytes,
    100n,
    false
  ])
  await vi.waitFor(() => storage.put(second), { timeout: 5000, interval: 100 })
  expect(await storage.size()).toBe(200n)
})

it('rejects all operations and calls onClosed once when its database is deleted', async () => {
  const name = newName()
  const lost: StoreError[] = []
  const storage = await open(name, {
    onClosed: (error) => {
      lost.push(error)
    }
  })
  const block = await numberedBlock(1)
  await storage.put(block)
  await deleteDatabase(name)
  for (const call of [
    () => storage.get(block.cid),
    () => storage.has(block.cid),
    () => storage.put(block),
    () => storage.delete(block.cid),
    () => collect(storage.all())
  ]) {
    await expect(call()).rejects.toMatchObject({ name: 'StoreError', reason: 'unavailable' })
  }
  expect(lost).toHaveLength(1)
  const recreated = await open(name)
  expect([await recreated.get(block.cid), await recreated.size()]).toEqual([undefined, 0n])
})

it('completes pending writes on close and rejects later operations', async () => {
  const name = newName()
  const storage = await open(name)
  const block = await numberedBlock(1)
  const putting = storage.put(block)
  await storage.close()
  await putting
  await expect(storage.get(block.cid)).rejects.toMatchObject({ name: 'StoreError', reason: 'closed' })
  await expect(storage.put(block)).rejects.toMatchObject({ name: 'StoreError', reason: 'closed' })
  expect(await (await open(name)).get(block.cid)).toEqual(block.bytes)
})

it('rejects writes after another tab has taken over', async () => {
  const name = newName()
  const [before, after, late] = await Promise.all([1, 2, 3].map((number) => numberedBlock(number)))
  if (before === undefined || after === undefined || late === undefined) throw new Error('no blocks')
  const former = await open(name)
  await former.put(before)
  const next = await open(name, { takeOver: true })
  await next.put(after)
  await expect(former.put(late)).rejects.toMatchObject({ name: 'StoreError', reason: 'locked' })
  await expect(former.delete(before.cid)).rejects.toMatchObject({ name: 'StoreError', reason: 'locked' })
  expect([await next.has(before.cid), await next.has(after.cid), await next.has(late.cid), await next.size()]).toEqual([
    true,
    true,
    false,
    200n
  ])
})

/**
 * Makes every IndexedDB put fail with a quota error until `restore` is called, regardless of what was written before.
 */
function refuseWrites (): { readonly restore: () => void } {
  const spy = vi.spyOn(IDBObjectStore.prototype, 'put').mockImplementation(() => {
    throw new DOMException('no room', 'QuotaExceededError')
  })
  const restore = (): void => {
    spy.mockRestore()
  }
  onTestFinished(restore)
  return { restore }
}

it('can be opened and can delete blocks when the quota is exhausted, and keeps its size correct', async () => {
  const name = newName()
  const [one, two, three] = [await numberedBlock(1), await numberedBlock(2), await numberedBlock(3)]
  const before = await open(name)
  await Promise.all([one, two].map((block) => before.put(block)))
  const { restore } = refuseWrites()
  const full = await open(name)
  expect(await full.delete(one.cid)).toBe(true)
  await expect(full.put(three)).rejects.toMatchObject({ name: 'StorageFullError' })
  expect([await full.get(two.cid), await full.size(), await (await open(name)).size()]).toEqual([two.bytes, 100n, 100n])
  restore()
  await vi.waitFor(() => full.put(three), { timeout: 5000, interval: 100 })
  expect([await full.size(), await (await open(name)).size()]).toEqual([200n, 200n])
})

it('reserves part of the quota on the first write, and releases it when freeReserve() is called', async () => {
  const name = newName()
  const storage = await openIdbBlocks(name)
  onTestFinished(() => storage.close())
  const reserve = async (): Promise<number | undefined> => {
    const database = await openDB(name)
    const bytes = await database.get('counts', 'reserve') as Uint8Array | undefined
    database.close()
    return bytes?.length
  }
  // Opening the storage alone writes nothing.
  expect([await storage.freeReserve(), await reserve()]).toEqual([false, undefined])
  await storage.put(await numberedBlock(1))
  expect(await reserve()).toBe(4 * 1024 * 1024)
  expect([await storage.freeReserve(), await reserve()]).toEqual([true, undefined])
  await storage.put(await numberedBlock(2))
  expect([await reserve(), await storage.size()]).toEqual([4 * 1024 * 1024, 200n])
})

it('freeReserve() returns true shortly after a quota error, so that other writers retry', async () => {
  const storage = await openIdbBlocks(newName())
  onTestFinished(() => storage.close())
  const now = vi.spyOn(Date, 'now').mockReturnValue(1_000_000)
  onTestFinished(() => now.mockRestore())
  changeValues(() => {
    throw new DOMException('no room', 'QuotaExceededError')
  })
  await expect(storage.put(await numberedBlock(1))).rejects.toMatchObject({ name: 'StorageFullError' })
  expect(await storage.freeReserve()).toBe(true)
  now.mockReturnValue(1_002_000)
  expect(await storage.freeReserve()).toBe(false)
})

it('keeps retrying a block that does not fit while the makeRoom callback frees space', async () => {
  let calls = 0
  const storage = await openIdbBlocks(newName(), {
    storageMax: 250n,
    makeRoom: async () => ++calls === 1 && await storage.delete((await numberedBlock(1)).cid)
  })
  onTestFinished(() => storage.close())
  for (const number of [1, 2, 3]) await storage.put(await numberedBlock(number))
  expect([calls, await storage.has((await numberedBlock(1)).cid), await storage.size()]).toEqual([1, false, 200n])
  await expect(storage.put(await numberedBlock(4))).rejects.toMatchObject({ name: 'StorageFullError' })
})
