/** Tests how `name put` treats files that are in the way, several sources, and names that do not exist. */
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { copyFinder, copyNames } from '../../../../../src/content/versions/merge/copy-name.ts'
import { added, edit, type Files, folder as folderOf } from '../../../../src/content/versions/versions.ts'
import { onTerminal } from '../../terminal.ts'
import { failure, publisher } from './publisher.ts'

async function setUp () {
  const tools = await publisher({ isBare: true })
  const local = (path: string): string => join(tools.folder, path)
  return {
    ...tools,
    local,
    put: async (...args: string[]) => await tools.run('name', 'put', ...args),
    expectFiles: async (files: Files, name = 'docs'): Promise<void> =>
      expect((await tools.state(name))?.current.content).toBe((await added(files)).cid.toString())
  }
}

/** Publishes the first card of a camera as `docs`, and writes a second one that reuses two of its file names. */
async function twoCards () {
  const tools = await setUp()
  const { id } = await tools.publish({ 'DCIM/IMG_1.JPG': 'first', 'DCIM/IMG_2.JPG': 'same' })
  await tools.write({ 'card/DCIM/IMG_1.JPG': 'second', 'card/DCIM/IMG_2.JPG': 'same', 'card/DCIM/IMG_3.JPG': 'new' })
  return { ...tools, id, card: tools.local('card/DCIM') }
}

const copyIn = (stderr: string): string => /stored as (.*)/.exec(stderr)?.[1] ?? 'none'

it('names the photo that a second card replaces, and a command that gets it back', async () => {
  const { put, succeed, card, id, expectFiles } = await twoCards()
  const { code, stderr } = await put('docs', card)
  expect([code, stderr.match(/^Replaced .*/gm)]).toEqual([0, ['Replaced DCIM/IMG_1.JPG']])
  expect(stderr).toContain(`run: pinswarm get docs@${id}/DCIM/IMG_1.JPG\n`)
  expect(await succeed('get', `docs@${id}/DCIM/IMG_1.JPG`, '-o', '-')).toBe('first')
  await expectFiles({ 'DCIM/IMG_1.JPG': 'second', 'DCIM/IMG_2.JPG': 'same', 'DCIM/IMG_3.JPG': 'new' })
})

it('keeps both photos, and makes no further copy of the same bytes', async () => {
  const { put, succeed, write, card, expectFiles } = await twoCards()
  const copy = copyIn((await put('docs', card, '--keep-both')).stderr)
  expect(copy).toMatch(/^DCIM\/IMG_1 \(.* \d{4}-\d\d-\d\d\)\.JPG$/)
  const rest = { 'DCIM/IMG_1.JPG': 'first', 'DCIM/IMG_2.JPG': 'same', 'DCIM/IMG_3.JPG': 'new' }
  await expectFiles({ ...rest, [copy]: 'second' })
  const older = 'DCIM/IMG_1 (other 2020-01-01).JPG'
  await succeed('name', 'mv', 'docs', copy, older)
  expect(await put('docs', card, '--keep-both')).toMatchObject({
    stdout: expect.stringContaining('unchanged') as string,
    stderr: expect.stringContaining(`already stored as ${older}`) as string
  })
  const copies: Record<string, string> = { [older]: 'second' }
  for (const text of ['third', 'fourth']) {
    await write({ 'card/DCIM/IMG_1.JPG': text })
    copies[copyIn((await put('docs', card, '--keep-both')).stderr)] = text
  }
  expect(Object.keys(copies)).toHaveLength(3)
  await expectFiles({ ...rest, ...copies })
})

it.each(['a', '.env', 'a (b).tar.gz', 'a (x 2020-01-01).txt', `${'é'.repeat(120)}.txt`])(
  'recognizes the copies of %s',
  (name) => {
    const copies = ['', 'a long author'].flatMap((author) => {
      const names = copyNames(name, { author, time: 0 })
      return [names.next().value, names.next().value]
    })
    expect(copyFinder([name, 'b (x 2020-01-01).txt', ...copies])(name).toSorted()).toEqual(copies.toSorted())
  }
)

it('keeps both if a file meets a folder', async () => {
  const { put, publish, write, local, succeed } = await setUp()
  await publish({ 'a': 'file', 'b/c': 'c' })
  await write({ 'new/a/d': 'd', 'new/b': 'b' })
  expect(await put('docs', `${local('new')}/.`, '--dry-run')).toMatchObject(failure('"a" is not a folder'))
  const { stderr } = await put('docs', `${local('new')}/.`, '--keep-both')
  const [folder, file] = stderr.split('\n').slice(0, 2).map(copyIn)
  expect(await succeed('cat', 'docs/a', 'docs/b/c', `docs/${folder}/d`, `docs/${file}`)).toBe('filecdb')
  expect((await put('docs', `${local('new')}/.`, '--keep-both')).stdout).toContain('unchanged')
})

it('asks on a terminal before a folder replaces files', async () => {
  const { put, succeed, write, state, card } = await twoCards()
  const [before, photo] = [await state(), async () => await succeed('cat', 'docs/DCIM/IMG_1.JPG')]
  onTerminal('', 'k', 'y')
  expect(await put('docs', card)).toMatchObject(failure('1 file with other content: DCIM/IMG_1.JPG\n'))
  expect(await state()).toEqual(before)
  const copy = copyIn((await put('docs', card)).stderr)
  expect([await photo(), await succeed('cat', `docs/${copy}`)]).toEqual(['first', 'second'])
  expect(await put('docs', card)).toMatchObject(failure('[y/k/N]', 0))
  expect(await photo()).toBe('second')
  // No answer is left, so a question would block these.
  await write({ 'card/DCIM/IMG_1.JPG': 'third' })
  await succeed('name', 'put', 'docs', card, '--yes')
  await write({ 'card/DCIM/IMG_1.JPG': 'fourth' })
  await succeed('name', 'put', 'docs', join(card, 'IMG_1.JPG'), 'DCIM')
  expect(await photo()).toBe('fourth')
})

it('asks again if someone else stores a file that would be replaced too', async () => {
  const { put, succeed, names, card } = await twoCards()
  const original = names.publish
  vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
    await original('docs', edit({ 'DCIM/IMG_3.JPG': 'theirs' }))
    return await original(...args)
  })
  onTerminal('y', 'n')
  expect(await put('docs', card)).toMatchObject(failure('DCIM/IMG_1.JPG, DCIM/IMG_3.JPG\n'))
  expect(await succeed('cat', 'docs/DCIM/IMG_3.JPG')).toBe('theirs')
})

it('lists the changes in a dry run, and publishes nothing', async () => {
  const { put, succeed, state, card } = await twoCards()
  const before = await state()
  expect(await put('docs', card, '--dry-run')).toEqual({
    code: 0,
    stdout: 'changed  DCIM/IMG_1.JPG\nadded    DCIM/IMG_3.JPG\n',
    stderr: '1 added, 1 changed, 0 removed.\nThis was a dry run, so nothing was published.\n'
  })
  expect((await put('docs', card, '--dry-run', '--keep-both')).stdout).toMatch(/^added +DCIM\/IMG_1 \(/)
  expect(await put('doc', card, '--dry-run')).toMatchObject(failure('would create the name doc. Did you mean docs?', 0))
  expect(await put('docs', card, 'DCIM/IMG_1.JPG/x/', '--dry-run')).toMatchObject(failure('is not a folder'))
  expect([await state(), await state('doc')]).toEqual([before, undefined])
  await succeed('name', 'set', 'docs', '--share')
  expect(await put('docs', card, '--dry-run')).toMatchObject(failure('sharing is never inherited'))
  expect(await put('docs', card, '.git', '--dry-run', '--share')).toMatchObject(failure('it is hidden'))
})

it('puts several sources into a folder, as one version', async () => {
  const { put, publish, write, state, local, expectFiles } = await setUp()
  await publish({ a: 'a' })
  await write({ 'b': 'b', 'one/in/c': 'c', 'one/in/d': 'one', 'two/in/c': 'c', 'two/in/d': 'two', 'one/e.tmp': '' })
  const sources = ['b', 'one/in', 'two/in'].map(local)
  expect(await put('docs', ...sources, 'x/')).toMatchObject(failure('would both be stored as "x/in/d"'))
  const { stdout, stderr } = await put('docs', ...sources, 'x/', '--keep-both')
  expect(stdout).toContain('Uploaded 4 files')
  await expectFiles({ 'a': 'a', 'x/b': 'b', 'x/in/c': 'c', 'x/in/d': 'one', [copyIn(stderr)]: 'two' })
  expect((await state())?.versions).toHaveLength(2)
  expect((await put('docs', local('one'), local('two'), '/', '--exclude', 'e.tmp')).stderr).not.toContain('warning')
  expect(await put('docs', local('a'), local('b'))).toMatchObject(failure('is taken as the destination', 0))
})

it('creates a name, but lets no typo pass silently', async () => {
  const { put, publish, succeed, state, local, folder, expectFiles } = await setUp()
  const { id } = await publish({ a: 'a' })
  expect(await put('Dosc', local('a'), 'in/')).toMatchObject(failure('Created the name Dosc. Did you mean docs?\n', 0))
  await expectFiles({ 'in/a': 'a' }, 'Dosc')
  expect(await put('/name/photos', `${folder}/.`)).toMatchObject(failure('Created the name photos.\n', 0))
  await expectFiles({ a: 'a' }, 'photos')

  await succeed('add', '--name', 'fixed', local('a'))
  await succeed('publish', folder, '--site', 'example.com')
  for (const name of ['docs/2026', `docs@${id}`, 'fixed', 'example.com']) {
    expect(await put(name, local('a')), name).toMatchObject(failure('To create the name anyway, use --yes'))
    expect(await state(name)).toBeUndefined()
  }
  await succeed('name', 'put', 'docs/2026', local('a'), '--yes')

  onTerminal('n', 'y')
  expect(await put('photo', local('a'))).toMatchObject(failure('Did you mean photos? Create it? [y/N]'))
  expect(await state('photo')).toBeUndefined()
  await succeed('name', 'put', 'photo', local('a'))
})

it('adds to a name that someone else creates first, but does not share their files', async () => {
  const { put, write, names, state, local, expectFiles } = await setUp()
  await write({ a: 'a' })
  const original = names.publish
  const race = (): void =>
    void vi.spyOn(names, 'publish').mockImplementationOnce(async (name, ...args) => {
      await original(name, folderOf({ b: 'b' }))
      return await original(name, ...args)
    })
  race()
  const { code, stderr } = await put('docs', local('a'))
  expect([code, stderr]).toEqual([0, expect.not.stringContaining('Created')])
  await expectFiles({ a: 'a', b: 'b' })
  race()
  expect(await put('other', local('a'), '--share')).toMatchObject(failure('without sharing it'))
  expect((await state('other'))?.current.shared).toBe(false)
})
