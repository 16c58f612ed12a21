/**
 * Measures the CPU time and the memory of `sync` for a folder of many small files, plain and encrypted, on one server.
 *
 * node test/bench/components/folder-sync.ts [FILES]
 */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createPeerProcess } from '../../processes.ts'
import { untilIdle } from '../process/proc.ts'
import { writeSmallFiles } from './small-files.ts'

const [files = 50_000] = process.argv.slice(2).map(Number)
await using temporary = await mkdtempDisposable(join(tmpdir(), 'pinswarm-sync-'))
const [home, program] = [temporary.path, join(import.meta.dirname, '../../../dist/bin/pinswarm.js')]
const peer = await createPeerProcess({ name: 'one', secret: randomBytes(32).toString('hex'), ipfs: 'helia' })
const reporter = join(home, 'usage.cjs')

/** Runs a command of one person, and returns its own CPU time in seconds, and its peak memory in MB. */
async function run (person: string, ...args: string[]): Promise<readonly [number, number]> {
  await untilIdle(peer.pid())
  const env = { HOME: join(home, `${person}-home`), NODE_OPTIONS: `--require ${reporter}` }
  await mkdir(env.HOME, { recursive: true })
  execFileSync(process.execPath, [program, '--host', peer.host, ...args], {
    cwd: home,
    env,
    stdio: 'pipe',
    maxBuffer: Infinity
  })
  const usage = JSON.parse(await readFile(`${reporter}.json`, 'utf8')) as NodeJS.ResourceUsage
  return [(usage.userCPUTime + usage.systemCPUTime) / 1e6, usage.maxRSS / 1000]
}

async function measure (title: string, runs: number, once: () => ReturnType<typeof run>): Promise<void> {
  const results: Array<Awaited<ReturnType<typeof run>>> = []
  while (results.length < runs) results.push(await once())
  const [seconds = 0, memory = 0] = results.toSorted(([one], [other]) => one - other)[runs >> 1] ?? []
  console.log(`${title}: ${seconds.toFixed(1)} s of CPU time, ${memory.toFixed(0)} MB`)
}

try {
  await writeFile(
    reporter,
    "process.on('exit', () => require('fs').writeFileSync(`${__filename}.json`, JSON.stringify(process.resourceUsage())))"
  )
  await peer.start()
  await run('first', 'keygen', 'key')
  for (const [name, keys] of [['plain', []], ['encrypted', ['--identity', 'key']]] as const) {
    const sync = async (person: string) => await run(person, 'sync', `${person}-${name}`, '--name', name, ...keys)
    await writeSmallFiles(join(home, `first-${name}`), files)
    await measure(`${name}, creating the name`, 1, async () => await sync('first'))
    await measure(`${name}, filling a folder`, 1, async () => await sync('second'))
    // The cache distrusts files that have just changed.
    await sleep(60_000)
    await measure(`${name}, the next run`, 1, async () => await sync('second'))
    await measure(`${name}, without changes`, 5, async () => await sync('second'))
    await measure(`${name}, receiving one change`, 3, async () => {
      await writeFile(join(home, `first-${name}/0/0`), randomBytes(1000))
      await sync('first')
      return await sync('second')
    })
    await measure(
      `${name}, get --update without changes`,
      1,
      async () => await run('second', 'get', '--update', name, '-o', `second-${name}/.`, ...keys)
    )
  }
} finally {
  await peer.stop()
  await peer.remove()
}
