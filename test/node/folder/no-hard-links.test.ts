/** Tests a peer on file systems without hard links, such as exFAT. */
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { lockFolder } from '../../../node/folder/lock.ts'
import { run } from '../../processes.ts'
import { mountWithoutLinks } from '../../small-file-system.ts'

let folder = ''
let unmount: (() => void) | undefined
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-no-links-'))
  await mkdir(join(folder, 'disk'))
  unmount = mountWithoutLinks(join(folder, 'disk'), join(folder, 'image'))
})
afterAll(async () => {
  unmount?.()
  await rm(folder, { recursive: true, force: true })
})

test('on a file system without hard links, exactly one of many concurrent attempts gets the lock', async (context) => {
  if (unmount === undefined) context.skip('this machine cannot mount a file system without hard links')
  const path = join(folder, 'disk')
  const results = await Promise.allSettled(Array.from({ length: 20 }, async () => await lockFolder(path)))
  const won = results.filter((result) => result.status === 'fulfilled')
  expect(won).toHaveLength(1)
  await expect(lockFolder(path)).rejects.toThrow('someone else has the lock')
  await won[0]?.value.release()
  expect(await readdir(path)).toEqual([])
})

test('`init` and `state export` work without hard links', async (context) => {
  if (unmount === undefined) context.skip('this machine cannot mount a file system without hard links')
  const env = { IPFS_CLUSTER_PATH: join(folder, 'disk/peer') }
  for (const args of [['init', '--ipfs', 'helia'], ['init', '--force'], ['state', 'export']]) {
    const { code, stderr } = await run('ipfs-cluster-service', args, { env })
    expect(code, stderr).toBe(0)
  }
})
