/** Tests that files created by root get the owner of the folder, so that an unprivileged daemon can still use them. */
import { chown, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { lockFolder } from '../../../node/folder/lock.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const pin = JSON.stringify({ cid: 'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn', allocations: [] })

test.skipIf(process.getuid?.() !== 0)('new files get the owner of the folder [as root only]', async () => {
  const folder = await temporaryFolder()
  await chown(folder, 1234, 1235)
  const expectOwner = async (after: string): Promise<void> => {
    for (const name of await readdir(folder, { recursive: true })) {
      expect(await stat(join(folder, name)), `${name} after ${after}`).toMatchObject({ uid: 1234, gid: 1235 })
    }
  }
  for (
    const args of [
      ['init'],
      ['identity', 'new'],
      ['state', 'import', '--force'],
      ['state', 'import', '--force'],
      ['state', 'export'],
      ['state', 'crdt', 'repair']
    ]
  ) {
    const { code, stderr } = await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: folder }, stdin: pin })
    expect(code, stderr).toBe(0)
    await expectOwner(args.join(' '))
  }
  const lock = await lockFolder(folder)
  await expectOwner('taking the lock')
  await lock.release()
})
