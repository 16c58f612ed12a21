/** Copies files from a cluster into an archive. */
import type { CID } from 'multiformats/cid'
import { mapInOrder } from '../../base/async/concurrently.ts'
import type { AbortOptions } from '../../base/component.ts'
import { shardsOf } from '../../cluster/pins/shards.ts'
import { matchesCid } from '../../model/blocks/block.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { type BackupFile, type BlockArchive, contentPins, IncompleteFileError, walkArchived } from './archive.ts'

export interface BackupSource {
  readonly pinGet: (cid: CID) => Promise<Pin | undefined>
  /** Returns a block of the pin `root`. Rejects with IncompleteFileError if the cluster cannot supply it. */
  readonly block: (root: CID, cid: CID) => Promise<Uint8Array>
}

/** The number of missing blocks after which the backup of a file is abandoned. Each missing block costs a timeout. */
const maxMissing = 8

async function verifiedBlock (source: BackupSource, root: CID, cid: CID): Promise<Uint8Array> {
  const bytes = await source.block(root, cid)
  if (await matchesCid(cid, bytes)) return bytes
  throw new IncompleteFileError(`the cluster's copy of block ${cid.toString()} is damaged`)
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
    await walkArchived(pin, archive, options, async (cid) => {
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
