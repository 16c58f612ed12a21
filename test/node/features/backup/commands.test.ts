import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { localTransport } from '../../../../src/api/client.ts'
import { JsonClient } from '../../../../src/api/client/json-client.ts'
import { encodeImport } from '../../../../src/api/pin-import.ts'
import { backupRoutes } from '../../../../src/api/routes/backup.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { EditingCluster, factors } from '../../../src/features/editing/editing-cluster.ts'
import { ctlFor } from '../../commands/ctl/peer.ts'

async function start (peers = 1) {
  const cluster = await EditingCluster.of(...Array.from({ length: peers }, () => ({})))
  const { peer } = cluster.at(0)
  const names = async () => (await collect(peer.pins())).map(({ name }) => name).toSorted()
  return { cluster, peer, names, ...await ctlFor(peer, { routes: backupRoutes }) }
}

async function backedUp () {
  const source = await start()
  const [a, b] = [await source.cluster.add('a', { name: 'a' }), await source.cluster.add('b', { name: 'b' })]
  expect(await source.ctl('backup', source.folder)).toMatchObject({
    code: 0,
    error: `Starting a new backup in ${source.folder}\n`
  })
  return { ...source, a, b }
}

async function replaceIn (path: string, from: string, to: string): Promise<void> {
  await writeFile(path, (await readFile(path, 'latin1')).replace(from, to), 'latin1')
}

it('keeps earlier snapshots, adds a selection to them, and saves none of an empty cluster', async () => {
  const { cluster, peer, ctl, folder, a } = await backedUp()
  expect((await ctl('backup', folder)).out).toBe('Backed up 2 files as snapshot 1, with no new content.\n')
  await peer.unpin(a)
  await ctl('backup', folder)
  for (const name of ['c', 'd']) await cluster.add(name, { name })
  await ctl('backup', folder, '--name', 'c')

  const target = await start()
  expect(await target.ctl('backup', folder)).toMatchObject({ code: 1 })
  expect(await target.ctl('restore', folder, 'b', 'a')).toMatchObject({ code: 1, out: '' })
  expect((await target.ctl('restore', folder)).out).toBe('Restored 2 files from snapshot 3.\n')
  expect(await target.names()).toEqual(['b', 'c'])
  await target.ctl('restore', folder, '--snapshot', '1', `a@${String(a).slice(-6)}`)
  expect(await target.names()).toEqual(['a', 'b', 'c'])
})

it('changes no existing pin, shares nothing, and skips expired files', async () => {
  const { cluster, peer, ctl, folder, a, b } = await backedUp()
  await peer.pin(a, { name: 'a', metadata: { [shareKey]: String(a), kept: 'yes' } })
  // The clock of the test cluster is in the past.
  const old = await cluster.add('old', { name: 'old', expireAt: cluster.clock.now() + 3_600_000 })
  await ctl('backup', folder)

  const target = await start()
  const existing = await target.peer.pinGet(await target.cluster.add('b', { name: 'mine' }))
  expect((await target.ctl('restore', folder)).error).toContain('1 shared file is private now')
  expect([await target.names(), await target.peer.pinGet(b)]).toEqual([['a', 'mine'], existing])
  expect((await target.peer.pinGet(a)).metadata).toEqual({ kept: 'yes' })
  await target.ctl('restore', folder, '--include-expired')
  expect((await target.peer.pinGet(old)).expireAt).toBeUndefined()
})

it('reports repaired content first if no file was missing from the pinset', async () => {
  const { peer, ctl, folder, a } = await backedUp()
  vi.spyOn(peer, 'status').mockResolvedValue({ ...await peer.status(a), peerMap: new Map() })
  expect((await ctl('restore', folder, 'a')).out).toBe('Restored the content of 1 file from snapshot 1.\n')
})

it('keeps the number of copies in a cluster that is too small, and exits with 4', async () => {
  const [source, target] = [await start(2), await start()]
  const cid = await source.cluster.add('a', factors(2))
  await source.ctl('backup', source.folder)
  expect((await target.ctl('restore', source.folder)).code).toBe(4)
  expect(await target.peer.pinGet(cid)).toMatchObject({ ...factors(2), allocations: { length: 1 } })
})

it('names a file that the cluster cannot supply, and never restores its pin', async () => {
  const [{ peer, ctl, folder }, target] = [await backedUp(), await start()]
  await peer.pin(testCid(9), { name: 'lost' })
  const results = [
    await ctl('backup', folder, '--search-timeout', '20ms'),
    await ctl('backup', '--verify', folder),
    await target.ctl('restore', folder)
  ]
  expect(results.map(({ code, error }) => [code, error.split('@')[0]])).toEqual([[1, 'lost'], [0, 'lost'], [1, 'lost']])
  expect(await target.names()).toEqual(['a', 'b'])
  expect((await ctl('restore', '--list', folder)).out.match(/\w+(?=@.*incomplete)/g)).toEqual(['lost'])
})

it('lists a sharded file as incomplete if the backup could not find all of its shards', async () => {
  const { cluster, peer, ctl, folder } = await start()
  await cluster.add('large', { name: 'large', shardSize: 2500 })
  const shard = (await collect(peer.pins())).find(({ type }) => type === 'shard-pin') ?? expect.unreachable()
  await peer.consensus.log.delete(shard.cid)
  expect((await ctl('backup', folder)).code).toBe(1)
  expect((await ctl('backup', '--verify', folder)).error).toMatch(/^large@.*never copied completely/)
  expect((await ctl('restore', '--list', folder)).out).toMatch(/large@.*incomplete/)
})

it('does not pin a file with a damaged block, until --verify and a backup have replaced it', async () => {
  const [{ ctl, folder }, target] = [await backedUp(), await start()]
  await replaceIn(join(folder, 'blocks/000001.car'), 'a 4   ', 'a 5   ')
  expect((await target.ctl('restore', folder)).error).toMatch(/^a@\w+: block \w+ is missing or damaged in the backup/)
  expect(await target.names()).toEqual(['b'])
  const results = [
    await ctl('backup', '--verify', folder),
    await ctl('backup', folder),
    await ctl('backup', '--verify', folder),
    await target.ctl('restore', folder)
  ]
  expect([results.map(({ code }) => code), await target.names()]).toEqual([[4, 0, 0, 0], ['a', 'b']])
  expect(results[2]?.error).toMatch(/000001\.car .*needs no repair.* Keep this file/)
})

it('advises deleting a CAR file only once all of its blocks are replaced', async () => {
  const { ctl, folder } = await backedUp()
  await writeFile(join(folder, 'blocks/000001.car'), '')
  expect((await ctl('backup', '--verify', folder)).error).not.toContain('delete')
  await ctl('backup', folder)
  expect((await ctl('backup', '--verify', folder)).error).toMatch(/000001\.car .*delete this file and its \.index/)
  for (const extension of ['car', 'index']) await rm(join(folder, `blocks/000001.${extension}`))
  expect(await ctl('backup', '--verify', folder)).toMatchObject({ code: 0, error: '' })
})

it('restores the readable lines of a damaged list, and saves the list again', async () => {
  const [{ ctl, folder }, target] = [await backedUp(), await start()]
  const [list = ''] = await readdir(join(folder, 'pins'))
  await replaceIn(join(folder, 'pins', list), '"a"', '"a#')
  expect([(await target.ctl('restore', folder)).code, await target.names()]).toEqual([4, ['b']])
  expect((await ctl('backup', folder)).out).toContain('snapshot 2')
})

it('refuses an import that ends between two blocks', async () => {
  const [{ peer, a }, target] = [await backedUp(), await start()]
  const sections = await collect(
    encodeImport({
      pin: pinWith(a),
      size: 0,
      blocks: each([{ cid: a, bytes: await peer.backup?.block(a, a) ?? expect.unreachable() }])
    })
  )
  const client = new JsonClient({ transport: localTransport(createApi(target.peer, { routes: backupRoutes })) })
  await expect(client.requestBytes('POST', '/pinset/import', { body: each(sections.slice(0, -1)) })).rejects
    .toMatchObject({ code: 400 })
  expect(await target.names()).toEqual([])
})
