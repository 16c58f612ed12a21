/** Tests the ordinary accidents in which a shared folder could lose files, or block its users. */
import { mkdir, readFile, rename, rm, symlink, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { failure } from '../commands/ctl/publish/publisher.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { copyWithTimes, Family, numbered, restoreBackup, settleFiles, sharing, textsIn } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

const first = { a: 'one', b: 'two', 'sub/c': 'three' }

describe('another folder at the same path', () => {
  it('adds its files, even if they have the same names', async () => {
    const family = await Family.start(1)
    const anna = await family.person()
    const cards = [numbered(40, 'IMG', 'first card'), numbered(40, 'IMG', 'second card')]
    for (const [at, card] of cards.entries()) {
      await rm(anna.folder, { recursive: true, force: true })
      await anna.write(card)
      await anna.publish('--wait', ...at === 0 ? ['--merge'] : [])
    }
    expect(Object.values(await family.files()).sort()).toEqual(cards.flatMap((card) => Object.values(card)).sort())
  })

  it('needs a decision before it merges with a base that belongs only to the path', async () => {
    const anna = await (await Family.start(1)).person()
    await anna.write(numbered(3, 'IMG', 'first card'))
    await anna.publish()
    await anna.write(numbered(3, 'IMG', 'second card'))
    for (let tries = 0; tries < 2; tries++) {
      expect(await anna.tryPublish('--merge')).toMatchObject(failure('has changed 3 of the 3 files'))
    }
  })

  it('fails a job', async () => {
    const { family, anna } = await sharing(first)
    await rm(anna.folder, { recursive: true })
    await anna.write({ README: 'mount the disk here' })
    expect(await anna.runJob()).toMatchObject(failure('is missing, so nothing was published'))
    expect(await family.files()).toEqual(first)
  })
})

describe('a folder that is restored from an older backup', () => {
  async function restored (...notInBackup: string[]) {
    const { family, anna, ben } = await sharing(first, { flags: ['--keep', '1'] })
    const backup = await temporaryFolder()
    copyWithTimes(anna.folder, backup, ...notInBackup)
    await ben.write({ a: 'edited', 'sub/new': 'new' })
    await ben.publish()
    await anna.update()
    await family.passRetention()
    restoreBackup(backup, anna.folder)
    return { family, anna, ben }
  }

  it('needs a decision, and gets the newer files back from an update', async () => {
    const { family, anna, ben } = await restored('.pinswarm')
    const refusal = failure('gone back to an older state, as after a restore from a backup: a, sub/new.')
    expect(await anna.tryPublish('--dry-run')).toMatchObject(refusal)
    expect(await anna.tryPublish()).toMatchObject(refusal)
    expect(await anna.runJob()).toMatchObject(failure('publish by hand with --confirm older'))
    await anna.update()
    expect(await anna.publish()).toContain('is unchanged')
    expect([await family.files(), anna.files]).toEqual([ben.files, ben.files])
  })

  it('goes back if its user confirms that', async () => {
    const { family, anna } = await restored('.pinswarm')
    expect(await anna.publish('--confirm', 'older')).toContain('Removed: sub/new\nReplaced: a\n')
    expect(await family.files()).toEqual(first)
  })

  it('changes nothing if its record is restored too', async () => {
    const { family, anna, ben } = await restored()
    expect(await anna.publish()).toContain('is unchanged')
    expect(await family.files()).toEqual(ben.files)
  })

  it('is not assumed for a file that was replaced by an unrelated one with an old date', async () => {
    const { anna } = await sharing(first)
    await anna.write({ a: 'from an archive' })
    await utimes(join(anna.folder, 'a'), 1000, 1000)
    expect(await anna.publish()).toContain('Replaced: a\n')
  })
})

describe('a folder that merges', () => {
  it.each(['is moved', 'is reached through a link', 'is used on another computer'])(
    'still merges if it %s',
    async (how) => {
      const { family, anna, ben } = await sharing(first)
      await ben.write({ a: 'edited', d: 'four' })
      await ben.publish()
      const user = how === 'is used on another computer' ? await family.person() : anna
      const path = `${user.folder}-elsewhere`
      await (how === 'is reached through a link' ? symlink : rename)(anna.folder, path)
      user.folder = path
      await user.write({ b: 'changed' })
      expect(await user.publish()).toContain('0 added, 1 changed, 0 removed')
      await user.write({ b: null })
      expect(await user.runJob()).toMatchObject({ code: 0 })
      expect(await family.files()).toEqual({ a: 'edited', 'sub/c': 'three', d: 'four' })
    }
  )

  it('makes a fresh download choose whether it merges too', async () => {
    const { family, anna } = await sharing(first)
    const carl = await family.person()
    await carl.succeed('get', 'photos', '-o', carl.folder)
    expect(await carl.publish()).toContain('is unchanged')
    await anna.write({ a: 'edited' })
    await anna.publish()
    await carl.write({ b: 'changed' })
    expect(await carl.tryPublish()).toMatchObject(failure('add --merge. If this is intended, use --merge=false'))
    await carl.publish('--merge')
    expect(await family.files()).toEqual({ ...first, a: 'edited', b: 'changed' })
  })

  it('has its files rescued from a publish without any record', async () => {
    const { family } = await sharing(first)
    const script = await family.person()
    await script.write({ ...first, a: 'other' })
    await script.publish()
    expect([await family.files(), await family.files((await family.otherPins())[0])]).toEqual([script.files, {
      a: 'one'
    }])
  })
})

it("lists what an old copy at another path removes, and does not use another folder's cache", async () => {
  settleFiles()
  const family = await Family.start(1)
  const anna = await family.person()
  await anna.write(first)
  await anna.publish()
  copyWithTimes(anna.folder, `${anna.folder}-old`)
  await (await family.person()).put('theirs', 'four')
  await anna.update()
  await anna.publish()
  anna.folder = `${anna.folder}-old`
  expect(await anna.publish()).toMatch(/kept only as long as the version photos@\w{6}:\n {2}theirs\n/)
})

describe('a name that has lost a version', () => {
  it('gets its files again after a restore from an older backup and after retention', async () => {
    const { family, anna, ben } = await sharing(first, { flags: ['--keep', '2'] })
    const backup = join(await temporaryFolder(), 'backup')
    await ben.succeed('backup', backup)
    await anna.write({ a: 'edited', new: 'new' })
    await anna.publish()
    await ben.succeed('name', 'rm', '--yes', 'photos')
    await ben.succeed('restore', backup)
    for (let version = 0; version < 4; version++) {
      await ben.write({ b: `version ${version}` })
      await ben.publish()
    }
    await family.passRetention()
    expect(await anna.tryUpdate()).toMatchObject(failure('kept a: it has changes that are not published'))
    await anna.publish()
    await anna.update()
    for (const files of [await family.files(), anna.files]) {
      expect(Object.values(files).sort()).toEqual(['edited', 'new', 'one', 'three', 'version 3'])
    }
  })

  it('has a conflict if it is restored after it was created again', async () => {
    const { family, anna, ben } = await sharing(first)
    await anna.write({ work: 'work' })
    await anna.publish()
    const { cid } = (await family.state()).current
    await ben.succeed('name', 'rm', '--yes', 'photos')
    for (const text of ['first', 'second']) {
      await ben.write({ b: text })
      await ben.publish()
    }
    await ben.succeed('pin', 'restore', cid)
    expect((await family.state()).conflicts).toMatchObject([{ cid }])
    await ben.publish()
    expect(await family.files()).toMatchObject({ work: 'work', b: 'second' })
  })

  it('leaves the discarded side of a conflict with its author, who can send it again', async () => {
    const { family, anna, ben } = await sharing(first, { servers: 2, flags: ['--share'] })
    await family.disconnect(1)
    await anna.write({ a: 'by Anna' })
    await anna.publish('--share')
    await ben.write({ b: 'by Ben' })
    await ben.publish('--share')
    await family.reconnect()
    const chosen = (await family.state()).versions.find(({ author }) => author === String(family.member(1).id))
    await ben.succeed('name', 'rollback', 'photos', chosen?.cid ?? '', '--share')
    expect(await anna.tryUpdate()).toMatchObject(failure('kept a:'))
    expect(anna.files).toEqual({ ...first, a: 'by Anna', b: 'by Ben' })
    expect(await anna.tryPublish('--share')).toMatchObject(failure('--confirm withdrawn'))
    await anna.publish('--share', '--confirm', 'withdrawn')
    expect(Object.values(await family.files()).sort()).toEqual(['by Anna', 'by Ben', 'one', 'three'])
  })
})

describe('moves', () => {
  it('keep the files that someone moves back onto their leftovers', async () => {
    const photos = numbered(3, 'old/')
    const { family, anna, ben } = await sharing(photos)
    await anna.move('old', 'new')
    await anna.publish()
    await ben.update()
    for (const at of [0, 1, 2]) await ben.move(`new/${at}`, `old/${at}`)
    await ben.publish()
    expect(await family.files()).toEqual(photos)
  })

  it('survive an update before the publish, also with a changed and a deleted file', async () => {
    const { family, anna, ben } = await sharing({ ...numbered(3, 'old/'), 'old/in/d': 'four', top: 'top' })
    await mkdir(join(anna.folder, 'old/empty'))
    await anna.write({ top: 'edited' })
    await anna.publish()
    await ben.update()
    await ben.move('old', 'new')
    await ben.write({ 'new/0': 'changed', 'new/1': null, top: null })
    expect(await ben.update()).toMatch(/^added +top\n[^]*1 added/)
    await ben.publish()
    expect(await family.files()).toEqual({ 'new/0': 'changed', 'new/2': 'old/ 2', 'new/in/d': 'four', top: 'edited' })
    expect(await ben.succeed('ls', 'photos/')).not.toContain('old')
  })

  it('count as one change if a folder is replaced by a link to its new place', async () => {
    const { anna } = await sharing(first)
    const elsewhere = join(dirname(anna.folder), 'sub')
    await rename(join(anna.folder, 'sub'), elsewhere)
    await symlink(elsewhere, join(anna.folder, 'sub'))
    const output = await anna.publish()
    expect(output).toContain('1 added, 0 changed, 1 removed')
    expect(output).not.toContain('Both sides')
    expect(await anna.succeed('ls', '-r', 'photos')).not.toContain('sub/')
  })
})

it('does not count the files that the name has already lost', async () => {
  const { anna, ben } = await sharing({ ...numbered(20, 'old/'), ...numbered(5, 'kept/') })
  await anna.write({ old: null })
  await anna.publish('--allow-shrink')
  await ben.update()
  await ben.write({ old: null })
  expect(await ben.publish()).toContain('is unchanged')
})

it('needs a decision to replace most files', async () => {
  const { anna } = await sharing(numbered(21, 'f'))
  await anna.write(numbered(11, 'f', 'garbled'))
  expect(await anna.tryPublish()).toMatchObject(failure('has changed 11 of the 21 files'))
  await anna.write({ f0: 'f 0' })
  expect(await anna.publish()).toContain('10 changed')
})

it('keeps an edited file in a second get of a CID, unless it may overwrite it', async () => {
  const { family, anna } = await sharing(first)
  const [{ content }, out] = [(await family.state()).current, await temporaryFolder()]
  const get = ['get', content, '-o', out]
  await anna.succeed(...get)
  await anna.succeed(...get)
  await writeFile(join(out, content, 'sub/c'), 'mine')
  expect(await anna.run(...get)).toMatchObject(failure('kept sub/c: it differs from the stored file'))
  expect(await anna.run('get', `${content}/a`, '-o', join(out, content, 'sub/c'))).toMatchObject(failure('--overwrite'))
  expect(await readFile(join(out, content, 'sub/c'), 'utf8')).toBe('mine')
  await anna.succeed(...get, '--overwrite')
  expect(textsIn(join(out, content))).toEqual(first)
})
