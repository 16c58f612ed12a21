/** Tests that a plain `publish` destroys nobody else's work. */
import { readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { CodedError } from '../../../src/base/error-codes.ts'
import { Family, settleFiles } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

const large = (text: string): string => text.padEnd(300_000, '.')
const rescued = expect.stringMatching(/^photos\.rescued-\d{4}-\d\d-\d\d(?:-2)?$/) as string

async function published () {
  const family = await Family.start()
  const [owner, relative] = [await family.person(), await family.person(1)]
  await owner.write({ a: 'one', 'sub/b': 'two', large: large('large').repeat(4) })
  await owner.publish('--keep', '1')
  return { family, owner, relative }
}

it("keeps a relative's files after ten nightly publishes, until someone removes the pin", async () => {
  const { family, owner, relative } = await published()
  await relative.put('trip/photo', large('photo'), '--wait')
  await relative.put('a', 'corrected', '--wait')
  expect(await owner.publish('--dry-run')).toMatch(/would remove or revert 2 files .*:\n {2}a\n {2}trip\/photo\n/)
  expect(await family.otherPins()).toEqual([])
  expect(await owner.publish()).toMatch(
    /2 files that this folder never had. Kept in photos.*:\n {2}a\n {2}trip\/photo\n/
  )
  for (let night = 1; night <= 10; night++) {
    await owner.write({
      'sub/b': `night ${night}`,
      [`new-${night}`]: 'new',
      ...night > 1 && { [`new-${night - 1}`]: null }
    })
    await owner.publish()
  }
  await family.passRetention()
  expect((await family.state()).versions).toHaveLength(1)
  expect(await family.files()).toEqual(owner.files)
  const pins = await family.otherPins()
  expect(pins).toEqual([rescued])
  expect(await family.files(pins[0], 1)).toEqual({ a: 'corrected', 'trip/photo': large('photo') })
  expect(await relative.succeed('status', '--summary')).toContain(`has kept them in:\n  ${pins[0]}\n`)
  await relative.succeed('rm', pins[0] ?? '')
  expect(await relative.succeed('status', '--summary')).not.toContain('rescued')
})

it('never makes a second pin of the same files', async () => {
  const { family, owner, relative } = await published()
  await relative.put('c', 'three')
  await owner.publish()
  await relative.put('c', 'three')
  expect(await owner.publish()).toContain('Already kept in photos.rescued-')
  expect(await family.otherPins()).toEqual([rescued])
  await relative.put('c', 'three')
  await relative.put('d', 'four')
  await owner.publish('--full')
  const [, second] = await family.otherPins()
  expect(await family.files(second)).toEqual({ d: 'four' })
})

it('keeps nothing that the folder has had, has at another path, or has with other attributes', async () => {
  const { family, owner, relative } = await published()
  await relative.put('c', 'three')
  await owner.update()
  await relative.update()
  await relative.publish('--preserve-mtime')
  await relative.succeed('name', 'mv', 'photos', 'a', 'moved')
  await relative.publish()
  await relative.put('duplicate', 'two', '--preserve-mtime=false')
  await owner.write({ c: null, 'sub/b': 'changed', copy: 'two' })
  await owner.publish()
  expect(await family.otherPins()).toEqual([])
})

it('keeps the changes of a conflict that it ends, whichever head is current', async () => {
  const { family, owner, relative } = await published()
  await family.disconnect(1)
  await relative.put('c', 'three')
  await owner.write({ 'sub/b': null, a: 'changed' })
  await owner.publish()
  await family.reconnect()
  expect((await family.state()).conflicts).toHaveLength(1)
  await owner.publish()
  expect(await family.state()).toMatchObject({ conflicts: [] })
  expect(await family.files((await family.otherPins())[0])).toEqual({ c: 'three' })
})

it('keeps a file that arrives during a full upload', async () => {
  const { family, owner } = await published()
  const { names = expect.unreachable() } = family.member(0).peer
  const publish = names.publish.bind(names)
  vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
    await publish('photos', { kind: 'edit', entries: [{ kind: 'symlink', path: 'late', target: 'a' }] })
    return await publish(...args)
  })
  expect(await owner.publish('--full')).toContain('\n  late\n')
})

it("publishes nothing if other people's files cannot be read", async () => {
  const { family, owner, relative } = await published()
  await relative.put('c', 'three')
  const before = await family.state()
  await family.disconnect(0)
  const { blocks } = family.member(0).ipfs
  blocks.restore(new Map())
  const { code, stderr } = await owner.run('publish', owner.folder, '-n', 'photos')
  expect([code, stderr]).toEqual([1, expect.stringContaining("this would replace other people's changes")])
  expect(await family.state()).toEqual(before)
})

it('leaves no pin behind if the publish is refused', async () => {
  const { family, owner, relative } = await published()
  await relative.put('c', 'three')
  await owner.write({ large: null })
  expect((await owner.run('publish', owner.folder, '-n', 'photos')).stderr).toContain('--allow-shrink')
  expect(await family.otherPins()).toEqual([])
})

it('knows its own changes after a publish that reached too few machines', async () => {
  const { family, owner } = await published()
  const { names = expect.unreachable() } = family.member(0).peer
  const publish = names.publish.bind(names)
  vi.spyOn(names, 'publish').mockImplementation(async (...args) => {
    await publish(...args)
    throw new CodedError('stored on 1 of at least 2 peers', { errorCode: 'fewer_copies' })
  })
  for (const text of ['first', 'second']) {
    await owner.write({ a: text })
    expect((await owner.run('publish', owner.folder, '-n', 'photos')).stderr).toContain('too few copies')
  }
  expect(await family.otherPins()).toEqual([])
})

it('does not depend on the cache', async () => {
  const { family, owner, relative } = await published()
  await rm(owner.env.XDG_CACHE_HOME, { recursive: true })
  await relative.put('c', 'three')
  await owner.write({ a: null })
  await owner.publish()
  expect(await family.files((await family.otherPins())[0])).toEqual({ c: 'three' })
})

it('takes the base from the cache of 0.6.0 once, even after a dry run', async () => {
  settleFiles()
  const { family, owner, relative } = await published()
  await owner.leaveOnlyOldCache()
  await relative.put('c', 'three')
  await owner.write({ a: null, 'sub/b': 'changed' })
  await owner.publish('--dry-run')
  await owner.publish()
  expect(await family.files((await family.otherPins())[0])).toEqual({ c: 'three' })
  await rm(owner.env.XDG_STATE_HOME, { recursive: true })
  await relative.put('d', 'four')
  expect(await owner.publish()).toMatch(/kept only as long as the version photos@\w{6}:\n {2}d\n/)
})

it('only lists the removed paths without a base and a cache, and exempts sites', async () => {
  const { family, owner, relative } = await published()
  await relative.write({ ...owner.files, c: 'three' })
  await relative.write({ a: null })
  expect(await relative.publish()).toMatch(/kept only as long as the version photos@\w{6}:\n {2}a\n/)
  const site = ['publish', owner.folder, '--site', 'example.com']
  await owner.succeed(...site)
  await relative.succeed('name', 'put', 'site:example.com', join(relative.folder, 'c'), '--share')
  expect(await owner.succeed(...site)).toContain('0 added, 0 changed, 1 removed')
  expect(await family.otherPins()).toEqual([])
})

it("keeps someone else's version of a name that is a single file", async () => {
  const family = await Family.start()
  const [owner, relative] = [await family.person(), await family.person()]
  for (const [person, text] of [[owner, 'one'], [owner, 'two'], [relative, 'hers'], [owner, 'three']] as const) {
    await person.write({ file: text })
    await person.succeed('publish', join(person.folder, 'file'), '-n', 'photos')
  }
  const pins = await family.otherPins()
  expect(pins).toEqual([rescued])
  expect(await family.files(pins[0])).toEqual({ photos: 'hers' })
})

it('has one base for each cluster', async () => {
  const [{ family, owner }, other] = [await published(), await Family.start(3)]
  family.hosts.push(other.hosts[2] ?? '')
  const publishThere = async () => await other.complete(owner.run('publish', owner.folder, '-n', 'photos'))
  for (const text of ['first', 'second']) {
    await owner.write({ a: text })
    owner.server = 2
    expect(await publishThere()).toMatchObject({ code: 0 })
    owner.server = text === 'first' ? 0 : 1
    await owner.publish()
  }
  expect([await family.otherPins(), await other.otherPins()]).toEqual([[], []])
})

it('removes nothing after its base was damaged', async () => {
  const { family, owner, relative } = await published()
  const bases = join(owner.env.XDG_STATE_HOME, 'pinswarm/folders')
  for (const file of await readdir(bases)) await writeFile(join(bases, file), 'x', { flag: 'a' })
  await relative.put('c', 'three')
  expect(await owner.publish()).toContain('its checksum is wrong')
  expect(await family.files()).toEqual({ ...owner.files, c: 'three' })
})
