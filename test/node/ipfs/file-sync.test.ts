import { mkdir, readdir, rename, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { blockFile } from '../../../node/ipfs/files/block-names.ts'
import { FileBlocks } from '../../../node/ipfs/files/file-blocks.ts'
import { readFile, syncFile } from '../../../node/ipfs/files/file-io.ts'
import { FileSync } from '../../../node/ipfs/files/file-sync.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { HeliaConnector } from '../../../src/content/ipfs/embedded/helia.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { collect } from '../../contract/values.ts'
import { silentNetwork } from '../../doubles/silent-network.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { putAll, writerBlock } from './helia-blocks.ts'

vi.mock(import('../../../node/ipfs/files/file-io.ts'), { spy: true })

/** Replaces a file with one that can be opened, but not synced. */
async function breakSync (file: string): Promise<void> {
  await rm(file)
  await symlink('/dev/null', file)
}
const syncError = { syscall: 'fdatasync' }

describe('FileSync', () => {
  async function written (count: number) {
    const folder = await temporaryFolder()
    const discard = vi.fn(async (file: string) => await rm(file))
    const sync = new FileSync(folder, discard)
    const files = Array.from({ length: count }, (_, index) => join(folder, String(index)))
    for (const file of files) await writeFile(file, 'content')
    const addAll = async (): Promise<void> => {
      for (const file of files) await sync.add(folder, file, { isNew: true })
    }
    return { sync, discard, addAll, first: join(folder, '0') }
  }

  it('ignores a file that was deleted before its sync', async () => {
    const { sync, addAll, first } = await written(3)
    await addAll()
    await rm(first)
    await expect(Promise.all([sync.run(), sync.run(), sync.run()])).resolves.toHaveLength(3)
  })

  it('discards a file that fails in an early batch, and reports the error to the next caller', async () => {
    const { sync, discard, addAll, first } = await written(64)
    await breakSync(first)
    await addAll()
    await sync.idle()
    expect(discard.mock.calls).toEqual([[first, true]])
    await expect(sync.run()).rejects.toMatchObject(syncError)
    await expect(sync.run()).resolves.toBeUndefined()
  })

  it('does not trust a later sync of a failed file that could not be discarded', async () => {
    const { sync, discard, addAll, first } = await written(1)
    await breakSync(first)
    await addAll()
    discard.mockRejectedValueOnce(new Error('read-only'))
    await expect(sync.run()).rejects.toThrow('read-only')
    await rm(first)
    await writeFile(first, 'content')
    await expect(sync.run()).rejects.toMatchObject(syncError)
    expect(discard).toHaveBeenCalledTimes(2)
  })

  it('keeps a file that cannot be opened, and rejects until it is synced', async () => {
    const { sync, discard, addAll, first } = await written(1)
    await addAll()
    await rename(first, `${first}.away`)
    await mkdir(first)
    for (let caller = 0; caller < 2; caller++) await expect(sync.run()).rejects.toMatchObject({ code: 'EISDIR' })
    await rm(first, { recursive: true })
    await rename(`${first}.away`, first)
    await expect(sync.run()).resolves.toBeUndefined()
    expect(discard).not.toHaveBeenCalled()
  })
})

describe('the embedded store after a failed sync', async () => {
  const block = await writerBlock(1)

  /** The sync of the first stored block fails, and an unrelated caller receives that error. */
  async function failingStore (): Promise<{ readonly ipfs: HeliaConnector, readonly storage: FileBlocks }> {
    const folder = await temporaryFolder()
    const storage = await FileBlocks.open(folder, 10_000_000n, silentLogger.forComponent('test'))
    const put = storage.put.bind(storage)
    vi.spyOn(storage, 'put').mockImplementationOnce(async (stored) => {
      await put(stored)
      await breakSync(join(folder, (await readdir(folder, { recursive: true })).find((name) => /\//.test(name)) ?? ''))
      await expect(storage.sync()).rejects.toMatchObject(syncError)
    })
    const network = { ...silentNetwork, fetch: async () => block.bytes }
    const ipfs = new HeliaConnector({ storage, store: new MemoryStore(), network, logger: silentLogger })
    onTestFinished(() => ipfs.stop())
    return { ipfs, storage }
  }

  it('fails the upload, removes the block, and stores it on the next attempt', async () => {
    const { ipfs, storage } = await failingStore()
    await expect(putAll(ipfs, block)).rejects.toMatchObject(syncError)
    expect(await collect(storage.all())).toEqual([])
    await putAll(ipfs, block)
    expect(await storage.get(block.cid)).toEqual(block.bytes)
  })

  it('reports the removed block as damage', async () => {
    const { storage } = await failingStore()
    const onDamage = vi.fn(async (remove: () => Promise<void>) => await remove())
    storage.onDamage(onDamage)
    await storage.put(block)
    expect(onDamage).toHaveBeenCalledOnce()
    expect(await storage.has(block.cid)).toBe(false)
  })

  it('fails the pin, and fetches the block again on the next attempt', async () => {
    const { ipfs, storage } = await failingStore()
    const pin = pinWith(block.cid)
    await expect(ipfs.pin(pin)).rejects.toMatchObject(syncError)
    expect(await ipfs.pinStatus(pin)).toBe('unpinned')
    await ipfs.pin(pin)
    expect(await storage.get(block.cid)).toEqual(block.bytes)
  })
})

it.each(['an add', 'a pin'])('syncs a file that a killed process left before %s that reuses it ends', async (use) => {
  const [folder, block, log] = [await temporaryFolder(), await writerBlock(1), silentLogger.forComponent('test')]
  await (await FileBlocks.open(folder, 10_000_000n, log)).put(block)
  const storage = await FileBlocks.open(folder, 10_000_000n, log)
  const ipfs = new HeliaConnector({ storage, store: new MemoryStore(), network: silentNetwork, logger: silentLogger })
  onTestFinished(() => ipfs.stop())
  // Only a sync of this file can notice that it is broken after it was read.
  const sync = storage.sync.bind(storage)
  vi.spyOn(storage, 'sync').mockImplementationOnce(async () => {
    await breakSync(blockFile(folder, blockKey(block.cid)).file)
    await sync()
  })
  await expect(use === 'a pin' ? ipfs.pin(pinWith(block.cid)) : putAll(ipfs, block)).rejects.toMatchObject(syncError)
})

describe('a block file that existed before a failed sync', async () => {
  const block = await writerBlock(1)
  const failure = Object.assign(new Error('EIO'), { code: 'EIO', ...syncError })

  async function stored () {
    const folder = await temporaryFolder()
    const storage = await FileBlocks.open(folder, 10_000_000n, silentLogger.forComponent('test'))
    onTestFinished(() => void vi.mocked(syncFile).mockReset())
    await storage.put(block)
    await storage.sync()
    return { storage, file: blockFile(folder, blockKey(block.cid)).file }
  }

  it.for(['put', 'reuse'])('is replaced by a synced copy after %s', async (use) => {
    const { storage, file } = await stored()
    const before = await stat(file)
    vi.mocked(syncFile).mockRejectedValueOnce(failure)
    await (use === 'put' ? storage.put(block) : storage.reuse(block.cid))
    await expect(storage.sync()).rejects.toBe(failure)
    expect((await stat(file)).ino).not.toBe(before.ino)
    expect(await storage.get(block.cid)).toEqual(block.bytes)
  })

  it('stays in place while every sync fails', async () => {
    const { storage, file } = await stored()
    const before = await stat(file)
    vi.mocked(syncFile).mockRejectedValue(failure)
    await storage.reuse(block.cid)
    await expect(storage.sync()).rejects.toThrow('EIO')
    expect((await stat(file)).ino).toBe(before.ino)
    expect(await storage.get(block.cid)).toEqual(block.bytes)
  })

  it('is not overwritten by an unsynced copy after a wrong read', async () => {
    const { storage, file } = await stored()
    const before = await stat(file)
    vi.mocked(readFile).mockResolvedValueOnce(new Uint8Array(block.bytes.length))
    vi.mocked(syncFile).mockRejectedValue(failure)
    await expect(storage.put(block)).rejects.toThrow('EIO')
    expect((await stat(file)).ino).toBe(before.ino)
  })
})
