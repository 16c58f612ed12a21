/** Tests the commands that read content with hidden file names, and that they send no path. */
import { CID } from 'multiformats/cid'
import { readdirSync, readFileSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { updateFolder } from '../../../../../node/folders/library/update.ts'
import { ClusterClient } from '../../../../../src/api/client.ts'
import { decryptionWith } from '../../../../../src/content/encryption/age.ts'
import { openNameCipher } from '../../../../../src/content/encryption/name-cipher.ts'
import { markMetadata } from '../../../../../src/content/versions/encryption-mark.ts'
import { textsIn } from '../../../folders/family.ts'
import { failure } from '../publish/publisher.ts'
import { customer, onTerminal, vault } from './vault.ts'

afterEach(() => void vi.restoreAllMocks())

/** Every file name that must stay hidden has this word. */
const word = 'oncology'
const [path, long] = [`${word}/${word}.pdf`, word.padEnd(255, 'x')]
const files = { [path]: 'one', [`${word}/Zürich ${word}`]: 'two', [long]: 'three' }

async function setUp () {
  const tools = await vault({ hidesNames: true })
  const spy = vi.spyOn(Socket.prototype, 'write')
  /** Checks everything that the commands and the server have sent to each other. */
  function expectNoLeak (): void {
    const sent = spy.mock.calls.map(([chunk]) => Buffer.from(chunk).toString('latin1')).join('')
    expect(sent).toContain('GET /')
    expect(sent.split('\n').filter((line) => line.includes(word))).toEqual([])
  }
  async function current () {
    const version = (await tools.state())?.current
    if (version?.nameKey === undefined || version.recipientsHash === undefined) throw new Error('names are visible')
    return { ...version, nameKey: version.nameKey, recipientsHash: version.recipientsHash }
  }
  const forgetKeys = (): void => rmSync(join(tools.env.XDG_STATE_HOME, 'pinswarm'), { recursive: true, force: true })
  const identity = ['--identity', tools.key.file] as const
  return { ...tools, spy, expectNoLeak, current, forgetKeys, identity }
}

it.each(['cluster', 'backup', 'upload token'])('needs an identity once to read paths (%s)', async (kind) => {
  const tools = await setUp()
  const { store, identity, at, expectNoLeak, forgetKeys } = tools
  const name = kind === 'upload token' ? 'users/ana/docs' : 'docs'
  const first = await store({ ...files, [path]: 'old' }, { name })
  await store({ [path]: 'one' }, { name, isEdit: true })
  if (kind === 'backup') await tools.succeed('backup', at('backup'))
  const base = kind === 'upload token' ? await tools.withToken(customer) : tools.run
  const run = async (...args: string[]) => await base(...args, ...kind === 'backup' ? ['--backup', at('backup')] : [])
  const cases = [
    [['ls', name], long],
    [['ls', `${name}/${word}`], `${name}/${path}`],
    [['ls', name, '--search', 'PDF'], `${name}/${path}`],
    [['ls', '-r'], `${name}/${path}`],
    [['name', 'diff', name], `changed  ${path}`],
    [['name', 'log', `${name}/${path}`], 'changed']
  ] as const
  for (const [args, text] of cases) {
    forgetKeys()
    expect(await run(...args)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/are hidden.*--identity/) as string
    })
    for (const flags of args === cases[0][0] ? [identity, []] : [identity]) {
      expect(await run(...args, ...flags)).toMatchObject({ code: 0, stdout: expect.stringContaining(text) as string })
    }
  }
  const typed = [`${name}@${first}/${path}`, `/name/${name}/${word}/Zürich ${word}`.normalize('NFD')]
  expect(await run('cat', ...typed, ...identity)).toMatchObject({ code: 0, stdout: 'oldtwo' })
  expect(await run('get', name, '-o', at('out'), ...identity)).toMatchObject({ code: 0 })
  expect(textsIn(at('out'))).toEqual(files)
  expect(await run('cat', `${name}/${path}2`, ...identity)).toMatchObject({
    stderr: expect.stringContaining(`${name}/${path}2 was not found`) as string
  })
  expectNoLeak()
})

it('sends no path in a command that fails, or that takes a path for a name', async () => {
  const { store, run, withToken, identity, folder, write, current, expectNoLeak } = await setUp()
  await store(files)
  await store(files, { name: 'users/ana/docs' })
  await write({ a: 'one' })
  const [{ cid, content }, asCustomer] = [await current(), await withToken(customer)]
  const commands = ['ls', 'name log', 'name diff', 'name rm', 'name restore', 'rm', 'status', 'share', 'pin restore']
  for (const command of [`cat ${identity.join(' ')}`, ...commands]) {
    for (const name of ['docs', 'dcos', '/name/docs@0d']) {
      expect((await run(...command.split(' '), `${name}/${word}/no/${word}`)).code, command).not.toBe(0)
    }
    expect((await asCustomer(...command.split(' '), `users/ana/docs/${word}/no`)).code, command).not.toBe(0)
  }
  expect(await run('name', 'ls', `docs/${word}`)).toMatchObject(failure('No name starts with', 0))
  expect(await run('name', 'put', `docs/${word}`, join(folder, 'a'))).toMatchObject(failure('does not exist'))
  for (const top of [content, cid, `${cid}/content`]) {
    for (const command of ['ls', 'pin add', 'pin rm', `pin update ${cid}`, 'publish --name copy', 'share']) {
      expect(await run(...command.split(' '), `${top}/${word}/no`), command).toMatchObject(failure('not found', 2))
    }
  }
  expectNoLeak()
})

it('sends no path to the versions from before the names were hidden', async () => {
  const { publish, store, succeed, identity, at, spy, expectNoLeak } = await setUp()
  const { id } = await publish({ a: 'plain' })
  await store({ [path]: 'one' })
  await succeed('get', 'docs', '-o', at('out'), ...identity)
  await store({ [path]: 'two' })
  spy.mockClear()
  expect(await succeed('name', 'log', `docs/${path}`)).toMatch(/changed\n.*added\n$/)
  await expect(succeed('cat', `docs@${id}/${path}`)).rejects.toThrow('was not found')
  // A file that matches no version is compared with all of them.
  writeFileSync(at(`out/${path}`), 'own')
  await expect(succeed('get', '--update', 'docs', '-o', at('out'), ...identity)).rejects.toThrow('no stored version')
  expect(await succeed('cat', `docs@${id}/a`)).toBe('plain')
  expectNoLeak()
})

it('restores link targets, with the command and with the library', async () => {
  const { publish, write, folder, succeed, key, identity, at, port, env, forgetKeys, expectNoLeak } = await setUp()
  await write(files)
  symlinkSync(path, join(folder, 'link'))
  await publish({}, '--encrypt-to', key.recipient)
  expect(await succeed('ls', `docs/${word}`)).toContain(path)
  await succeed('get', 'docs', '-o', at('out'), ...identity)
  expect(await succeed('get', '--update', 'docs', '-o', at('out'), ...identity)).toBe('')
  forgetKeys()
  const client = new ClusterClient({ url: `http://127.0.0.1:${port}` })
  const { problems } = await updateFolder(client, at('library'), {
    name: 'docs',
    identity: [key.file],
    environment: env
  })
  expect([problems, ...['out', 'library'].map((each) => readlinkSync(at(`${each}/link`)))]).toEqual([[], path, path])
  expectNoLeak()
})

it.each(['..', '../escaped', '', '.pinswarm'])('does not save a hidden entry with the name %j', async (name) => {
  const { store, run, names, cluster, key, identity, at, home, current } = await setUp()
  await store({ a: 'one', z: 'two' })
  const { nameKey, recipientsHash } = await current()
  const { encrypt } = await openNameCipher(nameKey, await decryptionWith([readFileSync(key.file, 'utf8')]))
  const move = [{ from: encrypt('a'), to: encrypt(name) }]
  const { version } = await names.publish('docs', { kind: 'edit', entries: [], move }, { recipientsHash, nameKey })
  await cluster.pinnedOn(1, CID.parse(version.cid))
  const before = readdirSync(home)
  expect(await run('get', '--update', 'docs', '-o', at('out'), ...identity)).toMatchObject(
    failure(name === '.pinswarm' ? 'skipped' : 'invalid directory entry name')
  )
  expect(readdirSync(home).toSorted()).toEqual([...before, 'out'].toSorted())
  expect(Object.values(textsIn(at('out')))).not.toContain('one')
  expect(await run('cat', 'docs/z', ...identity)).toMatchObject({ code: 0, stdout: 'two' })
})

it('decrypts or refuses the CIDs of a version, and a pin with a mark', async () => {
  const { store, run, succeed, peer, identity, at, current, expectNoLeak } = await setUp()
  await store(files)
  const version = await current()
  const { cid: inner } = JSON.parse(
    (await succeed('--enc', 'json', 'ls', 'docs', '--search', word, ...identity)).split(/(?<=\n\})\n/)[0] ?? ''
  ) as { cid: string }
  expect(await run('cat', `${inner}/${word}.pdf`, ...identity)).toMatchObject(failure('are hidden'))
  expect((await run('get', inner, '-o', at('inner'))).stderr).toMatch(/are hidden.*encrypted with age/s)
  await peer.pin(CID.parse(inner), { name: 'rescued', metadata: markMetadata(version) })
  for (const [index, top] of [version.content, version.cid, `${version.cid}/content`, 'rescued', inner].entries()) {
    const [out, isInner] = [at(`out${index}`), index > 2]
    const file = isInner ? `${top}/${word}.pdf` : `${top}/${path}`
    for (const args of [['get', top, '-o', out], ['cat', file]]) {
      expect(await run(...args)).toMatchObject({ ...failure('is encrypted'), stdout: '' })
    }
    expect(await succeed('cat', file, ...identity)).toBe('one')
    await succeed('get', top, '-o', out, ...identity)
    expect(textsIn(out)).toMatchObject(isInner ? { [`${word}.pdf`]: 'one' } : files)
    expect(await run('name', 'put', 'plain', out)).toMatchObject(failure('not stored as plaintext'))
  }
  expect(JSON.parse(await succeed('cat', `${version.cid}/record.json`))).toMatchObject({ format: 3 })
  expectNoLeak()
})

it('saves ciphertext under the stored names only if the computer lacks their key', async () => {
  const { store, run, succeed, identity, at } = await setUp()
  await store({ [path]: 'one' })
  expect(await run('cat', '--ciphertext', `docs/${path}`)).toMatchObject(failure('are hidden'))
  expect(await run('get', '--ciphertext', 'docs', '-o', at('stored'))).toMatchObject(failure('saved encrypted', 0))
  expect(Object.keys(textsIn(at('stored')))).toEqual([expect.stringMatching(/^[a-z2-7]{77}\/[a-z2-7]{77}$/)])
  await succeed('ls', 'docs', ...identity)
  await succeed('get', '--ciphertext', 'docs', '-o', at('named'))
  expect(textsIn(at('named'))[path]).toMatch(/^age-encryption/)
})

it('warns of an age file that has no mark, unless the flags say what to do', async () => {
  const { write, folder, run, succeed, key, identity, at } = await setUp()
  await write({ a: 'one' })
  const add = async (...flags: string[]) => (await succeed('add', '-Q', join(folder, 'a'), ...flags)).trim()
  const [cid, plain] = [await add('--encrypt-to', key.recipient), await add()]
  for (const args of [['cat', cid], ['get', cid, '-o', at('a')], ['get', '--update', cid, '-o', at('b')]]) {
    expect(await run(...args)).toMatchObject(failure('is encrypted with age, and was not decrypted', 0))
  }
  for (const args of [[cid, '--ciphertext'], [cid, ...identity], [plain]]) {
    expect(await run('cat', ...args)).toMatchObject({ code: 0, stderr: '' })
  }
})

it('marks hidden file names in the lists of names and versions', async () => {
  const { store, run, succeed } = await setUp()
  await store(files)
  expect((await run('name', 'log', 'docs')).stderr).toContain('Hides the file names')
  onTerminal()
  for (const args of [['ls'], ['log', 'docs']]) {
    expect(await succeed('name', ...args)).toMatch(/encrypted, names hidden\n$/)
  }
})
