/**
 * Allows only one process for each configuration folder, by `cluster.lock`.
 *
 * Node has no file locks, so the file names its owner: the process ID, and when that process started. So an ID that is
 * used again after a crash or a reboot does not count. Where the system does not tell the start (macOS, Windows), a
 * process that began after the file was written is not its owner.
 *
 * The file appears with its content, as a link to a finished file, so nobody reads half of it. exFAT and some network
 * shares have no links. There, a process that finds no content looks twice.
 *
 * A Go peer's file is empty, and `/proc/locks` tells whether it is held.
 *
 * Two processes that find the same stale lock race through a rename. LevelDB has its own lock, which the system
 * releases when the process ends. It protects the data in any case.
 */
import { randomBytes } from 'node:crypto'
import { link, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { bootId } from '../system/boot-id.ts'
import { handOver } from '../system/chown.ts'
import { codeOf, readIfThere } from '../system/files.ts'
import { processStart } from '../system/process-start.ts'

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

export interface FolderLock {
  readonly release: () => Promise<void>
}

interface Owner {
  readonly pid: number
  readonly started: string
}

/**
 * Tells a process from a later one with the same ID, by the boot and the clock ticks from there to its start. Empty
 * where the system does not tell.
 */
async function startOf (pid: number): Promise<string> {
  try {
    const [line, boot] = await Promise.all([readFile(`/proc/${pid}/stat`, 'utf8'), bootId()])
    // the command name, in parentheses, may hold spaces: field 22 is the 20th after it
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
    const { pid, started } = JSON.parse(text) as { pid?: unknown, started?: unknown }
    return typeof pid === 'number' && Number.isSafeInteger(pid) && pid > 0 && typeof started === 'string'
      ? { pid, started }
      : undefined
  } catch {
    return undefined
  }
}

/**
 * Whether the machine was booted since. Then another process may have the ID, and a sandbox such as `ProtectProc` of
 * systemd hides when that one began.
 */
async function isOfEarlierBoot ({ started }: Owner): Promise<boolean> {
  const [, boot] = started.split('@')
  return boot !== undefined && boot !== await bootId().catch(() => boot)
}

/** A lock of the system on the file, as a Go peer holds it. Linux only. */
async function isLockedBySystem (path: string): Promise<boolean> {
  try {
    const [{ ino }, locks] = await Promise.all([stat(path), readFile('/proc/locks', 'utf8')])
    return new RegExp(`:${ino} `).test(locks)
  } catch {
    return false
  }
}

async function isHeld (path: string, text: string): Promise<boolean> {
  const owner = ownerOf(text)
  if (owner === undefined) return await isLockedBySystem(path)
  if (owner.pid === process.pid && held.has(path)) return true
  if (!isRunning(owner.pid) || await isOfEarlierBoot(owner)) return false
  const started = await startOf(owner.pid)
  if (started !== '' && owner.started !== '') return started === owner.started
  return owner.pid !== process.pid && !await beganAfter(owner.pid, path)
}

/**
 * Whether a process is younger than the file, and so cannot have written it. Some file systems store times in steps of
 * two seconds.
 */
async function beganAfter (pid: number, path: string): Promise<boolean> {
  const [start, written] = await Promise.all([
    processStart(pid),
    stat(path).then(({ mtimeMs }) => mtimeMs, () => undefined)
  ])
  return start !== undefined && written !== undefined && start > written + 2000
}

/** Ms in which whoever made the file writes its content. */
const writingTime = 50

/** Locks of this very process. */
const held = new Set<string>()

/**
 * Takes the lock of a folder. Throws FolderLockedError when this or another process has it, or when the folder cannot
 * be written.
 */
export const lockFolder = async (folder: string): Promise<FolderLock> => await lockFile(join(folder, 'cluster.lock'))

/** The same with a file of any name. */
export async function lockFile (path: string): Promise<FolderLock> {
  const mine = `${path}.${process.pid}.${randomBytes(4).toString('hex')}`
  const content = JSON.stringify({ pid: process.pid, started: await startOf(process.pid) })
  if (held.has(path)) throw new FolderLockedError(path, 'someone else has the lock')
  try {
    await writeFile(mine, content, { flag: 'wx', mode: 0o600 })
    await handOver(dirname(mine), [basename(mine)])
    for (let attempt = 0;; attempt++) {
      try {
        await appear(mine, path, content)
        break
      } catch (error) {
        if (codeOf(error) !== 'EEXIST' || attempt === 10) throw error
      }
      const text = await readIfThere(path)
      if (text === undefined) continue
      if (attempt === 0 && ownerOf(text) === undefined) {
        await sleep(writingTime)
        continue
      }
      if (await isHeld(path, text)) throw new FolderLockedError(path, 'someone else has the lock')
      await removeStale(path, text, `${mine}.stale`)
    }
  } catch (error) {
    throw error instanceof FolderLockedError
      ? error
      : new FolderLockedError(path, codeOf(error) ?? 'failed', { cause: error })
  } finally {
    await rm(mine, { force: true })
  }
  held.add(path)
  let released = false
  return {
    release: async () => {
      if (released) return
      released = true
      held.delete(path)
      if (await readIfThere(path) === content) await rm(path, { force: true })
    }
  }
}

/** Makes a finished file appear under another name; EEXIST where that is taken. */
async function appear (finished: string, path: string, content: string): Promise<void> {
  try {
    await link(finished, path)
  } catch (error) {
    if (codeOf(error) === 'EEXIST') throw error
    // This file system has no links, which systems report by many different errors. A real failure occurs again here.
    await writeFile(path, content, { flag: 'wx', mode: 0o600 })
  }
}

/** Moves the stale file away. Puts it back when another process had replaced it in between. */
async function removeStale (path: string, text: string, aside: string): Promise<void> {
  try {
    await rename(path, aside)
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return
    throw error
  }
  const found = await readIfThere(aside)
  if (found !== undefined && found !== text) await appear(aside, path, found).catch(() => {})
  await rm(aside, { force: true })
}
