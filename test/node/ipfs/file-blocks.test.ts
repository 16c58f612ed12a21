import type { CID } from 'multiformats/cid'
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { FileBlocks } from '../../../node/ipfs/file-blocks.ts'
import { FileSync } from '../../../node/ipfs/file-sync.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { silentLogger } from '../../../src/component.ts'
import { blockKey } from '../../../src/ipfs/block.ts'
import { HeliaConnector } from '../../../src/ipfs/embedded/helia.ts'
import type { ContentNetwork } from '../../../src/ipfs/embedded/remote-blocks.ts'
import { pinWith } from '../../../src/pin/pin.ts'
import { MemoryStore } from '../../../src/store/memory.ts'
import { blockStorageContract, numberedBlock } from '../../contract/block-storage.ts'
import { silentNetwork } from '../../doubles/silent-network.ts'
import { mountSmall } from '../../small-file-system.ts'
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
  const tomorrow = Date.now() / 1000 + 86_400
  await utimes(join(folder, file), tomorrow, tomorrow)
  const again = await FileBlocks.open(folder, 1_000_000n, log)
  onTestFinished(() => again.close())
  await again.put(await numberedBlock(2))
  expect(await again.size()).toBe(200n)
  expect(existsSync(halfWritten)).toBe(false)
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

describe('FileSync', () => {
  const write = async (folder: string, names: readonly string[]): Promise<readonly string[]> =>
    await Promise.all(names.map(async (name) => {
      await writeFile(join(folder, name), name)
      return join(folder, name)
    }))

  it('syncs all added files when several syncs run concurrently, and ignores deleted files', async () => {
    const folder = await temporaryFolder()
    const files = new FileSync(folder)
    for (const file of await write(folder, ['a', 'b', 'c'])) files.add(folder, file)
    await rm(join(folder, 'b'))
    await Promise.all([files.run(), files.run(), files.run()])
    await files.run()
  })

  it('retries files whose sync failed', async () => {
    const folder = await temporaryFolder()
    const files = new FileSync(folder)
    const [file = ''] = await write(folder, ['a'])
    await rm(file)
    await mkdir(file)
    files.add(folder, file)
    for (let tries = 0; tries < 2; tries++) await expect(files.run()).rejects.toMatchObject({ code: 'EISDIR' })
    await rm(file, { recursive: true })
    await files.run()
  })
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

it('excludes a corrupt block from the total size if it is removed while the size is being recomputed', async () => {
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
  expect(await again.get(broken.cid)).toBeUndefined()
  expect(await again.size()).toBe(
    BigInt(blocks.reduce((sum, { bytes }) => sum + bytes.length, 0) - broken.bytes.length)
  )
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
