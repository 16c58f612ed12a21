/** btrfs reports writes and deletions in its free space only after it has committed a transaction. */
import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { has, needs } from '../../prerequisites.ts'
import { createServers } from '../support/servers.ts'
import { addFile, lostFiles, packSettings, removeFile, settled, type StoredFile } from './packs/store.ts'

const fileSize = 20 << 20

it.runIf(has('btrfs'))(`reuses the space of removed files on a full btrfs${needs('btrfs')}`, async (test) => {
  const { server } = await createServers(test, packSettings, { server: {} })
  const image = join(await temporaryFolder(), 'image')
  execFileSync('truncate', ['--size=512M', image])
  execFileSync('mkfs.btrfs', ['--quiet', image])
  execFileSync('sh', [
    '-ec',
    'cp -a "$1" "$2.files"; mount -o loop "$2" "$1"; cp -a "$2.files/." "$1"',
    'sh',
    server.folder,
    image
  ])
  test.onTestFinished(async () => {
    await server.stop('SIGKILL')
    spawnSync('umount', ['-l', server.folder])
  })
  await server.start()
  const files: StoredFile[] = []
  const fill = async (): Promise<never> => {
    for (;;) files.push(await addFile(server, fileSize))
  }
  for (let round = 0; round < 5; round++) {
    await expect(fill()).rejects.toThrow('is full')
    for (const file of files.splice(round, 2)) await removeFile(server, file)
    await settled(server)
    files.push(await addFile(server, fileSize))
  }
  expect(server.log()).not.toContain('ENOSPC')
  expect(await lostFiles(server, files)).toEqual([])
})
