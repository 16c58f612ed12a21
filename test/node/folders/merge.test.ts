/** Tests `publish --merge` and `get --update` with folders that several people change. */
import { mkdir, rm, symlink, utimes } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { edit } from '../../src/content/versions/versions.ts'
import { Family, type Person, settleFiles } from './family.ts'

afterEach(() => void vi.restoreAllMocks())

const large = (text: string): string => text.padEnd(300_000, '.')
const first = { 'a.txt': 'one', 'sub/b': 'two', 'sub/large': large('large'), keep: large('keep').repeat(3) }
const copyOfA = /^a \([\w-]+ \d{4}-\d\d-\d\d\)\.txt$/

/** Returns two people on different servers, who both have all files of the name. */
async function shared (...flags: string[]) {
  const family = await Family.start()
  const [anna, ben] = [await family.person(), await family.person(1)]
  await anna.write(first)
  await anna.publish('--merge', '--keep', '1', ...flags)
  await ben.succeed('get', 'photos', '-o', ben.folder)
  await ben.publish('--merge')
  return { family, anna, ben }
}

/** Gives everyone all files, and checks that another round changes nothing. */
async function converge (family: Family, ...people: readonly Person[]): Promise<void> {
  for (const person of people) await person.publish()
  for (const person of people) await person.update()
  const [state, files] = [await family.state(), await family.files()]
  for (const person of people) {
    expect(await person.publish()).toContain('is unchanged')
    expect(await person.update()).toContain('0 added, 0 replaced')
    expect(person.files).toMatchObject(files)
  }
  expect((await family.state()).current).toEqual(state.current)
}

it("sends only this folder's changes, and keeps other people's additions, moves and removals", async () => {
  const { family, anna, ben } = await shared()
  await ben.write({ 'new/c': 'three', 'a.txt': null })
  await ben.move('sub/large', 'moved')
  await ben.publish()
  await anna.write({ 'sub/b': 'changed', d: 'four' })
  expect(await anna.publish('--dry-run')).toMatch(/^added +d\nchanged +sub\/b\n/)
  expect(await anna.publish()).toMatch(/Uploaded 2 files[^]*1 added, 1 changed, 0 removed/)
  const merged = { 'new/c': 'three', moved: first['sub/large'], 'sub/b': 'changed', d: 'four', keep: first.keep }
  expect(await family.files()).toEqual(merged)
  expect(await anna.update()).toContain('Removed or moved by someone else, and left alone here: a.txt, sub/large')
  await converge(family, anna, ben)
  expect([await family.files(), anna.files]).toEqual([merged, { ...first, ...merged }])
  expect(await family.otherPins()).toEqual([])
})

it('keeps both files if both have changed a path, even after retention', async () => {
  const { family, anna, ben } = await shared()
  await ben.write({ 'a.txt': 'ben' })
  await ben.publish()
  await anna.write({ 'a.txt': 'anna' })
  expect(await anna.publish()).toContain('Both sides changed a.txt. The second file is now a (')
  await family.passRetention()
  expect((await family.state()).versions).toHaveLength(1)
  await converge(family, anna, ben)
  const copy = Object.keys(anna.files).find((path) => copyOfA.test(path)) ?? ''
  for (const { files } of [anna, ben]) expect(files).toEqual({ ...first, 'a.txt': 'ben', [copy]: 'anna' })
})

it('prefers a change to a removal, and keeps what was added to a removed folder', async () => {
  const { family, anna, ben } = await shared()
  await ben.write({ 'a.txt': null, 'sub/b': 'ben', 'sub/c': 'three' })
  await ben.publish()
  await anna.write({ 'a.txt': 'anna', sub: null })
  await anna.publish()
  expect(await family.files()).toEqual({ 'a.txt': 'anna', 'sub/b': 'ben', 'sub/c': 'three', keep: first.keep })
})

it.each(['--preserve-mtime', '--preserve-mtime=false'])(
  'compares bytes that the cluster has deleted (%s)',
  async (flag) => {
    const { family, anna, ben } = await shared(flag)
    await anna.write({ 'sub/large': null, 'sub/b': null })
    await anna.publish('--merge=false', '--preserve-mode')
    await ben.write({ keep: `${first.keep} ben` })
    for (const path of ['sub/large', 'sub/b', 'a.txt']) await utimes(join(ben.folder, path), 5, 5)
    await family.passRetention()
    expect((await family.state()).versions).toHaveLength(1)
    await ben.publish()
    expect(await family.files()).toEqual({ 'a.txt': 'one', keep: `${first.keep} ben` })
  }
)

it('only adds without a base', async () => {
  const { family } = await shared()
  const carl = await family.person()
  await carl.write({ 'a.txt': 'carl', 'sub/b': 'two', c: 'three' })
  await mkdir(join(carl.folder, 'empty'))
  await symlink('c', join(carl.folder, 'link'))
  expect(await carl.publish('--merge')).toContain('4 added, 0 changed, 0 removed')
  await converge(family, carl)
  expect(Object.values(await family.files()).sort()).toEqual([...Object.values(first), 'carl', 'three'].sort())
})

it('does not take an excluded path for a removal, even if it is missing', async () => {
  const { family, anna } = await shared()
  await anna.write({ 'sub/large': null })
  await anna.publish('--exclude', 'sub/', '--exclude', 'a.txt')
  await anna.publish('--unexclude', 'sub/')
  expect(await family.files()).toEqual(first)
  await anna.write({ 'a.txt': null })
  expect(await anna.publish('--unexclude', 'a.txt')).toContain('1 removed')
})

it('leaves the base alone in a dry run, and in a get of an older version', async () => {
  const { family, anna, ben } = await shared('--keep', '10')
  const old = (await family.state()).current.cid.slice(-6)
  await anna.write({ 'a.txt': 'anna', c: 'three' })
  await anna.publish('--dry-run')
  expect(await anna.publish()).toContain('1 added, 1 changed')
  await ben.update('--dry-run')
  expect(await ben.publish()).toContain('is unchanged')
  await ben.update()
  await ben.succeed('get', '--update', `photos@${old}`, '-o', ben.folder)
  // The file has its old date again.
  await ben.publish('--confirm', 'older')
  expect(await family.files()).toEqual({ ...first, c: 'three' })
})

it('removes nothing after a download into an emptied folder was interrupted', async () => {
  const { family, ben } = await shared()
  await ben.write({ 'sub': null })
  vi.spyOn(family.member(1).peer, 'content').mockImplementation(async (path, options) => {
    if (!path.endsWith('/content')) throw new Error('the connection was lost')
    return await family.member(0).peer.content(path, options)
  })
  expect(await ben.run('get', '--update', 'photos', '-o', `${ben.folder}/.`)).not.toMatchObject({ code: 0 })
  vi.restoreAllMocks()
  await ben.publish()
  expect(await family.files()).toEqual(first)
})

it('refuses another disk at the same path, but not a folder that has moved', async () => {
  const { family, anna } = await shared()
  await anna.write(Object.fromEntries(Array.from({ length: 12 }, (_, number) => [`card/${number}`, `photo ${number}`])))
  await anna.publish()
  await anna.move('card', 'album')
  await anna.publish()
  const before = await family.state()
  await anna.write({ album: null })
  expect((await anna.run('publish', anna.folder, '-n', 'photos')).stderr).toContain('has lost 12 of the 16 files')
  expect(await family.state()).toEqual(before)
  expect(await anna.publish('--allow-shrink')).toContain('12 removed')
})

it('sends the files again that the name has lost with a version, and still merges after the name was removed', async () => {
  const { family, anna, ben } = await shared('--keep', '10')
  await anna.write({ c: 'three' })
  await anna.publish()
  await ben.succeed('name', 'rm', 'photos', (await family.state()).current.cid)
  for (const text of ['four', 'five']) await (await family.person()).put('d', text)
  await anna.publish()
  expect(await family.files()).toEqual({ ...first, c: 'three', d: 'five' })
  await ben.succeed('name', 'rm', '--yes', 'photos')
  await ben.publish()
  await anna.put('e', 'six')
  await ben.publish()
  expect(await family.files()).toEqual({ ...first, e: 'six' })
})

it('starts from the cache, but adds a file that only a dry run has seen', async () => {
  settleFiles()
  const { family, anna, ben } = await shared('--keep', '10')
  await anna.write({ c: 'three' })
  await anna.publish('--dry-run')
  await anna.leaveOnlyOldCache()
  await ben.write({ 'a.txt': null })
  await ben.publish()
  await anna.write({ 'sub/b': 'changed', 'sub/large': null })
  await anna.publish('--merge')
  expect(await family.files()).toEqual({ 'sub/b': 'changed', c: 'three', keep: first.keep })
})

it('merges the versions of two servers that were cut off', async () => {
  const { family, anna, ben } = await shared()
  await family.disconnect(1)
  await anna.write({ 'a.txt': 'anna', 'sub/b': null })
  await anna.publish()
  await ben.write({ 'a.txt': 'ben', c: large('three') })
  await ben.publish()
  await family.reconnect()
  const own = anna.files
  expect((await anna.run('get', '--update', 'photos', '-o', anna.folder)).stderr).toContain('Publish this folder first')
  expect(anna.files).toEqual(own)
  expect(await (await family.person()).update()).toContain('warning: "photos" has conflicts')
  expect(await anna.publish('--dry-run')).toContain('1 conflict would be merged first')
  expect(await anna.publish()).toContain('Merged 1 conflict')
  await converge(family, anna, ben)
  expect(Object.values(await family.files()).sort())
    .toEqual(['anna', 'ben', large('three'), first['sub/large'], first.keep].sort())
})

it('refuses to merge a shared conflict, a single file, or without a place for the base', async () => {
  const { family, anna, ben } = await shared()
  const refusal = async (...args: string[]) => (await anna.run('publish', ...args, '-n', 'photos', '--merge')).stderr
  expect(await refusal(join(anna.folder, 'a.txt'))).toContain('--merge needs a folder')
  await family.disconnect(1)
  await ben.put('c', 'three')
  await anna.publish('--share')
  await family.reconnect()
  const before = await family.state()
  expect(await refusal(anna.folder, '--share')).toMatch(
    /cannot be merged, because the version \w+ is shared.*name rollback/
  )
  await rm(anna.env.XDG_STATE_HOME, { recursive: true })
  await symlink(join(anna.folder, 'a.txt'), anna.env.XDG_STATE_HOME)
  expect(await refusal(anna.folder, '--share')).toContain('Set XDG_STATE_HOME')
  expect(await family.state()).toEqual(before)
})

it("does not share other people's files, or excluded ones, together with the folder", async () => {
  const { family, anna, ben } = await shared()
  await ben.put('sub/private', 'secret')
  const { stderr } = await anna.run('publish', anna.folder, '-n', 'photos', '--share', '--exclude', 'a.txt')
  expect(stderr).toContain('lacks or leaves out: a.txt, sub/private')
  expect((await family.state()).current.shared).toBe(false)
  await anna.update()
  await anna.publish('--share', '--unexclude', 'a.txt')
  expect((await family.state()).current.shared).toBe(true)
})

it('keeps both files if someone else puts one at the same path during a put', async () => {
  const { family, anna } = await shared()
  const { names = expect.unreachable() } = family.member(0).peer
  const publish = names.publish.bind(names)
  vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
    await publish('photos', edit({ c: 'ben' }))
    return await publish(...args)
  })
  await anna.put('c', 'anna', '--wait')
  expect(Object.values(await family.files()).sort()).toEqual([...Object.values(first), 'anna', 'ben'].sort())
})

it('skips the bases if they are inside the published folder', async () => {
  const { anna } = await shared()
  expect(await anna.succeed('publish', dirname(anna.folder), '-n', 'home')).toContain(
    "is the folder of pinswarm's bases"
  )
})
