/** Tests quickly whether a block folder has the files that the pin records refer to. */
import type { CID } from 'multiformats/cid'
import type { Store } from '../../../src/base/store/store.ts'
import { PinRecords } from '../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { blockKey, inlineBlock, linksOf } from '../../../src/model/blocks/block.ts'
import { blockFile } from './block-names.ts'
import { stat } from './file-io.ts'
import { SmallBlocks } from './small-blocks.ts'

/** The check passes as soon as it has found a block file for this many pins. */
const wantedFiles = 64
/** Maximum number of blocks that the check visits. */
const maxBlocks = 10_000

/**
 * Checks a sample of the pins. Returns false if a block is missing, or if `maxBlocks` is reached before any block file
 * was found. Small blocks are stored in the pin database and say nothing about the folder, so each pin's DAG is
 * followed down to its first block file.
 */
export async function passesSpotCheck (store: Store, folder: string): Promise<boolean> {
  const small = new SmallBlocks(store, { sync: false, reserve: () => {} })
  let [files, blocks] = [0, 0]
  for await (const { cid: root, maxDepth, isIncomplete } of new PinRecords(store).all()) {
    const waiting: CID[] = isIncomplete ? [] : [root]
    for (let cid = waiting.pop(); cid !== undefined; cid = waiting.pop()) {
      if (++blocks > maxBlocks) return files > 0
      const bytes = inlineBlock(cid) ?? await small.get(blockKey(cid))
      try {
        if (bytes === undefined) {
          await stat(blockFile(folder, blockKey(cid)).file)
          if (++files === wantedFiles) return true
          break
        }
        if (maxDepth !== 0) waiting.push(...linksOf(cid, bytes))
      } catch {
        return false
      }
    }
  }
  return true
}
