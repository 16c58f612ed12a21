import { mkdir, readdir, rename, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { FileBlocks } from '../../../node/ipfs/file-blocks.ts'
import { FileSync } from '../../../node/ipfs/file-sync.ts'
import { silentLogger } from '../../../src/component.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { writerBlock } from './helia-blocks.ts'

/** Makes the sync of a file fail while `work` runs. A later sync of the file succeeds, as it does after an I/O error. */
async function whileFailing (file: string, work: () => Promise<void>): Promise<void> {
  await rename(file, `${file}.away`)
  await mkdir(file)
  await work()
  await rm(file, { recursive: true })
  await rename(`${file}.away`, file)
}

describe('FileSync', () => {
  const write = async (folder: string, count: number): Promise<readonly string[]> =>
    await Promise.all(Array.from({ length: count }, async (_, index) => {
      await writeFile(join(folder, String(index)), 'content')
      return join(folder, String(index))
    }))

  it('ignores a file that was deleted before its sync', async () => {
    const folder = await temporaryFolder()
    const files = new FileSync(folder)
    for (const file of await write(folder, 3)) await files.add(folder, file)
    await rm(join(folder, '1'))
    await expect(Promise.all([files.run(), files.run(), files.run()])).resolves.toHaveLength(3)
  })

  it('reports the failure of an early batch to every caller, until the file is written again', async () => {
    const folder = await temporaryFolder()
    const files = new FileSync(folder)
    const written = await write(folder, 64)
    const broken = join(folder, '0')
    await whileFailing(broken, async () => {
      for (const file of written) await files.add(folder, file)
      await files.idle()
    })
    for (let caller = 0; caller < 2; caller++) await expect(files.run()).rejects.toMatchObject({ code: 'EISDIR' })
    await files.add(folder, broken)
    await expect(files.run()).resolves.toBeUndefined()
  })
})

describe('FileBlocks after a failed sync', async () => {
  const block = await writerBlock(1)

  async function failedSync (): Promise<{ readonly blocks: FileBlocks, readonly file: string }> {
    const folder = await temporaryFolder()
    const blocks = await FileBlocks.open(folder, 10_000_000n, silentLogger.forComponent('test'))
    onTestFinished(() => blocks.close())
    await blocks.put(block)
    const file = join(folder, (await readdir(folder, { recursive: true })).find((name) => name.includes('/')) ?? '')
    await whileFailing(file, async () => await expect(blocks.sync()).rejects.toMatchObject({ code: 'EISDIR' }))
    return { blocks, file }
  }

  it('writes the block to a new file before the next sync succeeds', async () => {
    const { blocks, file } = await failedSync()
    const before = await stat(file)
    await blocks.sync()
    expect((await stat(file)).ino).not.toBe(before.ino)
    expect(await blocks.get(block.cid)).toEqual(block.bytes)
    expect(await blocks.size()).toBe(BigInt(block.bytes.length))
  })

  it('reports the block as damaged if its content is gone, and then accepts writes again', async () => {
    const { blocks, file } = await failedSync()
    const onDamage = vi.fn(async (remove: () => Promise<unknown>) => void await remove())
    blocks.onDamage(onDamage)
    await writeFile(file, new Uint8Array(block.bytes.length))
    await expect(blocks.sync()).rejects.toMatchObject({ code: 'EISDIR' })
    expect(onDamage).toHaveBeenCalledOnce()
    expect(await blocks.has(block.cid)).toBe(false)
    await blocks.put(block)
    await blocks.sync()
    expect(await blocks.get(block.cid)).toEqual(block.bytes)
  })
})
