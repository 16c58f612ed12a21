/** Tests `get`, `get --update` and `cat` on encrypted names. */
import { chmodSync, existsSync, readdirSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { RecordStore } from '../../../../../node/folders/record/store.ts'
import { textsIn } from '../../../folders/family.ts'
import { failure } from '../publish/publisher.ts'
import { customer, longText, vault } from './vault.ts'

const files = { a: 'one', empty: '', 'sub/long': longText }

async function setUp (hidesNames = true) {
  const tools = await vault({ hidesNames })
  const out = tools.at('out')
  const update = async (keyFile = tools.key.file, ...flags: string[]) =>
    await tools.run('get', '--update', 'docs', '-o', `${out}/.`, '-i', keyFile, ...flags)
  const baseOf = async (path: string) =>
    (await RecordStore.open(
      { environment: tools.env },
      { name: 'docs', path: realpathSync(path), state: await tools.state() }
    )).record
  return { ...tools, out, update, baseOf }
}

it.each([true, false])(
  'decrypts from the cluster and a backup, or returns ciphertext (hidden names: %s)',
  async (hidesNames) => {
    const { store, run, succeed, key, at, home } = await setUp(hidesNames)
    await store(files)
    await succeed('backup', at('backup'))
    for (const [index, from] of [[], ['--backup', at('backup')]].entries()) {
      const [plain, stored, before] = [at(`plain${index}`), at(`stored${index}`), readdirSync(home)]
      for (
        const command of ['cat docs/a', 'get docs/a -o -', `get docs -o ${plain}`, `get docs --format car -o ${plain}`]
      ) {
        expect(await run(...command.split(' '), ...from)).toMatchObject({ ...failure('is encrypted'), stdout: '' })
      }
      expect(await run('get', '--update', 'docs', '-o', plain, ...from)).toMatchObject(failure('add --identity'))
      expect(await run('get', '--update', '--ciphertext', 'docs', '-o', plain, ...from)).toMatchObject(
        failure('combined')
      )
      expect(await run('cat', '--ciphertext', '-i', key.file, 'docs/a', ...from)).toMatchObject(failure('either'))
      expect(readdirSync(home)).toEqual(before)
      await succeed('get', 'docs', '-i', key.file, '-o', plain, ...from)
      expect(textsIn(plain)).toEqual(files)
      expect(await succeed('get', '--update', 'docs', '-i', key.file, '-o', plain, ...from)).toBe('')
      expect(await succeed('cat', '-i', key.file, 'docs/a', 'docs/a', ...from)).toBe('oneone')
      await succeed('get', 'docs', '--ciphertext', '-o', stored, ...from)
      expect(textsIn(stored)['sub/long']).toMatch(/^age-encryption(?!.*secret)/s)
    }
  }
)

it.each([['docs', true], ['users/ana/docs', true], ['users/ana/visible', false]])(
  'downloads only the changed files of %s',
  async (name, hidesNames) => {
    const tools = await setUp(hidesNames)
    const { store, key, out, filesOpened } = tools
    const run = name === 'docs' ? tools.run : await tools.withToken(customer)
    const get = async (...flags: string[]) => await run('get', name, '-i', key.file, '-o', out, ...flags)
    await store(files, { name })
    expect(await get()).toMatchObject({ code: 0 })
    expect(await run('cat', `${name}/a`, '-i', key.file)).toMatchObject({ code: 0, stdout: 'one' })
    expect(await run('cat', `${name}/a`)).toMatchObject(failure('is encrypted'))
    expect(await filesOpened(async () => expect(await get('--update')).toMatchObject({ code: 0, stdout: '' }))).toBe(0)
    await store({ b: 'new' }, { name, isEdit: true })
    expect(await filesOpened(async () => await get('--update'))).toBe(1)
    await store({ a: 'two', b: 'newer' }, { name, isEdit: true })
    writeFileSync(join(out, 'b'), 'own')
    writeFileSync(join(out, 'empty'), 'own')
    expect(await get('--update')).toMatchObject({ ...failure('2 local entries were kept'), stdout: 'replaced a\n' })
    expect(textsIn(out)).toEqual({ ...files, a: 'two', b: 'own', empty: 'own' })
  }
)

it('restores the stored mode of an unchanged file', async () => {
  const { write, folder, succeed, key, out, update } = await setUp()
  await write({ a: 'one' })
  chmodSync(join(folder, 'a'), 0o700)
  await succeed('name', 'put', 'docs', `${folder}/.`, '--encrypt-to', key.recipient, '--preserve-mode')
  await succeed('get', 'docs', '-i', key.file, '-o', out)
  chmodSync(join(out, 'a'), 0o644)
  expect([(await update()).stdout, statSync(join(out, 'a')).mode & 0o777]).toEqual(['adjusted a\n', 0o700])
})

it('updates a folder from before the encryption, and keeps a file that only a dropped key can read', async () => {
  const { publish, store, run, succeed, out, update, other } = await setUp()
  const { id } = await publish({ a: 'plain', same: 'same' })
  await succeed('get', 'docs', '-o', out)
  await store({ a: 'one', same: 'same' })
  expect(await update()).toMatchObject({ code: 0, stdout: 'replaced a\n' })
  expect(await succeed('cat', `docs@${id}/a`)).toBe('plain')
  expect(await run('cat', '--ciphertext', `docs@${id}/a`)).toMatchObject({ ...failure('not encrypted'), stdout: '' })
  await store({ a: 'two', same: 'same' }, { to: [other] })
  expect(await update(other.file)).toMatchObject(failure('kept a:'))
  expect(textsIn(out)).toEqual({ a: 'one', same: 'same' })
})

it.each([3, 30])('leaves nothing behind, and replaces nothing, with a wrong key for %i files', async (count) => {
  const { store, run, succeed, key, other, out, home, update } = await setUp(count < 10)
  const many = (text: string) => Object.fromEntries(Array.from({ length: count }, (_, at) => [`sub/${at}`, text]))
  await store(many('one'))
  const before = readdirSync(home)
  const { code, stderr } = await run('get', 'docs', '-i', other.file, '-o', out)
  expect([code, stderr, readdirSync(home)]).toEqual([1, expect.stringMatching(/^[^\n]*another key[^\n]*\n$/), before])
  await succeed('get', 'docs', '-i', key.file, '-o', out)
  await store(many('two'))
  expect(await update(other.file, '--overwrite')).toMatchObject(failure('another key'))
  expect(textsIn(out)).toEqual(many('one'))
})

it('saves the other files of a version with damaged ones, and no part of those', async () => {
  const { store, run, succeed, key, out, at, update } = await setUp()
  const texts = (text: string) => ({ cut: longText + text, header: text, whole: text })
  await store(texts('one'))
  await succeed('get', 'docs', '-i', key.file, '-o', out)
  await store(texts('two'), { damage: (path, bytes) => bytes.subarray(0, { cut: -1, header: 60 }[path]) })
  const expected = failure('2 files could not be decrypted')
  expect(await run('get', 'docs', '-i', key.file, '-o', at('new'))).toMatchObject(expected)
  expect(textsIn(at('new'))).toEqual({ whole: 'two' })
  expect(await update(key.file, '--overwrite')).toMatchObject(expected)
  expect(textsIn(out)).toEqual({ ...texts('one'), whole: 'two' })
  expect(await run('get', 'docs/cut', '-i', key.file, '-o', at('cut'))).toMatchObject(failure('truncated'))
  expect(existsSync(at('cut'))).toBe(false)
})

it('marks each decrypted folder, and remembers only recipients that are keys of the user', async () => {
  const { store, run, succeed, key, other, out, at, update, baseOf } = await setUp()
  const first = await store(files)
  await succeed('get', 'docs', '-i', key.file, '-i', other.file, '-o', out)
  const { recipients, base: entries } = await baseOf(out)
  expect([recipients, entries.get('a')?.digest]).toEqual([[key.recipient], expect.stringMatching(/^3:/)])
  await store(files, { to: [key, other] })
  expect(await update(key.file, '-i', other.file)).toMatchObject({ code: 0 })
  expect((await baseOf(out)).recipients).toEqual([key.recipient])
  await succeed('backup', at('backup'))
  for (
    const [index, source] of [['docs'], [`docs@${first}`], ['docs/sub'], ['docs', '--backup', at('backup')]].entries()
  ) {
    const path = at(`copy${index}`)
    await succeed('get', ...source, '-i', key.file, '-o', path)
    expect(await baseOf(path)).toMatchObject({ recipients: [] })
    expect(await run('name', 'put', 'plain', path)).toMatchObject(failure('not stored as plaintext'))
  }
  expect(readFileSync(join(out, 'a'), 'utf8')).toBe('one')
})
