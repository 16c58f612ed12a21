/** A backup in memory, which uses the peers of the simulation directly. */
import { PinNotFoundError } from '../../../../src/base/errors.ts'
import type { Peer } from '../../../../src/cluster/peer.ts'
import { type BackupFile, type BlockArchive } from '../../../../src/features/backup/archive.ts'
import { backUpFile, backupFileOf } from '../../../../src/features/backup/back-up.ts'
import { inRestoreOrder, NameRestore, type NameTarget } from '../../../../src/features/backup/restore-name.ts'
import { SmallFileRestore } from '../../../../src/features/backup/restore-small.ts'
import { restoreFile, type RestoreOutcome } from '../../../../src/features/backup/restore.ts'
import { blockKey, linksOf } from '../../../../src/model/blocks/block.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { collect } from '../../../contract/values.ts'
import type { SimFile } from './files.ts'

function targetOf (peer: Peer): NameTarget {
  if (peer.backup === undefined) throw new Error('the peer has no pin editor')
  const { block } = peer.backup
  return {
    ...peer.backup,
    // Like a request that times out, this supplies only some of the blocks.
    async *blocks (wanted) {
      for (const { root, cid } of wanted.slice(0, 2)) yield { cid, bytes: await block(root, cid) }
    },
    pinGet: async (cid) =>
      await peer.pinGet(cid).catch((error: unknown) => {
        if (error instanceof PinNotFoundError) return undefined
        throw error
      }),
    pinsNamed: async (name) => await collect(peer.pins({ name })),
    hasCopy: async (cid) => [...(await peer.status(cid)).peerMap.values()].some(({ status }) => status === 'pinned')
  }
}

export class SimBackup {
  /** The files that are complete. */
  readonly files = new Map<SimFile, BackupFile>()
  /** The versions of a name, as of its last complete backup. */
  #versions: readonly BackupFile[] = []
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

  async saveName (peer: Peer, pinName: string): Promise<void> {
    const versions = (await targetOf(peer).pinsNamed(pinName)).map((pin) => ({ pin, parts: [] }))
    for (const file of versions) await backUpFile(file, targetOf(peer), this.#archive)
    this.#versions = versions
  }

  /** Calls `onRestored` for each version that comes back, with the pins that the name had before the restore. */
  async restoreName (
    peer: Peer,
    onRestored: (pin: Pin, before: readonly Pin[]) => void,
    isRequested = false
  ): Promise<void> {
    const target = targetOf(peer)
    let before: readonly Pin[] = []
    const restore = new NameRestore(this.#versions, this.#archive, {
      ...target,
      pinsNamed: async (name) => before = await target.pinsNamed(name)
    })
    for (const file of inRestoreOrder(this.#versions)) {
      const outcome = await restore.restore(file, isRequested)
      if (outcome === 'restored' || outcome === 'too_few_copies') onRestored(file.pin, before)
    }
  }

  /** Restores the files of one block that can share a request. Returns the files that came back. */
  async restoreSmall (peer: Peer): Promise<readonly SimFile[]> {
    const saved = [...this.files]
    const outcomes = await new SmallFileRestore(this.#archive, targetOf(peer)).restore(saved.map(([, { pin }]) => pin))
    return saved.flatMap(([file, { pin }]) => outcomes.has(pin) ? file : [])
  }

  async restore (peer: Peer, file: SimFile): Promise<RestoreOutcome> {
    const saved = this.files.get(file)
    if (saved === undefined) throw new Error(`${file.name} is not in the backup`)
    return await restoreFile(saved, this.#archive, targetOf(peer))
  }
}
