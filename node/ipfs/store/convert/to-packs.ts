/** Moves block files and small blocks into packs. Originals are deleted in batches, after their copies are synced. */
import { join } from 'node:path'
import { forEachConcurrently } from '../../../../src/base/async/concurrently.ts'
import { FingerprintSet } from '../../../../src/base/collections/fingerprint-set.ts'
import { errorText } from '../../../../src/base/component.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import { PinRecords } from '../../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { cidOfKey } from '../../../../src/model/blocks/block-key.ts'
import { blockKey, inlineBlock, linksOf, matchesCid } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { readRange, withFile } from '../../disks/file-system.ts'
import { blockFile, isBlockName, temporary } from '../../files/block-names.ts'
import { smallBlockPrefix } from '../../files/small-blocks.ts'
import { fitsInRecord, maxPrefixLength } from '../../packs/records.ts'
import { blocksFolder, recordsFolder } from '../layout.ts'
import { fileConcurrency, type MoveContext } from './context.ts'

const maxBatch = { bytes: 64 << 20, blocks: 10_000 } as const

export async function moveToPacks (context: MoveContext): Promise<void> {
  const { fs, records, packs } = context
  await packs.audit()
  const folders = await findFolders(context)
  await countOriginals(context, folders)
  const files = new Batch(context, async (paths) => {
    await forEachConcurrently(paths, fileConcurrency, async (path) => await fs.unlink(path))
  })
  await movePinnedFiles(context, files)
  await moveOtherFiles(context, folders, files)
  await moveSmallBlocks(context)
  await records.compact?.(smallBlockPrefix)
}

const freeSpace = async ({ packs }: MoveContext): Promise<number> => Number(await packs.diskFree() ?? Infinity)

type RemoveOriginals = (originals: readonly string[], bytes: number) => Promise<void>

/**
 * Copies blocks into packs, and deletes their originals (block files or database entries) once the copies are synced. A
 * batch is limited to half of the free space.
 */
class Batch {
  readonly #context: MoveContext
  readonly #remove: RemoveOriginals
  readonly #originals = new Set<string>()
  #bytes = 0
  #limit = 0

  constructor (context: MoveContext, remove: RemoveOriginals) {
    this.#context = context
    this.#remove = remove
  }

  async add (original: string, block: Block): Promise<void> {
    if (this.#originals.size === 0) this.#limit = Math.min(maxBatch.bytes, await freeSpace(this.#context) / 2)
    await this.#context.packs.put(block)
    const { size } = this.#originals.add(original)
    this.#bytes += block.bytes.length
    if (this.#bytes + size * maxPrefixLength >= this.#limit || size >= maxBatch.blocks) await this.finish()
  }

  async finish (): Promise<void> {
    if (this.#originals.size === 0) return
    await this.#context.packs.sync()
    await this.#remove([...this.#originals], this.#bytes)
    this.#context.onMoved(this.#originals.size, this.#bytes)
    this.#originals.clear()
    this.#bytes = 0
  }
}

const readFile = async ({ fs }: MoveContext, path: string): Promise<Uint8Array> =>
  await withFile(fs.open(path, 'read'), async (file) => await readRange(file, 0, await fs.size(path)))

const isIntact = async (block: Block): Promise<boolean> =>
  fitsInRecord(block) && await matchesCid(block.cid, block.bytes)

/**
 * Reads and verifies the block at `location`. If no intact copy of the block exists, reports the location as skipped
 * and returns undefined.
 */
async function verified (
  { packs, onSkipped }: MoveContext,
  key: string,
  location: string,
  read: () => Promise<Uint8Array>
): Promise<Block | undefined> {
  try {
    const block = { cid: cidOfKey(key), bytes: await read() }
    // If the bytes are corrupt, look for the block in the packs. An interrupted conversion to files can leave an
    // incomplete file for a block that is still in its pack.
    const bytes = await isIntact(block) ? block.bytes : inlineBlock(block.cid) ?? await packs.get(block.cid)
    if (bytes !== undefined) return { ...block, bytes }
    onSkipped(location, 'it is corrupt')
  } catch (error) {
    onSkipped(location, errorText(error))
  }
  return undefined
}

/**
 * Walks the DAG of each pin and moves its block files in the order in which they are read, so that they end up next to
 * each other in the packs. `moveOtherFiles` moves any files that this walk misses.
 */
async function movePinnedFiles (context: MoveContext, batch: Batch): Promise<void> {
  const { store, records } = context
  const seen = new FingerprintSet()
  for await (const { cid: root } of new PinRecords(records).all()) {
    const waiting = [root]
    for (let cid = waiting.pop(); cid !== undefined; cid = waiting.pop()) {
      const key = blockKey(cid)
      if (seen.has(key)) continue
      seen.add(key)
      const { file } = blockFile(blocksFolder(store), key)
      const small = await records.get(smallBlockPrefix + key)
      const bytes = small ?? await readFile(context, file).catch(() => undefined)
      if (bytes === undefined || !await isIntact({ cid, bytes })) continue
      if (small === undefined) await batch.add(file, { cid, bytes })
      try {
        for (const link of linksOf(cid, bytes).toReversed()) waiting.push(link)
      } catch {
        // Skip the links of a block that cannot be decoded. The check of all pins at the next start reports it.
      }
    }
  }
  await batch.finish()
}

/** Returns the folders that hold block files. Also deletes the temporary files that a killed peer left behind. */
async function findFolders ({ fs, store }: MoveContext): Promise<readonly string[]> {
  const root = blocksFolder(store)
  const folders: string[] = []
  for (const name of await fs.list(root)) {
    if (name.endsWith(temporary)) await fs.unlink(join(root, name))
    else if (name.length === 2 && await fs.kindOf(join(root, name)) === 'folder') folders.push(join(root, name))
  }
  return folders
}

async function countOriginals ({ fs, records, onTotal }: MoveContext, folders: readonly string[]): Promise<void> {
  let total = 0
  for (const folder of folders) total += (await fs.list(folder)).filter(isBlockName).length
  for await (const keys of records.keys(prefixRange(smallBlockPrefix))) total += keys.length
  onTotal(total)
}

async function moveOtherFiles (context: MoveContext, folders: readonly string[], batch: Batch): Promise<void> {
  const { fs } = context
  for (const folder of folders) {
    for (const key of (await fs.list(folder)).filter(isBlockName)) {
      const path = join(folder, key)
      const block = await verified(context, key, path, async () => await readFile(context, path))
      if (block !== undefined) await batch.add(path, block)
    }
  }
  await batch.finish()
  // Make the deletions durable. Otherwise a block file could reappear after a power loss, and erasing its pin later
  // would not delete that file.
  for (const folder of folders) {
    await ((await fs.list(folder)).length === 0 ? fs.removeFolder(folder) : fs.syncFolder(folder))
  }
}

async function moveSmallBlocks (context: MoveContext): Promise<void> {
  const { store, records } = context
  let deleted = 0
  const batch = new Batch(context, async (keys, bytes) => {
    await records.batch(keys.map((key) => ({ type: 'del', key })), { sync: true })
    deleted += bytes
    // Compact the database only when the space of the deleted blocks is needed, because a compaction rewrites all
    // remaining small blocks.
    if (2 * deleted < await freeSpace(context)) return
    await records.compact?.(smallBlockPrefix)
    deleted = 0
  })
  for await (const chunk of records.entries(prefixRange(smallBlockPrefix))) {
    for (const [key, bytes] of chunk) {
      const location = `${key} in ${recordsFolder(store, 'packs')}`
      const block = await verified(context, key.slice(smallBlockPrefix.length), location, async () => bytes)
      if (block !== undefined) await batch.add(key, block)
    }
  }
  await batch.finish()
}
