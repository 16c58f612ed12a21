/** Tests that backup and restore handle many small files with few requests, and still report each failure. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { backupRoutes } from '../../../../src/api/routes/backup.ts'
import type { RestRoute } from '../../../../src/api/routes/route.ts'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { importBatch } from '../../../../src/model/pin/editing.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { EditingCluster, factors } from '../../../src/features/editing/editing-cluster.ts'
import { ctlFor } from '../../commands/ctl/peer.ts'

/** With `isOld`, the server behaves as 0.4.0 does, which has no batches. */
async function start ({ isOld = false, peers = 1 } = {}) {
  const cluster = await EditingCluster.of(...Array.from({ length: peers }, () => ({})))
  const { peer } = cluster.at(0)
  const backup = peer.backup ?? expect.unreachable()
  const { pinImport } = backup
  const imports = vi.spyOn(backup, 'pinImport')
  if (isOld) {
    imports.mockImplementation(async (request, options) => await pinImport({ ...request, others: undefined }, options))
  }
  const requests: string[] = []
  const routes = backupRoutes.filter(([, path]) => !isOld || path !== '/pinset/blocks')
    .map(([method, path, handler, name]): RestRoute => [method, path, async (context) => {
      requests.push(name)
      return await handler(context)
    }, name])
  /** Adds files whose texts are `file 0`, `file 1` and so on, and returns their CIDs. */
  async function add (count: number, size: number, options: Partial<AddOptions> = {}): Promise<readonly CID[]> {
    const entries = Array.from({ length: count }, (_, at): AddEntry => ({
      kind: 'file',
      path: `${at}`,
      content: each([new TextEncoder().encode(`file ${at}`.padEnd(size))])
    }))
    const added = await collect(peer.add(each(entries), { pin: defaultPinOptions, ...options }))
    return added.flatMap(({ cid }) => cid ?? [])
  }
  return { cluster, peer, imports, requests, add, ...await ctlFor(peer, { routes }) }
}

it('backs up and restores 300 small files with two requests each way', async () => {
  const [source, target] = [await start(), await start()]
  const cids = await source.add(300, 100)
  const [cid = expect.unreachable()] = cids
  await source.peer.pin(cid, { name: 'first', metadata: { [shareKey]: String(cid), kept: 'yes' } })
  expect((await source.ctl('backup', source.folder)).code).toBe(0)
  expect((await target.ctl('restore', source.folder)).out).toBe('Restored 300 files from snapshot 1.\n')
  expect([source.requests, target.requests]).toEqual([['pinBlocks', 'pinBlocks'], ['pinImport', 'pinImport']])
  const { name, metadata } = await target.peer.pinGet(cid)
  expect([name, metadata]).toEqual(['first', { kept: 'yes' }])
  for (const each of cids) await target.cluster.pinnedOn(1, each)
  expect((await target.ctl('restore', source.folder)).code).toBe(0)
  expect(target.requests).toHaveLength(2)
})

it('restores a file whose content is inlined in its CID, so that the backup has no block of it', async () => {
  const [source, target] = [await start(), await start({ peers: 2 })]
  const cid = CID.createV1(raw.code, identity.digest(new TextEncoder().encode('tiny')))
  await source.peer.pin(cid)
  expect((await source.ctl('backup', source.folder)).code).toBe(0)
  expect(await target.ctl('restore', source.folder)).toMatchObject({ code: 0, error: '' })
  await target.cluster.pinnedOn(2, cid)
})

it('backs up the files of a folder with one request', async () => {
  const source = await start()
  await source.add(100, 100, { wrapWithDirectory: true })
  expect((await source.ctl('backup', source.folder)).code).toBe(0)
  expect(source.requests).toEqual(['pinBlocks', 'pinBlocks'])
})

it('limits the bytes of a batch, and batches only files with the same number of copies', async () => {
  const [source, target] = [await start(), await start({ peers: 2 })]
  await source.add(100, 60_000, { pin: { ...defaultPinOptions, ...factors(1) } })
  await source.add(3, 10)
  await source.ctl('backup', source.folder)
  expect(await target.ctl('restore', source.folder)).toMatchObject({ code: 0, error: '' })
  const sizes = target.imports.mock.calls.map(([{ size }]) => size)
  expect([sizes.length, Math.max(...sizes) <= importBatch.bytes]).toEqual([3, true])
  const placements = (await collect(target.peer.pins())).map((pin) =>
    `${pin.replicationFactorMin} ${pin.allocations.length}`
  )
  expect(new Set(placements)).toEqual(new Set(['1 1', '-1 0']))
})

it('reports each file that fails, and changes no pin that exists', async () => {
  const [source, target] = [await start(), await start()]
  const cids = await source.add(20, 10)
  await source.peer.pin(testCid(9), { name: 'lost' })
  expect(await source.ctl('backup', source.folder, '--search-timeout', '20ms'))
    .toMatchObject({ code: 1, out: expect.stringContaining('Backed up 20 files') as string })
  const car = join(source.folder, 'blocks/000001.car')
  await writeFile(car, (await readFile(car, 'latin1')).replace('file 7 ', 'file X '), 'latin1')
  const [mine = expect.unreachable()] = await target.add(1, 10, { pin: { ...defaultPinOptions, name: 'mine' } })
  const { code, error } = await target.ctl('restore', source.folder)
  expect([code, error.match(/is missing or damaged/g)?.length]).toEqual([1, 2])
  expect(error).toContain(`${cids[7]}: block`)
  expect([(await collect(target.peer.pins())).length, (await target.peer.pinGet(mine)).name]).toEqual([19, 'mine'])
})

it('stores no damaged block of a batch, so that the next backup copies the repaired block', async () => {
  const [source, target] = [await start(), await start()]
  // A raw block has no links, so the backup does not read it again after storing it.
  const [cid = expect.unreachable()] = await source.add(3, 10, { rawLeaves: true })
  const { connector } = source.cluster.at(0)
  const bytes = await connector.blockGet(cid)
  connector.addBlock({ cid, bytes: new TextEncoder().encode('damaged') })
  expect(await source.ctl('backup', source.folder))
    .toMatchObject({ code: 1, error: expect.stringContaining(`block ${cid} is damaged`) as string })
  connector.addBlock({ cid, bytes })
  expect((await source.ctl('backup', source.folder)).code).toBe(0)
  expect((await target.ctl('restore', source.folder)).out).toBe('Restored 3 files from snapshot 1.\n')
})

it('restores the files one by one after their batch has failed', async () => {
  const [source, target] = [await start(), await start()]
  await source.add(5, 10)
  await source.ctl('backup', source.folder)
  target.imports.mockRejectedValueOnce(new Error('no space'))
  expect((await target.ctl('restore', source.folder)).out).toBe('Restored 5 files from snapshot 1.\n')
})

it('works with a server that has no batches', async () => {
  const [source, target] = [await start({ isOld: true }), await start({ isOld: true })]
  await source.add(300, 10)
  expect((await source.ctl('backup', source.folder)).code).toBe(0)
  expect((await target.ctl('restore', source.folder)).out).toBe('Restored 300 files from snapshot 1.\n')
  expect(target.imports.mock.calls.filter(([{ others }]) => others !== undefined)).toHaveLength(1)
})
