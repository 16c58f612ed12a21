/**
 * Finds the packs that may still hold a copy of an erased block, so that an erasure has to rewrite only those packs.
 */
import { CID } from 'multiformats/cid'
import type { ErasedBlock } from '../../../src/content/ipfs/embedded/block-storage.ts'
import { blockKey, matchesCid } from '../../../src/model/blocks/block.ts'
import { readRange, withFile } from '../disks/file-system.ts'
import type { PackContext } from './context.ts'
import type { Pack } from './pack.ts'
import { maxPrefixLength, parseLayout } from './records.ts'

/** Returns the key of the block in a record, or undefined if the record is damaged. */
async function keyOf (record: Uint8Array): Promise<string | undefined> {
  const layout = parseLayout(record, 0)
  if (layout?.length !== record.length) return undefined
  const cid = CID.decode(record.subarray(layout.cid, layout.block))
  return await matchesCid(cid, record.subarray(layout.block)) ? blockKey(cid) : undefined
}

/**
 * Returns the packs that may hold a copy of an erased block. Call it after an audit. It reads only the deleted records
 * whose length could match an erased block.
 */
export async function packsWithCopies (
  { index, signal }: PackContext,
  erased: readonly ErasedBlock[]
): Promise<ReadonlySet<Pack>> {
  const keys = new Set(erased.map(({ cid }) => blockKey(cid)))
  const sizes = new Set(erased.map(({ size }) => size))
  const mayBeCopy = (length: number): boolean => {
    for (let size = length - maxPrefixLength; size < length; size++) if (sizes.has(size)) return true
    return sizes.has(undefined)
  }
  const hasCopy = async (pack: Pack): Promise<boolean> => {
    // The pack has bytes that the index does not account for, so they could be a copy.
    if (pack.gap !== 0) return true
    const marks = [...await index.marks(pack)].filter(([, length]) => mayBeCopy(length))
    return marks.length > 0 && await withFile(pack.disk.fs.open(pack.path, 'read'), async (file) => {
      for (const [offset, length] of marks) {
        signal.throwIfAborted()
        const key = await keyOf(await readRange(file, offset, length))
        if (key === undefined || keys.has(key)) return true
      }
      return false
    })
  }
  const packs = new Set<Pack>()
  for (const pack of index.packs.values()) {
    if (pack.isPresent && (pack.dead > 0 || pack.gap !== 0) && await hasCopy(pack).catch(() => true)) packs.add(pack)
  }
  return packs
}
