/**
 * Measures backup and restore with daemons that use the embedded store. Needs Linux.
 *
 * node test/bench/components/backup.ts [SMALL PINS] [MB OF ONE LARGE FILE]
 */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterClient } from '../../../src/api/client.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { createPeerProcess, type PeerProcess, programPath } from '../../processes.ts'
import { cpuTime, peakMemory, residentMemory, untilIdle } from '../process/proc.ts'

const [pins = 100_000, megabytes = 2000] = process.argv.slice(2).map(Number)
const batchSize = 1000
const createPeer = async (name: string) =>
  await createPeerProcess({ name, secret: randomBytes(32).toString('hex'), ipfs: 'helia' })
const [source, target] = [await createPeer('source'), await createPeer('target')]
const [folder, large] = [join(source.folder, 'backup'), join(source.folder, 'large')]

async function measure (peer: PeerProcess, title: string, ...args: string[]): Promise<void> {
  await untilIdle(peer.pid())
  const [began, before] = [performance.now(), cpuTime(peer.pid())]
  const child = spawn(process.execPath, [programPath('pinswarm'), '--host', peer.host, ...args], {
    stdio: ['ignore', 'ignore', 'inherit']
  })
  let [cpu, memory, daemonMemory] = [0, 0, 0]
  for (; child.exitCode === null && child.signalCode === null; await sleep(50)) {
    cpu = cpuTime(child.pid ?? 0) || cpu
    memory = peakMemory(child.pid ?? 0) ?? memory
    daemonMemory = Math.max(daemonMemory, residentMemory(peer.pid()) ?? 0)
  }
  if (child.exitCode !== 0) throw new Error(`${title} failed`)
  const cost = (seconds: number, size: number): string => `${seconds.toFixed(1)} s of CPU, ${Math.round(size)} MB`
  process.stdout.write(
    `${title}: ${((performance.now() - began) / 1000).toFixed(1)} s; command ${cost(cpu, memory)}; daemon ${
      cost(cpuTime(peer.pid()) - before, daemonMemory)
    }\n`
  )
}

try {
  await source.start()
  for (let at = 0; at < megabytes; at++) await appendFile(large, randomBytes(1e6))
  if (megabytes > 0) await measure(source, 'add the large file', 'add', '--wait', large)
  const client = new ClusterClient({ url: source.base })
  for (let batch = 0; batch < pins / batchSize; batch++) {
    const files = Array.from(
      { length: batchSize },
      (_, at) => ({ kind: 'file', path: `${at}`, content: randomBytes(1000) } as const)
    )
    await toArray(client.add(files, { name: `batch ${batch}` }))
  }
  process.stdout.write(`${(await client.sync()).pins} pins\n`)
  await measure(source, 'first backup', 'backup', folder)
  await measure(source, 'second backup', 'backup', folder)
  await measure(source, 'verify', 'backup', '--verify', folder)
  await target.start()
  await measure(target, 'restore', 'restore', folder)
} finally {
  for (const peer of [source, target]) {
    await peer.stop()
    await peer.remove()
  }
}
