/** Tests `name put`, `name mv` and `name rm --path`. */
import { chmod, mkdir, readFile, symlink, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { resolvePath } from '../../../../../src/content/ipfs/dag/resolve.ts'
import { added, edit, type Files, folder as folderOf } from '../../../../src/content/versions/versions.ts'
import { failure, publisher } from './publisher.ts'

async function editor () {
  const tools = await publisher({ isBare: true })
  const { state, folder, connector } = tools
  const content = async (): Promise<string> => (await state())?.current.content ?? ''
  return {
    ...tools,
    content,
    local: (path: string): string => join(folder, path),
    cidAt: async (path: string): Promise<string> =>
      (await resolvePath(`${await content()}/${path}`, async (cid) => await connector.blockGet(cid))).toString(),
    expectFiles: async (files: Files): Promise<void> =>
      expect(await content()).toBe((await added(files)).cid.toString())
  }
}

it('puts, moves and removes paths, with one version for each command', async () => {
  const { run, succeed, publish, write, state, local, expectFiles } = await editor()
  await publish({ 'old/a': 'a' })
  await write({ 'b': 'b', 'trip/c': 'c', 'trip/deep/d': 'd' })
  await mkdir(local('empty'))
  expect(await run('name', 'put', 'docs', local('b'))).toEqual({
    code: 0,
    stdout: expect.stringMatching(/^Published docs as version \w+ .*\nUploaded 1 file/) as string,
    stderr: expect.stringContaining('1 added, 0 changed, 0 removed.') as string
  })
  await succeed('name', 'put', 'docs', local('b'), 'old')
  await succeed('name', 'put', 'docs', local('trip'), '2026/')
  await succeed('name', 'put', 'docs', local('trip/deep'), 'old')
  await succeed('name', 'put', 'docs', `${local('trip/deep')}/.`)
  await succeed('name', 'put', 'docs', local('b'), 'old/a')
  await succeed('name', 'put', 'docs', local('empty'), '--allow-shrink')
  const trip = { '2026/trip/c': 'c', '2026/trip/deep/d': 'd' }
  await expectFiles({ ...trip, 'b': 'b', 'd': 'd', 'empty': null, 'old/a': 'b', 'old/b': 'b', 'old/d': 'd' })
  expect(await succeed('name', 'put', 'docs', local('b'))).toContain('unchanged')

  expect((await run('name', 'mv', 'docs', 'b', 'empty')).stderr).toContain('Moved b to empty/b.')
  await succeed('name', 'mv', 'docs', '/old/', 'x/y')
  await succeed('name', 'mv', 'docs', 'x/y/a', '/')
  await succeed('name', 'rm', 'docs', '--path', 'x/y', '--path', 'x/y/b', '--path', 'd')
  await expectFiles({ ...trip, 'a': 'b', 'empty/b': 'b', 'x': null })
  expect((await state())?.versions).toHaveLength(12)
})

it('keeps the CIDs of other importers, and the modes and times of folders', async () => {
  const { succeed, write, folder, local, cidAt, content, peer } = await editor()
  await write({ 'keep/large': 'x'.repeat(5000), 'edited/a': 'a', 'edited/sub/b': 'b' })
  await symlink('large', local('keep/link'))
  await chmod(local('edited'), 0o750)
  await utimes(local('edited'), 1000.5, 1000.5)
  const root = await succeed('add', '-r', '-Q', '--chunker', 'size-999', '--preserve-mode', '--preserve-mtime', folder)
  await succeed('publish', root.trim(), '-n', 'docs')
  const before = [await cidAt('keep'), await cidAt('edited/sub')]
  expect(before.join()).toMatch(/^Qm\w+,Qm/)
  for (const args of [[`${folder}/.`], [local('keep/large'), 'keep']]) {
    expect(await succeed('name', 'put', 'docs', ...args)).toMatch(/^docs is unchanged.*\n$/)
  }
  await write({ 'new/edited/c': 'c', 'new/edited/sub/b': 'b' })
  expect(await succeed('name', 'put', 'docs', local('new/edited'))).toContain('Uploaded 1 file (1 B)')
  await succeed('name', 'mv', 'docs', 'edited/sub', 'moved')
  await succeed('name', 'rm', 'docs', '--path', 'edited/a')
  expect([await cidAt('keep'), await cidAt('moved')]).toEqual(before)
  expect(await peer.content(`/ipfs/${await content()}/edited`)).toMatchObject({ mode: 0o750, mtime: 1000.5 })
})

it('changes nothing if a path is missing, empty or taken', async () => {
  const { run, publish, state, local } = await editor()
  const { id } = await publish({ 'a': 'a', 'b': 'b', 'large/c': 'x'.repeat(9000) })
  await mkdir(local('empty'))
  const before = await state()
  for (
    const [message, ...args] of [
      ...['', '/', '.', './/'].map((path) => ['names nothing inside', 'rm', 'docs', '--yes', '--path', path]),
      ['names nothing inside', 'rm', 'docs', '--yes', '--path='],
      ['needs an argument', 'rm', 'docs', '--yes', '--path'],
      ['does not exist', 'rm', 'docs', '--path', '--yes'],
      ['must not contain ".."', 'rm', 'docs', '--path', 'large/..'],
      ['--share requires --path', 'rm', 'docs', '--yes', '--share'],
      ['either a version or --path', 'rm', 'docs', id, '--path', 'a'],
      ['name rm docs --path large/c\n', 'rm', 'docs', 'large/c'],
      ['more than half', 'rm', 'docs', '--path', 'large'],
      ['destination exists', 'mv', 'docs', 'a', 'b'],
      ['into itself', 'mv', 'docs', 'large', 'large'],
      ['destination is empty', 'mv', 'docs', 'a', ''],
      ['has no files', 'put', 'docs', local('empty')],
      ['less than half', 'put', 'docs', local('a'), 'large/c'],
      ['"a" is not a folder', 'put', 'docs', local('large'), 'a'],
      ['name rm docs --path large/c\n', 'rm', 'docs/large/c'],
      ['ends with a slash', 'put', 'docs', local('a'), local('b'), 'large']
    ]
  ) {
    const { code, stderr } = await run('name', ...args)
    expect([code > 0, stderr], args.join(' ')).toEqual([true, expect.stringContaining(message ?? '')])
  }
  expect(await run('rm', 'docs/large/c')).toMatchObject(failure('run: pinswarm name rm docs --path large/c\n'))
  expect(await state()).toEqual(before)
})

it('finds a path in decomposed Unicode by its composed form', async () => {
  const { run, succeed, publish, write, local, expectFiles } = await editor()
  const [city, cafe] = ['Zürich'.normalize('NFD'), 'café'.normalize('NFD')]
  const { version } = await publish({ [`${city}/Genève/${cafe}`]: 'one', [`${city}/${cafe}`]: 'two', 'a': 'a' })
  for (const top of ['docs', version.content]) expect(await succeed('cat', `${top}/Zürich/Genève/café`)).toBe('one')
  expect(await succeed('ls', 'docs/Zürich')).toContain(cafe)
  expect(await succeed('name', 'log', 'docs/Zürich/café')).toContain('added')
  await succeed('get', 'docs/Zürich/café', '-o', local('saved'))
  expect(await readFile(local('saved'), 'utf8')).toBe('two')
  expect(await run('cat', 'docs/Zürich/thé')).toMatchObject(failure('docs/Zürich/thé was not found', 2))

  await write({ 'linux/Zürich/café': 'three' })
  expect((await run('name', 'put', 'docs', local('linux/Zürich'))).stderr).toContain(`Replaced ${city}/${cafe}\n`)
  await succeed('name', 'mv', 'docs', 'a', 'Zürich')
  await succeed('name', 'rm', 'docs', '--path', 'Zürich/Genève/café', '--allow-shrink')
  await succeed('name', 'mv', 'docs', 'Zürich/café', 'Zürich/Genève')
  await expectFiles({ [`${city}/a`]: 'a', [`${city}/Genève/${cafe}`]: 'three' })
  await succeed('name', 'mv', 'docs', 'Zürich', 'Zürich')
  await expectFiles({ 'Zürich/a': 'a', [`Zürich/Genève/${cafe}`]: 'three' })
})

it('prefers the exact spelling if a folder has a name in both Unicode forms', async () => {
  const { succeed, names, expectFiles } = await editor()
  const decomposed = 'é'.normalize('NFD')
  await names.publish('docs', folderOf({ 'é': 'composed', [decomposed]: 'decomposed' }))
  expect(await succeed('cat', 'docs/é', `docs/${decomposed}`)).toBe('composeddecomposed')
  await succeed('name', 'rm', 'docs', '--path', 'é', '--allow-shrink')
  await expectFiles({ [decomposed]: 'decomposed' })
})

it('applies the rules for shared versions', async () => {
  const { run, succeed, publish, write, state, local, expectFiles } = await editor()
  const key = '{"private_key":"x"}'
  await publish({ 'a': 'a', 'key': key, 'rules': '/*\n  Basic-Auth: a:b\n' }, '--share')
  await write({ 'new/b': 'b', 'new/.env': 'secret', 'server/identity.json': key, 'server/service.json': '{}' })
  const before = await state()
  for (const args of [['put', 'docs', local('a'), 'b'], ['mv', 'docs', 'a', 'b'], ['rm', 'docs', '--path', 'a']]) {
    expect(await run('name', ...args)).toMatchObject(failure('sharing is never inherited', 2))
  }
  const shared = async (...args: string[]) => await run('name', ...args, '--share')
  expect(await shared('mv', 'docs', 'a', '.git/a')).toMatchObject(failure('it is hidden', 2))
  expect(await shared('mv', 'docs', 'rules', '_headers')).toMatchObject(failure('_headers', 2))
  expect(await shared('mv', 'docs', 'key', 'sub/identity.json')).toMatchObject(failure('private key', 2))
  expect(await shared('put', 'docs', local('new/.env'))).toMatchObject(failure('it is hidden', 2))
  expect(await shared('put', 'docs', local('server'))).toMatchObject(failure('private key'))
  expect(await state()).toEqual(before)
  expect((await shared('put', 'docs', local('new'))).stderr).toContain('Skipped hidden files: .env')
  await succeed('name', 'rm', 'docs', '--path', 'key', '--path', 'rules', '--share', '--allow-shrink')
  await succeed('name', 'mv', 'docs', 'a', '.a', '--share', '--allow-hidden', '.a', '--wait')
  await expectFiles({ '.a': 'a', 'new/b': 'b' })

  await succeed('publish', local('new'), '--site', 'example.com')
  expect(await shared('mv', 'site:example.com', 'b', '_redirects')).toMatchObject(failure('line 1', 2))
  expect((await shared('mv', 'site:example.com', 'b', 'c')).stderr).toContain('no index.html')
  await symlink('../c', local('new/good'))
  await symlink('../gone', local('new/bad'))
  expect((await shared('put', 'site:example.com', local('new'))).stderr).toContain('will not be served: new/bad\n')
})

it('warns if stored times give unchanged files of a shared name new CIDs', async () => {
  const { run, publish, local } = await editor()
  await publish({ 'in/a': 'a' }, '--share')
  const put = async () => (await run('name', 'put', 'docs', local('in'), '--preserve-mtime', '--share')).stderr
  expect(await put()).toContain('gave unchanged files or folders new CIDs')
  expect(await put()).not.toContain('new CIDs')
})

it('keeps a concurrent change, but never undoes an unshare', async () => {
  const { run, succeed, publish, names, expectFiles } = await editor()
  await publish({ a: 'a' }, '--share')
  const original = names.publish
  const race = (first: () => Promise<unknown>): void =>
    void vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
      await first()
      return await original(...args)
    })
  race(async () => await original('docs', edit({ 'folder/b': 'b' }), { share: true }))
  await succeed('name', 'mv', 'docs', 'a', 'folder', '--share')
  await expectFiles({ 'folder/a': 'a', 'folder/b': 'b' })
  race(async () => await names.unshare('docs').then(async () => await original('docs', edit({ c: 'c' }))))
  expect(await run('name', 'mv', 'docs', 'folder', 'x', '--share')).toMatchObject(failure('was unshared'))
})

it.each([['put', 'new'], ['mv', 'a', 'b'], ['rm', '--path', 'a', '--allow-shrink']])(
  'merges a conflict before name %s',
  async (verb, ...args) => {
    const { run, succeed, write, publishConflict, state, local } = await editor()
    await publishConflict()
    await write({ new: 'new' })
    expect(await run('name', 'set', 'docs', '--keep', '5')).toMatchObject(failure('with a sync'))
    await succeed('name', 'put', 'docs', local('new'), '--dry-run')
    expect((await state())?.conflicts).toHaveLength(1)
    expect(await run('name', verb, 'docs', ...verb === 'put' ? args.map(local) : args))
      .toMatchObject(failure('Merged 1 conflict', 0))
    expect((await state())?.conflicts).toEqual([])
    const copy = /a \(.*\)/.exec(await succeed('ls', 'docs'))?.[0]
    expect(await succeed('cat', `docs/${copy}`)).toBe('one')
  }
)

it('does not merge the conflict of a shared name', async () => {
  const { run, publishConflict, state, local } = await editor()
  await publishConflict('--share')
  const before = await state()
  expect(await run('name', 'mv', 'docs', 'a', 'b', '--share')).toMatchObject(failure('name rollback'))
  expect(await run('name', 'put', 'docs', local('a'), '--share', '--dry-run')).toMatchObject(failure('name rollback'))
  expect(await state()).toEqual(before)
})
