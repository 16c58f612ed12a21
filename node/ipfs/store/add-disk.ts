/** Adds a disk. A running peer must confirm it, because its user or its sandbox may not be allowed to write there. */
import { setTimeout as sleep } from 'node:timers/promises'
import { isFolderLocked } from '../../folder/lock.ts'
import { DiskEditor } from './disk-editor.ts'
import { currentReport } from './disk-list.ts'
import type { StoreFolders } from './layout.ts'

const pollInterval = 250
/** How long to wait for the peer's report, in ms. It exceeds the time after which the peer counts a disk as hung. */
const confirmTimeout = 90_000

export interface AddedDisk {
  /** False if the disk was already active. */
  readonly isChanged: boolean
  /** False if no peer is running that could confirm the disk. */
  readonly isConfirmed: boolean
}

/** Waits until the running peer has applied the list of disks. Returns false if no peer is running. */
async function untilApplied ({ peer, store }: StoreFolders): Promise<boolean> {
  for (const deadline = performance.now() + confirmTimeout; await isFolderLocked(peer); await sleep(pollInterval)) {
    if (await currentReport(store) !== undefined) return true
    if (performance.now() > deadline) {
      throw new Error('the disk is on the list, but the server has not confirmed it. See its log, and `store disk ls`')
    }
  }
  return false
}

/** Adds the folder at `path`. If the running peer cannot use it, takes it off the list again, and throws the reason. */
export async function addConfirmedDisk (folders: StoreFolders, path: string, force: boolean): Promise<AddedDisk> {
  const editor = await DiskEditor.open(folders)
  const isNew = await editor.inspect(path) === undefined
  const isChanged = await editor.add(path, force)
  if (!await untilApplied(folders)) return { isChanged, isConfirmed: false }
  const refusal = (await editor.inspect(path))?.error
  if (refusal === undefined) return { isChanged, isConfirmed: true }
  if (isNew) {
    await editor.forget(path, true)
    // Wait until the peer has dropped the disk, so that it tests the disk anew when the command is repeated.
    await untilApplied(folders)
  }
  throw new Error(`the running server refuses the disk: ${refusal}. Then repeat this command`)
}
