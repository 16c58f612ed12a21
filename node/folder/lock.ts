/**
 * Restricts a configuration folder to one process, using `cluster.lock`.
 *
 * Node.js has no file locks, so the file records its owner's process ID and start time. The start time reveals whether
 * the ID was reused after a crash or reboot. On systems without `/proc` (macOS, Windows), a process that started after
 * the file was written is not considered its owner.
 *
 * The start time can be unknown, for example if PowerShell does not respond during a boot. The owner's named pipe then
 * decides on Windows (see `lock-pipe.ts`). Without a pipe, the lock is replaced only if it is older than the last boot
 * and the folder's database is unused.
 *
 * The lock is created as a hard link to a complete file, so it is never read half-written. exFAT and some network
 * shares lack hard links, so there the file is written directly. A process that finds an empty lock file therefore
 * waits and reads it again.
 *
 * A Go peer's lock file is empty; `/proc/locks` shows whether that lock is held.
 *
 * If two processes find the same stale lock, both try to rename it, and only one succeeds. The data is also protected
 * by LevelDB's own lock, which the OS releases when the process exits.
 */
import { randomBytes } from 'node:crypto'
import { link, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { uptime } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { bootId } from '../system/boot-id.ts'
import { chownToFolder } from '../system/chown.ts'
import { codeOf, readIfExists } from '../system/files.ts'
import { processStart } from '../system/process-start.ts'
import { rename } from '../system/rename.ts'
import { isPipeGone, isPipeId, openLockPipe } from './lock-pipe.ts'

/** The folder is in use by another process. */
export class FolderLockedError extends Error {
  override name = 'FolderLockedError'
  readonly path: string
  constructor (path: string, reason: string, options?: ErrorOptions) {
    super(
      `lock ${path}: ${reason}. If no other ipfs-cluster-service process is running, remove ${path}, or make sure that the config folder is writable for the user running ipfs-cluster-service.`,
      options
    )
    this.path = path
  }
}

/** Returns true if locking failed because the lock has another owner, and not because the folder is unwritable. */
export const isLockTaken = (error: unknown): error is FolderLockedError =>
  error instanceof FolderLockedError && error.cause === undefined

export interface FolderLock {
  readonly release: () => Promise<void>
}

/** Runs `use`, and then releases the lock. */
export async function whileHolding<T> (lock: FolderLock, use: () => Promise<T>): Promise<T> {
  try {
    return await use()
  } finally {
    await lock.release()
  }
}

interface Owner {
  readonly pid: number
  readonly started: string
  readonly pipe: string | undefined
}

/**
 * `before-boot` means that the lock's age is the only evidence against the process that has the owner's ID. The lock is
 * probably stale, but it would look the same after the clock was set forward.
 */
type LockState = 'held' | 'stale' | 'before-boot'

/**
 * Returns a process's start time (clock ticks since boot) and the boot ID as one string, which distinguishes the
 * process from a later process with the same ID. Returns an empty string if this information is unavailable.
 */
async function startOf (pid: number): Promise<string> {
  try {
    const [line, boot] = await Promise.all([readFile(`/proc/${pid}/stat`, 'utf8'), bootId()])
    // The start time is field 22. The command name (field 2, in parentheses) may contain spaces, so count the fields
    // from its closing parenthesis.
    return `${line.slice(line.lastIndexOf(')') + 2).split(' ')[19] ?? ''}@${boot}`
  } catch {
    return ''
  }
}

const isRunning = (pid: number): boolean => {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return codeOf(error) === 'EPERM'
  }
}

function ownerOf (text: string): Owner | undefined {
  try {
    const { pid, started, pipe } = JSON.parse(text) as Partial<Record<keyof Owner, unknown>>
    return typeof pid === 'number' && Number.isSafeInteger(pid) && pid > 0 && typeof started === 'string'
      ? { pid, started, pipe: isPipeId(pipe) ? pipe : undefined }
      : undefined
  } catch {
    // The file is empty (a Go peer's lock) or only partly written.
    return undefined
  }
}

/**
 * Returns true if the machine has rebooted since the lock was taken, in which case another process may have the owner's
 * process ID. Process start times cannot always reveal this, because sandboxes such as systemd's `ProtectProc` hide
 * them.
 */
async function isFromEarlierBoot ({ started }: Owner): Promise<boolean> {
  const [, boot] = started.split('@')
  // If the boot ID is unavailable, assume that there was no reboot.
  return boot !== undefined && boot !== await bootId().catch(() => boot)
}

/** Returns true if the file has an OS-level lock, as held by a Go peer. Linux only. */
async function isLockedBySystem (path: string): Promise<boolean> {
  try {
    const [{ ino }, locks] = await Promise.all([stat(path), readFile('/proc/locks', 'utf8')])
    return new RegExp(`:${ino} `).test(locks)
  } catch {
    // There is no /proc/locks on this system, or the file was removed in the meantime.
    return false
  }
}

async function stateOf (path: string, text: string): Promise<LockState> {
  const owner = ownerOf(text)
  if (owner === undefined) return await isLockedBySystem(path) ? 'held' : 'stale'
  if (owner.pid === process.pid && held.has(path)) return 'held'
  if (!isRunning(owner.pid)) return 'stale'
  const started = await startOf(owner.pid)
  if (started !== '' && owner.started !== '') {
    if (started === owner.started) return 'held'
    // Another boot ID alone proves no reboot. In a system container, a shell sees the container's boot ID, but a
    // sandboxed service sees the host's.
    if (started.split('@')[0] !== owner.started.split('@')[0]) return 'stale'
  } else if (await isFromEarlierBoot(owner)) return 'stale'
  if (owner.pid === process.pid) return 'stale'
  const start = await processStart(owner.pid)
  if (start !== undefined) return await isWrittenBefore(path, start) ? 'stale' : 'held'
  if (owner.pipe !== undefined && process.platform === 'win32') return await isPipeGone(owner.pipe) ? 'stale' : 'held'
  return await isWrittenBefore(path, Date.now() - 1000 * uptime()) ? 'before-boot' : 'held'
}

/**
 * Returns true if the file was written before `time`, in Unix ms. Allows for file systems with two-second timestamp
 * resolution.
 */
const isWrittenBefore = async (path: string, time: number): Promise<boolean> =>
  await stat(path).then(({ mtimeMs }) => time > mtimeMs + 2000, () => false)

/**
 * Returns true if `path` is the lock of a folder whose database no process has open. That alone does not make the lock
 * stale, because some commands hold it without opening the database. This takes LevelDB's lock for a moment, so only a
 * process that is about to lock the folder may call it.
 */
async function guardsUnusedDatabase (path: string): Promise<boolean> {
  if (basename(path) !== lockName) return false
  const { isDatabaseUnused } = await import('../store/level-lock.ts')
  return await isDatabaseUnused(join(dirname(path), databaseName))
}

/** Time allowed for the creator of a lock file to write its content, in ms. */
const writeGracePeriod = 50

/**
 * The options for creating a lock file. Without `flush`, a power loss leaves an empty file, which looks like the lock
 * file of a Go peer. `isLockedBySystem` checks such a file by its inode number alone, so a locked file with the same
 * number on another file system would make the stale lock appear to be held.
 */
const writeOptions = { flag: 'wx', mode: 0o600, flush: true } as const

const lockName = 'cluster.lock'
/** The default of `datastore.leveldb.folder`. The configuration is not known when a folder is locked. */
const databaseName = 'leveldb'

/** Paths of the locks that this process holds. */
const held = new Set<string>()

/**
 * Locks a folder. Throws FolderLockedError if any process, including this one, holds the lock, or if the folder is not
 * writable.
 */
export const lockFolder = async (folder: string): Promise<FolderLock> => await lockFile(join(folder, lockName))

/**
 * Returns true if a running process holds the lock of a folder, as far as that can be told without taking any lock. Only
 * `lockFolder` gives the right to change the folder.
 */
export async function isFolderLocked (folder: string): Promise<boolean> {
  const path = join(folder, lockName)
  const text = await readIfExists(path)
  return text !== undefined && await stateOf(path, text) === 'held'
}

/** Throws FolderLockedError if no lock file can be written in a folder. Does not take the lock. */
export async function checkLockable (folder: string): Promise<void> {
  const path = join(folder, lockName)
  const temporary = temporaryFor(path)
  try {
    await writeFile(temporary, '{}', writeOptions)
  } catch (error) {
    throw lockError(path, error)
  } finally {
    await rm(temporary, { force: true })
  }
}

const temporaryFor = (path: string): string => `${path}.${process.pid}.${randomBytes(4).toString('hex')}`

const lockError = (path: string, cause: unknown): FolderLockedError =>
  cause instanceof FolderLockedError ? cause : new FolderLockedError(path, codeOf(cause) ?? 'failed', { cause })

/** Like `lockFolder`, but with an explicit lock file path. */
export async function lockFile (path: string): Promise<FolderLock> {
  const temporary = temporaryFor(path)
  const pipe = await openLockPipe()
  const content = JSON.stringify({ pid: process.pid, started: await startOf(process.pid), pipe: pipe?.id })
  try {
    if (held.has(path)) throw new FolderLockedError(path, 'someone else has the lock')
    await writeFile(temporary, content, writeOptions)
    await chownToFolder(dirname(temporary), [basename(temporary)])
    for (let attempt = 0;; attempt++) {
      try {
        await linkOrWrite(temporary, path, content)
        break
      } catch (error) {
        if (codeOf(error) !== 'EEXIST' || attempt === 10) throw error
      }
      const text = await readIfExists(path)
      if (text === undefined) continue
      if (attempt === 0 && ownerOf(text) === undefined) {
        await sleep(writeGracePeriod)
        continue
      }
      const state = await stateOf(path, text)
      if (state === 'held' || (state === 'before-boot' && !await guardsUnusedDatabase(path))) {
        throw new FolderLockedError(path, 'someone else has the lock')
      }
      await removeStale(path, text, `${temporary}.stale`)
    }
  } catch (error) {
    pipe?.close()
    throw lockError(path, error)
  } finally {
    await rm(temporary, { force: true })
  }
  held.add(path)
  let released = false
  return {
    release: async () => {
      if (released) return
      released = true
      held.delete(path)
      try {
        if (await readIfExists(path) === content) await rm(path, { force: true })
      } finally {
        pipe?.close()
      }
    }
  }
}

/** Atomically creates `path` as a link to a complete file. Rejects with EEXIST if it exists. */
async function linkOrWrite (source: string, path: string, content: string): Promise<void> {
  try {
    await link(source, path)
  } catch (error) {
    if (codeOf(error) === 'EEXIST') throw error
    // Fall back to a plain write after any error, because file systems without hard links report different error codes.
    // If the error had another cause, this write fails too.
    await writeFile(path, content, writeOptions)
  }
}

/**
 * Removes a stale lock file whose content is `text`. If another process has taken the lock in the meantime, puts that
 * process's lock file back.
 */
async function removeStale (path: string, text: string, backupPath: string): Promise<void> {
  try {
    await rename(path, backupPath)
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return
    throw error
  }
  const found = await readIfExists(backupPath)
  // Restoring fails if a third process has taken the lock. Ignore that, because LevelDB's lock protects the data.
  if (found !== undefined && found !== text) await linkOrWrite(backupPath, path, found).catch(() => {})
  await rm(backupPath, { force: true })
}
