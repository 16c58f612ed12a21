import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync } from 'node:fs'
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createPeerProcess, end, programPath } from '../../processes.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { publisher } from './ctl/publish/publisher.ts'

const full = '/dev/full'

/** Runs `pinswarm` as in `2>&1 | true`, or with stdout in a file, and returns its exit code. */
async function withoutReader (args: readonly string[], file?: string): Promise<unknown> {
  const stdout = file === undefined ? 'pipe' : openSync(file, 'w')
  const child = spawn(process.execPath, [programPath('pinswarm'), ...args], { stdio: ['ignore', stdout, 'pipe'] })
  onTestFinished(async () => await end(child, 'SIGKILL'))
  if (stdout !== 'pipe') closeSync(stdout)
  child.stdout?.destroy()
  child.stderr?.destroy()
  return (await once(child, 'exit'))[0]
}

test('a command finishes its job, and keeps its exit code, if its output cannot be written', async () => {
  const { host, publish } = await publisher({ hasRealClock: true })
  const names = Array.from({ length: 100 }, (_, at) => `${at}.jpg`).sort()
  await publish(Object.fromEntries(names.map((name) => [name, name])))
  for (const [file, code] of [[undefined, 0], ...existsSync(full) ? [[full, 1] as const] : []] as const) {
    const folder = await temporaryFolder()
    expect(await withoutReader(['--host', host, 'get', '--update', 'docs', '-o', folder], file)).toBe(code)
    expect((await readdir(folder)).sort()).toEqual(names)
  }
  // This command only prints, and its error goes to stdout too.
  expect(await withoutReader(['--host', host, '--enc', 'json', 'pin', 'ls', 'bafkqaaa'])).toBe(2)
})

test('a closed pipe ends a command that only prints', async () => {
  const { host, publish } = await publisher({ hasRealClock: true })
  await publish({ a: 'text' })
  // The second file would make the command fail.
  expect(await withoutReader(['--host', host, 'cat', 'docs/a', 'docs/missing'])).toBe(0)
})

test.runIf(existsSync(full))('a command reports the error and fails if stdout is on a full disk', async () => {
  const stdout = openSync(full, 'w')
  const child = spawn(process.execPath, [programPath('ipfs-cluster-ctl'), '--version'], {
    stdio: ['ignore', stdout, 'pipe']
  })
  closeSync(stdout)
  const [stderr, [code]] = await Promise.all([text(child.stderr ?? Readable.from([])), once(child, 'exit')])
  expect([stderr, code]).toEqual([
    expect.stringMatching(/^error: failed to write to stdout: write: no space left.*Free some/),
    1
  ])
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
