import { spawnSync } from 'node:child_process'
import type { FileHandle } from 'node:fs/promises'
import { open, readdir, rm, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { openLevelStore } from '../../../node/store/level-store.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { storeContract } from '../../contract/store.ts'
import { mountSmall } from '../../small-file-system.ts'
import { temporaryFolder } from '../temporary-folder.ts'

storeContract('level', async () => await openLevelStore(await temporaryFolder()))

it('keeps its data after being reopened', async () => {
  const folder = await temporaryFolder()
  const first = await openLevelStore(folder, { sync: true })
  await first.batch([{ type: 'put', key: '/kept', value: Uint8Array.of(1, 2, 3) }])
  await first.close()
  const second = await openLevelStore(folder)
  onTestFinished(() => second.close())
  expect([...await second.get('/kept') ?? []]).toEqual([1, 2, 3])
})

it('completes pending reads before closing', async () => {
  const store = await openLevelStore(await temporaryFolder(), { sync: true })
  await store.batch([{ type: 'put', key: '/a', value: Uint8Array.of(1) }])
  const found = Promise.all([1, 2, 3].map(() => store.get('/a')))
  await store.close()
  expect((await found).map((value) => value?.[0])).toEqual([1, 1, 1])
})

it('flushes the drive cache for synced batches on macOS only', async () => {
  const folder = await temporaryFolder()
  const handle = await open(join(folder, 'any'), 'w')
  const sync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync')
  onTestFinished(async () => {
    sync.mockRestore()
    await handle.close()
  })
  const { platform } = process
  const flushes = async (on: NodeJS.Platform, durable: boolean): Promise<number> => {
    const store = await openLevelStore(join(folder, on), { sync: durable })
    Object.defineProperty(process, 'platform', { value: on })
    try {
      sync.mockClear()
      await store.batch([{ type: 'put', key: '/a', value: Uint8Array.of(1) }])
      return sync.mock.calls.length
    } finally {
      Object.defineProperty(process, 'platform', { value: platform })
      await store.close()
    }
  }
  expect([await flushes('darwin', true), await flushes('darwin', false), await flushes('linux', true)]).toEqual([
    1,
    0,
    0
  ])
})

it('reports a folder that is already in use', async () => {
  const folder = await temporaryFolder()
  const first = await openLevelStore(folder)
  onTestFinished(() => first.close())
  await expect(openLevelStore(folder)).rejects.toMatchObject({
    name: 'StoreError',
    reason: 'locked',
    message: expect.stringContaining(folder) as unknown
  })
})

it('reports a damaged folder', async () => {
  const folder = await temporaryFolder()
  const first = await openLevelStore(folder)
  await first.batch([{ type: 'put', key: '/a', value: Uint8Array.of(1) }])
  await first.close()
  for (const file of await readdir(folder)) if (file.startsWith('MANIFEST')) await truncate(join(folder, file), 7)
  await expect(openLevelStore(folder)).rejects.toMatchObject({
    name: 'StoreError',
    reason: 'damaged',
    message: expect.stringContaining('is damaged') as unknown
  })
})

it('reports a folder that cannot be created', async () => {
  const file = join(await temporaryFolder(), 'file')
  await writeFile(file, 'not a folder')
  await expect(openLevelStore(join(file, 'data'))).rejects.toMatchObject({ name: 'StoreError', reason: 'unavailable' })
})

it('refuses to open a folder whose CURRENT file is missing, instead of creating a new store in it', async () => {
  const folder = await temporaryFolder()
  const first = await openLevelStore(folder)
  await first.batch([{ type: 'put', key: '/a', value: Uint8Array.of(1) }])
  await first.close()
  await rm(join(folder, 'CURRENT'))
  const before = await readdir(folder)
  await expect(openLevelStore(folder)).rejects.toMatchObject({
    name: 'StoreError',
    reason: 'damaged',
    message: expect.stringContaining('CURRENT is missing') as unknown
  })
  expect(await readdir(folder)).toEqual(before)
})

/** Returns a folder on a file system of this size in MiB, or undefined if the user may not mount one. */
async function smallDisk (size: number): Promise<string | undefined> {
  const folder = await temporaryFolder()
  if (!mountSmall(folder, size)) return undefined
  onTestFinished(() => {
    spawnSync('umount', ['--lazy', folder])
  })
  return folder
}

describe('a full disk', () => {
  const value = (): Uint8Array => crypto.getRandomValues(new Uint8Array(40_000))
  const put = async (store: Store, key: string, sync: boolean): Promise<unknown> =>
    await store.batch([{ type: 'put', key, value: value() }], { sync }).then(() => undefined, (error: unknown) => error)

  it('rejects writes but serves reads on a full disk, then resumes without data loss once space is free', async (context) => {
    for (const sync of [true, false]) {
      const disk = await smallDisk(8)
      if (disk === undefined) context.skip('no permission to mount a small file system')
      const folder = join(disk ?? '', 'data')
      const store = await openLevelStore(folder)
      const acknowledged: string[] = []
      let refusals = 0
      for (let number = 0; refusals < 5; number++) {
        const error = await put(store, `/before/${number}`, sync)
        if (error === undefined) acknowledged.push(`/before/${number}`)
        else {
          refusals++
          expect(error).toMatchObject({
            name: 'StoreError',
            reason: 'full',
            message: expect.stringMatching(/^no space left on the disk of .*Acknowledged data is intact/) as unknown
          })
        }
      }
      expect((await store.hasMany(acknowledged)).every(Boolean)).toBe(true)
      expect((await store.get(acknowledged[0] ?? ''))?.length).toBe(40_000)
      spawnSync('mount', ['-o', 'remount,size=64m', disk ?? ''])
      const listing = store.keys({ gte: '/before/', lt: '/before0' })
      for (let number = 0; number < 20; number++) {
        expect(await put(store, `/after/${number}`, sync)).toBeUndefined()
        acknowledged.push(`/after/${number}`)
      }
      let listed = 0
      for await (const keys of listing) listed += keys.length
      expect(listed).toBeGreaterThanOrEqual(acknowledged.length - 20)
      // Copy the folder of the open store, to get the files that a killed process would leave behind.
      const copy = await temporaryFolder()
      spawnSync('cp', ['-r', `${folder}/.`, copy])
      await store.close()
      for (const path of [copy, folder]) {
        const again = await openLevelStore(path)
        expect((await again.hasMany(acknowledged)).every(Boolean)).toBe(true)
        await again.close()
      }
    }
  })

  it('reports a full disk when the store is opened', async (context) => {
    const disk = await smallDisk(1)
    if (disk === undefined) context.skip('no permission to mount a small file system')
    await writeFile(join(disk ?? '', 'rest'), new Uint8Array(2 ** 20)).catch(() => {})
    await expect(openLevelStore(join(disk ?? '', 'data'))).rejects.toMatchObject({
      name: 'StoreError',
      reason: expect.stringMatching(/full|unavailable/) as unknown,
      message: expect.stringMatching(/space|room/) as unknown
    })
  })
})
