/** Tests the free space that a peer announces when its disk is smaller than its storage limit. */
import { spawnSync } from 'node:child_process'
import { mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { TestContext } from 'vitest'
import { expect, it, onTestFinished } from 'vitest'
import { openHelia } from '../../../node/ipfs/helia-node.ts'
import { diskFree } from '../../../node/system/disk-free.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { diskInformer } from '../../../src/cluster/informer/disk.ts'
import { KuboConnector } from '../../../src/content/ipfs/kubo/kubo.ts'
import { has, needs } from '../../prerequisites.ts'
import { mountSmall } from '../../small-file-system.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { startKubo } from './kubo/daemon.ts'

/** Returns a folder on a separate small file system. */
async function smallDisk (context: TestContext, mebibytes: number): Promise<string> {
  const folder = await temporaryFolder()
  const isMounted = mountSmall(folder, mebibytes)
  onTestFinished(async () => {
    if (isMounted) spawnSync('umount', ['--lazy', folder])
  })
  if (!isMounted) context.skip('no permission to mount a small file system')
  return folder
}

it('an embedded store reports its free disk space, and marks the metric invalid when the disk is full', async (context) => {
  const folder = await smallDisk(context, 32)
  const connector = await openHelia(join(folder, 'ipfs'), { logger: silentLogger })
  onTestFinished(() => connector.stop())
  const [before] = await diskInformer({ connector }).metrics()
  expect(before?.valid).toBe(true)
  expect(Number(before?.weight)).toBeLessThan(32 * 2 ** 20)
  await writeFile(join(folder, 'others'), new Uint8Array(31 * 2 ** 20))
  expect(await diskInformer({ connector }).metrics()).toMatchObject([{ valid: false, weight: 0n }])
})

it.runIf(has('kubo'))(
  `kubo reports the free space of the disk that holds its blocks, even if the repository is on another disk${
    needs('kubo')
  }`,
  async (context) => {
    const [small, large] = [await smallDisk(context, 64), await smallDisk(context, 256)]
    const first = await startKubo()
    await first.stop({ keep: true })
    const repository = join(small, 'repository')
    spawnSync('cp', ['-r', first.folder, repository])
    await rm(first.folder, { recursive: true })
    const here = await startKubo({ ...first, folder: repository })
    const connector = (freeAt = diskFree): KuboConnector =>
      new KuboConnector(here.api, { logger: silentLogger }, { freeAt })
    const freeSpace = async (kubo: KuboConnector): Promise<number> =>
      Number((await diskInformer({ connector: kubo }).metrics())[0]?.weight)
    for (const kubo of [connector(), connector(async () => undefined)]) {
      expect(await freeSpace(kubo)).toBeGreaterThan(2 ** 20)
      expect(await freeSpace(kubo)).toBeLessThan(64 * 2 ** 20)
    }
    await here.stop({ keep: true })
    await mkdir(join(large, 'ipfs'))
    spawnSync('cp', ['-r', join(repository, 'blocks'), join(large, 'ipfs')])
    await rename(join(repository, 'blocks'), join(repository, 'former'))
    await symlink(join(large, 'ipfs/blocks'), join(repository, 'blocks'))
    const moved = await startKubo(here)
    onTestFinished(() => moved.stop())
    expect(await freeSpace(connector())).toBeGreaterThan(128 * 2 ** 20)
  }
)

it.runIf(has('kubo'))(
  `kubo started with --repo-dir reports the free space of the disk that holds that folder${needs('kubo')}`,
  async (context) => {
    const [home, disk] = [await smallDisk(context, 16), await smallDisk(context, 256)]
    const first = await startKubo()
    await first.stop({ keep: true })
    const folder = join(disk, 'repository')
    spawnSync('cp', ['-r', first.folder, folder])
    await rm(first.folder, { recursive: true })
    const kubo = await startKubo({ ...first, folder }, home)
    onTestFinished(() => kubo.stop())
    const free = async (freeAt = diskFree): Promise<number> =>
      Number((await new KuboConnector(kubo.api, { logger: silentLogger }, { freeAt }).repoStat()).storageMax) / 2 ** 20
    // Check the free space both before and after creating ~/.ipfs, because kubo's `diag/sys` is unreliable in both
    // cases. It fails if that folder is missing, and reports the wrong disk if it exists.
    expect(await free()).toBeCloseTo(256, -2)
    await mkdir(join(home, '.ipfs'))
    expect(await free()).toBeCloseTo(256, -2)
    // Simulate kubo on another machine. Its disk cannot be measured, so only StorageMax applies.
    expect(await free(async () => undefined)).toBe(10e9 / 2 ** 20)
  }
)
