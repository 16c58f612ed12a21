/** Copies the intact blocks of a pack into a clean CAR file, because other programs reject a damaged one. */
import { randomBytes } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { batches } from '../../../src/base/async/batches.ts'
import { carBlockHeader } from '../../../src/content/ipfs/dag/car-writer.ts'
import { rename } from '../../system/rename.ts'
import { nodeFileSystem as fs, type OpenFile, withFile, writeAll } from '../disks/file-system.ts'
import { packHeader, readSize, RecordScanner } from '../packs/records.ts'

export interface Salvaged {
  readonly blocks: number
  /** The bytes of the pack that are damaged or unreadable. */
  readonly skipped: number
}

/**
 * Copies the intact blocks of a pack into a new pack in `outputFolder`. The copy gets a new name, because its records
 * may have different offsets.
 */
export async function salvagePack (path: string, outputFolder: string): Promise<Salvaged> {
  const output = join(outputFolder, `${randomBytes(8).toString('hex')}.car`)
  const partial = `${output}.tmp`
  const size = await fs.size(path)
  try {
    const result = await withFile(
      fs.open(path, 'read'),
      async (source) =>
        await withFile(fs.open(partial, 'create'), async (target) => await copyRecords(source, size, target))
    )
    if (result.blocks > 0) await rename(partial, output)
    await fs.syncFolder(outputFolder)
    return result
  } finally {
    await rm(partial, { force: true })
  }
}

async function copyRecords (source: OpenFile, size: number, target: OpenFile): Promise<Salvaged> {
  let [blocks, skipped, read, written] = [0, 0, packHeader.length, packHeader.length]
  await writeAll(target, [packHeader], 0)
  for await (const records of batches(new RecordScanner(source, size).records(), ({ length }) => length, readSize)) {
    const copy = Buffer.concat(records.flatMap(({ cid, bytes }) => [carBlockHeader(cid, bytes.length), bytes]))
    await writeAll(target, [copy], written)
    written += copy.length
    blocks += records.length
    for (const { offset, length } of records) {
      skipped += Math.max(0, offset - read)
      read = Math.max(read, offset + length)
    }
  }
  await target.sync()
  return { blocks, skipped: skipped + Math.max(0, size - read) }
}
