import { describe, expect, it } from 'vitest'
import { withinDisk } from '../../../../../src/content/ipfs/disk-space.ts'
import type { FreeAt } from '../../../../../src/content/ipfs/kubo/disk.ts'
import { kuboDiskFree } from '../../../../../src/content/ipfs/kubo/disk.ts'

const gigabyte = 10n ** 9n

describe('withinDisk', () => {
  it('lowers the storage limit to the repository size plus the free disk space', () => {
    expect(withinDisk({ repoSize: 3n * gigabyte, storageMax: 10n * gigabyte }, 2n * gigabyte)).toEqual({
      repoSize: 3n * gigabyte,
      storageMax: 5n * gigabyte
    })
    expect(withinDisk({ repoSize: 3n * gigabyte, storageMax: 10n * gigabyte }, 900n * gigabyte)).toEqual({
      repoSize: 3n * gigabyte,
      storageMax: 10n * gigabyte
    })
  })

  it('reports no free space if the disk has less than one block free', () => {
    expect(withinDisk({ repoSize: 5n, storageMax: gigabyte }, 1_000_000n)).toEqual({ repoSize: 5n, storageMax: 5n })
  })
  it('keeps the limit if the free disk space is unknown', () => {
    expect(withinDisk({ repoSize: 5n, storageMax: gigabyte }, undefined)).toEqual({
      repoSize: 5n,
      storageMax: gigabyte
    })
  })
})

describe('kuboDiskFree', () => {
  const flatfs = (path: string): unknown => ({
    mounts: [{ mountpoint: '/blocks', path, type: 'flatfs' }, { mountpoint: '/', path: 'datastore', type: 'levelds' }],
    type: 'mount'
  })
  const system = (free: number, available: number, repo = ''): unknown => ({
    diskinfo: { free_space: free, total_space: available, fstype: '61267' },
    environment: { IPFS_PATH: repo }
  })
  const diskFree = async (
    sys: unknown,
    spec: unknown,
    freeAt: FreeAt = async () => undefined
  ): Promise<bigint | undefined> =>
    await kuboDiskFree(async (path) => path === 'diag/sys' ? sys : { Key: 'Datastore.Spec', Value: spec }, freeAt)

  it('does not count disk space that is reserved for the root user as free', async () => {
    expect(await diskFree(system(60e9, 8e9), flatfs('blocks'))).toBe(8n * gigabyte)
    expect(await diskFree(system(60e9, 500e9), flatfs('blocks'))).toBe(60n * gigabyte)
  })

  it('returns undefined if the blocks are outside the repository', async () => {
    expect(await diskFree(system(8e9, 8e9), flatfs('/mnt/large/blocks'))).toBeUndefined()
    expect(
      await diskFree(system(8e9, 8e9), {
        mounts: [{ mountpoint: '/blocks', type: 's3ds', bucket: 'blocks' }, { mountpoint: '/', path: 'datastore' }]
      })
    ).toBeUndefined()
  })

  it('finds the block folder in nested datastores', async () => {
    expect(await diskFree(system(8e9, 8e9), { type: 'measure', child: { type: 'pebbleds', path: 'pebbleds' } })).toBe(
      8n * gigabyte
    )
  })

  it('measures the block folder directly if kubo runs on this machine', async () => {
    const disks: Readonly<Record<string, bigint>> = {
      '/data': 8n * gigabyte,
      '/data/blocks': 900n * gigabyte,
      '/mnt/large/blocks': 700n * gigabyte
    }
    const freeAt: FreeAt = async (folder) => disks[folder]
    expect(await diskFree(system(8e9, 8e9, '/data'), flatfs('blocks'), freeAt)).toBe(900n * gigabyte)
    expect(await diskFree(system(8e9, 8e9, '/data'), flatfs('/mnt/large/blocks'), freeAt)).toBe(700n * gigabyte)
  })

  it("does not use a local folder with kubo's repository path if kubo reports different free space", async () => {
    expect(await diskFree(system(8e9, 8e9, '/data'), flatfs('blocks'), async () => 900n * gigabyte)).toBe(8n * gigabyte)
  })

  it('returns undefined if kubo does not report its disk', async () => {
    const unsupported = async (): Promise<never> => {
      throw new Error('this operation is not supported on your platform')
    }
    expect(await kuboDiskFree(unsupported, async () => 5n)).toBeUndefined()
    for (const response of [null, 'x', {}, { diskinfo: { free_space: -1 } }]) {
      expect(await diskFree(response, flatfs('blocks'))).toBeUndefined()
    }
    expect(await diskFree(system(8e9, 8e9), null)).toBeUndefined()
  })
})
