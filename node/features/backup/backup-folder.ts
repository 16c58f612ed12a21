/** Creates, recognizes and locks the folder of a backup. docs/reference/backup-rules.md describes its format. */
import { existsSync } from 'node:fs'
import { access, constants, mkdir, readdir } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import type { AbortOptions } from '../../../src/base/component.ts'
import { FolderLockedError, lockFile } from '../../folder/lock.ts'
import { codeOf, readIfExists, writeAtomic } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { CarArchive } from './car-archive.ts'

const [markerName, marker] = ['format', 'pinswarm backup 1']

/** The folder is missing, or has no backup. */
export class NoBackupError extends Error {
  override name = 'NoBackupError'
}

/** Matches URLs, and targets of scp, rclone and restic such as `ana@nas:backup`, but no drive letter or time of day. */
const remoteTarget = /^[\w.@+-]{2,}(?:(?<!\d):|:(?!\d))/

/** Throws if `folder` is meant as a remote place. It would otherwise be created as a local folder of that name. */
export function requireLocalFolder (folder: string): void {
  if (!remoteTarget.test(folder) || existsSync(folder)) return
  // The target is not quoted, because a URL may contain a password.
  throw new Error(
    'a backup must be a local folder, and cannot be a URL or a remote target. Use a folder, and copy it with a program such as rclone or rsync, or mount the remote storage. If a local folder has a colon in its name, start its path with ./'
  )
}

async function create (folder: string): Promise<void> {
  const parent = dirname(resolve(folder))
  // Missing parents are not created, because they usually mean that a disk is not mounted.
  await mkdir(folder, { mode: 0o700 }).then(async () => await syncFolder(parent), (cause: unknown) => {
    if (codeOf(cause) === 'ENOENT') throw new Error(`${parent} does not exist. Mount the disk, or create it`, { cause })
    if (codeOf(cause) !== 'EEXIST') throw cause
  })
  const names = await readdir(folder).catch((cause: unknown) => {
    if (codeOf(cause) !== 'ENOTDIR') throw cause
    throw new Error(`${folder} is a file, but a backup is a folder. Choose a new or empty folder`, { cause })
  })
  if (names.includes(markerName)) return
  if (names.some((name) => !/^(?:\..*|lost\+found|format\.\w+\.tmp)$/.test(name))) {
    throw new Error(`${folder} has other files, and is not a backup. Choose a new or empty folder`)
  }
  await writeAtomic(join(folder, markerName), `${marker}\n`, 0o600)
}

/** Returns the subfolder that holds the file lists. Throws unless `folder` is a backup that this version can read. */
export async function listFolderOf (folder: string): Promise<string> {
  requireLocalFolder(folder)
  const path = join(folder, markerName)
  const format = await readIfExists(path).catch((cause: unknown) => {
    if (codeOf(cause) !== 'ENOTDIR') throw cause
    return undefined
  })
  if (format === undefined) throw new NoBackupError(`${folder} is not a backup. Give the folder that "backup" wrote to`)
  if (format.trim() === marker) return join(folder, 'pins')
  throw new Error(`${path} does not say "${marker}". If a newer version wrote this backup, upgrade pinswarm`)
}

/**
 * Opens the block archive of a backup, runs `use`, and closes the archive. In `check` mode, any damage that is found is
 * recorded in the backup if its folder is writable.
 */
export async function withArchive<T> (
  folder: string,
  mode: 'write' | 'check' | 'read',
  { signal }: AbortOptions,
  use: (archive: CarArchive) => Promise<T>
): Promise<T> {
  if (mode === 'write') await create(folder)
  const [lists, blocks] = [await listFolderOf(folder), join(folder, 'blocks')]
  const isWritable = mode !== 'read' && await access(folder, constants.W_OK).then(() => true, () => false)
  if (mode === 'write' && !isWritable) throw new Error(`${folder} is not writable. Check its permissions and its mount`)
  const lock = isWritable
    ? await lockFile(join(folder, 'lock')).catch((cause: unknown) => {
      if (!(cause instanceof FolderLockedError)) throw cause
      // If the FolderLockedError has a cause of its own, the lock file could not be written, as on a full disk.
      if (cause.cause instanceof Error) throw cause.cause
      throw new Error(`another backup is using ${folder}. Wait for it, or remove ${cause.path} if none runs`, { cause })
    })
    : undefined
  try {
    if (mode === 'write') {
      for (const each of [lists, blocks]) await mkdir(each, { recursive: true, mode: 0o700 })
      await syncFolder(folder)
    }
    const archive = await CarArchive.open(blocks, { isWritable, signal })
    try {
      return await use(archive)
    } finally {
      await archive.close()
    }
  } finally {
    await lock?.release()
  }
}
