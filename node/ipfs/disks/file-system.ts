/** The system calls on the disks of the store. Tests replace them with a simulated file system. */
import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import { basename, dirname } from 'node:path'
import { promisify } from 'node:util'
import { chownToFolder } from '../../system/chown.ts'
import { diskSpace } from '../../system/disk-free.ts'
import { codeOf } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { retryWhileInUse } from '../../system/rename.ts'

/** `read` and `write` return the number of bytes that they transferred, which can be less than requested. */
export interface OpenFile {
  readonly read: (buffer: Uint8Array, position: number) => Promise<number>
  readonly write: (parts: readonly Uint8Array[], position: number) => Promise<number>
  readonly sync: () => Promise<void>
  readonly close: () => Promise<void>
}

/** The disk space of a folder. Sizes are in bytes, and are infinite if the file system does not report them. */
export interface Space {
  readonly free: number
  readonly total: number
  /** The device ID. Folders with the same ID share their free space. */
  readonly device: number
}

/** The file operations that the store uses. Errors have a Node.js `code`, such as `ENOENT`. */
export interface FileSystem {
  /** Opens a file. The mode `create` fails if the file exists. */
  readonly open: (path: string, mode: 'read' | 'update' | 'create') => Promise<OpenFile>
  readonly size: (path: string) => Promise<number>
  readonly list: (folder: string) => Promise<readonly string[]>
  readonly unlink: (path: string) => Promise<void>
  readonly syncFolder: (folder: string) => Promise<void>
  /**
   * Returns the disk space of a folder. Rejects if the folder is not writable. With `isExact`, the result includes the
   * latest writes and deletions on every file system, which can take as long as a sync.
   */
  readonly space: (folder: string, isExact?: boolean) => Promise<Space>
}

const open = promisify(fs.open)
const read = promisify(fs.read)
const writev = promisify(fs.writev)
const fdatasync = promisify(fs.fdatasync)
const close = promisify(fs.close)
const stat = promisify(fs.stat)
const flags = { read: 'r', update: 'r+', create: 'wx' } as const

const btrfsType = 0x9123683e

/**
 * Commits the current transaction if the folder is on btrfs. Until then, which is up to 30 seconds, btrfs reports unsynced
 * data as free space, and deleted files as used. An `fsync` does not commit it, and Node.js has no `syncfs`.
 */
async function commitBtrfs (folder: string): Promise<void> {
  if ((await fs.promises.statfs(folder)).type === btrfsType) await promisify(execFile)('sync', ['-f', folder])
}

export const nodeFileSystem: FileSystem = {
  open: async (path, mode) => {
    const descriptor = await open(path, flags[mode]).catch(async (error: unknown) => {
      // Fall back to read-only access. A pack that was restored from a backup may be read-only, but can still be
      // synced.
      if (mode !== 'update' || !['EACCES', 'EROFS'].includes(codeOf(error) ?? '')) throw error
      return await open(path, flags.read)
    })
    if (mode === 'create') await chownToFolder(dirname(path), [basename(path)])
    return {
      read: async (buffer, position) => (await read(descriptor, buffer, 0, buffer.length, position)).bytesRead,
      write: async (parts, position) => (await writev(descriptor, parts, position)).bytesWritten,
      sync: async () => await fdatasync(descriptor),
      close: async () => await close(descriptor)
    }
  },
  size: async (path) => (await stat(path)).size,
  list: async (folder) => await fs.promises.readdir(folder),
  unlink: async (path) => await retryWhileInUse(async () => await fs.promises.unlink(path)),
  syncFolder,
  space: async (folder, isExact = false) => {
    await fs.promises.access(folder, fs.constants.W_OK)
    if (isExact) await commitBtrfs(folder).catch(() => {})
    const [space, { dev: device }] = await Promise.all([diskSpace(folder), stat(folder)])
    return space === undefined || space.total === 0n
      ? { free: Infinity, total: Infinity, device }
      : { free: Number(space.free), total: Number(space.total), device }
  }
}

/** Closes a file. An error is ignored, because only `sync` says whether data is on disk. */
export const closeFile = async (file: OpenFile): Promise<void> => await file.close().catch(() => {})

export async function withFile<T> (opening: Promise<OpenFile>, work: (file: OpenFile) => Promise<T>): Promise<T> {
  const file = await opening
  try {
    return await work(file)
  } finally {
    await closeFile(file)
  }
}

export async function unlinkIfExists (fs: FileSystem, path: string): Promise<void> {
  await fs.unlink(path).catch((error: unknown) => {
    if (codeOf(error) !== 'ENOENT') throw error
  })
}

/** Reads a range into a buffer of its own. Rejects if the file ends before the range does. */
export async function readRange (file: OpenFile, position: number, length: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(Buffer.allocUnsafeSlow(length).buffer, 0, length)
  for (let done = 0; done < length;) {
    const count = await file.read(done === 0 ? bytes : bytes.subarray(done), position + done)
    if (count === 0) throw new Error(`the file ends before byte ${position + length}`)
    done += count
  }
  return bytes
}

/**
 * Writes all parts. After a partial write, it writes the rest: a partial write reports no error, but the next write
 * fails with the cause, such as a full disk.
 */
export async function writeAll (file: OpenFile, parts: readonly Uint8Array[], position: number): Promise<void> {
  const count = await file.write(parts, position)
  if (count === parts.reduce((sum, { length }) => sum + length, 0)) return
  if (count === 0) throw new Error('the disk accepted no bytes')
  await writeAll(file, [Buffer.concat(parts).subarray(count)], position + count)
}
