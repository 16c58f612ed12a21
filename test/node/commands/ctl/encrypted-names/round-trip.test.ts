/** Tests `publish --encrypt-to` together with the commands that read and edit its versions. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { textsIn } from '../../../folders/family.ts'
import { failure } from '../publish/publisher.ts'
import { customer, longText, vault } from './vault.ts'

const files = { a: 'one', empty: '', 'sub/long': longText }

it.each(['docs', 'users/ana/docs'])('stores nothing again after a decrypting get of %s', async (name) => {
  const tools = await vault()
  const { write, folder, key, at, unchangedBy } = tools
  const run = name === 'docs' ? tools.run : await tools.withToken(customer)
  const publish = async (path: string, ...flags: string[]): Promise<unknown> => {
    const { code, stdout, stderr } = await run('--enc', 'json', 'publish', path, '--name', name, ...flags)
    expect(code, stderr).toBe(0)
    return JSON.parse(stdout)
  }
  const expectUnchanged = async () =>
    await unchangedBy(async () => expect(await publish(at('out'))).toMatchObject({ changed: false }))
  await write(files)
  await publish(folder, '--encrypt-to', key.recipient)
  expect(await run('get', name, '-i', key.file, '-o', at('out'))).toMatchObject({ code: 0 })
  await expectUnchanged()
  await write({ a: 'two' })
  expect(await publish(folder)).toMatchObject({ uploaded: { files: 1 } })
  expect(await run('get', '--update', name, '-i', key.file, '-o', at('out'))).toMatchObject({ code: 0 })
  await expectUnchanged()
  writeFileSync(join(at('out'), 'a'), 'three')
  expect(await publish(at('out'))).toMatchObject({ uploaded: { files: 1 } })
  expect(await run('cat', `${name}/a`, '-i', key.file)).toMatchObject({ code: 0, stdout: 'three' })
})

it('restores a lost base with get --update, and asks for the keys of other recipients', async () => {
  const { publish, run, succeed, folder, key, other, env, unchangedBy } = await vault()
  const recipients = ['--encrypt-to', key.recipient, '--encrypt-to', other.recipient]
  await publish(files, ...recipients)
  for (const home of Object.values(env)) rmSync(join(home, 'pinswarm'), { recursive: true })
  rmSync(join(folder, '.pinswarm'), { recursive: true })
  await succeed('get', '--update', 'docs', '-i', key.file, '-o', folder)
  await unchangedBy(async () => {
    expect(await run('publish', folder, '--name', 'docs')).toMatchObject(failure('does not know its keys'))
    expect(await publish({}, ...recipients)).toMatchObject({ changed: false })
  })
})

it('moves, removes, compares, rolls back, backs up and restores without an identity', async () => {
  const { publish, run, succeed, state, key, at } = await vault()
  const { id } = await publish(files, '--encrypt-to', key.recipient)
  await succeed('name', 'mv', 'docs', 'a', 'b')
  await succeed('name', 'rm', 'docs', '--path', 'empty')
  expect(await succeed('name', 'diff', 'docs', id)).toMatch(/removed +a\n.*added +b\n.*removed +empty\n/s)
  expect((await run('name', 'log', 'docs/empty')).stderr).toContain('get --identity KEYFILE')
  await succeed('name', 'rollback', 'docs', id)
  await succeed('name', 'mv', 'docs', 'a', 'c')
  await succeed('name', 'set', 'docs', '--keep', '20')
  await succeed('backup', at('backup'))
  await succeed('backup', '--verify', at('backup'))
  const target = await vault()
  await target.succeed('restore', at('backup'))
  expect((await target.state())?.current).toEqual((await state())?.current)
  expect(await target.run('cat', 'docs/c')).toMatchObject(failure('is encrypted'))
  await target.succeed('get', 'docs', '-i', key.file, '-o', at('out'))
  expect(textsIn(at('out'))).toEqual({ c: 'one', empty: '', 'sub/long': longText })
})

it('does not share an encrypted name, or roll it back to plaintext', async () => {
  const { publish, run, key, unchangedBy } = await vault()
  const { id } = await publish(files)
  await publish({}, '--encrypt-to', key.recipient, '--change-recipients')
  await unchangedBy(async () => {
    expect(await run('name', 'rollback', 'docs', id)).toMatchObject(failure('encrypted', 2))
    expect(await run('name', 'set', 'docs', '--share')).toMatchObject(failure('encrypted', 2))
    expect(await run('name', 'mv', 'docs', 'a', 'b', '--share')).toMatchObject(failure('encrypted', 2))
  })
})
