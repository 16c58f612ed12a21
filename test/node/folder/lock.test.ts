import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { readdir, readFile, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { checkLockable, lockFolder } from '../../../node/folder/lock.ts'
import { processStart } from '../../../node/system/process-start.ts'
import { hasNamespaces, inNamespace } from '../../namespace.ts'
import { temporaryFolder } from '../temporary-folder.ts'

let folder = ''
beforeEach(async () => {
  folder = await temporaryFolder()
})

const busy = (): string =>
  `lock ${folder}/cluster.lock: someone else has the lock. If no other ipfs-cluster-service process is running, remove ${folder}/cluster.lock, or make sure that the config folder is writable for the user running ipfs-cluster-service.`
/** Spawns a process that takes the lock, prints "locked" and keeps running. */
const holder = () =>
  spawn(process.execPath, [
    '--input-type=module',
    '-e',
    `const { lockFolder } = await import(${
      JSON.stringify(join(import.meta.dirname, '../../../node/folder/lock.ts'))
    }); await lockFolder(${JSON.stringify(folder)}); console.log('locked'); setInterval(() => {}, 1000)`
  ], { stdio: ['ignore', 'pipe', 'inherit'] })

test('the lock is exclusive, and releasing it removes the file', async () => {
  const lock = await lockFolder(folder)
  await expect(lockFolder(folder)).rejects.toThrow(busy())
  await lock.release()
  await lock.release()
  expect(await readdir(folder)).toEqual([])
  await (await lockFolder(folder)).release()
})

test('a lock held by another process is respected until that process is killed', async () => {
  const child = holder()
  await once(child.stdout, 'data')
  await expect(lockFolder(folder)).rejects.toThrow(busy())
  const gone = once(child, 'exit')
  child.kill('SIGKILL')
  await gone
  expect(await readdir(folder)).toEqual(['cluster.lock'])
  const lock = await lockFolder(folder)
  expect(await readFile(join(folder, 'cluster.lock'), 'utf8')).toContain(String(process.pid))
  await lock.release()
})

test('a lock file that is empty, invalid or names a reused process ID counts as stale', async () => {
  for (const text of [
    JSON.stringify({ pid: process.ppid, started: '1@another boot' }),
    JSON.stringify({ pid: 2 ** 22 + 1, started: '' }),
    '',
    'garbage',
    '{"pid":-1,"started":"x"}'
  ]) {
    await writeFile(join(folder, 'cluster.lock'), text)
    await (await lockFolder(folder)).release()
  }
  expect(await readdir(folder)).toEqual([])
})

test('a lock file that records no start time is stale if its PID belongs to a process started later', async () => {
  const path = join(folder, 'cluster.lock')
  const other = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)'])
  onTestFinished(() => {
    other.kill('SIGKILL')
  })
  expect(Math.abs((await processStart(other.pid ?? 0) ?? 0) - Date.now())).toBeLessThan(60_000)
  await writeFile(path, JSON.stringify({ pid: other.pid, started: '' }))
  await expect(lockFolder(folder)).rejects.toThrow(busy())
  await utimes(path, 0, Date.now() / 1000 - 3600)
  await (await lockFolder(folder)).release()
})

test.runIf(hasNamespaces)(
  'a lock from before a reboot is stale, even if its PID now belongs to a process hidden in /proc',
  () => {
    const path = join(folder, 'cluster.lock')
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    const take = `const { lockFolder } = await import(${
      JSON.stringify(join(import.meta.dirname, '../../../node/folder/lock.ts'))
    }); await (await lockFolder(${JSON.stringify(folder)})).release()`
    const [program, ...args] = inNamespace([
      'sh',
      '-c',
      `mount -t tmpfs tmpfs /proc/${process.pid} && exec "$0" "$@"`,
      process.execPath,
      '--input-type=module',
      '-e',
      take
    ])
    for (const [started, status] of [[`1@${boot}`, 1], ['1@another boot', 0]] as const) {
      writeFileSync(path, JSON.stringify({ pid: process.pid, started }))
      const ended = spawnSync(program, args, { encoding: 'utf8' })
      expect([ended.status, ended.stderr.includes('someone else has the lock')]).toEqual([status, status === 1])
    }
  }
)

test('a lock is held if its owner runs but sees another boot ID, unless the file is older than that process', async () => {
  const path = join(folder, 'cluster.lock')
  const ticks = readFileSync(`/proc/${process.ppid}/stat`, 'utf8').split(') ').at(-1)?.split(' ')[19]
  await writeFile(path, JSON.stringify({ pid: process.ppid, started: `${ticks}@the boot of the host` }))
  await expect(lockFolder(folder)).rejects.toThrow('someone else has the lock')
  await utimes(path, 1, 1)
  await (await lockFolder(folder)).release()
})

test('exactly one of many concurrent attempts gets the lock', async () => {
  const results = await Promise.allSettled(Array.from({ length: 20 }, async () => await lockFolder(folder)))
  const won = results.filter((result) => result.status === 'fulfilled')
  expect(won).toHaveLength(1)
  await won[0]?.value.release()
})

test('locking fails with the system error if the folder is not writable', async () => {
  await expect(lockFolder(join(folder, 'none'))).rejects.toThrow(/cluster\.lock: ENOENT\. If no other/)
  await expect(checkLockable(join(folder, 'none'))).rejects.toThrow(/cluster\.lock: ENOENT\. If no other/)
  await checkLockable(folder)
  expect(await readdir(folder)).toEqual([])
})
