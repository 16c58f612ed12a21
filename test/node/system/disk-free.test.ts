import { statfs } from 'node:fs/promises'
import { expect, test, vi } from 'vitest'
import { diskSpace } from '../../../node/system/disk-free.ts'

vi.mock('node:fs/promises')

const counts = { type: 0n, blocks: 1000n, bfree: 100n, bavail: 100n, files: 0n, ffree: 0n }

test('counts blocks in their real size on virtiofs', async () => {
  vi.mocked(statfs).mockResolvedValue({ ...counts, bsize: 1n << 20n, frsize: 4096n })
  expect(await diskSpace('/data')).toEqual({ free: 409_600n, total: 4_096_000n })
})
