/** Runs the jobs of a laptop whose names are changed at home while it is off. */
import { mkdir, readdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { sharedMachines } from './support.ts'

const machines = sharedMachines()

test('jobs that have missed an unshare or a removal make nothing public, and fill no mount point', async () => {
  const root = await temporaryFolder()
  const [source, mount] = [join(root, 'source'), join(root, 'mount')]
  await mkdir(source)
  await writeFile(join(source, 'a'), 'one')
  const home = await machines.start('home')
  const laptop = await machines.create('laptop', {
    XDG_STATE_HOME: join(root, 'state'),
    XDG_CACHE_HOME: join(root, 'cache')
  })
  await laptop.start('join', await home.invite())
  for (const { servers } of [home, laptop]) await expect.poll(servers).toBe(2)
  await laptop.pinswarm(`publish ${source} --name public --share --every 1d`)
  await laptop.pinswarm(`publish ${source} --name private --every 1d`)
  await laptop.pinswarm(`backup ${mount} --every 1d`)
  await writeFile(join(source, 'a'), 'two')
  for (const target of ['public', 'private', mount]) await laptop.pinswarm(`jobs run ${target}`)
  for (const name of ['public', 'private']) {
    await expect.poll(async () => await home.pinswarm(`cat ${name}/a`)).toBe('two')
  }

  await rename(mount, join(root, 'unmounted'))
  await mkdir(mount)
  await expect(laptop.pinswarm(`jobs run ${mount}`)).rejects.toThrow('a job never creates one')
  expect(await readdir(mount)).toEqual([])

  await laptop.stop()
  await home.pinswarm('unshare public')
  await home.pinswarm('name rm --yes private')
  await home.stop()
  await writeFile(join(source, 'a'), 'three')
  await laptop.start()
  for (const name of ['public', 'private']) await laptop.pinswarm(`jobs run ${name}`)

  await home.start()
  for (const name of ['public', 'private']) {
    await expect.poll(async () => await home.pinswarm(`cat ${name}/a`), { timeout: 120_000 }).toBe('three')
    expect((await home.client.names.get(name))?.versions.filter(({ shared }) => shared)).toEqual([])
  }
  await expect.poll(async () => (await laptop.client.names.get('public'))?.current.shared).toBe(false)
  await expect(laptop.pinswarm('jobs run public')).rejects.toThrow('a job never shares a name')
})
