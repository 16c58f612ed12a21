/** Tests `publish` of a folder whose files change, vanish or cannot be read. */
import fs, { appendFileSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { revealJobText } from '../../../node/client/name-keys.ts'
import { Family, numbered } from './family.ts'
import { LiveDisk, systemError } from './live-disk.ts'

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const large = (letter: string): string => letter.repeat(300_000)
let lastTime = 1e9

/** Overwrites a file in place. The time always changes, even within one tick of the system's clock. */
function overwrite (path: string, text: string): void {
  writeFileSync(path, text, { flag: 'r+' })
  utimesSync(path, ++lastTime, lastTime)
}

async function start (isEncrypted = false) {
  const family = await Family.start(1)
  const [person, disk] = [await family.person(), new LiveDisk()]
  const key = join(person.folder, '../key.txt')
  const recipient = isEncrypted ? (await person.run('keygen', key)).stdout.trim() : undefined
  return {
    family,
    person,
    disk,
    encryption: recipient === undefined ? [] : ['--encrypt-to', recipient],
    at: (path: string) => join(person.folder, path),
    stored: async () => await family.files('photos', 0, ...isEncrypted ? ['--identity', key] : [])
  }
}

const leftOut = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) as string })

describe.for([
  { flags: [] },
  { flags: ['--full'] },
  { flags: ['--merge'] },
  { flags: [], isEncrypted: true },
  { flags: ['--merge'], isEncrypted: true }
])('a publish with %j', ({ flags, isEncrypted }) => {
  it('stores one state of each file, and keeps the earlier content of the others', async () => {
    const { family, person, disk, encryption, at, stored } = await start(isEncrypted)
    const kept = { busy: large('a'), 'small/busy': 'a', locked: 'a', rotten: large('a'), 'private/a': 'a' }
    await person.write({ ...kept, log: large('a'), other: 'a', temporary: 'a' })
    await person.publish(...flags, ...encryption)
    await person.write({ busy: large('b'), 'small/busy': 'b', locked: 'b', rotten: large('b'), 'private/b': 'b' })
    await person.write({ log: large('b'), other: 'b', new: large('b'), temporary: 'b', 'tmp/a': 'b' })
    for (const path of ['busy', 'small/busy', 'new']) {
      disk.duringRead.set(at(path), (count) => overwrite(at(path), `${count % 10}`))
    }
    disk.duringRead.set(at('log'), () => appendFileSync(at('log'), 'more'))
    disk.duringRead.set(at('rotten'), () => {
      throw systemError('EIO')
    })
    for (const path of ['temporary', 'tmp']) {
      disk.beforeOpen.set(at(path), (count) => count > 1 && rmSync(at(path), { recursive: true, force: true }))
    }
    for (const path of ['locked', 'private']) disk.deny(at(path))
    const messages = family.listenToJobs()
    const result = await person.runJob(...flags)
    expect(result).toMatchObject(leftOut('6 entries were left out'))
    expect(result.stderr).toContain('private (permission denied)')
    expect(result.stdout + result.stderr).toMatch(/Uploaded 2 files .*0 added, 2 changed, 1 removed/s)
    expect(JSON.parse(await revealJobText(person.env, JSON.stringify(messages.filter((each) => each !== 'progress')))))
      .toEqual([{ leftOut: ['busy', 'locked', 'new', 'private', 'rotten', 'small/busy'] }, 'stored'])
    disk.reset()
    const { log = '', ...others } = await stored()
    expect(others).toEqual({ ...kept, other: 'b' })
    expect([log[0], person.files['log']?.startsWith(log)]).toEqual(['b', true])
    expect((await family.state()).versions).toHaveLength(2)

    await person.publish(...flags)
    expect(await stored()).toEqual(person.files)
    expect(await family.otherPins()).toEqual([])
  })
})

it('reads a changed or replaced file once more, and no other one', async () => {
  const { person, disk, at, stored } = await start()
  await person.write({ a: large('a'), other: large('a'), 'sub/b': 'b', 'sub/saved': 'old', z: 'z' })
  for (const path of ['a', 'sub/b']) disk.duringRead.set(at(path), (count) => count === 1 && overwrite(at(path), 'x'))
  // An editor removes a file before it writes the new one.
  disk.beforeOpen.set(at('sub/saved'), (count) => count === 1 && rmSync(at('sub/saved')))
  disk.beforeOpen.set(at('z'), () => writeFileSync(at('sub/saved'), 'new'))
  await person.publish()
  // For a small file, the count includes the check of whether it has only grown.
  expect(['a', 'other', 'sub/b'].map((path) => disk.opens(at(path)))).toEqual([2, 1, 3])
  disk.reset()
  expect(await stored()).toEqual(person.files)
  expect(person.files).toMatchObject({ 'sub/b': 'x', 'sub/saved': 'new' })
})

it('succeeds with a file that only grew, except under --wait', async () => {
  const { person, disk, at, stored } = await start()
  await person.write({ log: 'one' })
  disk.duringRead.set(at('log'), () => appendFileSync(at('log'), ' more'))
  await person.publish()
  expect(await stored()).toEqual({ log: 'one' })
  expect(await person.tryPublish('--wait')).toMatchObject(
    leftOut(`lacks what was appended during the upload to ${at('log')}`)
  )
})

it('creates no version while the only difference is an unreadable entry', async () => {
  const { family, person, disk, at } = await start()
  await person.write({ a: 'a', 'sub/locked': 'b', 'private/c': 'c' })
  await person.publish()
  for (const path of ['sub/locked', 'private']) disk.deny(at(path))
  const { stdout, stderr } = await person.tryPublish()
  expect([stdout, stderr]).toEqual([expect.stringContaining('is unchanged'), expect.not.stringContaining('Removed')])
  expect(await person.tryPublish('--dry-run')).toMatchObject({
    stderr: expect.stringContaining('private (permission denied)') as string
  })
  expect((await family.state()).versions).toHaveLength(1)
})

it('creates a name without the files in use, but not without any file', async () => {
  const { person, disk, at, stored } = await start()
  await person.write({ locked: 'a' })
  disk.deny(at('locked'))
  expect(await person.tryPublish()).toMatchObject(leftOut('nothing was published, because no file can be stored'))
  await person.write({ b: 'b' })
  expect(await person.tryPublish()).toMatchObject(leftOut('1 entry was left out'))
  expect(await stored()).toEqual({ b: 'b' })
})

it('repeats the upload of a single file once, and then keeps the earlier version', async () => {
  const { family, person, disk, at } = await start()
  await person.write({ a: large('a') })
  disk.duringRead.set(at('a'), (count) => count !== 2 && overwrite(at('a'), `${count}`))
  const publish = async () => await person.run('publish', at('a'), '--name', 'photos', '--full')
  expect(await publish()).toMatchObject({ code: 0 })
  overwrite(at('a'), 'b')
  expect(await publish()).toMatchObject(leftOut('changed while it was read, so nothing was published'))
  const { versions } = await family.state()
  expect([versions.length, (await person.run('cat', 'photos')).stdout.slice(0, 2)]).toEqual([1, '1a'])
})

it.for([[], ['--merge'], ['--dry-run']])(
  'does not share the earlier content of an unreadable entry with %j',
  async (flags) => {
    const { family, person, disk, at } = await start()
    await person.write({ a: 'a', locked: 'secret', 'private/b': 'secret' })
    await person.publish()
    for (const path of ['locked', 'private']) disk.deny(at(path))
    expect(await person.tryPublish('--share', ...flags)).toMatchObject(
      leftOut('earlier content must not become public')
    )
    expect((await family.state()).current.shared).toBe(false)
  }
)

it.for(['--change-recipients', '--share'])('keeps no earlier content with %s', async (flag) => {
  const { family, person, disk, at } = await start()
  const recipient = (await person.run('keygen', at('../key.txt'))).stdout.trim()
  await person.write({ a: 'a', busy: 'secret' })
  await person.publish()
  disk.duringRead.set(at('busy'), (count) => overwrite(at('busy'), `${count}`))
  overwrite(at('busy'), 'public')
  const result = await person.tryPublish(flag, ...flag === '--share' ? [] : ['--encrypt-to', recipient])
  expect([result.code === 0, result.stderr]).toEqual([false, expect.stringContaining('busy')])
  expect((await family.state()).versions).toHaveLength(1)
})

it.for([['source', 1], ['source', 2], ['mount', 1], ['mount', 2]])(
  'stores nothing if the %s vanishes during read %d',
  async ([what, read]) => {
    const { family, person, disk, at } = await start()
    await person.write({ a: 'a', 'card/b': 'b', 'card/c': 'c', z: 'z' })
    let isMounted = true
    const { lstatSync } = fs
    vi.spyOn(fs, 'lstatSync').mockImplementation((path, options) => {
      const stats = lstatSync(path, options)
      return isMounted && stats && String(path).startsWith(at('card')) ? Object.assign(stats, { dev: 77n }) : stats
    })
    syncBuiltinESMExports()
    await person.publish()
    disk.reset()
    disk.duringRead.set(at('card/b'), (count) => {
      if (count !== read) return
      if (what === 'source') return renameSync(person.folder, `${person.folder}.gone`)
      isMounted = false
      for (const path of ['card/b', 'card/c']) rmSync(at(path))
    })
    expect(await person.tryPublish('--full', '--allow-shrink')).toMatchObject(
      leftOut('was removed, replaced or unmounted')
    )
    expect((await family.state()).versions).toHaveLength(1)
  }
)

it.for(['publish', 'sync'])('lets %s reread a thirtieth of a disk without change times each day', async (verb) => {
  const { person, disk, at, stored } = await start()
  const files = numbered(90, 'f')
  await person.write(files)
  const [{ lstatSync }, begin] = [fs, Date.now() + 120_000]
  vi.spyOn(fs, 'lstatSync').mockImplementation((path, options) => {
    const stats = lstatSync(path, options)
    return stats && 'ctimeNs' in stats && stats.isFile() && String(path).startsWith(at('f'))
      ? Object.assign(stats, { ctimeNs: 10n ** 18n, mtimeNs: 10n ** 18n })
      : stats
  })
  syncBuiltinESMExports()
  const now = vi.spyOn(Date, 'now').mockReturnValue(begin)
  const run = async () => (await person.run(verb, person.folder, '--name', 'photos')).stderr
  expect(await run()).toContain('does not record when a file was changed')
  expect(await run()).not.toContain('does not record')
  await person.write({ f7: 'x 7' })
  const reads: number[] = []
  for (let day = 0; day <= 30; day += 6) {
    now.mockReturnValue(begin + day * 86_400_000)
    disk.reset()
    await run()
    reads.push(Object.keys(files).filter((path) => disk.opens(at(path)) > 0).length)
  }
  expect([reads[0], reads.reduce((sum, count) => sum + count)]).toEqual([0, 90])
  expect(Math.max(...reads)).toBeLessThan(50)
  expect(await stored()).toEqual({ ...files, f7: 'x 7' })
})
