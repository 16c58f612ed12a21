/** Replication, upload, download and memory of three peers on loopback. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { cpuTime, residentMemory } from '../process/proc.ts'
import { addAll, download, isPinned, TestFile, until, untilPeers } from './client.ts'
import type { ContentSettings, Peers, RecordFigure } from './peers.ts'

const smallFiles = { count: 10_000, size: 1000 }

async function startCluster (peers: Peers, record: RecordFigure) {
  const { bases, gateway } = await peers.startThree()
  for (const base of bases) await untilPeers(base, 3)
  await sleep(2000)
  const total = (read: (pid: number) => number | undefined): number =>
    peers.pids.reduce((sum, pid) => sum + (read(pid) ?? Number.NaN), 0)

  async function measure<T> (
    figure: 'replicate' | 'addToThree' | 'download' | 'folder' | 'folderLocal',
    work: () => Promise<T>
  ): Promise<T> {
    const [start, servers, client] = [performance.now(), total(cpuTime), cpuTime(process.pid)]
    const result = await work()
    record(figure, (performance.now() - start) / 1000)
    record(`${figure}Cpu`, total(cpuTime) - servers)
    record(`${figure}Client`, cpuTime(process.pid) - client)
    return result
  }
  async function pinEverywhere (query: string, files: Iterable<Iterable<Uint8Array>>): Promise<string> {
    const cid = (await addAll(bases[0] ?? '', query, files)).at(-1)?.cid ?? ''
    for (const base of bases) await until(`${cid} is pinned`, async () => await isPinned(base, cid))
    return cid
  }
  return { gateway, measure, pinEverywhere, memory: () => total(residentMemory) }
}

export async function threePeers (peers: Peers, { mebibytes }: ContentSettings, record: RecordFigure): Promise<void> {
  const { gateway, measure, pinEverywhere, memory } = await startCluster(peers, record)
  record('stackIdle', memory())
  await measure('replicate', async () => await pinEverywhere('local=true', [new TestFile(mebibytes).chunks()]))
  const file = new TestFile(mebibytes)
  const cid = await measure('addToThree', async () => await pinEverywhere('local=false', [file.chunks()]))
  const checksum = await measure('download', async () => await download(`${gateway}/ipfs/${cid}`))
  if (checksum !== file.checksum()) throw new Error('the download differs from the upload')
  record('stackAfter', memory())
}

export async function folder (peers: Peers, _: ContentSettings, record: RecordFigure): Promise<void> {
  const { measure, pinEverywhere } = await startCluster(peers, record)
  for (const [figure, isLocal] of [['folder', false], ['folderLocal', true]] as const) {
    const files = Array.from({ length: smallFiles.count }, () => [randomBytes(smallFiles.size)])
    await measure(figure, async () => await pinEverywhere(`wrap-with-directory=true&local=${isLocal}`, files))
  }
}
