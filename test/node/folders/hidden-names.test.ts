/** Tests that the file names of an encrypted folder never reach a server, and which key a computer writes with. */
import { cpSync, readdirSync, readFileSync, readlinkSync, rmSync, symlinkSync } from 'node:fs'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { generateKey } from '../../../src/content/encryption/age.ts'
import { failure } from '../commands/ctl/publish/publisher.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { Family, type Person } from './family.ts'
import { LiveDisk } from './live-disk.ts'

afterEach(() => void vi.restoreAllMocks())

/** Every file name of these tests that must stay hidden has this word. */
const word = 'oncology'

/** Returns everything that the commands and the servers have sent to each other so far. */
function tapSockets (): () => string {
  const spy = vi.spyOn(Socket.prototype, 'write')
  return () => spy.mock.calls.map(([chunk]) => Buffer.from(chunk).toString('latin1')).join('')
}

async function start (servers = 1) {
  const [family, sent] = [await Family.start(servers), tapSockets()]
  async function personWithKey (server = 0) {
    const person = await family.person(server)
    const file = join(person.folder, '..', 'key')
    const to = ['--encrypt-to', (await person.run('keygen', file)).stdout.trim()]
    return Object.assign(person, { to, key: ['--identity', file] })
  }
  const keyId = async () => (await family.state()).current.nameKey?.id
  return { family, sent, personWithKey, keyId, ann: await personWithKey() }
}

it('sends no file name in a sync, a conflict, path edits, a rescue, a change of keys or a backup', async () => {
  const { family, sent, personWithKey, keyId, ann } = await start(2)
  const bob = await personWithKey(1)
  const both = [...ann.to, ...bob.to]
  const unusual = { [word.padEnd(255, 'x')]: 'long', [`${word} 健康/مرض/Ελλάς 🩺\n.pdf`]: 'scripts' }
  await ann.write({ ...unusual, [`${word}/${word}.pdf`]: 'one', [`${word}.txt`]: 'one' })
  symlinkSync(`${word}/${word}.pdf`, join(ann.folder, `${word}.link`))
  symlinkSync(word.padEnd(4095, '/x'), join(ann.folder, 'longest'))
  await ann.sync('--name', 'photos', ...ann.key, ...both)
  await bob.sync('--name', 'photos', ...bob.key, ...both)
  expect([bob.files, readlinkSync(join(bob.folder, `${word}.link`))]).toEqual([ann.files, `${word}/${word}.pdf`])

  expect(readlinkSync(join(bob.folder, 'longest'))).toHaveLength(4095)

  await family.disconnect(1)
  for (const [at, person] of [ann, bob].entries()) {
    await person.write({ [`${word}.txt`]: `edit ${at}`, [`${word}/new ${at}`]: 'new' })
    await person.trySync()
  }
  await family.reconnect()
  for (const person of [ann, bob, ann]) await person.sync()
  expect(bob.files).toEqual(ann.files)
  expect(Object.keys(ann.files).filter((path) => /^oncology(?: \(.*\))?\.txt$/.test(path))).toHaveLength(2)

  await bob.succeed('name', 'mv', 'photos', `${word}/${word}.pdf`, `${word}2/`)
  await bob.succeed('name', 'rm', 'photos', '--path', `${word}2`)
  await bob.succeed('name', 'restore', `photos/${word}2`)
  await bob.put(`${word}.put`, 'put', ...both)
  expect(await bob.run('name', 'rm', 'photos', '--path', `${word}.none`)).toMatchObject(failure(`"${word}.none"`, 2))
  expect((await bob.run('cat', `photos/${word}/${word}.none`, ...bob.key)).code).not.toBe(0)

  const before = await keyId()
  await ann.publish('--merge=false', ...ann.to, '--change-recipients')
  expect([await family.files('photos', 0, ...ann.key), await keyId() === before]).toEqual([ann.files, false])
  const [rescued = ''] = await family.otherPins()
  expect(await family.files(rescued, 0, ...ann.key)).toMatchObject({ [`${word}.put`]: 'put' })

  const backup = await temporaryFolder()
  await ann.succeed('backup', backup)
  const saved = readdirSync(backup, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1')).join('')
  for (const text of [sent(), saved]) expect([text.includes('photos'), text.includes(word)]).toEqual([true, false])
}, 60_000)

it('keeps the earlier content of a file in use, without naming it to the server', async () => {
  const [{ family, sent, ann }, disk] = [await start(), new LiveDisk()]
  await ann.write({ a: 'one', [word]: 'one' })
  await ann.publish(...ann.to)
  await ann.write({ a: 'two', [word]: 'longer' })
  disk.deny(join(ann.folder, word))
  expect(await ann.tryPublish()).toMatchObject(failure(`${word} (permission denied)`))
  expect([await family.files('photos', 0, ...ann.key), sent().includes(word)]).toEqual([
    { a: 'two', [word]: 'one' },
    false
  ])
})

it('refuses paths on a computer without the key, until it has had an identity once', async () => {
  const { family, sent, ann } = await start()
  const other = await family.person()
  await ann.write({ [word]: 'one' })
  await ann.publish(...ann.to)
  const move = async () => await other.run('name', 'mv', 'photos', word, `${word}2`)
  expect((await move()).stderr).toContain('name unlock photos --identity KEYFILE')
  await other.succeed('name', 'unlock', 'photos', ...ann.key)
  expect([(await move()).code, sent().includes(word)]).toEqual([0, false])
})

it('takes the key along with the folder', async () => {
  const { family, keyId, ann } = await start()
  await ann.write({ a: 'one', b: 'one' })
  await ann.publish(...ann.to)
  const [other, id] = [await family.person(), await keyId()]
  cpSync(ann.folder, other.folder, { recursive: true })
  await other.write({ b: 'two' })
  expect([(await other.publish()).includes('Uploaded 1 file'), await keyId()]).toEqual([true, id])
})

it.for([[], ['--visible-names']])('does not follow a version that someone has published with %j', async (flags) => {
  const { family, sent, keyId, ann } = await start()
  await ann.write({ a: 'one' })
  await ann.sync('--name', 'photos', ...ann.key)
  const [stranger, id] = [await family.person(), await keyId()]
  await stranger.write({ a: 'two' })
  await stranger.succeed('name', 'rm', 'photos', '--yes')
  await stranger.publish(...ann.to, ...flags)
  expect(await keyId()).not.toBe(id)
  await ann.write({ [word]: 'new' })
  const attempts: ReadonlyArray<(person: Person) => ReturnType<Person['run']>> = [
    async (person) => await person.trySync([...ann.key, ...ann.to]),
    async (person) => await person.tryPublish(...ann.to),
    async (person) => await person.run('name', 'mv', 'photos', 'a', word),
    async (person) => await person.run('name', 'put', 'photos', join(ann.folder, word), ...ann.to, ...ann.key)
  ]
  for (const attempt of attempts) {
    expect((await attempt(ann)).stderr).toContain('If you trust it, run: pinswarm name unlock')
  }
  expect([(await family.state()).versions.length, sent().includes(word)]).toEqual([1, false])
  await ann.succeed('name', 'unlock', 'photos', ...ann.key)
  await ann.succeed('name', 'mv', 'photos', 'a', 'b')
})

it('syncs again once the user has accepted visible file names', async () => {
  const { family, ann } = await start()
  const bob = await family.person()
  await ann.write({ a: 'one' })
  await ann.sync('--name', 'photos', ...ann.key)
  await bob.sync('--name', 'photos', ...ann.key)
  await ann.publish('--visible-names')
  expect((await bob.trySync()).stderr).toContain('now has visible file names')
  await bob.succeed('name', 'unlock', 'photos', ...ann.key)
  await bob.write({ b: 'two' })
  for (const person of [bob, bob, ann]) await person.sync()
  expect(ann.files).toEqual({ a: 'one', b: 'two' })
})

it('stays encrypted if the key for the file names cannot be made', async () => {
  const { ann } = await start()
  const keys = await Promise.all(Array.from({ length: 6 }, async () => await generateKey({ postQuantum: true })))
  await ann.write({ a: 'one' })
  expect(await ann.tryPublish(...keys.flatMap(({ recipient }) => ['--encrypt-to', recipient])))
    .toMatchObject(failure('--visible-names'))
  expect(await ann.tryPublish()).toMatchObject(failure('has no keys'))
  await ann.publish(...keys.slice(1).flatMap(({ recipient }) => ['--encrypt-to', recipient]))
})

it('makes a new key in a whole publish without the key or a record', async () => {
  const { family, keyId, ann } = await start()
  const ids = new Set<string | undefined>()
  for (const text of ['one', 'two']) {
    const runner = await family.person()
    await runner.write({ [word]: text })
    await runner.publish(...ann.to)
    ids.add(await keyId())
    expect(await family.files('photos', 0, ...ann.key)).toEqual({ [word]: text })
  }
  expect([ids.size, ids.has(undefined)]).toEqual([2, false])
})

it('keeps visible file names until the user converts them', async () => {
  const { family, keyId, ann } = await start()
  await ann.write({ a: 'one' })
  await ann.publish(...ann.to, '--visible-names')
  for (const folder of [join(ann.folder, '.pinswarm'), ann.env.XDG_STATE_HOME]) rmSync(folder, { recursive: true })
  await ann.publish(...ann.to)
  await ann.publish(...ann.to, '--change-recipients')
  expect(await keyId()).toBeUndefined()
  expect(await ann.publish('--hide-names')).toContain('keep their visible file names')
  expect(await ann.publish('--hide-names')).toContain('is unchanged')
  expect([await keyId(), await family.files('photos', 0, ...ann.key)]).toEqual([expect.any(String), { a: 'one' }])
})

it.for([[[], false], [['--hide-names'], true]] as const)(
  'lets name put %j create a name',
  async ([flags, isHidden]) => {
    const { family, sent, keyId, ann } = await start()
    await ann.put(word, 'one', ...ann.to, ...flags)
    await ann.put(`${word}2`, 'two', ...ann.to)
    expect([await keyId() !== undefined, sent().includes(word)]).toEqual([isHidden, !isHidden])
    expect(await family.files('photos', 0, ...ann.key)).toEqual({ [word]: 'one', [`${word}2`]: 'two' })
  }
)
