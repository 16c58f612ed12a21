import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { withArchive } from '../../../../node/features/backup/backup-folder.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const blocks = await Promise.all(Array.from({ length: 100 }, async (_, at): Promise<Block> => {
  const bytes = Buffer.alloc(at * 3, at)
  return { cid: CID.createV1(0x55, await sha256.digest(bytes)), bytes }
}))
const total = blocks.reduce((sum, { bytes }) => sum + bytes.length, 0)

/** Puts every block twice, and returns the bytes that were written. */
const fill = async (folder: string): Promise<number> =>
  await withArchive(folder, 'write', {}, async (archive) => {
    await Promise.all([...blocks, ...blocks].map(async (block) => await archive.put(block)))
    return archive.bytes.written
  })
const readAll = async (folder: string) =>
  await withArchive(
    folder,
    'read',
    {},
    async (archive) => await Promise.all(blocks.map(async ({ cid }) => await archive.get(cid)))
  )
const verify = async (folder: string) =>
  await withArchive(folder, 'check', {}, async (archive) => await archive.verify())
const fileOf = (folder: string, extension: string): string => join(folder, `blocks/000001.${extension}`)

async function flipBit (path: string, position: number): Promise<void> {
  const bytes = await readFile(path)
  const at = Math.floor(position * bytes.length)
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at)
  await writeFile(path, bytes)
}

it('writes each block once, and nothing in a second run', async () => {
  const folder = await temporaryFolder()
  expect([await fill(folder), await fill(folder), await verify(folder)]).toEqual([total, 0, []])
  expect(await readdir(join(folder, 'blocks'))).toEqual(['000001.car', '000001.index'])
})

it.for([0, 10, 26, 5000, 17_000])('continues after a crash that left %i bytes, followed by zeros', async (length) => {
  const folder = await temporaryFolder()
  await fill(folder)
  await rm(fileOf(folder, 'index'))
  await rename(fileOf(folder, 'car'), fileOf(folder, 'partial'))
  for (const size of [length, length + 500]) await truncate(fileOf(folder, 'partial'), size)
  const survived = (await readAll(folder)).reduce((sum, bytes) => sum + (bytes?.length ?? 0), 0)
  expect(survived > 0).toBe(length > 100)
  expect([await fill(folder), await verify(folder)]).toEqual([total - survived, []])
  expect(await readAll(folder)).toEqual(blocks.map(({ bytes }) => bytes))
})

it.for([1, 2, 3, 4, 5, 6, 7, 8])(
  'reports a flipped bit, loses at most one block, and replaces it (seed %i)',
  async (seed) => {
    const folder = await temporaryFolder()
    await fill(folder)
    // The start of the file consists mostly of CIDs and lengths.
    await flipBit(fileOf(folder, 'car'), seededRandom(seed)() ** 4)
    const lost = (await readAll(folder)).filter((bytes) => bytes === undefined).length
    expect(lost).toBeLessThanOrEqual(1)
    expect(await verify(folder)).toEqual([{ path: fileOf(folder, 'car'), lost, hasIntactBlocks: true }])
    await fill(folder)
    expect(await verify(folder)).toMatchObject([{ lost: 0 }])
    expect(await readAll(folder)).toEqual(blocks.map(({ bytes }) => bytes))
  }
)

it('rebuilds a damaged index, and does not trust the index of a missing file', async () => {
  const folder = await temporaryFolder()
  await fill(folder)
  await flipBit(fileOf(folder, 'index'), 0.5)
  expect(await fill(folder)).toBe(0)
  await rm(fileOf(folder, 'car'))
  expect(await fill(folder)).toBe(total)
})

it('copies a block again if its end was cut off a finished file', async () => {
  const folder = await temporaryFolder()
  await fill(folder)
  await truncate(fileOf(folder, 'car'), (await stat(fileOf(folder, 'car'))).size - 1)
  expect(await fill(folder)).toBe(blocks.at(-1)?.bytes.length)
  expect(await readAll(folder)).toEqual(blocks.map(({ bytes }) => bytes))
})

it('refuses a second writer, a foreign folder, a missing parent and a newer format', async () => {
  const folder = await temporaryFolder()
  await expect(withArchive(folder, 'write', {}, async () => await fill(folder))).rejects.toThrow('another backup')
  await fill(folder)
  await expect(fill(join(folder, 'blocks'))).rejects.toThrow('is not a backup')
  await expect(fill(join(folder, 'usb/cluster'))).rejects.toThrow('Mount the disk')
  await writeFile(join(folder, 'format'), 'pinswarm backup 2')
  await expect(fill(folder)).rejects.toThrow('upgrade pinswarm')
})
