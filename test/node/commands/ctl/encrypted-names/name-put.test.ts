/** Tests `name put --encrypt-to`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { textsIn } from '../../../folders/family.ts'
import { failure } from '../publish/publisher.ts'
import { customer, longText, vault } from './vault.ts'

async function setUp () {
  const tools = await vault()
  const { run, succeed, folder, key, at } = tools
  let downloads = 0
  return {
    ...tools,
    put: async (...flags: string[]) =>
      await run('name', 'put', 'docs', `${folder}/.`, '--encrypt-to', key.recipient, ...flags),
    stored: async () => {
      const path = at(`download${downloads++}`)
      await succeed('get', 'docs', '-i', key.file, '-o', path)
      return textsIn(path)
    }
  }
}

it('creates an encrypted name, and adds to it', async () => {
  const { put, write, stored, state, key } = await setUp()
  await write({ a: 'one', 'sub/long': longText })
  expect(await put('--wait')).toMatchObject({ code: 0 })
  await write({ a: 'two', b: '' })
  const { code, stderr } = await put('-i', key.file, '--wait')
  expect([code, stderr.match(/^Replaced .*/gm)]).toEqual([0, ['Replaced a']])
  expect(await stored()).toEqual({ a: 'two', b: '', 'sub/long': longText })
  expect((await put('-i', key.file)).stdout).toContain('unchanged')
  expect((await state())?.versions.map(({ recipientsHash }) => recipientsHash?.length)).toEqual([64, 64])
})

it('does not claim to know the content of a stored file without an identity', async () => {
  const { put, write, stored, store, succeed, folder, key, other, unchangedBy } = await setUp()
  await store({ a: 'one' })
  await write({ a: 'one' })
  await unchangedBy(async () => {
    expect(await put('--dry-run')).toMatchObject({
      ...failure('counts as different', 0),
      stdout: expect.stringMatching(/changed +a/) as string
    })
    expect(await put('--dry-run', '-i', key.file)).toMatchObject({ code: 0, stdout: '' })
    expect(await put('-i', other.file)).toMatchObject(failure('another key'))
  })
  expect((await put('--keep-both', '-i', key.file)).stdout).toContain('unchanged')
  expect(await put('--keep-both')).toMatchObject(failure('a exists, so your file was stored as a (', 0))
  expect(Object.values(await stored())).toEqual(['one', 'one'])
  // The bytes of this file are those that are stored, but its content is not the stored content.
  await succeed('get', '--ciphertext', 'docs/a', '-o', join(folder, 'b'))
  await succeed('name', 'put', 'docs', join(folder, 'b'), 'a', '--encrypt-to', key.recipient)
  expect((await stored())['a']).toMatch(/^age-encryption/)
})

it('sends nothing if the keys do not fit the name', async () => {
  const { run, publish, store, folder, key, other, unchangedBy } = await setUp()
  await publish({ a: 'one' })
  await store({ a: 'one' }, { name: 'secret' })
  const cases = [
    ['--change-recipients', 'docs', '--encrypt-to', key.recipient],
    ['is encrypted', 'secret'],
    ['exactly these keys', 'secret', '--encrypt-to', other.recipient],
    ['exactly these keys', 'secret', '--encrypt-to', key.recipient, '--encrypt-to', other.recipient],
    ['cannot be shared', 'new', '--encrypt-to', key.recipient, '--share'],
    ['needs --encrypt-to', 'new', '-i', key.file]
  ] as const
  await unchangedBy(async () => {
    for (const [reason, name, ...flags] of cases) {
      for (const more of [[], ['--dry-run']]) {
        expect(await run('name', 'put', name, folder, ...flags, ...more)).toMatchObject(failure(reason))
      }
    }
  })
})

it('fails with --wait if someone replaces the file in the meantime', async () => {
  const { put, write, store, names } = await setUp()
  await store({ old: 'old' })
  await write({ a: 'mine' })
  const publish = names.publish.bind(names)
  vi.spyOn(names, 'publish').mockImplementationOnce(async (...args) => {
    const result = await publish(...args)
    await store({ a: 'theirs' }, { isEdit: true })
    return result
  })
  expect(await put('--wait')).toMatchObject(failure('lacks 1 file that you put: a'))
})

it('works with an upload token', async () => {
  const { withToken, key, at } = await setUp()
  const [run, name] = [await withToken(customer), 'users/ana/docs']
  for (const file of ['a', 'b']) {
    writeFileSync(at(file), file)
    expect(await run('name', 'put', name, at(file), '--encrypt-to', key.recipient)).toMatchObject({ code: 0 })
  }
  expect((await run('cat', '-i', key.file, `${name}/a`, `${name}/b`)).stdout).toBe('ab')
})
