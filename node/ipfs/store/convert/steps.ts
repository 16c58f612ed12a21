/**
 * The steps of a conversion. Each step checks the disk to see whether it is needed, so a conversion can continue in
 * either direction after any interruption. A step syncs even if its work is already done, because a killed process may
 * not have synced it.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { schedulePinCheck } from '../../../../src/content/ipfs/embedded/pins/pin-check.ts'
import { predatesCounters } from '../../disks/counter.ts'
import { unlinkIfExists, withFile, writeAll } from '../../disks/file-system.ts'
import { compareFolder } from '../../files/folder-counter.ts'
import { estimateFile, sizeFile } from '../../files/used-space.ts'
import { blocksFolder, conversionMarker, pinsFileText, pinsFolder, recordsFolder, type StoreFormat } from '../layout.ts'
import type { ConversionContext } from './context.ts'
import { moveToFiles } from './to-files.ts'
import { moveToPacks } from './to-packs.ts'

export async function runConversion (context: ConversionContext, target: StoreFormat): Promise<void> {
  const { fs, store } = context
  const [pins, records] = [pinsFolder(store), recordsFolder(store, 'packs')]
  await keepPeersOut(context)
  if (target === 'packs' && await fs.kindOf(records) === undefined) await fs.rename(pins, records)
  if (await fs.kindOf(records) !== undefined) {
    // An earlier release that is started right after the rename above creates an empty database in `pins`, and then
    // fails. If that has happened, move the folder aside.
    if (await fs.kindOf(pins) === 'folder') await fs.rename(pins, `${pins}-unused-${randomBytes(4).toString('hex')}`)
    await createFile(context, pins, pinsFileText)
    await moveBlocks(context, target)
    if (target === 'files') {
      await fs.unlink(pins)
      await fs.rename(records, pins)
    }
  }
  await fs.syncFolder(store)
  await letPeersIn(context)
}

/** Creates a marker file unless it exists. Only its existence matters, so its folder is synced but its text is not. */
async function createFile ({ fs, store }: ConversionContext, path: string, text: string): Promise<void> {
  if (await fs.kindOf(path) === undefined) {
    await withFile(fs.open(path, 'create'), async (file) => await writeAll(file, [Buffer.from(`${text}\n`)], 0))
  }
  await fs.syncFolder(store)
}

/**
 * Prevents peers from starting during the conversion.
 *
 * This release refuses to start while the conversion marker exists, but releases up to 0.3.0 ignore the marker. A plain
 * file named `pins` stops them, but the `pins` folder cannot be replaced with that file atomically. To cover the gap,
 * the file with the store's saved size is replaced with a folder. Those releases fail to start when they cannot delete
 * that file.
 */
async function keepPeersOut (context: ConversionContext): Promise<void> {
  const { fs, store } = context
  const blocks = blocksFolder(store)
  await createFile(context, conversionMarker(store), 'Run `store convert` to finish. Do not delete this file.')
  await unlinkIfExists(fs, join(blocks, estimateFile))
  if (await fs.kindOf(join(blocks, sizeFile)) === 'file') await fs.unlink(join(blocks, sizeFile))
  await fs.makeFolder(join(blocks, sizeFile))
  await fs.syncFolder(blocks)
}

async function letPeersIn ({ fs, store }: ConversionContext): Promise<void> {
  await fs.removeFolder(join(blocksFolder(store), sizeFile))
  await fs.syncFolder(blocksFolder(store))
  await fs.unlink(conversionMarker(store))
  await fs.syncFolder(store)
}

async function moveBlocks (context: ConversionContext, target: StoreFormat): Promise<void> {
  const records = await context.openRecords(recordsFolder(context.store, 'packs'))
  try {
    // If the block folder is newer than the pin database, the database may lack the pins of its blocks. They must then
    // be recorded as unclaimed before they move. Only the block folder is compared here, because the pack store
    // compares its own disks with the database.
    const folder = { folder: blocksFolder(context.store), fs: context.fs, records, now: () => performance.now() }
    await compareFolder(folder, await predatesCounters(records))
    // Schedule a check of all pins for the next start. No peer runs until the conversion ends, so the check also covers
    // any damage that the conversion finds.
    await schedulePinCheck(records)
    const { blocks: packs, close } = await context.openPacks(records)
    try {
      await (target === 'packs' ? moveToPacks : moveToFiles)({ ...context, records, packs })
    } finally {
      await close()
    }
  } finally {
    await records.close()
  }
}
