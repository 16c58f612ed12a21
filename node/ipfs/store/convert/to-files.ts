/**
 * Converts a store from packs to block files, one pack at a time. Small blocks go into the pin database instead of
 * files.
 */
import { forEachConcurrently } from '../../../../src/base/async/concurrently.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { unlinkIfExists, withFile, writeAll } from '../../disks/file-system.ts'
import { blockFile } from '../../files/block-names.ts'
import { smallBlock, smallBlockPrefix } from '../../files/small-blocks.ts'
import { blocksFolder, packsFolder } from '../layout.ts'
import { fileConcurrency, type MoveContext } from './context.ts'

/**
 * The upper limit, in bytes, of the free space that the conversion leaves unused. The databases need this space to open
 * for a conversion back to packs.
 */
const maxMargin = 32 << 20

export async function moveToFiles (context: MoveContext): Promise<void> {
  const { packs, onTotal, onSkipped } = context
  let [total, moved] = [0, 0]
  for await (const _cid of packs.all()) total++
  onTotal(total)
  // Abort after a failed write, because `moveAll` would otherwise read all remaining packs in vain.
  const failure = new AbortController()
  let hasKept = false
  const onDamaged = (path: string, reason: string): void => {
    hasKept = true
    onSkipped(path, reason)
  }
  await packs.moveAll(async (blocks) => {
    await store(context, blocks).catch((error: unknown) => {
      failure.abort(error)
      throw error
    })
    moved += blocks.length
  }, { signal: failure.signal, onDamaged })
  // Always sync the folder, because an earlier run may have been killed right after it unlinked the last pack.
  await context.fs.syncFolder(packsFolder(context.store))
  if (moved < total && !hasKept) {
    onSkipped(packsFolder(context.store), `${plural(total - moved, 'block was', 'blocks were')} missing from the packs`)
  }
}

async function store ({ fs, store: path, records, onMoved }: MoveContext, blocks: readonly Block[]): Promise<void> {
  const root = blocksFolder(path)
  const distinct = [...new Map(blocks.map(({ cid, bytes }) => [blockKey(cid), bytes]))]
  const large = distinct.filter(([, { length }]) => length > smallBlock)
  const small = distinct.filter(([, { length }]) => length <= smallBlock)
  const size = distinct.reduce((sum, [, { length }]) => sum + length, 0)
  const folders = new Set(large.map(([key]) => blockFile(root, key).folder))
  // Delete any files that an interrupted run left for these blocks, because they may be incomplete or their sync may
  // have failed. The blocks are still in the pack.
  await forEachConcurrently(
    large,
    fileConcurrency,
    async ([key]) => await unlinkIfExists(fs, blockFile(root, key).file)
  )
  const { free, total } = await fs.space(root)
  if (free < size + (large.length + folders.size) * smallBlock + Math.min(maxMargin, total / 32)) {
    throw new Error(`the disk of ${root} is too full, because block files need more space than packs`)
  }
  for (const folder of folders) await fs.makeFolder(folder)
  await forEachConcurrently(large, fileConcurrency, async ([key, bytes]) => {
    await withFile(fs.open(blockFile(root, key).file, 'create'), async (file) => {
      await writeAll(file, [bytes], 0)
      await file.sync()
    })
  })
  await forEachConcurrently([root, ...folders], fileConcurrency, async (folder) => await fs.syncFolder(folder))
  await records.batch(small.map(([key, value]) => ({ type: 'put', key: smallBlockPrefix + key, value })), {
    sync: true
  })
  onMoved(distinct.length, size)
}
