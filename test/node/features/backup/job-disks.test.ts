/** Tests that a backup job writes only to its own disks, also if 0.7.0 has marked them. */
import { readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { createApi } from '../../../../src/api/api.ts'
import { backupRoutes } from '../../../../src/api/routes/backup.ts'
import { EditingCluster } from '../../../src/features/editing/editing-cluster.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { serveApi } from '../../http/serve-api.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

async function twoDisks (one: readonly string[], other: readonly string[]) {
  const [cluster, mounts] = [await EditingCluster.of({}), await temporaryFolder()]
  const { peer, id } = cluster.at(0)
  const { host } = await serveApi(createApi(peer, { routes: backupRoutes }))
  const [a, b] = [join(mounts, 'a'), join(mounts, 'b')]
  const job = async (run: string, ...args: readonly string[]) =>
    await runInProcess(runClient, ['--host', host, 'backup', ...args], {
      env: { PINSWARM_JOB: run, PINSWARM_JOB_INTERVAL: '86400000' }
    })
  const both = async (run = 'repeat') => [await job(run, a, ...one), await job(run, b, ...other)]
  const photos = await cluster.add('photos', { name: 'photos' })
  await cluster.add('taxes', { name: 'taxes' })
  expect(await both('first')).toMatchObject(succeeded)
  return {
    cluster,
    photos,
    a,
    b,
    job,
    both,
    files: async () => await readdir(mounts, { recursive: true }),
    swap: async () => {
      for (const [from, to] of [[a, `${a}2`], [b, a], [`${a}2`, b]] as const) await rename(from, to)
    },
    markAsBefore: async () => {
      for (const disk of [a, b]) {
        for (const name of await readdir(disk)) if (name.startsWith('job-')) await rm(join(disk, name))
        await writeFile(join(disk, `job-${id.toString()}`), 'The jobs of this server may write to this backup.\n')
      }
    }
  }
}

const succeeded = [{ code: 0 }, { code: 0 }]
const refusal = { code: 1, stderr: expect.stringContaining('holds another backup') as string }
const selections = [
  [[], ['photos']],
  [[], ['--name-prefix=ph']],
  [['taxes'], ['photos']],
  [['--name=taxes'], ['--name=photos']]
] as const

it.for([...selections, [[], []]] as const)('writes nothing to swapped disks: %j', async ([one, other]) => {
  const { cluster, b, both, swap, files } = await twoDisks(one, other)
  await cluster.add('new', { name: 'new' })
  await swap()
  const [before, results] = [await files(), await both()]
  expect(results).toMatchObject([refusal, refusal])
  expect(results[0]?.stderr).toContain(`It belongs to the job for ${b}.`)
  expect(await files()).toEqual(before)
  await swap()
  expect(await both()).toMatchObject(succeeded)
})

it.for(selections)('tells the disks of 0.7.0 apart by their snapshots: %j', async ([one, other]) => {
  const { cluster, photos, both, swap, files, markAsBefore } = await twoDisks(one, other)
  await markAsBefore()
  await cluster.add('newer photos', { name: 'photos' })
  await cluster.at(0).peer.unpin(photos)
  await swap()
  const before = await files()
  expect(await both()).toMatchObject([refusal, refusal])
  expect(await files()).toEqual(before)
  await swap()
  expect(await both()).toMatchObject(succeeded)
})

it('binds a disk of 0.7.0 to its job in the first run after the upgrade', async () => {
  const { both, swap, markAsBefore } = await twoDisks([], [])
  await markAsBefore()
  expect(await both()).toMatchObject(succeeded)
  await swap()
  expect(await both()).toMatchObject([refusal, refusal])
})

it('lets two jobs share a folder only if both were created with it', async () => {
  const { a, b, job, markAsBefore } = await twoDisks(['taxes'], [])
  expect(await job('repeat', a, 'photos')).toMatchObject(refusal)
  await job('first', a, 'photos')
  await markAsBefore()
  expect([await job('repeat', a, 'taxes'), await job('repeat', a, 'photos')]).toMatchObject(succeeded)
  expect([await job('repeat', a), await job('repeat', b, 'photos')]).toMatchObject([refusal, refusal])
})
