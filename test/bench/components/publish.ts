/**
 * Measures repeated publishes of a folder to three daemons with the embedded store, which all hold it. Needs Linux.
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
import { createPeerProcess, type PeerProcess, run } from '../../processes.ts'
import { bytesRead, cpuTime, untilIdle } from '../process/proc.ts'
import { addressOf } from '../servers/kinds.ts'

const [files = 20_000, megabytes = 1000] = process.argv.slice(2).map(Number)
const filesPerFolder = 100
const secret = randomBytes(32).toString('hex')
const folder = await mkdtemp(join(tmpdir(), 'pinswarm-publish-'))
const peers: PeerProcess[] = []

/** The counters of a daemon. Its reads include sockets and cached files, but not memory-mapped files. */
const counters: Readonly<Record<string, (peer: PeerProcess) => number>> = {
  'growth on disk, kB': (peer) => Number.parseInt(execFileSync('du', ['-sB1', peer.folder]).toString()) / 1000,
  'read, kB': (peer) => bytesRead(peer.pid()) / 1000,
  'CPU, ms': (peer) => cpuTime(peer.pid()) * 1000
}

async function readCounters (): Promise<number[][]> {
  for (const peer of peers) await untilIdle(peer.pid())
  return Object.values(counters).map((read) => peers.map(read))
}

/** Publishes the folder, and waits until all holders have pinned the version. */
async function measure (title: string): Promise<void> {
  const [before, began] = [await readCounters(), performance.now()]
  const args = ['--host', peers[0]?.host ?? '', 'publish', folder, '--name', 'bench', '--copies', '3', '--wait']
  const { code, stdout, stderr } = await run('pinswarm', args)
  if (code !== 0 || stderr !== '') throw new Error(`${title}: ${stderr}`)
  const seconds = (performance.now() - began) / 1000
  process.stdout.write(`${title}: ${seconds.toFixed(1)} s. ${stdout.toString().trim().replaceAll('\n', ' ')}\n`)
  for (const [row, values] of (await readCounters()).entries()) {
    const changes = values.map((value, at) => Math.round(value - (before[row]?.[at] ?? 0)))
    process.stdout.write(`  ${Object.keys(counters)[row]}: ${changes.join(', ')}\n`)
  }
}

try {
  for (let at = 0; at < files; at++) {
    const parent = join(folder, `${Math.floor(at / filesPerFolder)}`)
    if (at % filesPerFolder === 0) await mkdir(parent)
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
  for (const metric of ['ping', 'freespace', 'tag:group']) {
    while ((await client.metrics(metric)).length < peers.length) await sleep(200)
  }
  await measure('first run')
  await measure('unchanged')
  await appendFile(join(folder, '0/0'), 'a small change')
  await measure('one small change')
} finally {
  for (const peer of peers) {
    await peer.stop()
    await peer.remove()
  }
  await rm(folder, { recursive: true })
}
