/** Tests `get --update`, and `name log` with a path. */
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { spawnSync } from 'node:child_process'
import fs, {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { basename, join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { partialDownloadOf, partialPathIn } from '../../../../../node/folders/disk/partial.ts'
import type { ClusterPeer } from '../../../../../src/cluster/peer.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { failure, publisher } from './publisher.ts'

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

/** Maps the path of each file to its text, and that of each link to its target. */
function filesIn (root: string, below = ''): Record<string, string> {
  const [path, stats] = [join(root, below), lstatSync(join(root, below))]
  if (stats.isSymbolicLink()) return { [below]: `-> ${readlinkSync(path)}` }
  if (stats.isFile()) return { [below]: readFileSync(path, 'utf8') }
  return Object.fromEntries(readdirSync(path).flatMap((name) => Object.entries(filesIn(root, join(below, name)))))
}

async function setUp () {
  const [all, parent] = [await publisher({ isBare: true }), await temporaryFolder()]
  const out = join(parent, 'out')
  const update = async (...args: string[]) => {
    const result = await all.run('get', '--update', '-o', out, ...args)
    return { ...result, lines: result.stdout.split('\n').filter((line) => line !== '').toSorted() }
  }
  /** Calls `act` whenever the server is asked for a block, or for the content of a CID or path. Returns a function that ends this. */
  const onContent = (act: (path: string) => unknown) => {
    const peer = all.peer as ClusterPeer
    const content = peer.content.bind(peer)
    const backup = peer.backup ?? expect.unreachable()
    const block = backup.block.bind(backup)
    const spies = [
      vi.spyOn(peer, 'content').mockImplementation(async (path, options) => {
        await act(path.toString())
        return await content(path, options)
      }),
      vi.spyOn(backup, 'block').mockImplementation(async (root, cid, options) => {
        await act(`/ipfs/${cid}`)
        return await block(root, cid, options)
      })
    ]
    return () => spies.forEach((spy) => spy.mockRestore())
  }
  const cidOf = async (text: string): Promise<string> => {
    return CID.createV1(0x55, await sha256.digest(Buffer.from(text))).toString()
  }
  return { ...all, parent, out, update, onContent, cidOf, at: (path: string): string => join(out, path) }
}

it('replaces stored content, keeps local changes and extra files, and previews that', async () => {
  const { publish, update, out, at, folder } = await setUp()
  const first = await publish({ same: 'same', old: 'one', edited: 'one', gone: 'one', 'in/moved': 'other' })
  expect((await update('docs')).code).toBe(0)
  rmSync(join(folder, 'gone'))
  await publish({ old: 'two', edited: 'two', 'new/a': 'a' })
  // This content is stored, but under another path.
  writeFileSync(at('edited'), 'other')
  chmodSync(at('old'), 0o700)
  const before = filesIn(out)
  const expected = {
    ...failure('kept edited: it matches no stored version\n'),
    lines: ['added    new/a', 'replaced old']
  }
  expect(await update('docs', '--dry-run')).toMatchObject(expected)
  expect([filesIn(out), readdirSync(out).includes('new')]).toEqual([before, false])
  expect(await update('docs')).toMatchObject(expected)
  expect(filesIn(out)).toEqual({ ...before, old: 'two', 'new/a': 'a' })
  expect(lstatSync(at('old')).mode & 0o777).toBe(0o700)
  expect(await update('docs', '--overwrite')).toMatchObject({ code: 0, lines: ['replaced edited'] })
  expect(await update(`docs@${first.id}`)).toMatchObject({ code: 0, lines: ['replaced edited', 'replaced old'] })
  expect(await update('docs/old')).toMatchObject({ code: 0, lines: ['replaced old'] })
  expect(filesIn(out)).toEqual({ ...before, edited: 'one', old: 'two', 'new/a': 'a' })
})

it('compares the bytes of a CID or a pin with another layout, and fetches only what differs', async () => {
  const { succeed, write, update, folder, at, peer } = await setUp()
  const add = async (...flags: string[]) => (await succeed('add', '-r', '-Q', '--name', 'pin', ...flags, folder)).trim()
  await write({ large: 'abcdefg'.repeat(300), small: 'one' })
  await update(await add())
  await write({ small: 'two' })
  const cid = await add('--cid-version', '0', '--chunker', 'size-100', '--layout', 'trickle')
  const requests = vi.spyOn(peer as ClusterPeer, 'content')
  expect(await update(cid)).toMatchObject({ ...failure('1 unchanged, 1 kept'), lines: [] })
  expect(new Set(requests.mock.calls.map(([path]) => path))).toEqual(new Set([`/ipfs/${cid}`]))
  expect(await update(`pin@${cid.slice(-6)}`)).toMatchObject({ code: 0, lines: ['replaced small'] })
  writeFileSync(at('large'), `${'abcdefg'.repeat(299)}abcdefX`)
  expect(await update(cid)).toMatchObject(failure('kept large'))
})

it('deletes nothing and follows no link, even with --overwrite', async () => {
  const { publish, update, out, at, parent, folder } = await setUp()
  symlinkSync('../elsewhere', join(folder, 'own'))
  await publish({ 'linked/a': 'a', 'file/a': 'a', folder: 'a', link: 'a' })
  for (const path of [at('folder'), join(parent, 'elsewhere')]) mkdirSync(path, { recursive: true })
  for (const path of ['file', 'folder/x', '../elsewhere/a']) writeFileSync(at(path), 'mine')
  symlinkSync('../elsewhere', at('linked'))
  symlinkSync('../elsewhere/a', at('link'))
  const before = { ...filesIn(parent), 'out/own': '-> ../elsewhere' }
  expect(await update('docs')).toMatchObject(failure('4 local entries were kept'))
  expect(filesIn(parent)).toEqual(before)
  rmSync(join(folder, 'own'))
  await publish({ 'own/a': 'a' })
  expect(await update('docs', '--overwrite')).toMatchObject(
    failure('kept own: a symbolic link is in the place of a folder')
  )
  expect(filesIn(parent)).toEqual({ ...before, 'out/link': 'a' })
  renameSync(out, join(parent, 'moved'))
  symlinkSync('moved', out)
  expect(await update('docs')).toMatchObject(failure('out is a symbolic link'))
})

it('keeps what changes while its replacement is downloaded', async () => {
  const { publish, update, at, parent, onContent, cidOf } = await setUp()
  await publish({ a: 'one', 'in/b': 'one' })
  await update('docs')
  await publish({ a: 'new a', 'in/b': 'new b', c: 'new c' })
  const acts = {
    [`/ipfs/${await cidOf('new a')}`]: () => writeFileSync(at('a'), 'mine'),
    [`/ipfs/${await cidOf('new c')}`]: () => writeFileSync(at('c'), 'mine'),
    [`/ipfs/${await cidOf('new b')}`]: () => {
      renameSync(at('in'), at('../moved'))
      symlinkSync('../moved', at('in'))
    }
  }
  onContent((path) => acts[path]?.())
  expect(await update('docs')).toMatchObject(failure('kept a: it changed during the update'))
  expect(filesIn(parent)).toMatchObject({ 'out/a': 'mine', 'out/c': 'mine', 'moved/b': 'one' })
  expect(readdirSync(at('../moved'))).toEqual(['b'])
})

it('keeps a file that it cannot read, or whose version is unreadable', async () => {
  const { publish, update, out, onContent } = await setUp()
  const { version } = await publish({ a: 'one' })
  await update('docs')
  await publish({ a: 'two' })
  onContent((path) => {
    if (path.includes(version.cid) || path.includes(version.content)) throw new Error('lost')
  })
  expect(await update('docs')).toMatchObject(failure(`${version.cid} cannot be read`))
  vi.spyOn(fs.promises, 'open').mockRejectedValue(Object.assign(new Error('denied'), { code: 'EACCES' }))
  syncBuiltinESMExports()
  expect(await update('docs')).toMatchObject(failure('kept a: it cannot be read (permission denied)'))
  expect(filesIn(out)).toEqual({ a: 'one' })
})

it.runIf(fs.existsSync('/dev/full')).each([1, 1e6])('explains a full disk for a file of %i bytes', async (size) => {
  const { publish, update } = await setUp()
  await publish({ a: 'x'.repeat(size) })
  const { createWriteStream, writeFileSync: write } = fs
  vi.spyOn(fs, 'writeFileSync').mockImplementation((_, data) => write('/dev/full', data))
  vi.spyOn(fs, 'createWriteStream').mockImplementation(() => createWriteStream('/dev/full'))
  syncBuiltinESMExports()
  expect(await update('docs')).toMatchObject(failure('error: write: no space left on the local disk. Free some space'))
})

it('continues an interrupted download, and removes only the temporary files of ended processes', async () => {
  const { publish, run, update, parent, out, onContent, cidOf } = await setUp()
  await publish({ a: 'one', b: 'two' })
  const lost = await cidOf('two')
  const stopFailing = onContent((path) => {
    if (path.includes(lost)) throw new Error('lost')
  })
  expect((await run('get', 'docs', '-o', out)).stderr).toContain('repeat the command with --update')
  stopFailing()
  const partial = join(parent, readdirSync(parent)[0] ?? '')
  const temporary = (pid: number): string => basename(partialPathIn('')).replace(`${process.pid}`, `${pid}`)
  const [ended, running] = [temporary(spawnSync(process.execPath, ['-v']).pid), temporary(process.ppid)]
  for (const name of ['a', ended, running]) writeFileSync(join(partial, name), 'one')
  const other = partialDownloadOf(out, 'other')
  mkdirSync(other)
  for (const flags of [['--dry-run'], []]) {
    expect(await update('docs', ...flags)).toMatchObject({ code: 0, lines: ['added    b'] })
  }
  expect(filesIn(out)).toEqual({ a: 'one', b: 'two', [running]: 'one' })
  expect(readdirSync(parent).toSorted()).toEqual([basename(other), 'out'])
})

it('finds a copy that was saved inside the output folder, and an entry that was renamed', async () => {
  const { publish, succeed, run, update, out, at, names } = await setUp()
  await publish({ a: 'one' })
  const setLong = async (text: string) => {
    const content = (async function* () {
      yield Buffer.from(text)
    })()
    await names.publish('docs', { kind: 'edit', entries: [{ kind: 'file', path: 'n'.repeat(300), content }] })
  }
  await setLong('one')
  mkdirSync(out)
  await run('get', 'docs', '-o', out)
  await setLong('two')
  expect(await update('docs')).toMatchObject(failure('1 entry was renamed'))
  expect(Object.values(filesIn(at('docs')))).toEqual(['one', 'two'])
  await succeed('get', 'docs/a', '-o', out)
  expect(await update('docs')).toMatchObject(failure(`-o ${out}/. or`))
  expect((await update('docs', '-o', `${out}/.`)).stderr).toContain('1 added, 0 replaced, 1 unchanged')
})

it('restores modes and times, decrypts, reads a backup, and refuses other combinations', async () => {
  const { succeed, run, publish, write, update, folder, parent, at } = await setUp()
  const [secret, key, backup] = [await generateX25519Identity(), join(parent, 'key'), join(parent, 'backup')]
  writeFileSync(key, secret)
  await write({ a: 'one' })
  chmodSync(join(folder, 'a'), 0o640)
  utimesSync(join(folder, 'a'), 1000, 1000)
  const flags = ['--preserve-mode', '--preserve-mtime']
  await succeed('add', '-r', '--name', 'secret', '--encrypt-to', await identityToRecipient(secret), ...flags, folder)
  await publish({}, ...flags)
  await succeed('backup', backup)
  await update('secret', '-i', key)
  for (const args of [['secret', '-i', key], ['docs'], ['docs', '--backup', backup]]) {
    chmodSync(at('a'), 0o600)
    utimesSync(at('a'), 5000, 5000)
    expect(await update(...args)).toMatchObject({ code: 0, lines: ['adjusted a'] })
    expect(lstatSync(at('a'))).toMatchObject({ mode: 0o100640, mtimeMs: 1_000_000 })
    expect(await update(...args)).toMatchObject({ code: 0, lines: [] })
  }
  writeFileSync(at('a'), 'two')
  expect(await update('secret', '-i', key)).toMatchObject(failure('kept a'))
  expect(await update('docs', '--format', 'car')).toMatchObject(failure('cannot be combined'))
  expect(await run('get', 'docs', '--dry-run')).toMatchObject(failure('needs --update'))
})

it('lists the versions in which a path changed, and tells how to get it back', async () => {
  const { succeed, run, publish, folder, parent } = await setUp()
  const publishAs = async (files: Record<string, string>) => (await publish(files, '--name', 'ana/docs')).id
  const added = await publishAs({ 'in/a': 'one' })
  await publishAs({ b: 'b' })
  const changed = await publishAs({ 'in/a': 'three' })
  rmSync(join(folder, 'in'), { recursive: true })
  const removed = await publishAs({ in: 'a file' })
  const { stdout, stderr } = await run('name', 'log', 'ana/docs/in/a')
  expect(stdout).toMatch(
    new RegExp(`^VERSION.*\n${removed} .* removed\n${changed} .* 5 B +changed\n${added} .* added\n$`)
  )
  await succeed(.../run: pinswarm (.*)/.exec(stderr)?.[1]?.split(' ') ?? [], '-o', parent)
  expect(filesIn(parent)).toEqual({ a: 'three' })
  expect(JSON.parse(await succeed('--enc', 'json', 'name', 'log', '/name/ana/docs/b')))
    .toMatchObject({ change: 'added', state: 'replaced', entry: { kind: 'file', size: 1 } })
  await succeed('name', 'rm', 'ana/docs', added)
  expect(await succeed('name', 'log', 'ana/docs/in/')).toMatch(/changed\n.*changed\n.*present\n$/)
  expect(await run('name', 'log', `ana/docs/${'c'.repeat(300)}`)).toMatchObject(failure('has the path'))
  expect(await run('name', 'log', 'ana/other')).toMatchObject(failure('does not exist'))
})

it('names the local entries that the version does not have, because a publish would add them again', async () => {
  const { publish, succeed, update } = await setUp()
  await publish({ a: 'one', 'sub/b': 'two', 'sub/c': 'three' })
  expect((await update('docs')).stderr).not.toContain('Only on this computer')
  await succeed('name', 'mv', 'docs', 'sub/b', 'b')
  expect(await update('docs')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('left alone: sub/b\n') as string
  })
})
