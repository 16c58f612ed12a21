/** Empties a disk. A running peer does the work. If there is none, this process opens the store itself. */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { asError } from '../../../src/base/component.ts'
import { isFolderLocked, lockFolder, whileHolding } from '../../folder/lock.ts'
import { isCounterName } from '../disks/counter.ts'
import { isDiskLocked, removeLock } from '../disks/lock.ts'
import { reserveName } from '../packs/disk.ts'
import { DiskEditor, packsIn } from './disk-editor.ts'
import { currentReport } from './disk-list.ts'
import { openStore, type OpenStoreComponents } from './open-store.ts'

const pollInterval = 1000
/** After this many polls without progress, the wait fails if the store reports a problem. */
const pollsWithProblem = 30
/** The number of polls without progress after which the wait ends in any case. */
const maxIdlePolls = 1800

/** Receives the number of packs left on the disk, or undefined until the store has seen the request to empty it. */
type EmptyingProgress = (left: number | undefined) => void

/** Moves all packs off the disk at `path`, and then removes the disk from the store's list. */
export async function moveAllPacks (
  components: Omit<OpenStoreComponents, 'lose'>,
  path: string,
  onProgress: EmptyingProgress
): Promise<void> {
  const { folders, folders: { peer, store }, reserves } = components
  const editor = await DiskEditor.open(folders)
  if (await editor.isFormerDisk(path)) {
    if ((await packsIn(path)).length === 0) return
    throw new Error(`${path} was given up, but still has packs. First take it back with \`store disk add\``)
  }
  await editor.startEmptying(path)

  const wait = async (poll: () => Promise<void>): Promise<void> => {
    for (let idle = 0, before: number | undefined;; await sleep(pollInterval)) {
      await poll()
      const report = await currentReport(store)
      const isSeen = report !== undefined
      const packs = await editor.packsToMove(path)
      const left = isSeen ? packs : undefined
      // Finish only after two polls in a row find no packs. The store may have been about to create a pack on this disk
      // when it saw the request to empty it.
      if (left === 0 && before === 0) return
      onProgress(left)
      idle = left === before ? idle + 1 : 0
      before = left
      if (isSeen && idle >= pollsWithProblem && report.problems.length > 0) throw new Error(report.problems.join('; '))
      if (idle >= maxIdlePolls) throw new Error('no pack was moved for 30 minutes. Check the log and the free space')
    }
  }

  if (await isFolderLocked(peer)) {
    await wait(async () => {
      if (!await isFolderLocked(peer)) throw new Error('the server has stopped. Run the command again to continue')
    })
  } else {
    const lock = await reserves.withRoom(async () => await lockFolder(peer))
    await whileHolding(lock, async () => {
      const { poll, close } = await openStore(
        { ...components, lose: asError },
        { storageMax: BigInt(Number.MAX_SAFE_INTEGER) }
      )
      try {
        await wait(poll)
      } finally {
        await close()
      }
    })
  }
  await editor.forget(path, true)
  // Wait for a running peer to reread the disk list and release the disk's lock. The disk cannot be unmounted while the
  // lock is held.
  for (let polls = 0; await isDiskLocked(path); polls++) {
    if (polls >= pollsWithProblem) {
      throw new Error(`${path} has no packs, but the server still has it open. Restart pinswarm`)
    }
    await sleep(pollInterval)
  }
  await removeLock(path)
  for (const name of [reserveName, ...(await readdir(path)).filter(isCounterName)]) {
    await rm(join(path, name), { force: true })
  }
}
