/** The mark phase of garbage collection: it names the blocks to keep. */
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { AbortOptions, Logger } from '../component.ts'
import { type BlockStorage, localBlock } from './block-storage.ts'
import { inlineBlock } from './block.ts'
import { walkDag } from './dag-walk.ts'
import { BlockNotFoundError } from './errors.ts'

/** Keeps a DAG only if all of it is here. A part is left over from a failed fetch, and may be removed. */
export async function markIfWhole (
  storage: BlockStorage,
  root: CID,
  keep: (key: string) => void,
  { signal }: AbortOptions
): Promise<void> {
  const keys: string[] = []
  try {
    await walkDag(root, async (cid) => {
      const isLeaf = cid.code === raw.code && inlineBlock(cid) === undefined
      const bytes = isLeaf ? undefined : await localBlock(storage, cid)
      if (bytes === undefined && !(isLeaf && await storage.has(cid))) throw new BlockNotFoundError(cid)
      return bytes
    }, { maxDepth: -1, signal, onVisit: (key) => keys.push(key), concurrency: 8 })
  } catch {
    signal?.throwIfAborted()
    return
  }
  for (const key of keys) keep(key)
}

/** A block that is missing or damaged protects nothing below it. One without links is not even read. */
export async function markPin (
  storage: BlockStorage,
  log: Logger,
  root: CID,
  maxDepth: number,
  keep: (key: string) => void,
  { signal }: AbortOptions
): Promise<void> {
  await walkDag(root, async (cid) => {
    if (cid.code === raw.code) return undefined
    const bytes = await localBlock(storage, cid)
    if (bytes === undefined) log.warn('block %s of the pin %s is missing', cid, root)
    return bytes
  }, { maxDepth, signal, onVisit: keep, concurrency: 8, ignoreBroken: true })
}
