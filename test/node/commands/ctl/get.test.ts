/** Tests that `ipfs-cluster-ctl get` writes every entry as stored, or reports it as skipped. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { execFile } from 'node:child_process'
import {
  chmodSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type * as uploadFiles from '../../../../node/commands/ctl/upload/files.ts'
import { bytesOfName } from '../../../../src/base/encoding/file-names.ts'
import { encodeDirectory } from '../../../../src/content/adder/pb-node.ts'
import { initKubo, kuboEnv } from '../../../kubo/repository.ts'
import { has, needs } from '../../../prerequisites.ts'
import { runningCluster } from '../../../src/cluster/test-cluster.ts'
import { ctlFor } from './peer.ts'

/** Simulates a file system that ignores case and Unicode normalization, as on macOS. */
const disk = vi.hoisted(() => ({ isInsensitive: false }))
vi.mock('../../../../node/commands/ctl/upload/files.ts', async (original) => {
  const actual = await original<typeof uploadFiles>()
  const fold = (path: string): string => path.replace(/\/out\/.*/s, (below) => below.toLowerCase().normalize('NFC'))
  return { ...actual, onDisk: (path: string) => actual.onDisk(disk.isInsensitive ? fold(path) : path) }
})

const setUp = async (): ReturnType<typeof ctlFor> => await ctlFor((await runningCluster(1)).at(0).peer)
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
  ])('when the entries are %s, writes one and reports the other as skipped', async (_, one, other) => {
    const { ctl, folder } = await setUp()
    disk.isInsensitive = isInsensitive
    onTestFinished(() => {
      disk.isInsensitive = false
    })
    const out = join(folder, 'out')
    const { code, error } = await ctl(
      'get',
      directory([first, one], [second, other], ['z', file('z')]).toString(),
      '-o',
      out
    )
    const skipped = [one, other].filter((cid) => error.includes(`skipped ${cid}: `))
    expect([code, skipped.length]).toEqual([1, 1])
    const written = Object.values(treeOf(out)).filter((text) => text !== 'directory').toSorted()
    expect(written).toEqual([skipped[0] === one ? '2' : '1', 'z'])
  })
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
