/** Tests `add` and `publish` with the reparse points of Windows, and with input that cannot be read. */
import * as raw from 'multiformats/codecs/raw'
import fs, { Dirent } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { basename, join } from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, expect, it, vi } from 'vitest'
import { CarArchive } from '../../../../../node/features/backup/car-archive.ts'
import { chunksOf, entriesAt } from '../../../../../node/folders/disk/files.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { failure, publisher } from './publisher.ts'

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const systemError = (code: string): Error => Object.assign(new Error(code), { code })
const names = (stdout: string) => stdout.match(/(?<=^added \w+ [^/\n]+\/).*/gm)?.sort()

/** Makes the files and folders with the name `locked` unreadable. File modes would not stop root. */
function denyLocked (): void {
  const [{ openSync }, { readdir }] = [fs, fs.promises]
  const check = (path: fs.PathLike): void => {
    if (basename(String(path)) === 'locked') throw systemError('EPERM')
  }
  vi.spyOn(fs, 'openSync').mockImplementation((path, ...rest) => {
    check(path)
    return openSync(path, ...rest)
  })
  vi.spyOn(fs.promises, 'readdir').mockImplementation(async (path, options) => {
    check(path)
    return await readdir(path, options)
  })
  syncBuiltinESMExports()
}

it('stores a folder whose entries are all listed as links, as in OneDrive, and enters no junction', async () => {
  const { folder, write, succeed, publish } = await publisher()
  await write({ a: 'one', 'sub/b': 'two', 'drafts/c': 'three' })
  fs.symlinkSync(join(folder, 'sub'), join(folder, 'locked'))
  const flags = ['--exclude', 'drafts/']
  const [expected, { version }] = [await succeed('add', '-r', ...flags, folder), await publish({}, ...flags)]
  expect(names(expected)).toEqual(['a', 'locked', 'sub', 'sub/b'])
  denyLocked()
  vi.spyOn(Dirent.prototype, 'isFile').mockReturnValue(false)
  vi.spyOn(Dirent.prototype, 'isDirectory').mockReturnValue(false)
  vi.spyOn(Dirent.prototype, 'isSymbolicLink').mockReturnValue(true)
  expect(await succeed('add', '-r', ...flags, folder)).toBe(expected)
  expect(await publish({}, '--full', ...flags)).toMatchObject({ version: { content: version.content } })
})

it('reports unreadable input as a local error', async () => {
  const { folder, write, run } = await publisher()
  await write({ a: 'one', locked: 'two' })
  denyLocked()
  expect(await run('add', '-r', folder)).toEqual({
    code: 1,
    stdout: '',
    stderr: `error: open ${folder}/locked: operation not permitted. Use --skip-unreadable to add the rest\n`
  })
  const stdin = new Readable({ read: () => void stdin.destroy(new Error('the pipe broke')) })
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as typeof process.stdin)
  expect(await run('add', '-')).toEqual({ code: 1, stdout: '', stderr: 'error: cannot read stdin: the pipe broke\n' })
})

it('reports an unreadable file of a backup as a local error', async () => {
  const [{ publish, succeed }, { run }, backup] = [await publisher(), await publisher(), await temporaryFolder()]
  await publish({ a: 'one' })
  await succeed('backup', backup)
  const get = Reflect.get(CarArchive.prototype, 'get')
  vi.spyOn(CarArchive.prototype, 'get').mockImplementation(async function (this: CarArchive, cid) {
    if (cid.code === raw.code) throw Object.assign(systemError('EBUSY'), { path: backup })
    return await get.call(this, cid)
  })
  const { code, stderr } = await run('restore', backup)
  expect([code, stderr.split('\n').at(-2)]).toEqual([1, 'error: EBUSY'])
})

it.for(['locked', 'locked/a'])('pins nothing if --skip-unreadable leaves no file (%s)', async (path) => {
  const { folder, write, run, peer } = await publisher()
  await write({ [path]: 'one' })
  fs.symlinkSync('elsewhere', join(folder, 'link'))
  denyLocked()
  expect(await run('add', '-r', '--skip-unreadable', folder)).toMatchObject(failure('error: nothing was added'))
  expect(peer.pinCount()).toBe(0)
})

it('skips a large file that can be opened but not read, and exits with 1 only under --wait', async () => {
  const { folder, write, run } = await publisher()
  await write({ a: 'one', offline: new Uint8Array(300_000) })
  const { readSync } = fs
  vi.spyOn(fs, 'readSync').mockImplementation((file, ...rest) => {
    if (fs.fstatSync(file).size === 300_000) throw systemError('EIO')
    return readSync(file, ...rest)
  })
  syncBuiltinESMExports()
  const { code, stdout, stderr } = await run('add', '-r', '--skip-unreadable', folder)
  expect([code, names(stdout), stderr]).toEqual([0, ['a'], `skipped: read ${folder}/offline: i/o error\n`])
  expect(await run('add', '-r', '--skip-unreadable', '--wait', folder))
    .toMatchObject({ ...failure('lacks 1 entry that could not be read'), stdout })
})

it.each([1, Infinity])('closes a large file exactly once if the upload reads %d chunks of it', async (wanted) => {
  const file = join(await temporaryFolder(), 'large')
  fs.writeFileSync(file, Buffer.alloc(2 ** 20))
  const [entry] = await toArray(entriesAt(file, 'large', { includes: () => true }))
  const closes = [vi.spyOn(fs, 'close'), vi.spyOn(fs, 'closeSync')] as const
  syncBuiltinESMExports()
  let count = 0
  for await (const _ of entry?.kind === 'file' ? chunksOf(entry.content) : []) if (++count === wanted) break
  await vi.waitFor(() => expect(closes[0]).toHaveBeenCalledOnce())
  expect(closes[1]).not.toHaveBeenCalled()
})
