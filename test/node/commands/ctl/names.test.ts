/** Tests `ls`, names as arguments and the summary of `pinswarm`, against in-memory peers. */
import { mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { table } from '../../../../node/commands/ctl/format/table.ts'
import { createNew } from '../../../../node/folders/receive/new-file.ts'
import { createApi } from '../../../../src/api/api.ts'
import { replicationRoutes } from '../../../../src/api/routes/replication.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { safeFileName } from '../../../../src/content/ipfs/dag/portable-names.ts'
import { testCid } from '../../../contract/values.ts'
import { runningCluster } from '../../../src/cluster/test-cluster.ts'
import { watched } from '../../../src/features/repair/watched.ts'
import { serveApi } from '../../http/serve-api.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { runInProcess } from '../run-in-process.ts'
import { runCtlAt } from './peer.ts'

async function setUp (size = 1, options = {}) {
  const [cluster, folder, out] = [
    await runningCluster(size, { disableRepinning: false, ...options }),
    await temporaryFolder(),
    await temporaryFolder()
  ]
  const { peer } = cluster.at(0)
  const { host } = await serveApi(createApi(peer, { routes: replicationRoutes(await watched(cluster.at(0))) }))
  const run = async (...args: string[]) => await runInProcess(runClient, ['--host', host, ...args])
  /** Adds the folder `photos`, with this text in `2024/Cat.txt`, and returns its CID. */
  const addPhotos = async (text: string, name = 'photos'): Promise<string> => {
    await mkdir(join(folder, '2024'), { recursive: true })
    await writeFile(join(folder, '2024/Cat.txt'), text)
    return (await run('add', '-r', '-Q', '--name', name, folder)).stdout.trim()
  }
  return { cluster, peer, host, out, run, addPhotos }
}
const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) as string })

it('lists two versions of a folder with selectors that other commands accept', async () => {
  const { peer, run, addPhotos } = await setUp()
  const [old, recent] = [`photos@${(await addPhotos('one')).slice(-6)}`, `photos@${(await addPhotos('two')).slice(-6)}`]
  for (const name of [old, recent]) {
    expect((await run('ls')).stdout).toMatch(new RegExp(`^${name}/ +\\d+ B +1 +one copy +\\d{4}-`, 'm'))
    expect(await run('cat', 'photos/2024/Cat.txt')).toMatchObject(failure(`${name}/2024/Cat.txt`))
    expect((await run('ls', '-r', '--search', 'cAT.')).stdout).toContain(`${name}/2024/Cat.txt  3 B`)
  }
  expect((await run('cat', `${old}/2024/Cat.txt`, `${recent}/2024/Cat.txt`)).stdout).toBe('onetwo')
  expect((await run('ls', `${old}/`)).stdout).toMatch(/^NAME.*\n\S+\/2024\/ .*\n$/)
  expect(JSON.parse((await run('--enc', 'json', 'ls', `${old}/2024/Cat.txt`)).stdout))
    .toMatchObject({ kind: 'file', size: 3, copies: 1 })
  expect(await run('pin', 'rm', '--no-status', old)).toMatchObject({ code: 0 })
  expect([peer.pinCount(), (await run('cat', 'photos/2024/Cat.txt')).stdout]).toEqual([1, 'two'])
})

it('lists a folder whose content cannot be read, and fails', async () => {
  const { peer, run, addPhotos } = await setUp()
  await addPhotos('one')
  vi.spyOn(peer, 'content').mockRejectedValue(new Error('lost'))
  for (const argument of ['photos', '-r']) {
    const result = await run('ls', argument)
    expect(result).toMatchObject(failure('cannot read the content of photos: lost'))
    expect(result.stdout).toContain('\nphotos/ ')
  }
})

it('changes nothing unless every argument means one whole pin', async () => {
  const { peer, host, run } = await setUp()
  const names = ['a', 'twin', 'twin', '', testCid(9).toString()]
  for (const [at, name] of names.entries()) await peer.pin(testCid(at), { name })
  for (const command of [['pin', 'rm'], ['pin', 'set', '--set-name', 'x'], ['share'], ['unshare'], ['status']]) {
    expect(await run(...command, 'a', 'twin')).toMatchObject(failure('2 files are named "twin"'))
    expect(await run(...command, 'a', 'A')).toMatchObject(failure('no file is named "A"'))
    // Private links can point to a path inside a pin.
    if (command[0]?.endsWith('share') === true) continue
    expect(await run(...command, 'a/inside')).toMatchObject(failure('is a path inside "a"'))
  }
  for (const text of ['', '/', '@', testCid(9).toString()]) expect((await run('pin', 'rm', text)).code).not.toBe(0)
  expect((await runCtlAt(host, ['pin', 'rm', 'a'])).code).toBe(1)
  expect([peer.pinCount(), (await peer.pinGet(testCid(0))).name]).toEqual([5, 'a'])
})

it('accepts every name that ls prints', async () => {
  const { peer, run } = await setUp()
  const tag = testCid(0).toString().slice(-6)
  const names = ['a', 'a', `a@${tag}`, 'a/b', 'a/b/', '/srv/x/', '', 'Zürich', 'Zu\u0308rich', testCid(20).toString()]
  for (const [at, name] of names.entries()) await peer.pin(testCid(at), { name })
  const listed = (await run('--enc', 'json', 'ls')).stdout.split(/(?<=^\})\n/m).slice(0, -1)
    .map((text) => JSON.parse(text) as { name: string, cid: string })
  expect(listed).toHaveLength(names.length)
  for (const { name, cid } of listed) expect((await run('status', name)).stdout.slice(0, cid.length), name).toBe(cid)
})

it('gets a name into a safe path, and replaces nothing', async () => {
  const { out, run, addPhotos } = await setUp()
  await addPhotos('one', '../up')
  expect((await run('get', '../up', '-o', out)).code).toBe(0)
  await writeFile(join(out, '.._up/2024/Cat.txt'), 'mine')
  await symlink('missing', join(out, 'Cat.txt'))
  for (const name of ['../up', '../up/2024/Cat.txt']) {
    expect(await run('get', name, '-o', out)).toMatchObject(failure('already exists'))
  }
  expect(await readFile(join(out, '.._up/2024/Cat.txt'), 'utf8')).toBe('mine')
  expect((await readdir(out)).sort()).toEqual(['.._up', 'Cat.txt'])
  expect(['..', 'NUL.txt', 'a\\b\n', `${'é'.repeat(200)}.jpg`].map(safeFileName))
    .toEqual(['._', '_NUL.txt', 'a_b_', `${'é'.repeat(125)}_.jpg`])
})

it('keeps a file that appears during the download', async () => {
  const path = join(await temporaryFolder(), 'a')
  const write = async (partial: string) => await Promise.all([writeFile(partial, 'new'), writeFile(path, 'mine')])
  await expect(createNew(path, write, () => {})).rejects.toThrow('already exists')
  expect(await readFile(path, 'utf8')).toBe('mine')
})

it('writes a CAR file only if it is complete', async () => {
  const [{ peer, out, run, addPhotos }, other] = [await setUp(), await setUp()]
  const cid = await addPhotos('one')
  expect((await run('get', '--format', 'car', 'photos', '-o', out)).code).toBe(0)
  await other.run('add', '--format', 'car', join(out, 'photos.car'))
  expect((await other.run('cat', `${cid}/2024/Cat.txt`)).stdout).toBe('one')
  const source = peer as ClusterPeer
  const block = source.block.bind(peer)
  vi.spyOn(source, 'block').mockImplementation(async (each) =>
    each.toString() === cid ? await block(each) : await Promise.reject(new Error('lost'))
  )
  expect((await run('get', '--format', 'car', cid, '-o', out)).code).not.toBe(0)
  expect(await readdir(out)).toEqual(['photos.car'])
})

it('reports a dead machine, and removes it by the name that it suggests', async () => {
  const { cluster, peer, run } = await setUp(3, { peername: 'pi' })
  const dead = cluster.at(2)
  await peer.pin(testCid(1), {
    replicationFactorMin: 2,
    replicationFactorMax: 2,
    userAllocations: [cluster.at(0).id, dead.id]
  })
  await cluster.clock.advance(60_000)
  const before = await run('status', '--summary')
  expect(before.stderr + before.stdout).toMatch(/^1 file .*is safe, with 2 copies\.\n/)
  await dead.peer.stop()
  await cluster.clock.advance(60_000)
  const { stdout } = await run('status', '--summary')
  expect(stdout).toMatch(/^1 file has too few copies: pi has been offline[^]*\npi@\w+ +offline since/)
  expect(stdout.match(/offline since \d{4}-\d\d-\d\d \d\d:\d\d/g)).toHaveLength(3)
  expect(await run('peers', 'rm', 'pi')).toMatchObject(failure('3 machines are named'))
  expect(await run('peers', 'rm', /peers rm (\S+)/.exec(stdout)?.[1] ?? '')).toMatchObject({ code: 0 })
  expect(peer.members?.().map(({ state }) => state)).toEqual(['present', 'present'])
})

it('fits a table to the terminal without shortening a name', () => {
  expect([...table(['NAME', 'SIZE'], [['写真', '1'], ['a long\nname', '2']], 14)].join(''))
    .toBe('NAME      SIZE\n写真      1\na long\\nname\n          2\n')
})
