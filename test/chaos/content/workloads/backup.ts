/** A backup in memory, which uses the peers of the simulation directly. */
import { type BackupFile, type BlockArchive } from '../../../../src/backup/archive.ts'
import { backUpFile, backupFileOf } from '../../../../src/backup/back-up.ts'
import { restoreFile, type RestoreOutcome, type RestoreTarget } from '../../../../src/backup/restore.ts'
import type { Peer } from '../../../../src/cluster/peer.ts'
import { PinNotFoundError } from '../../../../src/errors.ts'
import { blockKey, linksOf } from '../../../../src/ipfs/block.ts'
import type { SimFile } from './files.ts'

function targetOf (peer: Peer): RestoreTarget {
  if (peer.backup === undefined) throw new Error('the peer has no pin editor')
  return {
    ...peer.backup,
    pinGet: async (cid) =>
      await peer.pinGet(cid).catch((error: unknown) => {
        if (error instanceof PinNotFoundError) return undefined
        throw error
      }),
    hasCopy: async (cid) => [...(await peer.status(cid)).peerMap.values()].some(({ status }) => status === 'pinned')
  }
}

export class SimBackup {
  /** The files that are complete. */
  readonly files = new Map<SimFile, BackupFile>()
  readonly #blocks = new Map<string, Uint8Array>()
  readonly #archive: BlockArchive = {
    stat: (cid) => {
      const bytes = this.#blocks.get(blockKey(cid))
      return bytes && { size: bytes.length, hasLinks: linksOf(cid, bytes).length > 0 }
    },
    get: async (cid) => this.#blocks.get(blockKey(cid)),
    put: async ({ cid, bytes }) => void this.#blocks.set(blockKey(cid), bytes)
  }

  /** Returns whether a backup that reported success really has every block. */
  async save (peer: Peer, file: SimFile): Promise<boolean> {
    const saved = await backupFileOf(await peer.pinGet(file.root), targetOf(peer))
    await backUpFile(saved, targetOf(peer), this.#archive)
    this.files.set(file, saved)
    return file.blocks.every((key) => this.#blocks.has(key))
  }

  async restore (peer: Peer, file: SimFile): Promise<RestoreOutcome> {
    const saved = this.files.get(file)
    if (saved === undefined) throw new Error(`${file.name} is not in the backup`)
    return await restoreFile(saved, this.#archive, targetOf(peer))
  }
}
