/** Real daemons with a disk that becomes read-only, or hangs. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { temporaryFolder } from '../../../node/temporary-folder.ts'
import { mountExt4, mountHanging } from '../../../small-file-system.ts'
import { createServers, eventually, peersWith, problems, request, type Server } from '../../support/servers.ts'
import { addFile, addFiles, createOnDisk, ctl, lostFiles, packSettings, store } from './store.ts'

const timeout = 400_000
const settings = { ...packSettings, CLUSTER_MONITORPINGINTERVAL: '3s', CLUSTER_DISK_METRICTTL: '6s' }

const packCount = async (disk: string): Promise<number> =>
  (await readdir(disk)).filter((name) => name.endsWith('.car')).length

async function addDisk (server: Server, disk: string): Promise<void> {
  expect(await store(server, 'disk', 'add', disk)).toMatchObject({ code: 0 })
  await eventually(async () => expect((await readdir(disk)).join()).toContain('counter-'))
}

it.for(['packs', 'files'])(
  'raises an alert, and announces no space, when ext4 aborts under %s',
  { timeout },
  async (format, test) => {
    const { server, disk } = await createOnDisk(test, 64, { ...settings, CLUSTER_HELIA_FORMAT: format })
    await server.start()
    const files = await addFiles(server, 2)
    disk.abort()
    await expect(addFile(server, 300_000)).rejects.toThrow()
    await eventually(async () => expect(await problems(server)).toMatch(/helia\/\S+ is not writable/))
    await eventually(async () => expect(await peersWith(server, 'freespace')).toEqual([]))
    expect(await lostFiles(server, files)).toEqual([])
  }
)

it('writes to its other disk while one is read-only, and takes that one back', { timeout }, async (test) => {
  const { a } = await createServers(test, settings, { a: {} })
  const second = await temporaryFolder()
  const disk = mountExt4(second, 64) ?? test.skip('needs mkfs.ext4, and permission to mount')
  test.onTestFinished(() => disk.remove())
  const first = join(a.folder, 'helia/blocks/packs')
  await a.start()
  await addDisk(a, second)
  expect(await store(a, 'disk', 'empty', first)).toMatchObject({ code: 0 })
  const files = await addFiles(a, 2)
  await addDisk(a, first)
  disk.abort()
  files.push(...await addFiles(a, 2))
  await eventually(async () => expect(await problems(a)).toContain(`${second} is not writable`))
  expect([await lostFiles(a, files), await packCount(first)]).toEqual([[], 1])

  disk.mountAgain()
  await eventually(async () => expect(await problems(a)).not.toContain(second))
  expect(await store(a, 'disk', 'empty', first)).toMatchObject({ code: 0 })
  await ctl(a, 'ipfs', 'verify', '--full')
})

it('works while an empty second disk hangs, and names that disk', { timeout }, async (test) => {
  const { a } = await createServers(test, settings, { a: {} })
  const second = await temporaryFolder()
  const disk = await mountHanging(second, 64) ?? test.skip('needs exfat-fuse, and permission to mount')
  test.onTestFinished(() => disk.remove())
  await a.start()
  const files = await addFiles(a, 2)
  await addDisk(a, second)
  disk.hang()
  await eventually(async () => {
    files.push(await addFile(a, 1000))
    // More requests than the peer has threads.
    await Promise.all(Array.from({ length: 20 }, async () => await request(a, '/settings')))
    expect(await problems(a)).toContain(`${second} does not respond`)
  })
  expect(a.log()).not.toContain('the storage has failed')
  await ctl(a, 'ipfs', 'gc')
  await ctl(a, 'health', 'replication')
  expect(await lostFiles(a, files)).toEqual([])

  disk.resume()
  await eventually(async () => expect(await problems(a)).not.toContain(second))
  expect(await store(a, 'disk', 'empty', join(a.folder, 'helia/blocks/packs'))).toMatchObject({ code: 0 })
  expect([await packCount(second) > 0, await lostFiles(a, files)]).toEqual([true, []])
})
