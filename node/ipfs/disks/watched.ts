/** Wraps a file system or a database, so that a `DiskHealth` detects failed writes and hung calls. */
import { join } from 'node:path'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { replacing } from '../../../src/base/collections/override-methods.ts'
import { systemClock } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { closeFile, type FileSystem, type OpenFile, unlinkIfExists, withFile, writeAll } from './file-system.ts'
import { DiskHealth } from './health.ts'

/**
 * The maximum number of concurrent reads per disk, so that a hung disk leaves most of the thread pool to the other
 * disks and the databases.
 */
const maxReads = 4

export function watchedFileSystem (fs: FileSystem, health: DiskHealth): FileSystem {
  const reads = new Semaphore(maxReads)
  const read = async <T>(name: string, call: () => Promise<T>): Promise<T> => {
    await reads.acquire()
    return await health.run(name, call).finally(() => reads.release())
  }
  const write = async <T>(name: string, call: () => Promise<T>): Promise<T> =>
    await health.run(name, call, { isWrite: true })

  const watchedFile = (file: OpenFile): OpenFile => {
    const calls = new TaskGroup()
    return {
      read: async (buffer, position) => await read('read', () => calls.track(file.read(buffer, position))),
      write: async (parts, position) => await write('write', () => calls.track(file.write(parts, position))),
      sync: async () => await write('sync', () => calls.track(file.sync())),
      close: async () => {
        // Wait for calls that were abandoned as hung, because they still use the file descriptor. After the close, its
        // number would be reused for the next file that is opened.
        const closing = calls.idle().then(async () => await closeFile(file))
        if (calls.taskCount === 0) await health.run('close', () => closing)
      }
    }
  }

  return {
    open: async (path, mode) => {
      let opening: Promise<OpenFile> | undefined
      try {
        return watchedFile(await (mode === 'create' ? write : read)(mode, () => opening = fs.open(path, mode)))
      } catch (error) {
        opening?.then(closeFile, () => {})
        throw error
      }
    },
    size: async (path) => await read('size', () => fs.size(path)),
    list: async (folder) => await health.run('list', () => fs.list(folder)),
    unlink: async (path) => await write('unlink', () => fs.unlink(path)),
    syncFolder: async (folder) => await write('syncFolder', () => fs.syncFolder(folder)),
    space: async (folder, isExact) => await health.run('space', () => fs.space(folder, isExact))
  }
}

/**
 * Tests whether a folder is writable by writing and deleting a small file. A real write is needed, because a file
 * system that has aborted after an error can still report that it is writable.
 */
export async function writeProbe (fs: FileSystem, folder: string): Promise<void> {
  const path = join(folder, '.probe')
  await unlinkIfExists(fs, path)
  await withFile(fs.open(path, 'create'), async (file) => {
    await writeAll(file, [Uint8Array.of(1)], 0)
    await file.sync()
  })
  await fs.unlink(path)
}

export interface WatchedDatabase {
  readonly store: Store
  /** Returns the error that prevents writes to the database, if there is one. */
  readonly failure: () => Error | undefined
  /** Tests whether a database that failed works again. Never rejects. */
  readonly probe: () => Promise<void>
}

export function watchedDatabase (store: Store, folder: string): WatchedDatabase {
  const health = new DiskHealth(folder, systemClock)
  const batch: Store['batch'] = async (...args) =>
    await health.run('sync', () => store.batch(...args), { isWrite: true, isAwaited: true })
  const close = async (): Promise<void> => await store.close().finally(() => health.close())
  return {
    store: replacing(store, { batch, close }),
    failure: () => health.failure,
    probe: async () => await health.probe(() => batch([{ type: 'del', key: 'probe' }], { sync: true }))
  }
}
