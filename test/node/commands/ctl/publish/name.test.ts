/** Tests the `name` commands, and published names as arguments of the other commands. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { createApi } from '../../../../../src/api/api.ts'
import { serveApi } from '../../../http/serve-api.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { failure, publisher } from './publisher.ts'

it('sets and shows the daily and monthly versions', async () => {
  const { run, succeed, publish } = await publisher()
  const described = async () => (await run('name', 'log', 'docs')).stderr
  await publish({ a: 'one' }, '--keep-monthly', '1')
  expect(await described()).toContain(
    'Keeps 10 versions.\nAlso keeps the last version of each of 30 days and 1 month, in UTC.'
  )
  await succeed('name', 'set', 'docs', '--keep-daily', '7')
  expect(JSON.parse(await succeed('--enc', 'json', 'name', 'ls')))
    .toMatchObject({ current: { keep_for: 0, keep_daily: 7, keep_monthly: 1 } })
  expect(await run('name', 'set', 'docs', '--keep-daily=-1')).toMatchObject(failure('keep-daily', 2))
  await succeed('name', 'set', 'docs', '--keep-daily', '0', '--keep-monthly', '0')
  expect(await described()).not.toContain('Also keeps')
})

it('lists, rolls back, changes and removes versions', async () => {
  const { run, succeed, publish, state, names } = await publisher()
  const [one, two] = [await publish({ a: 'one' }, '--keep-for', '90d'), await publish({ a: 'two' })]
  await succeed('name', 'rollback', '/name/docs', one.id, '--wait')
  expect(await succeed('cat', 'docs/a')).toBe('one')
  expect((await run('name', 'log', 'docs')).stderr).not.toContain('also stays')
  await succeed('name', 'set', 'docs', '--keep', '3', '--copies', '1', '--share')
  const { stdout, stderr } = await run('name', 'log', 'docs')
  expect(stdout).toContain(`current, shared, same as ${one.id}\n`)
  expect(stderr).toContain('Keeps 3 versions, and each for 90 days')
  expect(stderr).toContain('A version also stays while it has a private link')
  await names.unshare('docs')
  expect(await succeed('name', 'ls')).toMatch(/\ndocs +\d+ B +4 .* private\n$/)
  for (const id of ['', two.id.slice(1), 'zzzzzz']) {
    expect(await run('name', 'rm', '--yes', 'docs', id)).toMatchObject(failure('has no version'))
  }
  expect((await run('name', 'rm', 'docs', '2024')).stderr).toMatch(/^[^\\]* run: pinswarm name rm docs --path 2024\n$/)
  expect(await run('name', 'log', 'docs/2024')).toMatchObject(failure('pin restore --list'))
  await succeed('name', 'rm', 'docs', two.id)
  expect((await state())?.versions.map(({ content }) => content)).toEqual(Array(3).fill(one.version.content))
})

it('removes one version given as NAME@VERSION, and prints how to undo it', async () => {
  const { run, succeed, write, folder, state } = await publisher()
  await write({ a: 'a' })
  await succeed('publish', folder, '--site', 'a.example')
  const version = `site:a.example@${(await state('site:a.example'))?.current.cid.slice(-6)}`
  expect(await run('name', 'log', version)).toMatchObject(failure('without any @VERSION'))
  for (const command of [['name', 'rm'], ['rm']]) {
    const { stderr } = await run(...command, version)
    expect(await state('site:a.example')).toBeUndefined()
    await succeed(.../To undo, run: pinswarm (.*)/.exec(stderr)?.[1]?.split(' ') ?? [])
    expect(await succeed('cat', `${version}/a`)).toBe('a')
  }
})

it('suggests the name of a site if its prefix is missing', async () => {
  const { run, succeed, write, folder } = await publisher()
  await write({ a: 'a' })
  await succeed('publish', folder, '--site', 'a.example')
  for (const command of [['name', 'log'], ['ls'], ['share'], ['rm']]) {
    expect(await run(...command, 'A.example')).toMatchObject(failure('Did you mean site:a.example?'))
    expect(await run(...command, 'b.example')).toMatchObject(failure(', run: pinswarm '))
  }
  expect(await run('cat', 'a.example/a')).toMatchObject(failure('Did you mean site:a.example/a?'))
  await succeed('rm', '--yes', 'site:a.example')
  expect(await run('pin', 'restore', 'a.example')).toMatchObject(failure('Did you mean site:a.example?'))
})

it('names the machine that published a version, on a terminal and in JSON', async () => {
  const { succeed, publish, peer } = await publisher()
  await publish({ a: 'one' })
  const { peerName } = await peer.id()
  expect(JSON.parse(await succeed('--enc', 'json', 'name', 'log', 'docs'))).toMatchObject({
    authorName: peerName,
    writer: peerName
  })
  expect(await succeed('name', 'log', 'docs')).toMatch(/^VERSION +PUBLISHED +SIZE +STATE\n/)
  const { isTTY } = process.stdout
  process.stdout.isTTY = true
  const shown = await succeed('name', 'log', 'docs/a').finally(() => Object.assign(process.stdout, { isTTY }))
  expect(shown).toMatch(new RegExp(` BY +CHANGE\n.* 3 B +${peerName} +added\n$`))
})

it('shows conflicts, and reports when a publish replaces them', async () => {
  const { run, succeed, publish, publishConflict, state } = await publisher()
  const id = await publishConflict()
  for (const args of [['ls'], ['name', 'ls'], ['name', 'log', 'docs']]) {
    expect(await succeed(...args)).toContain('conflict')
  }
  expect(await run('name', 'set', 'docs', '--keep', '1')).toMatchObject(failure('would replace the conflicts'))
  expect((await publish()).stderr).toMatch(new RegExp(`replaces 1 conflicting version.*${id}`))
  expect((await state())?.conflicts).toEqual([])
})

it('does not report the conflict that a rollback chooses as replaced', async () => {
  const { run, publishConflict, state } = await publisher()
  const { code, stderr } = await run('name', 'rollback', 'docs', await publishConflict())
  expect([code, (await state())?.conflicts]).toEqual([0, []])
  expect(stderr).not.toContain('conflicting version')
})

it('reads the current and earlier versions, also through a peer without names', async () => {
  const { run, succeed, publish, peer } = await publisher()
  const [one, two, out] = [await publish({ 'in/a': 'one' }), await publish({ 'in/a': 'two' }), await temporaryFolder()]
  const paths = ['docs/in/a', '/name/docs/in/a', `docs@${one.id}/in/a`, `/name/docs@${one.version.cid}/in/a`]
  expect(await succeed('cat', ...paths, '--host', (await serveApi(createApi(peer))).host)).toBe('twotwooneone')
  expect(await succeed('ls')).toMatch(/^NAME.*\ndocs\/? +\d+ B +1 +one copy .*\n$/)
  expect(JSON.parse(await succeed('--enc', 'json', 'ls'))).toMatchObject({
    cid: two.version.content,
    version: two.version.cid
  })
  expect(await succeed('ls', '-r')).toContain('\ndocs/in/a ')
  expect(await succeed('ls', `docs@${one.id}`)).toContain(`\ndocs@${one.id}/in/ `)
  expect((await succeed('status', 'docs')).match(/baf\w+/g)).toEqual([two.version.cid])
  for (const command of [['cat'], ['ls'], ['get', '-o', out]]) {
    expect(await run(...command, 'docs/b')).toMatchObject(failure(': docs/b was not found', 2))
  }
  await succeed('get', '/name/docs', '-o', out)
  expect(await readFile(join(out, 'docs/in/a'), 'utf8')).toBe('two')
  await succeed('get', '--format', 'car', 'docs', '-o', out)
  expect(await succeed('add', '-Q', '--format', 'car', join(out, 'docs.car'))).toBe(`${two.version.content}\n`)
  expect(await readFile(join(out, 'docs.car'), 'latin1')).not.toContain('record.json')
})

it('tells a name from a file that has the same name, and finds names with slashes', async () => {
  const { run, succeed, publish, folder } = await publisher()
  await publish({ a: 'one' })
  await succeed('add', '--name', 'docs', join(folder, 'a'))
  expect(await run('pin', 'rm', '--yes', 'docs')).toMatchObject(failure('\n/name/docs '))
  expect(await succeed('ls')).toContain('\n/name/docs')
  await succeed('publish', folder, '-n', 'ana/cafe\u0301')
  expect(await succeed('cat', '/name/docs/a', '/name/ana/café/a')).toBe('oneone')
  for (const prefix of ['ana', '/name/ana', '/name/']) expect(await succeed('ls', prefix)).toContain('\nana/café')
})

it.each(['pin', 'name'])(
  '%s rm removes all versions after a confirmation, and prints how to undo it',
  async (group) => {
    const { run, succeed, publish, state, peer } = await publisher()
    for (const a of ['one', 'two']) await publish({ a }, '--share')
    expect(await run(group, 'rm', 'docs')).toMatchObject(failure('Use --yes'))
    expect(peer.pinCount()).toBe(2)
    const { stderr } = await run(group, 'rm', '--yes', 'docs')
    expect(peer.pinCount()).toBe(0)
    await succeed(...stderr.trim().replace(/^.*run: pinswarm /, '').split(' '))
    expect((await state())?.versions).toMatchObject([{ shared: false }, { shared: false }])
    expect(await succeed('cat', 'docs/a')).toBe('two')
  }
)

it('brings back the current version and the conflicts, unshared, from a backup and from a list', async () => {
  const [source, target, backup] = [await publisher(), await publisher(), await temporaryFolder()]
  const conflict = await source.publishConflict('--share')
  const before = await source.state()
  const expected = { current: { ...before?.current, shared: false }, conflicts: [before?.conflicts[0]] }
  await source.succeed('backup', backup, 'docs')
  expect(await target.succeed('restore', '--list', backup, `docs@${conflict}`)).toMatch(/^.* docs@\w+\n$/)
  expect((await target.run('restore', backup, '/name/docs')).stderr).toContain('1 shared file is private now')
  expect([await target.state(), target.peer.pinCount()]).toMatchObject([expected, 2])
  expect(await target.succeed('cat', 'docs/a', `docs@${conflict}/a`)).toBe('twoone')

  const list = join(source.folder, 'pins.json')
  await writeFile(list, await source.succeed('--enc', 'json', 'pin', 'ls'))
  await source.succeed('name', 'rm', '--yes', 'docs')
  await source.succeed('pin', 'add', '--from', list)
  expect(await source.state()).toMatchObject(expected)
})
