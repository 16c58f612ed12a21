import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from './temporary-folder.ts'

test('a stopped peer leaves no timer or connection open, so the process exits', async () => {
  const folder = await temporaryFolder()
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    [join(import.meta.dirname, 'stopped-peer.ts'), folder],
    { encoding: 'utf8' }
  )
  expect({ stdout, stderr, status }).toEqual({ stdout: 'hello.txt\nleft: \n', stderr: '', status: 0 })
})
