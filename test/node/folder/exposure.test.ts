import { mkdir, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { folderAt, loadFolder } from '../../../node/folder/folder.ts'
import { setUpFolder } from '../../../node/folder/setup.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { temporaryFolder } from '../temporary-folder.ts'

afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

test.for(
  [
    ['win32', 'ann/.ipfs-cluster', []],
    ['win32', 'ann/..peer', []],
    ['win32', 'ann/OneDrive old/peer', []],
    ['win32', 'data/peer', ['outside your user profile']],
    ['win32', 'anna/peer', ['outside your user profile']],
    ['win32', 'ann/link/peer', ['outside your user profile']],
    ['win32', 'ann/OneDrive/Documents/peer', ['is in OneDrive']],
    ['linux', 'data/peer', []]
  ] as const
)('on %s, loading the folder %s of the user ann gives the warnings %j', async ([platform, path, warnings]) => {
  const root = await temporaryFolder()
  for (const name of ['ann/OneDrive', 'data']) await mkdir(join(root, name), { recursive: true })
  await symlink(join(root, 'data'), join(root, 'ann/link'))
  const folder = folderAt(join(root, path))
  await setUpFolder(folder, { ipfs: 'helia', environment: {} })
  vi.stubEnv('HOME', join(root, 'ann'))
  for (const name of ['OneDrive', 'OneDriveConsumer']) vi.stubEnv(name, join(root, 'ann/OneDrive'))
  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  const warn = vi.fn<(message: unknown) => void>()
  await loadFolder(folder, {}, { ...silentLogger.forComponent('config'), warn })
  expect(warn.mock.calls).toEqual(warnings.map((text) => [expect.stringContaining(text) as unknown]))
})
