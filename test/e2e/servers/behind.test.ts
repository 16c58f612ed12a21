/** A real daemon that cannot write its pinset, because that disk is full. */
import { spawnSync } from 'node:child_process'
import { appendFile, mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { fastFailureDetection } from '../../processes.ts'
import { mountSmall } from '../../small-file-system.ts'
import {
  add,
  allocations,
  type Content,
  createServers,
  eventually,
  factor,
  problems,
  replicated,
  request,
  type Server,
  startServers
} from '../support/servers.ts'

const mebibytes = 16

const reportOf = async (server: Server): Promise<unknown> => (await request(server, '/health/replication'))[0]

it('a reconciler whose pinset is on a full disk does not speak for the cluster', { timeout: 600_000 }, async (test) => {
  const { a, b } = await createServers(test, fastFailureDetection, { a: {}, b: {} })
  const [full, other] = a.id < b.id ? [a, b] : [b, a]
  const disk = join(full.folder, 'leveldb')
  await mkdir(disk, { recursive: true })
  if (!mountSmall(disk, mebibytes)) test.skip('needs permission to mount')
  test.onTestFinished(() => void spawnSync('umount', ['-l', disk]))
  await other.start()
  await startServers(other, [full])
  await eventually(async () => expect(await reportOf(other)).toMatchObject({ reconciler: { id: full.id } }))

  // The first changes may fit into the last page of the log, or into the reserve that the peer then releases.
  const ballast = join(disk, 'ballast')
  const contents: Content[] = []
  for (let lacked = 0; lacked < 8; lacked = contents.length - (await allocations(full)).size) {
    await expect(appendFile(ballast, new Uint8Array(mebibytes << 20))).rejects.toThrow('ENOSPC')
    contents.push(await add(other, 1000, `${factor(2)}&name=${'x'.repeat(1000)}`))
  }

  for (const server of [full, other]) {
    await eventually(async () => expect(await problems(server)).toMatch(/is behind.*disk with its pinset is full/))
    const { code, stdout } = await server.ctl('health', 'replication')
    expect([code, stdout.toString()]).toEqual([4, expect.stringContaining('Free space there')])
    expect(await reportOf(server)).toMatchObject({
      reconciler: { id: other.id },
      pins: contents.length,
      counts: { under_replicated: contents.length - (await allocations(full)).size },
      behind: [{ id: full.id, cause: 'disk_full' }]
    })
    expect((await server.ctl('status', '--summary')).stdout.toString()).not.toMatch(/(is|are) safe|No files yet/)
  }

  // Now it has to make the report itself.
  await other.stop()
  expect(await reportOf(full)).toMatchObject({ caveats: expect.arrayContaining(['behind']) as unknown })
  expect((await full.ctl('health', 'replication')).code).not.toBe(0)
  expect((await full.ctl('health', 'replication', '--list', 'under_replicated')).code).not.toBe(0)

  await other.start()
  await rm(ballast)
  await replicated([full, other], contents, 2)
  for (const server of [full, other]) {
    await eventually(async () => await server.ctlInProcess('health', 'replication'))
    await eventually(async () => expect(await problems(server)).not.toContain('behind'))
  }
})
