import { statfs } from 'node:fs/promises'
import { expect, test, vi } from 'vitest'
import { diskSpace } from '../../../node/system/disk-free.ts'

vi.mock('node:fs/promises')

const counts = { type: 0n, blocks: 1000n, bfree: 100n, bavail: 100n, files: 0n, ffree: 0n }

test.each([
  ['virtiofs', { bsize: 1n << 20n, frsize: 4096n }],
  ['a file system without a fragment size', { bsize: 4096n, frsize: 0n }],
  ['Node.js 22, which does not report the fragment size', { bsize: 4096n }]
])('counts blocks in their real size on %s', async (_, sizes) => {
  vi.mocked(statfs).mockResolvedValue({ ...counts, ...sizes } as Awaited<ReturnType<typeof statfs>>)
  expect(await diskSpace('/data')).toEqual({ free: 409_600n, total: 4_096_000n })
})
