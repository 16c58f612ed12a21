import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createPeerProcess, end, programPath } from '../../processes.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const full = '/dev/full'

test.runIf(existsSync(full))('a command reports the error and fails if stdout is on a full disk', async () => {
  const stdout = openSync(full, 'w')
  const child = spawn(process.execPath, [programPath('ipfs-cluster-ctl'), '--version'], {
    stdio: ['ignore', stdout, 'pipe']
  })
  closeSync(stdout)
  const [stderr, [code]] = await Promise.all([text(child.stderr ?? Readable.from([])), once(child, 'exit')])
  expect([stderr, code]).toEqual(['error: failed to write to stdout: ENOSPC: no space left on device, write\n', 1])
})

test.runIf(existsSync(full))('a follower continues starting if stdout is on a full disk', async () => {
  const folder = await temporaryFolder()
  await mkdir(join(folder, 'cows'))
  // The configuration URL is invalid, so the follower exits right after starting.
  await writeFile(join(folder, 'cows/service.json'), '{"source":"http://[/"}')
  const log = openSync(full, 'w')
  const child = spawn(process.execPath, [programPath('ipfs-cluster-follow'), 'cows', 'run', '--ipfs', 'helia'], {
    env: { ...process.env, IPFS_CLUSTER_PATH: folder },
    stdio: ['ignore', log, 'pipe']
  })
  closeSync(log)
  expect(await text(child.stderr ?? Readable.from([]))).toContain('reading the configurations')
})

test.runIf(existsSync(full))('a peer whose log is on a full disk keeps running and shuts down gracefully', async () => {
  const peer = await createPeerProcess({ name: 'full', secret: '11'.repeat(32), ipfs: 'helia' })
  const log = openSync(full, 'w')
  const child = spawn(process.execPath, [programPath('ipfs-cluster-service'), 'daemon'], {
    env: { ...process.env, ...peer.env, GOLOG_OUTPUT: 'stdout+stderr' },
    stdio: ['ignore', log, log]
  })
  closeSync(log)
  onTestFinished(async () => {
    await end(child, 'SIGKILL')
    await peer.remove()
  })
  const exited = once(child, 'exit')
  await vi.waitFor(async () => {
    expect((await fetch(`${peer.base}/id`)).status).toBe(200)
  }, { timeout: 30_000, interval: 100 })
  child.kill('SIGTERM')
  expect(await exited).toEqual([0, null])
})
