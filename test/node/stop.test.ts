import { spawnSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

test('a stopped peer leaves no timer or connection open, so the process exits', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-stop-'))
  onTestFinished(async () => {
    await rm(folder, { recursive: true, force: true })
  })
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    [join(import.meta.dirname, 'stopped-peer.ts'), folder],
    { encoding: 'utf8' }
  )
  expect({ stdout, stderr, status }).toEqual({ stdout: 'hello.txt\nleft: \n', stderr: '', status: 0 })
})
