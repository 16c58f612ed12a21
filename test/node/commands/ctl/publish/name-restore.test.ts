/** Tests `name restore`, and the edit that it sends. */
import { chmodSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { ClusterClient } from '../../../../../src/api/client.ts'
import { textsIn } from '../../../folders/family.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { failure, publisher } from './publisher.ts'

async function start () {
  const tools = await publisher()
  async function download (...flags: string[]): Promise<string> {
    const target = join(await temporaryFolder(), 'copy')
    await tools.succeed('get', 'docs', '-o', target, ...flags)
    return target
  }
  return {
    ...tools,
    download,
    stored: async (...flags: string[]) => textsIn(await download(...flags)),
    remove: (path: string) => rmSync(join(tools.folder, path), { recursive: true })
  }
}

it('undoes the last removal or change of a file, once, and changes nothing else', async () => {
  const { publish, remove, run, stored, state } = await start()
  await publish({ a: 'one', b: 'one', other: 'x'.repeat(2000) })
  const { id } = await publish({ a: 'two', b: 'two' })
  remove('a')
  await publish({ b: 'three' })
  await publish({ later: 'four' })
  for (const path of ['docs/a', 'docs/b']) {
    expect(await run('name', 'restore', path)).toMatchObject(failure(`from version ${id} of `, 0))
  }
  for (const path of ['docs/a', 'docs/b']) {
    expect(await run('name', 'restore', path)).toMatchObject(failure(`is already as in version ${id}`, 0))
  }
  expect(await stored()).toEqual({ a: 'two', b: 'two', other: 'x'.repeat(2000), later: 'four' })
  expect((await state())?.versions).toHaveLength(6)
})

it('puts a folder back with its modes, and keeps the files that were added to it', async () => {
  const { folder, write, publish, remove, succeed, download, stored } = await start()
  await write({ 'work/a': 'one', 'work/b': 'one', 'private/keys/c': 'one', 'private/d': 'one' })
  chmodSync(join(folder, 'private'), 0o700)
  const { id } = await publish({}, '--preserve-mode')
  for (const path of ['work/a', 'private']) remove(path)
  await publish({ 'work/b': 'two', 'work/new': 'two' }, '--allow-shrink')
  for (const path of ['work', 'private/keys/']) await succeed('name', 'restore', `docs@${id}/${path}`)
  expect(await stored()).toEqual({ 'work/a': 'one', 'work/b': 'one', 'work/new': 'two', 'private/keys/c': 'one' })
  expect(statSync(join(await download(), 'private')).mode & 0o777).toBe(0o700)
})

it('leaves a file of which only the mode has changed, and warns if a restored one is more readable', async () => {
  const { folder, write, publish, remove, run, download } = await start()
  await write({ 'd/gone': 'one', 'd/key': 'one', 'd/note': 'one' })
  for (const path of ['d/key', 'd/note']) chmodSync(join(folder, path), 0o644)
  const { id } = await publish()
  remove('d/gone')
  for (const path of ['d/key', 'd/note']) chmodSync(join(folder, path), 0o600)
  await publish({ 'd/note': 'two' })
  expect(await run('name', 'restore', 'docs/d/note')).toMatchObject(
    failure('earlier mode 644 again, instead of 600', 0)
  )
  await run('name', 'restore', `docs@${id}/d`)
  const copy = await download()
  expect([textsIn(copy)['d/gone'], statSync(join(copy, 'd/key')).mode & 0o777]).toEqual(['one', 0o600])
})

it('explains what it cannot restore', async () => {
  const { publish, remove, run, state } = await start()
  const { id } = await publish({ a: 'one', same: 'x'.repeat(2000) })
  remove('a')
  await publish({ 'a/new': 'two' })
  const restore = async (text: string) => await run('name', 'restore', text)
  for (const text of ['docs', 'docs/', 'other/a']) {
    expect(await restore(text)).toMatchObject(failure('is not a path inside a name'))
  }
  expect(await restore('docs/b')).toMatchObject(failure('no earlier version of "docs" has "b"'))
  expect(await restore('docs/same')).toMatchObject(failure('has other content at "same"'))
  expect(await restore(`docs@${id}/b`)).toMatchObject(failure('does not have "b"'))
  expect(await restore('docs/a')).toMatchObject(failure('it is now a folder. Move or remove that first', 2))
  expect((await state())?.versions).toHaveLength(2)
})

it('needs --share for a public name, and brings no dotfile into it', async () => {
  const { publish, run, stored } = await start()
  const { id } = await publish({ a: 'one', 'sub/.env': 'secret' })
  await publish({ a: 'two' }, '--share')
  expect(await run('name', 'restore', 'docs/a')).toMatchObject(failure('--share', 2))
  expect(await run('name', 'restore', `docs@${id}/sub`, '--share')).toMatchObject(failure('because it is hidden', 2))
  expect(await run('name', 'restore', 'docs/a', '--share')).toMatchObject({ code: 0 })
  expect(await stored()).toEqual({ a: 'one' })
})

it('needs no key for an encrypted name, and restores neither plaintext nor files for other keys', async () => {
  const { publish, run, succeed, stored } = await start()
  const key = join(await temporaryFolder(), 'key')
  const recipient = (await succeed('keygen', key)).trim()
  const { id } = await publish({ a: 'plain' })
  await publish({ a: 'one' }, '--encrypt-to', recipient, '--change-recipients')
  await publish({ a: 'two' })
  await succeed('name', 'restore', 'docs/a')
  expect(await run('name', 'restore', `docs@${id}/a`)).toMatchObject(failure('not encrypted to the present keys', 2))
  expect(await stored('--identity', key)).toEqual({ a: 'one' })
})

it('lets the library restore a path, but only from a version of the same name', async () => {
  const { folder, port, publish, succeed, stored, state } = await start()
  const { version } = await publish({ a: 'one' })
  await publish({ a: 'two', b: 'two' })
  await succeed('publish', folder, '--name', 'other')
  const { names } = new ClusterClient({ url: `http://127.0.0.1:${port}` })
  const restore = async (cid = '') =>
    await names.publish('docs', { kind: 'edit', restore: [{ path: 'a', version: cid }] })
  await expect(restore((await state('other'))?.current.cid)).rejects.toMatchObject({ errorCode: 'name_not_found' })
  await restore(version.cid)
  expect(await stored()).toEqual({ a: 'one', b: 'two' })
})
