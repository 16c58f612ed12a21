/** Copies files from a cluster into an archive. */
import type { CID } from 'multiformats/cid'
import { mapInOrder } from '../../base/async/concurrently.ts'
import type { AbortOptions } from '../../base/component.ts'
import { shardsOf } from '../../cluster/pins/shards.ts'
import { blockKey, inlineBlock, matchesCid } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { type BackupFile, type BlockArchive, contentPins, IncompleteFileError, walkArchived } from './archive.ts'

export interface WantedBlock {
  readonly cid: CID
  /** The pin that contains the block. */
  readonly root: CID
}

export interface BackupSource {
  readonly pinGet: (cid: CID) => Promise<Pin | undefined>
  /** Returns a block of the pin `root`. Rejects with IncompleteFileError if the cluster cannot supply it. */
  readonly block: (root: CID, cid: CID) => Promise<Uint8Array>
  /** Yields those of the blocks that the cluster can supply at once. They are not verified yet. */
  readonly blocks: (wanted: readonly WantedBlock[]) => AsyncIterable<Block>
}

/** The number of missing blocks after which the backup of a file is abandoned. Each missing block costs a timeout. */
const maxMissing = 8

/** The running batches of each archive, by the keys of their blocks. Files that share a block wait for the same one. */
const requested = new WeakMap<BlockArchive, Map<string, Promise<void>>>()

async function verifiedBlock (source: BackupSource, root: CID, cid: CID): Promise<Uint8Array> {
  const bytes = await source.block(root, cid)
  if (await matchesCid(cid, bytes)) return bytes
  throw new IncompleteFileError(`the cluster's copy of block ${cid.toString()} is damaged`)
}

/**
 * Copies the blocks that the archive lacks with few requests. It leaves out any block that causes a problem. The walk
 * of its file then requests that block alone, and reports the error.
 */
async function copyAvailable (
  wanted: readonly WantedBlock[],
  source: BackupSource,
  archive: BlockArchive
): Promise<void> {
  const missing = wanted.filter(({ cid }) => inlineBlock(cid) === undefined && archive.stat(cid) === undefined)
  const running = requested.get(archive) ?? new Map<string, Promise<void>>()
  requested.set(archive, running)
  const others = new Set(missing.flatMap(({ cid }) => running.get(blockKey(cid)) ?? []))
  const own = missing.filter(({ cid }) => !running.has(blockKey(cid)))
  async function copy (): Promise<void> {
    for await (const block of source.blocks(own)) {
      if (await matchesCid(block.cid, block.bytes).catch(() => false)) await archive.put(block)
    }
  }
  const copying = own.length === 0 ? Promise.resolve() : copy()
  for (const { cid } of own) running.set(blockKey(cid), copying)
  await copying.finally(() => {
    for (const { cid } of own) running.delete(blockKey(cid))
  })
  await Promise.allSettled(others)
}

/** Copies the root blocks of several files. For a small file, `backUpFile` then has nothing left to request. */
export async function backUpRoots (
  files: readonly BackupFile[],
  source: BackupSource,
  archive: BlockArchive
): Promise<void> {
  const pins = files.flatMap(({ pin, parts }) => pin.type === 'meta-pin' ? parts : [pin])
  await copyAvailable(pins.map(({ cid }) => ({ cid, root: cid })), source, archive)
}

/** Returns a pin with its parts, which are the shards and the cluster DAG of sharded content. */
export async function backupFileOf (pin: Pin, source: BackupSource): Promise<BackupFile> {
  const { type, reference } = pin
  if (type !== 'meta-pin' || reference === undefined) return { pin, parts: [] }
  const parts: Pin[] = []
  try {
    const shards = await shardsOf({ blockGet: async (cid) => await verifiedBlock(source, cid, cid) }, reference, {})
    for await (const part of mapInOrder([...shards, reference], source.pinGet)) {
      if (part === undefined) return { pin, parts: [] }
      parts.push(part)
    }
    return { pin, parts }
  } catch (error) {
    if (error instanceof IncompleteFileError) return { pin, parts: [] }
    throw error
  }
}

/**
 * Copies those blocks of a file that are not in the archive yet. Rejects if the cluster cannot supply a block, but
 * copies the other blocks first, unless `maxMissing` blocks are unavailable.
 */
export async function backUpFile (
  file: BackupFile,
  source: BackupSource,
  archive: BlockArchive,
  options: AbortOptions = {}
): Promise<void> {
  const failures: IncompleteFileError[] = []
  for (const pin of contentPins(file)) {
    const onLinks = async (cids: readonly CID[]): Promise<void> =>
      await copyAvailable(cids.map((cid) => ({ cid, root: pin.cid })), source, archive)
    await walkArchived(pin, archive, { ...options, onLinks }, async (cid) => {
      try {
        const bytes = await verifiedBlock(source, pin.cid, cid)
        await archive.put({ cid, bytes })
        return bytes
      } catch (error) {
        if (error instanceof IncompleteFileError && failures.push(error) < maxMissing) return undefined
        throw error
      }
    })
  }
  if (failures[0] !== undefined) throw failures[0]
}
