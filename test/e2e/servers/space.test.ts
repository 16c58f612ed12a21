/** Real daemons with small stores, which must manage their space without an operator. */
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, type TestContext } from 'vitest'
import { run } from '../../processes.ts'
import { mountSmall } from '../../small-file-system.ts'
import { createServers, eventually, peersWith, request, type Server, startServers } from '../support/servers.ts'

const timeout = 600_000
const MB = 1_000_000

async function ctl (server: Server, ...args: string[]): Promise<Buffer> {
  const { code, stdout, stderr } = await server.ctl(...args)
  if (code !== 0) throw new Error(`${args.join(' ')} exited with ${code}: ${String(stdout)}${String(stderr)}`)
  return stdout
}

/** Adds random bytes in one attempt. */
async function add (server: Server, size: number, ...flags: string[]): Promise<{ cid: string, bytes: Buffer }> {
  const [path, bytes] = [join(server.folder, 'upload'), randomBytes(size)]
  await writeFile(path, bytes)
  return { cid: (await server.ctlInProcess('add', '-Q', ...flags, path)).trim(), bytes }
}

async function statusOn (server: Server, cid: string): Promise<unknown> {
  const [info] = await request<{ peer_map: Record<string, unknown> }>(server, `/pins/${cid}?local=true`)
  return info?.peer_map[server.id]
}

const usedOn = async (server: Server): Promise<number | undefined> =>
  (await request<{ storage_used: number }>(server, '/settings'))[0]?.storage_used

/** Puts the store of a server that has not started on a disk of its own. */
function mountStore (test: TestContext, { folder }: Server, mebibytes: number): void {
  const store = join(folder, 'helia')
  spawnSync('mkdir', [store])
  if (!mountSmall(store, mebibytes)) test.skip('needs permission to mount')
  test.onTestFinished(() => void spawnSync('umount', ['-l', store]))
}

it.for(['limit', 'disk'])('rotates a backup through ten times a small %s', { timeout }, async (bound, test) => {
  const shared = { CLUSTER_HELIA_SYNC: 'true', ...bound === 'limit' ? { CLUSTER_HELIA_STORAGEMAX: '40MB' } : {} }
  const { a, b, c } = await createServers(test, shared, { a: {}, b: {}, c: {} })
  // An eighth of each disk is its reserve.
  if (bound === 'disk') { for (const server of [a, b, c]) mountStore(test, server, 48) }
  await a.start()
  await startServers(a, [b, c])
  const kept: Array<Awaited<ReturnType<typeof add>>> = []
  for (let round = 0; round < 37; round++) {
    for (const { cid } of kept.splice(0, kept.length - 2)) await request(a, `/pins/${cid}`, { method: 'DELETE' })
    const flags = ['--wait', '--rmin', '3', '--rmax', '3', ...round % 3 === 0 ? ['--local'] : []]
    kept.push(await add(a, 12 * MB, ...flags))
  }
  await Promise.all([a.stop(), b.stop()])
  for (const { cid, bytes } of kept) expect((await ctl(c, 'cat', cid)).equals(bytes)).toBe(true)
})

it(
  'takes an add again after peers without free space lose their pins, and keeps the last removal',
  { timeout },
  async (test) => {
    const { a, b, c } = await createServers(test, { CLUSTER_HELIA_STORAGEMAX: '400kB' }, { a: {}, b: {}, c: {} })
    await a.start()
    await startServers(a, [b, c])
    const flags = ['--wait', '--raw-leaves', '--rmin', '3', '--rmax', '3']
    const [first, second] = [await add(a, 200_000, ...flags), await add(a, 200_000, ...flags)]
    await eventually(async () => expect(await peersWith(a, 'freespace')).toEqual([]))
    await expect(add(a, 3, ...flags)).rejects.toThrow('pinswarm settings set')

    for (const { cid } of [first, second]) await ctl(a, 'pin', 'rm', cid)
    await eventually(async () => expect(await peersWith(a, 'freespace')).toHaveLength(3))
    await add(a, 3, ...flags)
    await ctl(a, 'pin', 'restore', second.cid)
    expect((await ctl(b, 'cat', second.cid)).equals(second.bytes)).toBe(true)
  }
)

it('does not fetch a pin for every peer that cannot fit, until its limit is raised', { timeout }, async (test) => {
  const { a, b } = await createServers(test, { CLUSTER_PINRECOVERINTERVAL: '2s' }, { a: {}, b: {} })
  await a.start()
  await startServers(a, [b])
  const setLimit = async (size: string): Promise<void> =>
    expect(await run('pinswarm', ['settings', 'set', `storage-limit=${size}`], { env: b.env })).toMatchObject({
      code: 0
    })
  await setLimit('10MB')
  const { cid } = await add(a, 30 * MB, '--local')
  const refused = { status: 'pin_error', error: expect.stringContaining('pinswarm settings set') as unknown }
  for (let round = 0; round < 5; round++) {
    await eventually(async () => expect(await statusOn(b, cid)).toMatchObject(refused))
    expect(await usedOn(b)).toBeLessThan((round + 0.1) * MB)
    await add(a, MB, '--wait')
  }
  await setLimit('40MB')
  await eventually(async () => expect(await statusOn(b, cid)).toMatchObject({ status: 'pinned' }))
})

it('announces no free space while its disk has no free inode', { timeout }, async (test) => {
  const { a } = await createServers(test, { CLUSTER_DISK_METRICTTL: '4s' }, { a: {} })
  mountStore(test, a, 64)
  const store = join(a.folder, 'helia')
  expect(spawnSync('mount', ['-o', 'remount,nr_inodes=100', store]).status).toBe(0)
  await a.start()
  await eventually(async () => expect(await peersWith(a, 'freespace')).toEqual([a.id]))
  await Promise.allSettled(
    Array.from({ length: 100 }, async (_, index) => await writeFile(join(store, `${index}`), ''))
  )
  await eventually(async () => expect(await peersWith(a, 'freespace')).toEqual([]))
})
