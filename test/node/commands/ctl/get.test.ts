/** Tests that `ipfs-cluster-ctl get` writes every entry as stored, or reports it as renamed or skipped. */
import * as dagPb from '@ipld/dag-pb'
import * as fc from 'fast-check'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { execFile } from 'node:child_process'
import fs, {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, describe, expect, test, vi } from 'vitest'
import type * as uploadFiles from '../../../../node/folders/disk/files.ts'
import { download } from '../../../../node/folders/receive/download.ts'
import type { EntryReader } from '../../../../node/folders/receive/entry-reader.ts'
import type { RemoteNode } from '../../../../src/api/client/content.ts'
import { openApiOf } from '../../../../src/api/openapi-document.ts'
import { bytesOfName } from '../../../../src/base/encoding/file-names.ts'
import { encodeDirectory } from '../../../../src/content/adder/pb-node.ts'
import { isWindowsName } from '../../../../src/content/ipfs/dag/portable-names.ts'
import { initKubo, kuboEnv } from '../../../kubo/repository.ts'
import { has, needs } from '../../../prerequisites.ts'
import { runningCluster } from '../../../src/cluster/test-cluster.ts'
import { storedName } from '../../../src/content/ipfs/dag/stored-name.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { ctlFor } from './peer.ts'

/**
 * Simulates other file systems below `out`. `isInsensitive` ignores case and Unicode normalization, as on macOS. `isFat`
 * rejects some characters and removes final dots, as Linux does on FAT.
 */
const disk = vi.hoisted(() => ({ isInsensitive: false, isFat: false }))
vi.mock('../../../../node/folders/disk/files.ts', async (original) => {
  const actual = await original<typeof uploadFiles>()
  const fold = (name: string): string => name.toLowerCase().normalize('NFC')
  function resolve (folder: string, given: string): string {
    if (disk.isFat && /[:?]/.test(given)) throw systemError('EINVAL')
    const name = disk.isFat ? given.replace(/\.+$/, '') : given
    const present = disk.isInsensitive && existsSync(folder) ? readdirSync(folder) : []
    return `${folder}/${present.find((each) => fold(each) === fold(name)) ?? name}`
  }
  const onDisk = (path: string) => {
    const [, top, below = ''] = /^(.*?\/out)\/(.+)$/s.exec(path) ?? []
    return actual.onDisk(top === undefined ? path : below.split('/').reduce(resolve, top))
  }
  return { ...actual, onDisk }
})

afterEach(() => {
  Object.assign(disk, { isInsensitive: false, isFat: false })
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const systemError = (code: string): Error => Object.assign(new Error(code), { code })
function failCalls (call: 'chmod' | 'symlink', code: string): void {
  vi.spyOn(fs.promises, call).mockRejectedValue(systemError(code))
  vi.spyOn(fs, `${call}Sync`).mockThrow(systemError(code))
  syncBuiltinESMExports()
}

const setUp = async (): ReturnType<typeof ctlFor> =>
  await ctlFor((await runningCluster(1)).at(0).peer, { describe: openApiOf })
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1')

/**
 * Maps each path in a directory tree to a description of its entry. Names and contents are read as Latin-1, so that
 * each byte is one character.
 */
function treeOf (root: string, { metadata = false } = {}, below = ''): Record<string, string> {
  const path = latin1(root + below)
  const stats = lstatSync(path)
  const about = metadata ? ` ${(stats.mode & 0o7777).toString(8)} ${Math.round(stats.mtimeMs)}` : ''
  if (stats.isSymbolicLink()) return { [below]: `-> ${readlinkSync(path, 'latin1')}${about}` }
  if (stats.isFile()) return { [below]: readFileSync(path, 'latin1') + about }
  const children = readdirSync(path, 'latin1').map((name) => treeOf(root, { metadata }, `${below}/${name}`))
  return Object.fromEntries([[below, `directory${about}`], ...children.flatMap((child) => Object.entries(child))])
}

test.runIf(process.platform === 'linux')('preserves the exact bytes of file names and symlink targets', async () => {
  const { ctl, folder } = await setUp()
  const [source, out] = [join(folder, 'in'), join(folder, 'out')]
  const bom = '\xef\xbb\xbf'
  mkdirSync(latin1(`${source}/d\xe4`), { recursive: true })
  for (const name of ['M\xfcller.txt', 'M\xf6ller.txt', 'twin', `${bom}twin`, 'd\xe4/x']) {
    writeFileSync(latin1(`${source}/${name}`), name)
  }
  symlinkSync(latin1('M\xfcller.txt'), `${source}/latin`)
  symlinkSync(latin1(`${bom}twin`), `${source}/bom`)
  const root = (await ctl('add', '-r', '-Q', source)).out.trim()
  // The second run replaces the files of the first.
  for (const _ of [1, 2]) {
    mkdirSync(out, { recursive: true })
    expect(await ctl('get', root, '-o', out)).toEqual({ code: 0, out: '', error: '' })
    expect(treeOf(join(out, root))).toEqual(treeOf(source))
  }
})

/** Creates an identity CID, which contains its block and so does not need to be added. */
const inline = (code: number, bytes: Uint8Array): CID => CID.createV1(code, identity.digest(bytes))
const file = (text: string): CID => inline(0x55, bytesOfName(text))
const link = (target: string): CID =>
  inline(
    dagPb.code,
    dagPb.encode({ Data: new UnixFS({ type: 'symlink', data: bytesOfName(target) }).marshal(), Links: [] })
  )
const directory = (...entries: ReadonlyArray<readonly [string, CID]>): CID =>
  inline(
    dagPb.code,
    encodeDirectory(Uint8Array.of(8, 1), entries.map(([name, cid]) => ({ name: bytesOfName(name), cid, size: 0 })))
  )

describe.each([
  ['the same name', 'a', 'a', false],
  ['names that differ in case', 'A', 'a', true],
  ['names that differ in normalization', 'u\u0308', '\u00fc', true]
])('two entries with %s', (_, first, second, isInsensitive) => {
  test.each([
    ['files', file('1'), file('2')],
    ['directories', directory(['x', file('1')]), directory(['x', file('2')])],
    ['a file and a link', file('1'), link('2')],
    ['a directory and a file', directory(['x', file('1')]), file('2')]
  ])('when the entries are %s, renames one, and a second run changes nothing', async (_, one, other) => {
    disk.isInsensitive = isInsensitive
    const { get } = await getter(directory([first, one], [second, other], ['z', file('z')]))
    const result = await get()
    expect([result.code, result.error.match(/^renamed .*: its name conflicts/gm)?.length]).toEqual([1, 1])
    const written = Object.values(result.tree).filter((text) => text !== 'directory').map((text) => text.slice(-1))
    expect(written.toSorted()).toEqual(['1', '2', 'z'])
    expect(await get()).toEqual(result)
    expect(await get('--update', '--overwrite')).toMatchObject({ code: 1, tree: result.tree })
  })
})

/** Returns a function that downloads `root` into `out/root`, and reads the result. */
async function getter (root: CID) {
  const { ctl, folder } = await setUp()
  const out = join(folder, 'out')
  mkdirSync(out)
  // Wrap the content in a folder to give it a name, because an identity CID is too long for a file name.
  const path = `${directory(['root', root])}/root`
  const get = async (...flags: string[]) => {
    const { code, error } = await ctl('get', path, '-o', out, ...flags)
    return { code, error: error.replaceAll(`${out}/`, ''), tree: treeOf(join(out, 'root')) }
  }
  return { get, out, root: join(out, 'root') }
}

test('renames what the file system rejects or changes, and never replaces a file with it', async () => {
  disk.isFat = true
  const { get, root } = await getter(directory(['Inc.', directory(['x', file('1')])], ['a:b.txt', file('2')]))
  expect(await get()).toEqual({
    code: 1,
    error: `renamed Inc. to root/Inc_~11ab5050: the file system does not allow its name
renamed a:b.txt to root/a_b~d3d4fb6d.txt: the file system does not allow its name
error : the download has finished, but 2 entries were renamed. For an exact copy, use an empty folder with a short path, another file system, or --format car
`,
    tree: { '': 'directory', '/Inc_~11ab5050': 'directory', '/Inc_~11ab5050/x': '1', '/a_b~d3d4fb6d.txt': '2' }
  })
  for (const path of ['Inc_~11ab5050/x', 'a_b~d3d4fb6d.txt']) writeFileSync(join(root, path), 'edited')
  const second = await get()
  expect(Object.values(second.tree).toSorted()).toEqual(['1', '2', 'directory', 'directory', 'edited', 'edited'])
  expect(await get()).toEqual(second)
  expect((await get('--update')).error).toContain('kept Inc./x: it matches no stored version')
  expect(Object.values((await get('--update', '--overwrite')).tree)).not.toContain('edited')
})

test('updates a file that the file system lists in another case', async () => {
  disk.isInsensitive = true
  const { get, root } = await getter(directory(['README', file('1')]))
  mkdirSync(root)
  writeFileSync(join(root, 'readme'), 'mine')
  expect(await get('--update')).toMatchObject({ code: 1, tree: { '/readme': 'mine' } })
  expect(await get('--update', '--overwrite')).toMatchObject({ code: 0, tree: { '/readme': '1' } })
})

test('shortens a name that is too long, and writes nothing through an existing link', async () => {
  const { get, out, root } = await getter(
    directory(['d', directory(['x', file('1')])], [`${'n'.repeat(300)}.txt`, file('2')])
  )
  for (const path of [root, join(out, 'elsewhere')]) mkdirSync(path)
  symlinkSync('../elsewhere', join(root, 'd'))
  const { code, tree } = await get()
  expect([code, readdirSync(join(out, 'elsewhere'))]).toEqual([1, []])
  expect(Object.keys(tree).toSorted().join(' ')).toMatch(/^ \/d \/d~\w{8} \/d~\w{8}\/x \/n{115}~\w{8}\.txt$/)
})

test('finishes although it can create no links and set no modes', async () => {
  const { ctl, folder } = await setUp()
  const [source, out] = [join(folder, 'in'), join(folder, 'out')]
  mkdirSync(source)
  writeFileSync(join(source, 'a'), 'one')
  symlinkSync('a', join(source, 'link'))
  // A new entry never has the sticky bit, so each of them needs a chmod.
  for (const path of [source, join(source, 'a')]) chmodSync(path, 0o1755)
  const root = (await ctl('add', '-r', '-Q', '--preserve-mode', source)).out.trim()
  failCalls('symlink', 'EPERM')
  failCalls('chmod', 'EPERM')
  const { code, error } = await ctl('get', root, '-o', out)
  expect([code, treeOf(out)]).toEqual([1, { '': 'directory', '/a': 'one' }])
  expect(error).toMatch(/^skipped \w+: link: the symbolic link cannot be created \(operation not permitted\)\n/)
  expect(error).toContain('could not set the mode or time of ., a: operation not permitted\n')
})

test('stops at a full disk', async () => {
  const { get, root } = await getter(directory(['d', directory()], ['e', directory()]))
  mkdirSync(root)
  const { mkdir } = fs.promises
  vi.spyOn(fs.promises, 'mkdir').mockRejectedValue(systemError('ENOSPC')).mockImplementationOnce(mkdir)
  syncBuiltinESMExports()
  expect(await get()).toMatchObject({ code: 1, error: 'error : ENOSPC\n' })
})

type Stored = string | { readonly mode?: number, readonly entries: ReadonlyArray<readonly [string, Stored]> }

/** Downloads a tree from memory. Its files have the mode that Windows reports. */
async function downloadTree (root: Stored, path: string, name: string, platform: NodeJS.Platform) {
  async function* streamOf<T> (items: readonly T[]): AsyncGenerator<T> {
    yield* items
  }
  const nodeOf = (stored: Stored): RemoteNode =>
    typeof stored === 'string'
      ? { kind: 'file', size: undefined, mode: 0o666, content: streamOf([Buffer.from(stored)]) }
      : {
        kind: 'directory',
        mode: stored.mode,
        entries: streamOf(stored.entries.map(([name, child]) => ({
          name,
          cid: JSON.stringify(child),
          size: 0n,
          type: typeof child === 'string' ? 'file' : 'directory'
        })))
      }
  const node = async (cid: string) => await Promise.resolve({ ...nodeOf(JSON.parse(cid) as Stored), cid })
  const read: EntryReader['read'] = async ({ cid }, _, use) => await use(await node(cid))
  return await download(
    { source: { node }, read, list: async ({ cid }) => await node(cid) },
    JSON.stringify(root),
    path,
    {
      signal: new AbortController().signal,
      name,
      platform
    }
  )
}

test('on Windows, saves every file of any tree once, inside the target, under a valid name', async () => {
  disk.isInsensitive = true
  const entriesOf = <T>(child: fc.Arbitrary<T>) => fc.array(fc.tuple(storedName, child), { maxLength: 5 })
  const files = fc.constant('')
  const trees = fc.record({ entries: entriesOf(fc.oneof(files, fc.record({ entries: entriesOf(files) }))) })
  await fc.assert(
    fc.property(storedName, trees, async (name, shape) => {
      const contents: string[] = []
      const filled = (stored: Stored): Stored =>
        typeof stored === 'string'
          ? String(contents.push(String(contents.length + 1)))
          : { entries: stored.entries.map(([each, child]) => [each, filled(child)]) }
      const [root, folder] = [filled(shape), await temporaryFolder()]
      mkdirSync(join(folder, 'out'))
      await downloadTree(root, join(folder, 'out'), name, 'win32')
      const tree = treeOf(folder)
      expect(Object.values(tree).filter((text) => text !== 'directory').toSorted()).toEqual(contents.toSorted())
      expect([readdirSync(folder), readdirSync(join(folder, 'out')).length]).toEqual([['out'], 1])
      const names = readdirSync(folder, { recursive: true, encoding: 'utf8' }).flatMap((path) => path.split('/'))
      expect(names.filter((each) => !isWindowsName(each))).toEqual([])
      await downloadTree(root, join(folder, 'out'), name, 'win32')
      expect(treeOf(folder)).toEqual(tree)
    }),
    { seed: 1, numRuns: 40 }
  )
})

test.for([0o666, 0o444])('ignores the modes of a folder that was stored on Windows with mode %i', async (mode) => {
  const folder = await temporaryFolder()
  mkdirSync(join(folder, 'usual'))
  writeFileSync(join(folder, 'usual/a'), '')
  expect(await downloadTree({ mode, entries: [['a', '']] }, folder, 'stored', 'linux')).toEqual([])
  const modesOf = (name: string) => ['', 'a'].map((path) => lstatSync(join(folder, name, path)).mode)
  expect(modesOf('stored')).toEqual(modesOf('usual'))
})

test.runIf(has('kubo') && process.platform === 'linux')(
  `restores mode and mtime as kubo does${needs('kubo')}`,
  async () => {
    const { ctl, folder } = await setUp()
    const repository = join(folder, 'kubo')
    await initKubo(repository, [])
    await promisify(execFile)('sh', [
      '-ec',
      `
    mkdir -p in/shared in/readonly in/sharded
    echo a > in/open; echo b > in/setuid; echo c > in/readonly/private; head -c 300000 /dev/zero > in/large
    for name in $(seq 20); do echo $name > in/sharded/a-name-long-enough-to-shard-$name; done
    ln -s open in/link
    chmod 666 in/open; chmod 6755 in/setuid; chmod 400 in/readonly/private; chmod 1777 in/shared; chmod 500 in/readonly
    touch -d '2001-02-03 04:05:06.123' in/open in/large in/shared in/readonly in/sharded in
    touch -h -d 2002-01-01 in/link; touch -d 1960-01-01 in/setuid
    ipfs config Import.UnixFSHAMTDirectorySizeThreshold 1KiB
    root=$(ipfs add -Qr --preserve-mode --preserve-mtime in)
    ipfs dag export $root > in.car
    ipfs get $root -o expected`
    ], { cwd: folder, env: { ...process.env, ...kuboEnv(repository) } })
    const root = (await ctl('add', '-Q', '--format', 'car', join(folder, 'in.car'))).out.trim()
    const { code } = await ctl('get', root, '-o', join(folder, 'out'))
    const [actual, fromKubo] = ['out', 'expected'].map((name) => treeOf(join(folder, name), { metadata: true }))
    for (const name of ['in', 'out', 'expected']) chmodSync(join(folder, name, 'readonly'), 0o700)
    expect(code).toBe(0)
    expect(fromKubo?.['/setuid']).toMatch(/ 6755 -\d+$/)
    expect(actual).toEqual({ ...fromKubo, '/setuid': fromKubo?.['/setuid']?.replace(' 6755 ', ' 755 ') })
  }
)
