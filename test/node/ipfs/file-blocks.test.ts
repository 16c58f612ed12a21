import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rm, truncate, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { blockFile } from '../../../node/ipfs/files/block-names.ts'
import { FileBlocks } from '../../../node/ipfs/files/file-blocks.ts'
import { UsedSpace } from '../../../node/ipfs/files/used-space.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { HeliaConnector } from '../../../src/content/ipfs/embedded/helia.ts'
import type { ContentNetwork } from '../../../src/model/blocks/block-sources.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { blockStorageContract, numberedBlock } from '../../contract/block-storage.ts'
import { silentNetwork } from '../../doubles/silent-network.ts'
import { mountSmall } from '../../small-file-system.ts'
import { blockOf } from '../../src/model/blocks/codec-blocks.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { writerBlock } from './helia-blocks.ts'

/** A network without any peers. */
const network: ContentNetwork = {
  ...silentNetwork,
  id: async () => {
    throw new Error('none')
  },
  fetch: async () => {
    throw new Error('nobody has it')
  }
}

blockStorageContract('files', async (storageMax = 10_000_000_000n) => {
  const folder = await temporaryFolder()
  return await FileBlocks.open(folder, storageMax, silentLogger.forComponent('test'))
})

blockStorageContract('files, and a store for small blocks', async (storageMax = 10_000_000_000n) => {
  const folder = await temporaryFolder()
  const store = await openLevelStore(join(folder, 'pins'))
  onTestFinished(() => store.close())
  return await FileBlocks.open(join(folder, 'blocks'), storageMax, silentLogger.forComponent('test'), { store })
})

it('still reads small blocks from files after it starts to keep small blocks in a key-value store', async () => {
  const folder = await temporaryFolder()
  const log = silentLogger.forComponent('test')
  const [old, small, large] = [await numberedBlock(1), await numberedBlock(2), await numberedBlock(3, 10_000)]
  const before = await FileBlocks.open(folder, 1_000_000n, log)
  await before.put(old)
  await before.close()
  const store = new MemoryStore()
  const crashed = await FileBlocks.open(folder, 1_000_000n, log, { store })
  for (const block of [small, large]) await crashed.put(block)
  const after = await FileBlocks.open(folder, 1_000_000n, log, { store })
  // Add another block while the size is being recomputed.
  await after.put(await numberedBlock(4))
  for (const { cid, bytes } of [old, small, large]) expect(await after.get(cid)).toEqual(bytes)
  expect(await after.size()).toBe(10_300n)
  expect([await after.delete(old.cid), await after.delete(small.cid), await after.has(small.cid), await after.size()])
    .toEqual([true, true, false, 10_100n])
  await after.close()
})

it('recomputes its size and removes partial files after a crash, even if block files have future timestamps', async () => {
  const folder = await temporaryFolder()
  const log = silentLogger.forComponent('test')
  await (await FileBlocks.open(folder, 1_000_000n, log)).put(await numberedBlock(1))
  const [file = ''] = (await readdir(folder, { recursive: true })).filter((name) => name.includes('/'))
  const halfWritten = join(folder, `${process.pid}-0.tmp`)
  await writeFile(halfWritten, 'half')
  await mkdir(join(folder, 'lost+found'))
  await writeFile(join(folder, 'lost+found', basename(file)), 'not a block of the store')
  const tomorrow = Date.now() / 1000 + 86_400
  await utimes(join(folder, file), tomorrow, tomorrow)
  const again = await FileBlocks.open(folder, 1_000_000n, log)
  onTestFinished(() => again.close())
  await again.put(await numberedBlock(2))
  expect(await again.size()).toBe(200n)
  expect(existsSync(halfWritten)).toBe(false)
})

describe('the used space after a crash', () => {
  const log = silentLogger.forComponent('test')
  const gibibyte = 2 ** 30

  /** Stores a block as a sparse file of any size, without the knowledge of the store. */
  async function plant (folder: string, number: number, size: number): Promise<CID> {
    const { cid } = await numberedBlock(number)
    const subfolder = join(folder, blockKey(cid).slice(-3, -1))
    await mkdir(subfolder, { recursive: true })
    await writeFile(join(subfolder, blockKey(cid)), '')
    await truncate(join(subfolder, blockKey(cid)), size)
    return cid
  }

  /** Returns a store for small blocks that holds up the recount until `resume` is called. */
  function pausedStore (): { readonly store: MemoryStore, readonly resume: () => void } {
    const store = new MemoryStore()
    const entries = store.entries.bind(store)
    const { promise, resolve } = Promise.withResolvers<void>()
    store.entries = async function* (range) {
      await promise
      yield* entries(range)
    }
    return { store, resume: resolve }
  }

  it('is estimated in a large store, which enforces its limit and deletes blocks during the recount', async () => {
    const folder = await temporaryFolder()
    await plant(folder, 1, 2 * gibibyte)
    const [first, second] = [await plant(folder, 2, gibibyte), await plant(folder, 3, gibibyte)]
    await writeFile(join(folder, 'size'), String(4 * gibibyte))
    const crashed = await FileBlocks.open(folder, BigInt(4 * gibibyte), log)
    await crashed.delete(first)
    await expect.poll(async () => await readFile(join(folder, 'size-estimate'), 'utf8')).toBe(String(3 * gibibyte))
    await crashed.put(await numberedBlock(4, 5000))

    const { store, resume } = pausedStore()
    // The block fits according to the estimate, but not in fact.
    const blocks = await FileBlocks.open(folder, BigInt(3 * gibibyte + 9000), log, { store })
    const block = await numberedBlock(5, 6000)
    expect(await blocks.size()).toBe(BigInt(3 * gibibyte))
    await expect(blocks.put(block)).rejects.toMatchObject({ name: 'StorageFullError' })
    await blocks.delete(second)
    await blocks.put(block)
    await blocks.put(await numberedBlock(6, 70))
    resume()
    await expect.poll(async () => await blocks.size()).toBe(BigInt(2 * gibibyte + 11_070))
    await blocks.close()
    expect(await readFile(join(folder, 'size'), 'utf8')).toBe(String(2 * gibibyte + 11_070))
    expect(existsSync(join(folder, 'size-estimate'))).toBe(false)
  })

  it('is not saved as exact if the store closes during the recount', async () => {
    const folder = await temporaryFolder()
    await writeFile(join(folder, 'size-estimate'), String(2 * gibibyte))
    const { store, resume } = pausedStore()
    const blocks = await FileBlocks.open(folder, BigInt(4 * gibibyte), log, { store })
    await blocks.put(await numberedBlock(1, 5000))
    const closing = blocks.close()
    resume()
    await closing
    expect(existsSync(join(folder, 'size'))).toBe(false)
    expect(await readFile(join(folder, 'size-estimate'), 'utf8')).toBe(String(2 * gibibyte + 5000))
  })

  it('is counted before the first write if there is no estimate, as with versions 0.1.0 and 0.2.0', async () => {
    const folder = await temporaryFolder()
    await plant(folder, 1, 2 * gibibyte)
    const blocks = await FileBlocks.open(folder, BigInt(2 * gibibyte), log)
    onTestFinished(() => blocks.close())
    await expect(blocks.put(await numberedBlock(2))).rejects.toMatchObject({ name: 'StorageFullError' })
  })

  it('is exact even if a folder changes while it is counted', async () => {
    const used = new UsedSpace(await temporaryFolder(), log)
    let onDisk = 1000
    const grow = async (): Promise<void> => await used.change('folder', 10, async () => void (onDisk += 10))
    const inFolder = vi.fn(async () => onDisk).mockImplementationOnce(async () => {
      const before = onDisk
      await grow()
      return before
    })
    await used.open({ outsideFolders: async () => 0, folders: async () => ['folder'], inFolder })
    await used.known()
    expect(used.bytes).toBe(1010n)
    await used.close(async () => {})
  })
})

it('limits the number of open files under many concurrent operations', async () => {
  const folder = await temporaryFolder()
  const script = `ulimit -n 256; exec "${process.execPath}" "${
    join(import.meta.dirname, 'many-blocks.ts')
  }" "${folder}"`
  const { stdout, stderr } = spawnSync('sh', ['-c', script], { encoding: 'utf8' })
  expect([stdout, stderr]).toEqual(['3000 written, 3000 read\n', ''])
})

it('syncs blocks to disk before acknowledging them or recording a pin', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-blocks-'))
  const storage = await FileBlocks.open(folder, 10_000_000n, silentLogger.forComponent('test'))
  const store = new MemoryStore()
  const steps: string[] = []
  const [sync, batch] = [storage.sync.bind(storage), store.batch.bind(store)]
  storage.sync = async () => {
    await sync()
    steps.push('synced')
  }
  store.batch = async (operations) => {
    await batch(operations)
    steps.push('recorded')
  }
  const ipfs = new HeliaConnector({ storage, store, network, logger: silentLogger })
  onTestFinished(async () => {
    await ipfs.stop()
    await rm(folder, { recursive: true, force: true })
  })
  const block = await writerBlock(1)
  for await (const cid of ipfs.blockPutStream(async function* () {
    yield block
  }())) steps.push(String(cid))
  await ipfs.pin(pinWith(block.cid))
  expect(steps).toEqual(['synced', String(block.cid), 'synced', 'recorded'])
})

it('replaces a corrupt block when it is put again, even if the corrupt file has the correct size', async () => {
  const folder = await temporaryFolder()
  const block = await writerBlock(1)
  const log = silentLogger.forComponent('test')
  await (await FileBlocks.open(folder, 10_000_000n, log)).put(block)
  const [file = ''] = (await readdir(folder, { recursive: true })).filter((name) => name.includes('/'))
  await writeFile(join(folder, file), new Uint8Array(block.bytes.length))
  const again = await FileBlocks.open(folder, 10_000_000n, log)
  onTestFinished(() => again.close())
  await again.put(block)
  expect(await again.get(block.cid)).toEqual(block.bytes)
  expect(await again.size()).toBe(BigInt(block.bytes.length))
})

it('keeps a corrupt block, and excludes it from the total size if it is deleted during the recount', async () => {
  const folder = await temporaryFolder()
  const log = silentLogger.forComponent('test')
  const blocks = await Promise.all(Array.from({ length: 500 }, async (_, number) => await writerBlock(number)))
  const before = await FileBlocks.open(folder, 100_000_000n, log, { sync: false })
  for (const block of blocks) await before.put(block)
  // Corrupt the block in the last file, because the scan that recomputes the total size reads that file last.
  const last = join(folder, (await readdir(folder)).at(-1) ?? '')
  const name = (await readdir(last)).at(-1) ?? ''
  const broken = blocks.find(({ cid }) => blockKey(cid) === name)
  if (broken === undefined) throw new Error(`${name} is not a block file`)
  await writeFile(join(last, name), new Uint8Array(broken.bytes.length))
  const again = await FileBlocks.open(folder, 100_000_000n, log, { sync: false })
  onTestFinished(() => again.close())
  expect([await again.get(broken.cid), await again.has(broken.cid)]).toEqual([undefined, false])
  expect(await again.delete(broken.cid)).toBe(true)
  expect(await again.size()).toBe(
    BigInt(blocks.reduce((sum, { bytes }) => sum + bytes.length, 0) - broken.bytes.length)
  )
})

it('recognizes a damaged leaf wherever its bit is flipped, and takes no node with a link for one', async () => {
  const folder = await temporaryFolder()
  const blocks = await FileBlocks.open(folder, 1_000_000n, silentLogger.forComponent('test'), { sync: false })
  onTestFinished(() => blocks.close())
  const leaf = await blockOf(dagPb.code, dagPb.encode({ Data: new Uint8Array(200), Links: [] }))
  const parent = await blockOf(dagPb.code, dagPb.encode({ Links: [{ Hash: leaf.cid }] }))
  for (const block of [leaf, parent]) {
    const { cid, bytes } = block
    await blocks.put(block)
    for (let bit = 0; bit < 48; bit++) {
      await writeFile(
        blockFile(folder, blockKey(cid)).file,
        bytes.with(bit >> 3, (bytes[bit >> 3] ?? 0) ^ (1 << bit % 8))
      )
      expect([await blocks.get(cid), await blocks.peekDamaged(cid)])
        .toEqual([undefined, { size: bytes.length, isLeaf: block === leaf }])
    }
  }
})

it('reports a full disk as StorageFullError, and still reads content from other peers', async (context) => {
  const folder = await temporaryFolder()
  if (!mountSmall(folder, 1)) context.skip('no permission to mount a small file system')
  onTestFinished(async () => {
    spawnSync('umount', ['--lazy', folder])
  })
  const storage = await FileBlocks.open(folder, 10_000_000_000n, silentLogger.forComponent('test'))
  const blocks = await Promise.all(Array.from({ length: 100 }, async (_, number) => await writerBlock(number)))
  const refused = await (async () => {
    for (const block of blocks) await storage.put(block)
  })().catch((error: unknown) => error)
  expect(refused).toMatchObject({ name: 'StorageFullError', message: expect.stringContaining('ENOSPC') as unknown })
  const last = blocks.at(-1)
  const members = {
    fetchNow: async () => last?.bytes,
    fetch: async () => {
      throw new Error('unexpected second fetch')
    }
  }
  const ipfs = new HeliaConnector({ storage, store: new MemoryStore(), network, members, logger: silentLogger })
  onTestFinished(() => ipfs.stop().catch(() => {}))
  expect(await ipfs.blockGet(last?.cid as CID)).toEqual(last?.bytes)
})
