/** Real daemons whose block folder is emptied, whose disk is missing, or whose power fails. */
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { run } from '../../processes.ts'
import {
  add,
  createServers,
  eventually,
  factor,
  problems,
  replicated,
  type Server,
  startServers
} from '../support/servers.ts'

const timeout = 300_000
const frequent = { CLUSTER_MONITORPINGINTERVAL: '3s', CLUSTER_DISK_METRICTTL: '6s' }

const blockFiles = async (store: string): Promise<string[]> =>
  (await readdir(join(store, 'blocks'), { recursive: true })).filter((name) => name.includes('/'))
    .map((name) => join(store, 'blocks', name))

it('reports an emptied block folder, and fetches everything again after `store accept`', { timeout }, async (test) => {
  const { a, b } = await createServers(test, frequent, { a: {}, b: {} })
  await a.start()
  await startServers(a, [b])
  const contents = await Promise.all(Array.from({ length: 10 }, async () => await add(a, 20_000, factor(2))))
  await replicated([a, b], contents, 2)
  await b.stop()
  const blocks = join(b.folder, 'helia/blocks')
  await rm(blocks, { recursive: true })
  await mkdir(blocks)

  await b.start()
  await eventually(async () => {
    for (const server of [a, b]) expect(await problems(server)).toContain('storage_failed')
  })
  expect(b.log()).toContain('store accept')
  expect((await b.ctl('ipfs', 'verify')).code).not.toBe(0)
  expect(await readdir(blocks)).toEqual([])

  expect((await run('ipfs-cluster-service', ['store', 'accept'], { env: b.env })).code).toBe(0)
  await replicated([a, b], contents, 2)
  await eventually(async () => expect(await problems(b)).not.toContain('storage_failed'))
})

it('creates nothing while its disk is not mounted, and uses the disk once it is', { timeout }, async (test) => {
  const { a } = await createServers(test, frequent, { a: { CLUSTER_HELIA_FOLDER: 'mount/store' } })
  const [mount, disk] = [join(a.folder, 'mount'), join(a.folder, 'disk')]
  await a.start()
  const { cid, bytes } = await add(a, 20_000, factor(1))
  await a.stop()
  await rename(mount, disk)
  await mkdir(mount)

  await a.start()
  await eventually(async () => expect(await problems(a)).toContain('storage_failed'))
  expect((await a.ctl('add', import.meta.filename)).code).not.toBe(0)
  expect(await readdir(mount)).toEqual([])

  await rename(disk, mount)
  await eventually(async () => expect(await problems(a)).not.toContain('storage_failed'))
  await add(a, 20_000, factor(1))
  expect((await a.ctl('cat', cid)).stdout).toEqual(bytes)
  await eventually(async () => expect(await a.ctlInProcess('status', cid)).toContain('PINNED'))
})

it('keeps block files that were added after a killed fetch through a power loss', { timeout }, async (test) => {
  const works = (command: string, ...args: string[]): boolean => spawnSync(command, args).status === 0
  const folder = await temporaryFolder()
  const [image, copy, mount] = [join(folder, 'image'), join(folder, 'copy'), join(folder, 'mount')]
  await mkdir(mount)
  test.skip(
    !works('truncate', '-s', '128M', image) || !works('mkfs.ext4', image)
      || !works('mount', '-o', 'loop', image, mount),
    'needs a loop device'
  )
  test.onTestFinished(() => void works('umount', '-l', mount))
  const { a, b } = await createServers(
    test,
    { CLUSTER_HELIA_FORMAT: 'files' },
    { a: {}, b: { CLUSTER_HELIA_FOLDER: mount, CLUSTER_HELIA_SYNC: 'true' } }
  )
  const [file, bytes] = [join(folder, 'file'), randomBytes(12 << 20)]
  await writeFile(file, bytes)
  const addFile = async (server: Server): Promise<string> => {
    const { code, stdout } = await server.ctl('add', '-Q', '--local', '--rmin', '-1', '--rmax', '-1', file)
    expect(code).toBe(0)
    return stdout.toString().trim()
  }
  await a.start()
  const cid = await addFile(a)
  // Without one of the blocks, the fetch cannot reach its final sync.
  const [withheld = '', ...others] = await blockFiles(join(a.folder, 'helia'))
  await rm(withheld)
  await b.start(['--bootstrap', `${a.env['CLUSTER_LISTENMULTIADDRESS']?.split(',')[0]}/p2p/${a.id}`])
  await eventually(async () => expect((await blockFiles(mount)).length).toBeGreaterThan(others.length / 2))
  await Promise.all([b.stop('SIGKILL'), a.stop('SIGKILL')])

  await b.start()
  expect(await addFile(b)).toBe(cid)
  await b.stop('SIGKILL')
  // The image has only what the file system has written to its device.
  expect([works('cp', image, copy), works('umount', mount), works('mount', '-o', 'loop', copy, mount)])
    .toEqual([true, true, true])
  await b.start()
  expect((await b.ctl('--timeout', '20', 'cat', cid)).stdout.equals(bytes)).toBe(true)
})
