/** Runs the `store` commands on real folders, and opens the stores that they leave. */
import { CarReader } from '@ipld/car'
import { spawnSync } from 'node:child_process'
import { cp, mkdir, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { blockFile } from '../../../../node/ipfs/files/block-names.ts'
import { packsIn } from '../../../../node/ipfs/store/disk-editor.ts'
import { formatOf, type StoreFormat } from '../../../../node/ipfs/store/layout.ts'
import { StoreDisk } from '../../../../node/ipfs/store/store-disk.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { numberedBlock } from '../../../contract/block-storage.ts'
import { collect } from '../../../contract/values.ts'
import { createKubo } from '../../../interop/programs.ts'
import { has, needs } from '../../../prerequisites.ts'
import { mountSmall } from '../../../small-file-system.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const three = await Promise.all([numberedBlock(1, 10_000), numberedBlock(2, 10_000), numberedBlock(3, 100)])
const numbered = async (count: number, size: number): Promise<readonly Block[]> =>
  await Promise.all(Array.from({ length: count }, (_, number) => numberedBlock(number, size)))
const failure = (text: string, code = 1): object => ({ code, stderr: expect.stringContaining(text) as unknown })
const success = { code: 0 }
const patiently = { timeout: 40_000, interval: 100 }

function peerAt (peer: string) {
  const store = join(peer, 'helia')
  const service = async (...args: string[]) =>
    await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: peer } })
  const open = async (format?: StoreFormat): Promise<StoreDisk> => {
    const disk = new StoreDisk({ peer, store }, silentLogger.forComponent('helia'), { format, sync: false })
    onTestFinished(async () => await disk.unwatch().then(async () => await disk.close()))
    await disk.open()
    return disk
  }
  const missing = async (blocks: readonly Block[] = three): Promise<readonly Block[]> => {
    const disk = await open()
    const found = await Promise.all(blocks.map(({ cid }) => disk.storage.get(cid)))
    await disk.close()
    return blocks.filter((_, at) => found[at] === undefined)
  }
  const run = async (...args: string[]) => await service('store', ...args)
  return { peer, store, packs: join(store, 'blocks/packs'), service, run, open, missing }
}

async function stored (format: StoreFormat, blocks: readonly Block[] = three, folder?: string) {
  const peer = peerAt(folder ?? await temporaryFolder())
  await peer.service('init', '--ipfs', 'helia')
  const disk = await peer.open(format)
  for (const block of blocks) await disk.storage.put(block)
  await disk.close()
  return peer
}

/** A second call undoes the damage. */
async function damageFirstBlock (packs: string): Promise<void> {
  const [path = ''] = await packsIn(packs)
  await writeFile(path, (await readFile(path)).map((byte, at) => at >= 500 && at < 510 ? ~byte : byte))
}

it.each([['files', 'packs'], ['packs', 'files']] as const)(
  'keeps %s although %s is configured',
  async (format, other) => {
    const { store, open } = await stored(format)
    expect([await (await open(other)).storage.has(three[0].cid), await formatOf(store)]).toEqual([true, format])
  }
)

it('keeps and lists a corrupt block file, and converts it once it is restored', async () => {
  const { store, run, missing } = await stored('files')
  const { file } = blockFile(join(store, 'blocks'), blockKey(three[0].cid))
  await writeFile(file, 'rotten')
  expect(await run('convert', 'packs')).toMatchObject(failure(file, 4))
  expect([await missing(), await readFile(file, 'utf8')]).toEqual([[three[0]], 'rotten'])
  await writeFile(file, three[0].bytes)
  expect(await run('convert', 'packs')).toMatchObject(success)
  expect(await missing()).toEqual([])
  expect((await run('convert', 'packs')).stdout).toContain('Nothing to convert')
})

it('keeps the pack of a corrupt block, and converts the other blocks', async () => {
  const { store, packs, run, missing } = await stored('packs')
  await damageFirstBlock(packs)
  expect(await run('convert', 'files')).toMatchObject(failure('.car: 1 block is damaged or unreadable', 4))
  expect([await missing(), await readdir(store)]).toEqual([[three[0]], ['blocks', 'pins']])
  // The damage was in the cable.
  await damageFirstBlock(packs)
  expect(await run('convert', 'packs')).toMatchObject(success)
  expect(await missing()).toEqual([])
})

it('converts nothing while the peer runs, or while its disk is missing', async () => {
  const { peer, store, run } = await stored('files')
  expect(await run('convert', 'zip')).toMatchObject(failure('"packs" or "files"'))
  const lock = await lockFolder(peer)
  expect(await run('convert', 'packs')).toMatchObject(failure('Stop the server'))
  expect(await run('salvage', join(peer, 'rescued'))).toMatchObject(failure('Stop the server'))
  await lock.release()
  await rename(join(store, 'blocks'), join(peer, 'unmounted'))
  expect(await run('convert', 'packs')).toMatchObject(failure('Mount the right disk'))
  expect(await readdir(store)).toEqual(['pins'])
})

it('refuses to open a half-converted store, and sets the empty database of an earlier release aside', async () => {
  const { store, run, open, missing } = await stored('files')
  await run('convert', 'packs')
  await writeFile(join(store, 'converting'), '')
  await rm(join(store, 'pins'))
  await mkdir(join(store, 'pins'))
  await expect(open()).rejects.toThrow('store convert packs')
  expect(await run('convert', 'files')).toMatchObject(success)
  expect(await missing()).toEqual([])
})

it('converts on a disk that only has its reserve left, and refuses a mounted pin database', async (test) => {
  const mount = (folder: string): void => {
    if (!mountSmall(folder, 64)) test.skip('needs permission to mount')
    onTestFinished(() => void spawnSync('umount', ['-l', folder]))
  }
  const [folder, other, blocks] = [await temporaryFolder(), await temporaryFolder(), await numbered(150, 262_158)]
  mount(folder)
  const { packs, run, missing } = await stored('packs', blocks, folder)
  await writeFile(join(packs, 'reserve'), Buffer.alloc(8 << 20))
  await expect(writeFile(join(folder, 'ballast'), Buffer.alloc(64 << 20))).rejects.toThrow('ENOSPC')
  for (const format of ['files', 'packs']) {
    expect(await run('convert', format)).toMatchObject(success)
    expect(await missing(blocks)).toHaveLength(0)
  }
  await mkdir(join(other, 'helia/pins'), { recursive: true })
  mount(join(other, 'helia/pins'))
  expect(await (await stored('files', three, other)).run('convert', 'packs')).toMatchObject(failure('mount point'))
})

it('salvages the intact blocks of a damaged pack into a CAR file', async () => {
  const { peer, packs, run } = await stored('packs')
  expect(await run('salvage', join(peer, 'whole'))).toMatchObject({ code: 0, stderr: 'Reading pack 1 of 1\n' })
  expect(await run('salvage', packs)).toMatchObject(failure('not empty'))
  expect(await run('salvage', join(peer, 'none'), peer)).toMatchObject(failure('no block was saved'))
  await damageFirstBlock(packs)
  expect(await run('salvage', join(peer, 'rest'), packs)).toMatchObject(failure('skipped 10 kB', 4))
  const [car = ''] = await packsIn(join(peer, 'rest'))
  const cids = await collect((await CarReader.fromBytes(await readFile(car))).cids())
  expect(cids.map(String)).toEqual(three.slice(1).map(({ cid }) => String(cid)))
})

it.runIf(has('kubo'))(`kubo rejects a damaged pack, and imports what was salvaged${needs('kubo')}`, async () => {
  const [{ peer, packs, run }, kubo] = await Promise.all([stored('packs'), createKubo()])
  onTestFinished(async () => await kubo.stop().then(async () => await kubo.remove()))
  await kubo.start()
  const importFrom = async (folder: string): Promise<string> => {
    const body = new FormData()
    for (const path of await packsIn(folder)) body.append('file', new Blob([await readFile(path)]))
    const url = `http://127.0.0.1:${kubo.apiPort}/api/v0/dag/import?pin-roots=false&stats=true`
    return await (await fetch(url, { method: 'POST', body })).text()
  }
  await damageFirstBlock(packs)
  expect(await importFrom(packs)).toContain('mismatch')
  await run('salvage', join(peer, 'rest'))
  expect(await importFrom(join(peer, 'rest'))).toContain('"BlockCount":2')
  for (const { cid, bytes } of three.slice(1)) {
    expect(Buffer.from(bytes).equals(await kubo.cat(String(cid)) ?? Buffer.of())).toBe(true)
  }
})

it('rebuilds a large index in the background, and reports its progress', async () => {
  const { store, open } = await stored('packs', await numbered(66, 1 << 20))
  await rm(join(store, 'index/CURRENT'))
  const disk = await open()
  await expect(disk.storage.size()).rejects.toThrow('0% done')
  expect(disk.hasDisk).toBe(true)
  await disk.watch(async () => {})
  await vi.waitFor(async () => expect(await disk.storage.size()).toBe(66n << 20n), patiently)
})

it.each(['while it runs', 'with state crdt repair'])('replaces a damaged index %s', async (way) => {
  const blocks = await numbered(500, 100)
  const { store, service, open, missing } = await stored('packs', blocks)
  // This start writes the log of the index to a table. Its first entries are not read when the store opens.
  await missing()
  const table = join(store, 'index', (await readdir(join(store, 'index'))).find((name) => name.endsWith('.ldb')) ?? '')
  await writeFile(table, (await readFile(table)).fill(255, 0, 8000))
  if (way === 'while it runs') {
    const disk = await open()
    const readAll = async (): Promise<unknown> => await Promise.all(blocks.map(({ cid }) => disk.storage.has(cid)))
    await expect(readAll()).rejects.toThrow('will be rebuilt')
    await disk.watch(async () => {})
    await vi.waitFor(async () => expect(await readAll()).not.toContain(false), patiently)
  } else {
    await rm(join(store, 'records/CURRENT'))
    expect(await service('state', 'crdt', 'repair')).toMatchObject(success)
    expect(await missing(blocks)).toEqual([])
  }
})

it('refuses the disk changes that would endanger content', async () => {
  const [{ peer, store, packs, run }, other, files] = [
    await stored('packs'),
    await stored('packs'),
    await stored('files')
  ]
  const second = join(peer, 'second')
  expect(await files.run('disk', 'add', second)).toMatchObject(failure('store convert packs'))
  expect(await run('disk', 'empty', packs)).toMatchObject(failure('no disk would be left'))
  expect(await run('disk', 'add', other.packs)).toMatchObject(failure('another store'))
  expect(await run('disk', 'add', other.peer)).toMatchObject(failure('other files'))
  expect(await run('disk', 'add', join(store, 'more'))).toMatchObject(failure('inside the store'))
  expect(await run('disk', 'add', join(peer, 'unmounted/disk'))).toMatchObject(failure('Mount the disk'))
  await symlink(second, join(peer, 'alias'))
  for (const path of [second, join(peer, 'alias')]) expect(await run('disk', 'add', path)).toMatchObject(success)
  expect(JSON.parse((await run('disk', 'ls', '--json')).stdout)).toMatchObject([{ packs: 1 }, { packs: 0 }])
  expect(await run('disk', 'forget', packs)).toMatchObject(failure('is not missing'))
  expect(await run('convert', 'files')).toMatchObject(failure(`run \`store disk empty ${second}\``))
})

it('accepts a repeated disk command, but no folder that was never a disk', async () => {
  const [{ peer, store, packs, run }, second] = [await stored('packs'), await temporaryFolder()]
  for (const text of ['Added', 'Nothing to add']) expect((await run('disk', 'add', second)).stdout).toContain(text)
  await run('disk', 'forget', '--force', packs)
  expect(await run('disk', 'forget', packs)).toMatchObject(success)
  expect(await run('disk', 'empty', packs)).toMatchObject(failure('still has packs'))
  expect(await run('convert', 'files')).toMatchObject(failure(`store disk add ${packs}`))
  await run('disk', 'add', packs)
  await run('disk', 'forget', '--force', second)
  for (const verb of ['empty', 'forget']) {
    expect(await run('disk', verb, second)).toMatchObject(success)
    for (const path of [`${second}x`, await temporaryFolder(), peer, join(store, 'records')]) {
      expect(await run('disk', verb, path)).toMatchObject(failure('is not a disk'))
    }
  }
})

it('keeps its added disks when it moves or loses its databases, but does not share them with a running copy', async () => {
  const [original, second] = [await stored('packs'), await temporaryFolder()]
  await original.run('disk', 'add', second)
  expect(await original.run('disk', 'empty', original.packs)).toMatchObject(success)
  const { peer, store, run, missing } = peerAt(await temporaryFolder())
  await cp(original.peer, peer, { recursive: true })
  const running = await original.open()
  await expect(missing()).rejects.toThrow(`another process uses ${second}`)
  expect(await run('disk', 'ls')).toMatchObject({ stdout: expect.stringContaining('missing') as string })
  await running.close()
  expect(await missing()).toEqual([])
  for (const name of ['records', 'index']) await rm(join(store, name), { recursive: true })
  expect(await run('accept')).toMatchObject(success)
  expect(await missing()).toEqual([])
})
