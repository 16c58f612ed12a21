/** Tests a lock whose process ID belongs to a running process, when the system does not give that process's start time. */
import { readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { isFolderLocked, lockFolder } from '../../../node/folder/lock.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const taken = 'someone else has the lock'
let [folder, path] = ['', '']
beforeEach(async () => {
  folder = await temporaryFolder()
  path = join(folder, 'cluster.lock')
  // Neither `ps` nor PowerShell is found.
  vi.stubEnv('PATH', folder)
})
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

/** Writes a lock with the ID of another running process. */
async function writeLock ({ pipe, isBeforeBoot }: { pipe?: unknown, isBeforeBoot: boolean }): Promise<void> {
  await writeFile(path, JSON.stringify({ pid: process.ppid, started: '', pipe }))
  if (isBeforeBoot) await utimes(path, 1, 1)
}

describe('on Windows', () => {
  beforeEach(() => {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
    // Here, the path of a named pipe is that of a Unix socket in the working directory.
    const directory = process.cwd()
    process.chdir(folder)
    onTestFinished(() => process.chdir(directory))
  })

  /** Locks another folder, and returns that lock with the ID of its pipe. */
  async function owner () {
    const other = await temporaryFolder()
    const { release } = await lockFolder(other)
    onTestFinished(release)
    const { pipe } = JSON.parse(await readFile(join(other, 'cluster.lock'), 'utf8')) as { pipe: string }
    return { pipe, release }
  }

  test.for([true, false])('the pipe of the owner decides, whatever the age of the lock (%s)', async (isBeforeBoot) => {
    await (await openLevelStore(join(folder, 'leveldb'))).close()
    const { pipe, release } = await owner()
    await writeLock({ pipe, isBeforeBoot })
    expect(await isFolderLocked(folder)).toBe(true)
    await expect(lockFolder(folder)).rejects.toThrow(taken)
    await release()
    expect(await isFolderLocked(folder)).toBe(false)
    await (await lockFolder(folder)).release()
  })

  test('a known start time takes precedence over the pipe', async () => {
    await writeFile(join(folder, 'powershell.exe'), '#!/bin/sh\necho 2001-01-01T00:00:00Z\n', { mode: 0o755 })
    await writeLock({ pipe: '0'.repeat(32), isBeforeBoot: false })
    expect(await isFolderLocked(folder)).toBe(true)
  })

  test.for([undefined, 7, '../other'])('a lock with the pipe %s counts as held', async (pipe) => {
    await writeLock({ pipe, isBeforeBoot: false })
    await expect(lockFolder(folder)).rejects.toThrow(taken)
  })
})

describe('without a pipe', () => {
  let database = ''
  beforeEach(async () => {
    database = join(folder, 'leveldb')
    await (await openLevelStore(database)).close()
  })

  test('a lock from before the boot is taken over if the database is unused, which stays unchanged', async () => {
    const files = async () => (await readdir(database)).filter((name) => !name.startsWith('LOG'))
    const before = await files()
    await writeLock({ isBeforeBoot: true })
    await (await lockFolder(folder)).release()
    expect(await files()).toEqual(before)
    await (await openLevelStore(database)).close()
  })

  test('a lock that only looks old, because the clock was set forward, is held while the database is open', async () => {
    const store = await openLevelStore(database)
    onTestFinished(async () => await store.close())
    await writeLock({ isBeforeBoot: true })
    await expect(lockFolder(folder)).rejects.toThrow(taken)
  })

  test('a lock is held if it is from this boot, or if there is no database to test', async () => {
    await writeLock({ isBeforeBoot: false })
    await expect(lockFolder(folder)).rejects.toThrow(taken)
    await rm(database, { recursive: true })
    await writeLock({ isBeforeBoot: true })
    await expect(lockFolder(folder)).rejects.toThrow(taken)
    expect(await readdir(folder)).toEqual(['cluster.lock'])
  })

  test('a check goes by the age of the lock, and does not open the database', async () => {
    const before = await readdir(database)
    await writeLock({ isBeforeBoot: false })
    expect(await isFolderLocked(folder)).toBe(true)
    await writeLock({ isBeforeBoot: true })
    expect([await isFolderLocked(folder), await readdir(database)]).toEqual([false, before])
  })
})
