/**
 * Measures the work on ten versions of a folder, with three daemons that all hold them in the embedded store: a publish,
 * its retention, a collection, a verification and a scrub. Needs Linux.
 *
 * node test/bench/components/publish.ts [FILES] [TOTAL MB]
 */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterClient } from '../../../src/api/client.ts'
import { untilCandidates } from '../../candidates.ts'
import { createPeerProcess, type PeerProcess, run } from '../../processes.ts'
import { bytesRead, cpuTime, untilIdle } from '../process/proc.ts'
import { addressOf } from '../servers/kinds.ts'

const [files = 20_000, megabytes = 1000] = process.argv.slice(2).map(Number)
const filesPerFolder = 100
const secret = randomBytes(32).toString('hex')
const temporary = await mkdtemp(join(tmpdir(), 'pinswarm-publish-'))
const folder = join(temporary, 'folder')
const peers: PeerProcess[] = []

const sizeOf = (peer: PeerProcess): number =>
  Number.parseInt(execFileSync('du', ['-sB1', peer.folder]).toString()) / 1000

/** The counters of a daemon. Its reads include sockets and cached files, but not memory-mapped files. */
const counters: Readonly<Record<string, (peer: PeerProcess) => number>> = {
  'growth on disk, kB': sizeOf,
  'read, kB': (peer) => bytesRead(peer.pid()) / 1000,
  'CPU, ms': (peer) => cpuTime(peer.pid()) * 1000
}

async function readCounters (): Promise<number[][]> {
  for (const peer of peers) await untilIdle(peer.pid())
  return Object.values(counters).map((read) => peers.map(read))
}

/** Runs a command against the first daemon, and returns its output as one line. */
async function command (...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run('pinswarm', ['--host', peers[0]?.host ?? '', ...args], {
    env: { XDG_CACHE_HOME: join(temporary, 'cache') }
  })
  if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}`)
  return stdout.toString().trim().split('\n').slice(0, 3).join(' ')
}

/** Publishes the folder, and waits until all holders have pinned the version. */
const publish = async (): Promise<string> =>
  await command('publish', folder, '--name', 'bench', '--copies', '3', '--wait')
const change = async (version: number): Promise<void> =>
  await appendFile(join(folder, `${version}/${version * filesPerFolder}`), 'a small change')

async function restartWith (env: NodeJS.ProcessEnv): Promise<void> {
  for (const peer of peers) await peer.stop()
  await Promise.all(peers.map(async (peer) => {
    Object.assign(peer.env, env)
    await peer.start()
  }))
}

/** Returns the first line that matches the pattern, once each of `count` daemons has logged one. */
async function logged (pattern: RegExp, count: number): Promise<string> {
  for (;; await sleep(500)) {
    const lines = peers.flatMap((peer) => pattern.exec(peer.log())?.[0] ?? [])
    if (lines.length >= count) return lines[0] ?? ''
  }
}

/** Prints the cost of `work`. With `isSinceStart`, the counters also include the start of the daemons. */
async function measure (title: string, work: () => Promise<string>, isSinceStart = false): Promise<void> {
  const [before, began] = [isSinceStart ? [peers.map((peer) => sizeOf(peer))] : await readCounters(), performance.now()]
  const result = await work()
  process.stdout.write(`${title}: ${((performance.now() - began) / 1000).toFixed(1)} s. ${result}\n`)
  for (const [row, values] of (await readCounters()).entries()) {
    const changes = values.map((value, at) => Math.round(value - (before[row]?.[at] ?? 0)))
    process.stdout.write(`  ${Object.keys(counters)[row]}: ${changes.join(', ')}\n`)
  }
}

try {
  for (let at = 0; at < files; at++) {
    const parent = join(folder, `${Math.floor(at / filesPerFolder)}`)
    if (at % filesPerFolder === 0) await mkdir(parent, { recursive: true })
    await writeFile(join(parent, `${at}`), randomBytes(Math.round(megabytes * 1e6 / files)))
  }
  const addresses: string[] = []
  for (const name of ['one', 'two', 'three']) {
    const peer = await createPeerProcess({
      name,
      secret,
      ipfs: 'helia',
      env: { CLUSTER_PEERADDRESSES: addresses.join(',') }
    })
    peers.push(peer)
    await peer.start()
    addresses.push(await addressOf(peer.base))
  }
  const client = new ClusterClient({ url: peers[0]?.base })
  await untilCandidates(client, peers.length)
  // The cache of `publish` distrusts files that have just changed.
  await sleep(60_000)
  await measure('first publish', publish)
  await measure('collection of one version', async () => await command('ipfs', 'gc', '--local'))
  for (let version = 1; version < 10; version++) await change(version).then(publish)
  await measure('collection of ten versions', async () => await command('ipfs', 'gc', '--local'))
  await measure('verification', async () => await command('ipfs', 'verify', '--full'))
  await measure('publish without a change', publish)
  await change(10)
  await measure('publish with one change', publish)
  await restartWith({ CLUSTER_REPLICATION_GRACEPERIOD: '1m' })
  await measure('retention, mostly waiting', async () => await logged(/removed 1 old version/, 1))
  await restartWith({ CLUSTER_REPLICATION_SCRUBINTERVAL: '1m' })
  await measure(
    'start and scrub',
    async () => await logged(/scrub completed: 10 pins and \d+ bytes/, peers.length),
    true
  )
} finally {
  for (const peer of peers) {
    await peer.stop()
    await peer.remove()
  }
  await rm(temporary, { recursive: true })
}
