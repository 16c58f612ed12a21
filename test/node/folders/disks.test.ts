/** Tests folders on real disks that ignore case, lose power, are full, are read-only, or are not mounted. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, type TestContext, vi } from 'vitest'
import { mountExt4, mountSmall, mountWithoutLinks } from '../../small-file-system.ts'
import { failure } from '../commands/ctl/publish/publisher.ts'
import { Family, numbered, type Person, sharing, syncing, type Texts, textsIn } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

const unmount = (path: string): void => void execFileSync('umount', [path])

/** Puts a person's folder on a disk that `mount` creates, and returns the result of `mount`. */
function onDisk<T> (context: TestContext, person: Person, mount: (path: string) => T | undefined): T {
  const disk = join(dirname(person.folder), 'disk')
  mkdirSync(disk)
  person.folder = join(disk, 'photos')
  return mount(disk) ?? context.skip('this machine cannot mount that file system')
}

function mountMemory (context: TestContext, path: string, mebibytes = 4): void {
  mkdirSync(path, { recursive: true })
  if (!mountSmall(path, mebibytes)) context.skip('this machine cannot mount a tmpfs')
}

describe('a disk that ignores case', () => {
  async function shared (context: TestContext, files: Texts) {
    const family = await Family.start(1)
    const [anna, ben] = [await family.person(), await family.person()]
    onTestFinished(onDisk(context, ben, (path) => mountWithoutLinks(path, `${path}.image`)))
    await anna.write(files)
    await anna.publish('--merge')
    await ben.succeed('get', 'photos', '-o', ben.folder)
    await ben.publish('--merge')
    return { family, anna, ben }
  }

  it('syncs a change of case, and lets the second of two twins wait', async (context) => {
    const { family, anna } = await syncing({ 'trip/a.jpg': 'a', 'trip/b.jpg': 'b' })
    const carl = await family.person()
    onTestFinished(onDisk(context, carl, (path) => mountWithoutLinks(path, `${path}.image`)))
    await carl.sync('--name', 'photos')
    await anna.move('trip/a.jpg', 'trip/A.JPG')
    await anna.move('trip', 'Trip')
    await anna.sync()
    await carl.write({ 'trip/b.jpg': 'edited' })
    await carl.sync()
    await anna.sync()
    expect([anna.files, carl.files, carl.trash]).toEqual([
      { 'Trip/A.JPG': 'a', 'Trip/b.jpg': 'edited' },
      anna.files,
      []
    ])

    await anna.write({ 'Trip/B.jpg': 'twin', other: 'other' })
    await anna.sync()
    for (let runs = 0; runs < 2; runs++) {
      expect(await carl.trySync()).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('Trip/B.jpg (this disk cannot tell it from Trip/b.jpg') as string
      })
    }
    expect(carl.files).toEqual({ 'Trip/A.JPG': 'a', 'Trip/b.jpg': 'edited', other: 'other' })
    expect(await family.files()).toEqual(anna.files)
  })

  it('follows a change of case, and removes nothing', async (context) => {
    const { family, anna, ben } = await shared(context, numbered(31, 'holiday/'))
    await anna.move('holiday', 'Holiday')
    await anna.publish()
    await ben.update()
    expect(await ben.publish()).toContain('is unchanged')
    expect([await family.files(), ben.files]).toEqual([anna.files, anna.files])
  })

  it('receives a file that was renamed by case and edited, and keeps the old one in the trash', async (context) => {
    const { anna, ben } = await shared(context, { 'notes.txt': 'one', other: 'other' })
    await anna.move('notes.txt', 'Notes.txt')
    await anna.write({ 'Notes.txt': 'edited' })
    await anna.publish()
    await ben.update()
    expect(await ben.publish()).toContain('is unchanged')
    expect([ben.files, Object.values(textsIn(join(ben.folder, '.pinswarm/trash')))]).toEqual([anna.files, ['one']])
  })

  it('sends its changes to the spelling of the name, and also its own change of case', async (context) => {
    const { family, anna, ben } = await shared(context, numbered(3, 'holiday/'))
    await anna.move('holiday', 'Holiday')
    await anna.publish()
    await ben.write({ 'holiday/0': 'edited', 'holiday/1': null, 'holiday/new': 'new' })
    await ben.publish()
    expect(await family.files()).toEqual({ 'Holiday/0': 'edited', 'Holiday/2': 'holiday/ 2', 'Holiday/new': 'new' })
    await ben.update()
    await ben.move('Holiday', 'HOLIDAY')
    await ben.update()
    await ben.publish()
    expect(Object.keys(await family.files()).sort()).toEqual(['HOLIDAY/0', 'HOLIDAY/2', 'HOLIDAY/new'])
  })
})

it.for(['get', 'publish'])('keeps the files of the name if the power fails after %s', async (command, context) => {
  const files = numbered(20, 'sub/')
  const { family } = await sharing(command === 'get' ? files : { other: 'other' })
  const carl = await family.person()
  const disk = onDisk(context, carl, (path) => mountExt4(path, 32))
  onTestFinished(disk.remove)
  if (command === 'get') await carl.succeed('get', 'photos', '-o', carl.folder)
  else await carl.write(files).then(async () => await carl.publish('--merge'))
  // This commits the journal, as the kernel does every few seconds, but writes no other file's data.
  writeFileSync(join(dirname(carl.folder), 'commit'), '', { flush: true })
  disk.cutPower()
  expect(carl.files).toEqual(files)
  expect(await carl.publish('--merge')).toContain('is unchanged')
})

it.for([[[]], [['--merge']]])(
  'removes nothing of a subfolder that is not mounted %j',
  async ([flags = []], context) => {
    const family = await Family.start(1)
    const anna = await family.person()
    const mount = join(anna.folder, 'videos')
    mountMemory(context, mount)
    try {
      await anna.write({ ...numbered(100, 'f'), ...numbered(30, 'videos/') })
      await anna.publish(...flags)
      await anna.write({ 'videos/0': null })
      expect(await anna.runJob()).toMatchObject({ code: 0 })
    } finally {
      unmount(mount)
    }
    for (let nights = 0; nights < 2; nights++) {
      expect(await anna.runJob()).toMatchObject(failure('would be removed: videos.'))
    }
    expect(await anna.publish('--confirm', 'mount')).toContain('29 removed')
  }
)

it('publishes nothing while the disk of the record is full', async (context) => {
  const family = await Family.start(1)
  const anna = await family.person()
  mountMemory(context, anna.folder, 1)
  onTestFinished(() => unmount(anna.folder))
  await anna.write({ a: 'one' })
  await anna.publish('--merge', '--share')
  await anna.write({ secret: 'secret' })
  expect(() => writeFileSync(join(anna.folder, '.filler'), Buffer.alloc(2 ** 20))).toThrow('ENOSPC')
  expect(await anna.tryPublish('--share')).toMatchObject(failure('no space left'))
  rmSync(join(anna.folder, '.filler'))
  expect(await family.files()).toEqual({ a: 'one' })
})

it('merges a read-only folder, whose record is in the state folder', async (context) => {
  const { family, ben } = await sharing({ a: 'one' })
  const carl = await family.person()
  mountMemory(context, carl.folder)
  onTestFinished(() => unmount(carl.folder))
  for (const [files, flags] of [[{ b: 'two', c: 'three' }, ['--merge']], [{ b: null }, []]] as const) {
    execFileSync('mount', ['-o', 'remount,rw', carl.folder])
    await carl.write(files)
    execFileSync('mount', ['-o', 'remount,ro', carl.folder])
    await carl.publish(...flags)
  }
  expect([existsSync(join(carl.folder, '.pinswarm')), readdirSync(carl.folder)]).toEqual([false, ['c']])
  expect(await family.files()).toEqual({ ...ben.files, c: 'three' })
})

describe('a sync', () => {
  it('moves files to, from and on a mounted subfolder, and keeps a removed one in the trash', async (context) => {
    const { anna, ben } = await syncing({ a: 'a' })
    const disk = join(ben.folder, 'disk')
    mountMemory(context, disk)
    onTestFinished(() => unmount(disk))
    await ben.write({ 'disk/b': 'b', 'disk/c': 'c', 'disk/d': 'd' })
    for (const person of [ben, anna]) await person.sync()
    for (const [from, to] of [['a', 'disk/a'], ['disk/b', 'b'], ['disk/c', 'disk/e']] as const) {
      await anna.move(from, to)
    }
    await anna.write({ 'disk/d': null })
    for (const person of [anna, ben]) await person.sync()
    expect([ben.files, ben.trash]).toEqual([anna.files, ['d']])
  })

  it('removes nothing from the name when the disk is full, and continues once there is space', async (context) => {
    const { family, anna } = await syncing({ a: 'a', large: 'l'.repeat(1_500_000) })
    const carl = await family.person()
    onDisk(context, carl, (path) => mountSmall(path, 2) || undefined)
    onTestFinished(() => unmount(dirname(carl.folder)))
    const filler = join(dirname(carl.folder), 'filler')
    writeFileSync(filler, new Uint8Array(1_000_000))
    for (let runs = 0; runs < 2; runs++) {
      expect(await carl.trySync(['--name', 'photos'])).toMatchObject(failure('no space left'))
    }
    expect([carl.files['large'], await family.files()]).toEqual([undefined, anna.files])
    rmSync(filler)
    await carl.sync()
    expect(carl.files).toEqual(anna.files)
  })
})
