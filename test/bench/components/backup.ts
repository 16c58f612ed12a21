/**
 * Measures backup and restore with one daemon and its embedded store. Needs Linux.
 *
 * node test/bench/components/backup.ts [SMALL PINS] [MB OF ONE LARGE FILE]
 */
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { listFolderOf, withArchive } from '../../../node/backup/backup-folder.ts'
import { saveList } from '../../../node/backup/file-lists.ts'
import type { BackupFile, BlockArchive } from '../../../src/backup/archive.ts'
import { pinWith } from '../../../src/pin/pin.ts'
import { createPeerProcess, programPath } from '../../processes.ts'
import { cpuTime, peakMemory, residentMemory, untilIdle } from '../process/proc.ts'

const [pins = 100_000, megabytes = 2000] = process.argv.slice(2).map(Number)
const peer = await createPeerProcess({ name: 'bench', secret: randomBytes(32).toString('hex'), ipfs: 'helia' })
const [seed, folder, large] = [join(peer.folder, 'seed'), join(peer.folder, 'backup'), join(peer.folder, 'large')]

async function* smallFiles (archive: BlockArchive): AsyncGenerator<BackupFile> {
  for (let at = 0; at < pins; at++) {
    const bytes = randomBytes(1000)
    const cid = CID.createV1(0x55, await sha256.digest(bytes))
    await archive.put({ cid, bytes })
    yield { pin: pinWith(cid, { name: `file ${at}` }), parts: [] }
  }
}

async function measure (title: string, ...args: string[]): Promise<void> {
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
  await withArchive(
    seed,
    'write',
    {},
    async (archive) => await saveList(await listFolderOf(seed), smallFiles(archive), 'all')
  )
  for (let at = 0; at < megabytes; at++) await appendFile(large, randomBytes(1e6))
  await peer.start()
  await measure('restore the small pins', 'restore', seed)
  await measure('add the large file', 'add', '--wait', large)
  await measure('first backup', 'backup', folder)
  await measure('second backup', 'backup', folder)
  await measure('verify', 'backup', '--verify', folder)
} finally {
  await peer.stop()
  await peer.remove()
}
