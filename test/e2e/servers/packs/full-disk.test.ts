import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { diskFree } from '../../../../node/system/disk-free.ts'
import { eventually, measured, peersWith } from '../../support/servers.ts'
import { addFile, createOnDisk, lostFiles, removeFile, type StoredFile } from './store.ts'

const fileSize = 4 << 20

it('reuses the space of every second file on a completely full disk of 2 GiB', { timeout: 1_800_000 }, async (test) => {
  const { server } = await createOnDisk(test, 2048)
  await server.start()
  const files: StoredFile[] = []
  const fill = async (): Promise<never> => {
    for (;;) files.push(await addFile(server, fileSize))
  }
  // Two uploads at a time interleave their blocks.
  await Promise.all([fill(), fill()].map((filling) => expect(filling).rejects.toThrow(/is full|space/)))
  expect(files.length * fileSize).toBeGreaterThan(1700 << 20)
  // Another program takes the margin that the store leaves.
  spawnSync('dd', ['if=/dev/zero', `of=${join(server.folder, 'other')}`, 'bs=4096', 'conv=fsync'])
  expect(await diskFree(server.folder)).toBeLessThan(1 << 20)

  const kept = files.filter((_, index) => index % 2 === 0)
  const removed = files.filter((_, index) => index % 2 === 1)
  for (const file of removed) await removeFile(server, file)
  await eventually(async () => expect(await peersWith(server, 'freespace')).toEqual([server.id]))
  await measured(test, 'adding 90% of the removed size', async () => {
    for (let count = 0; count < 0.9 * removed.length; count++) kept.push(await addFile(server, fileSize))
  })
  expect(await lostFiles(server, kept)).toEqual([])
})
