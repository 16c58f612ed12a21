/** Real daemons whose folder is older than their second disk, or is a copy of a running one. */
import { cp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { temporaryFolder } from '../../../node/temporary-folder.ts'
import { createServers, eventually, problems, request, type Server, startServers } from '../../support/servers.ts'
import { addFiles, ctl, lostFiles, packSettings, removeFile, settled, store, type StoredFile } from './store.ts'

const timeout = 400_000
const settings = { ...packSettings, CLUSTER_MONITORPINGINTERVAL: '3s', CLUSTER_HELIA_STORAGEMAX: '5MB' }
/** Four of these files fill 92% of the store. */
const size = 1_150_000

/** Starts a server that keeps all content on a disk outside its folder. Returns that disk. */
async function startWithSecondDisk (server: Server): Promise<string> {
  const disk = await temporaryFolder()
  await server.start()
  for (const args of [['add', disk], ['empty', join(server.folder, 'helia/blocks/packs')]]) {
    expect(await store(server, 'disk', ...args)).toMatchObject({ code: 0 })
  }
  return disk
}

/** Copies the folder of a running server, as a snapshot does. Returns a function that restores it. */
async function snapshot (server: Server): Promise<() => Promise<void>> {
  const copy = await temporaryFolder()
  process.kill(server.pid(), 'SIGSTOP')
  await cp(server.folder, copy, { recursive: true })
  process.kill(server.pid(), 'SIGCONT')
  return async () => {
    await server.stop('SIGKILL')
    await rm(server.folder, { recursive: true })
    await cp(copy, server.folder, { recursive: true })
    await server.start()
  }
}

const unclaimed = async (server: Server): Promise<string[]> =>
  (await request<{ cid: string }>(server, '/store/unclaimed')).map(({ cid }) => cid).sort()
const cidsOf = (files: readonly StoredFile[]): string[] => files.map(({ cid }) => cid).sort()

it('keeps the only copies of listed files after its folder is restored', { timeout }, async (test) => {
  const { a, b } = await createServers(
    test,
    { ...settings, CLUSTER_REPLICATIONFACTORMIN: '1', CLUSTER_REPLICATIONFACTORMAX: '1' },
    { a: { CLUSTER_HELIA_GCINTERVAL: '1s' }, b: { CLUSTER_HELIA_STORAGEMAX: '1kB' } }
  )
  await startWithSecondDisk(a)
  await startServers(a, [b])
  const restore = await snapshot(a)
  const files = await addFiles(a, 4, size)
  await eventually(async () => expect(await request(b, '/allocations')).toHaveLength(4))
  await b.stop()
  await restore()
  await eventually(async () => expect(await problems(a)).toMatch(/4[.,]6 MB of unclaimed content/))
  await ctl(a, 'ipfs', 'gc', '--local')
  expect(await a.ctl('ipfs', 'gc', '--local', '--unclaimed'))
    .toMatchObject({ code: 2, stderr: expect.stringContaining('not synchronized') as string })

  await startServers(a, [b])
  await eventually(async () => expect(await request(a, '/pins?local=true&filter=pinned')).toHaveLength(4))
  expect([await lostFiles(a, files), await unclaimed(a)]).toEqual([[], []])
  await eventually(async () => expect(await problems(a)).not.toContain('unclaimed'))
})

it('lets the owner of a lone server pin, erase and delete unclaimed content', { timeout }, async (test) => {
  const { a } = await createServers(test, settings, { a: {} })
  await startWithSecondDisk(a)
  const old = await addFiles(a, 1, size)
  const restore = await snapshot(a)
  const files = await addFiles(a, 3, size)
  const [wanted = '', secret = '', unwanted = ''] = files.map(({ cid }) => cid)
  await restore()
  await expect(addFiles(a, 1, size)).rejects.toThrow('pinswarm ipfs unclaimed')
  expect(await ctl(a, 'ipfs', 'unclaimed')).toContain(`${wanted} | 1.2 MB\n`)
  expect(await unclaimed(a)).toEqual(cidsOf(files))

  await ctl(a, 'pin', 'add', '--wait', wanted)
  expect(await ctl(a, 'pin', 'erase', secret)).toContain('1 erased')
  expect(await unclaimed(a)).toEqual([unwanted])
  expect((await a.ctl('ipfs', 'gc', '--unclaimed')).stderr).toContain('--local')
  await ctl(a, 'ipfs', 'gc', '--local', '--unclaimed')
  expect([await unclaimed(a), await lostFiles(a, [...old, ...files])]).toEqual([[], files.slice(1)])

  // Neither a crash nor a lost index makes garbage unclaimed.
  await removeFile(a, files[0] ?? expect.unreachable())
  await settled(a)
  await a.stop('SIGKILL')
  await rm(join(a.folder, 'helia/index'), { recursive: true })
  await a.start()
  expect(await unclaimed(a)).toEqual([])
})

it('does not let a copy of its folder use its disk, even after the folder was moved', { timeout }, async (test) => {
  const { first, moved, copy } = await createServers(
    test,
    { ...settings, CLUSTER_HELIA_GCINTERVAL: '1s' },
    { first: {}, moved: {}, copy: {} }
  )
  const disk = await startWithSecondDisk(first)
  expect(await store(first, 'disk', 'add', join(first.folder, 'helia/blocks/packs'))).toMatchObject({ code: 0 })
  await first.stop()
  await rm(moved.folder, { recursive: true })
  await rename(first.folder, moved.folder)
  await cp(moved.folder, copy.folder, { recursive: true })
  await moved.start()
  expect(await store(moved, 'disk', 'empty', join(moved.folder, 'helia/blocks/packs'))).toMatchObject({ code: 0 })
  const files = await addFiles(moved, 3, size)

  await copy.start()
  await eventually(async () => expect(await problems(copy)).toContain(`another process uses ${disk}`))
  expect(String((await store(copy, 'disk', 'ls')).stdout)).toMatch(new RegExp(`${disk} +missing`))
  expect((await copy.ctl('ipfs', 'gc', '--local')).code).toBe(1)
  expect(await lostFiles(moved, files)).toEqual([])

  // The lock ends with its process. The copy then finds the disk newer than its records.
  await moved.stop('SIGKILL')
  await eventually(async () => expect(await unclaimed(copy)).toEqual(cidsOf(files)))
  await ctl(copy, 'ipfs', 'gc', '--local')
  await copy.stop()
  await moved.start()
  expect(await lostFiles(moved, files)).toEqual([])
})
