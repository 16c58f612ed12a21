/** Tests the errors of LevelDB that Linux with a local disk never gives. Its native calls fail as they do elsewhere. */
import { ClassicLevel } from 'classic-level'
import { promises as fs, type StatsFs } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { DiskLocks } from '../../../node/ipfs/store/disk-locks.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const native = ClassicLevel.prototype as unknown as Record<'_open' | '_batch', () => Promise<void>>
const coded = (code: string, message = code): Error => Object.assign(new Error(message), { code })
const put = [{ type: 'put', key: '/a', value: Uint8Array.of(1) }] as const

let folder = ''
beforeEach(async () => {
  folder = await temporaryFolder()
})
afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

function spyOnFs (name: 'open' | 'statfs') {
  const spy = vi.spyOn(fs, name)
  syncBuiltinESMExports()
  return spy
}

const setFreeSpace = (bytes: bigint) =>
  spyOnFs('statfs').mockResolvedValue({ bavail: bytes, blocks: bytes, frsize: 1n, files: 0n } as unknown as StatsFs)

function diskLocks () {
  const warn = vi.fn<(...values: unknown[]) => void>()
  const locks = new DiskLocks('peer', { ...silentLogger.forComponent('helia'), warn })
  onTestFinished(async () => await locks.close())
  return { warn, check: async () => await locks.check(folder, async () => {}) }
}

describe('a lock that fails', () => {
  const failLock = (text: string) =>
    vi.spyOn(native, '_open').mockRejectedValue(coded('LEVEL_LOCKED', `IO error: lock ${folder}/LOCK: ${text}`))

  it.for([
    'No locks available',
    'Operation not supported',
    'Operation not supported on socket',
    'Not supported',
    'Function not implemented',
    'Invalid argument'
  ])('with "%s" refuses a database, but only causes one warning for a disk', async (text) => {
    const open = failLock(text)
    await expect(openLevelStore(folder)).rejects.toMatchObject({
      reason: 'unavailable',
      message: expect.stringMatching(new RegExp(`cannot lock files .*${text}.*local disk`)) as unknown
    })
    const { warn, check } = diskLocks()
    await check()
    vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 60_000)
    open.mockClear()
    await check()
    expect(open).toHaveBeenCalledOnce()
    expect(warn.mock.calls).toEqual([[
      expect.stringContaining('cannot lock files'),
      folder,
      expect.stringContaining(text)
    ]])
  })

  it.for(['Resource temporarily unavailable', 'Permission denied', 'already held by process', 'Ressource belegt'])(
    'with "%s" means that the folder is in use',
    async (text) => {
      folder = join(folder, 'No locks available')
      await fs.mkdir(folder)
      failLock(text)
      await expect(openLevelStore(folder)).rejects.toMatchObject({ reason: 'locked' })
      await expect(diskLocks().check()).rejects.toThrow('another process uses')
    }
  )
})

describe('on Windows in another language', () => {
  beforeEach(() => {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  })
  const ioError = coded('LEVEL_IO_ERROR', 'IO error: 000003.logAppend: cannot write: Fehler.\r\n')

  it.for(
    [
      [undefined, /in use by another process/, true],
      ['EBUSY', /in use by another process/, true],
      ['EROFS', /cannot write .*EROFS/, false],
      ['ENOSPC', /no space left/, false]
    ] as const
  )('a lock that Node.js opens with the error %s is reported as %s', async ([code, message, isInUse]) => {
    vi.spyOn(native, '_open').mockRejectedValue(coded('LEVEL_LOCKED', 'IO error: LockFile LOCK: Fehler.\r\n'))
    if (code !== undefined) spyOnFs('open').mockRejectedValue(coded(code))
    await expect(openLevelStore(folder)).rejects.toThrow(message)
    expect(await diskLocks().check().then(() => false, () => true)).toBe(isInUse)
  })

  it('the first write to a full disk frees the reserve, and is repeated', async () => {
    const store = await openLevelStore(folder, { onFull: async () => void setFreeSpace(1n << 30n) })
    onTestFinished(async () => await store.close())
    vi.spyOn(native, '_batch').mockRejectedValueOnce(ioError)
    setFreeSpace(4096n)
    await store.batch(put)
    expect(await store.has('/a')).toBe(true)
  })

  it('a full disk is reported when a store is opened', async () => {
    vi.spyOn(native, '_open').mockRejectedValue(ioError)
    setFreeSpace(0n)
    await expect(openLevelStore(folder)).rejects.toMatchObject({ reason: 'full' })
  })

  it.for([[undefined, /Fehler/], ['EPERM', /cannot write to the data folder .*EPERM/]] as const)(
    'a failed write to a disk with free space, whose files open with the error %s, is reported as %s',
    async ([code, message]) => {
      const store = await openLevelStore(folder)
      onTestFinished(async () => await store.close())
      vi.spyOn(native, '_batch').mockRejectedValueOnce(ioError)
      setFreeSpace(1n << 30n)
      if (code !== undefined) spyOnFs('open').mockRejectedValueOnce(coded(code))
      await expect(store.batch(put)).rejects.toThrow(message)
    }
  )
})
