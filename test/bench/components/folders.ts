/**
 * Compares `publish` of a folder of many small files with that of the last release, on one server.
 *
 * node test/bench/components/folders.ts [FILES]
 */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createPeerProcess } from '../../processes.ts'
import { buildRelease, lastRelease, nodeFor } from '../../releases.ts'
import { untilIdle } from '../process/proc.ts'
import { writeSmallFiles } from './small-files.ts'

const [files = 50_000] = process.argv.slice(2).map(Number)
const repeats = 11
await using temporary = await mkdtempDisposable(join(tmpdir(), 'pinswarm-folders-'))
const peer = await createPeerProcess({ name: 'one', secret: randomBytes(32).toString('hex'), ipfs: 'helia' })
const clients = [await buildRelease(lastRelease), join(import.meta.dirname, '../../../dist/bin')]
  .map((programs, at) => ({ program: join(programs, 'pinswarm.js'), home: join(temporary.path, String(at)) }))

/** Runs a command with each client in turn, and prints the median times. */
async function measure (title: string, runs: number, argsOf: (client: number) => readonly string[]): Promise<void> {
  const times = clients.map((): number[] => [])
  for (let run = 0; run < runs; run++) {
    for (const [at, { program, home }] of clients.entries()) {
      await untilIdle(peer.pid())
      execFileSync('sync')
      const began = performance.now()
      execFileSync(nodeFor(program), [program, '--host', peer.host, ...argsOf(at)], {
        cwd: home,
        env: { HOME: home },
        stdio: 'pipe'
      })
      times[at]?.push((performance.now() - began) / 1000)
    }
  }
  const [before = 0, now = 0] = times.map((each) => each.toSorted((one, other) => one - other)[each.length >> 1] ?? 0)
  console.log(
    `${title}: ${before.toFixed(2)} s in ${lastRelease}, ${now.toFixed(2)} s now, ratio ${(now / before).toFixed(2)}`
  )
}

try {
  for (const { home } of clients) await writeSmallFiles(join(home, 'folder'), files)
  await peer.start()
  // The cache of `publish` distrusts files that have just changed.
  await sleep(60_000)
  const publish = (at: number): readonly string[] => ['publish', 'folder', '--name', `name-${at}`]
  await measure('first publish', 1, publish)
  await measure('unchanged', repeats, publish)
  await measure('unchanged, with --merge', repeats, (at) => [...publish(at), '--merge'])
} finally {
  await peer.stop()
  await peer.remove()
}
