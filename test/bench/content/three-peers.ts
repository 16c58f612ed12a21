/** Replication, upload, download and memory of three peers on loopback. */
import { setTimeout as sleep } from 'node:timers/promises'
import { cpuTime, residentMemory } from '../process/proc.ts'
import { add, download, isPinned, TestFile, until, untilPeers } from './client.ts'
import type { ContentSettings, Peers, RecordFigure } from './peers.ts'

export async function threePeers (peers: Peers, { mebibytes }: ContentSettings, record: RecordFigure): Promise<void> {
  const { bases, gateway } = await peers.startThree()
  for (const base of bases) await untilPeers(base, 3)
  const total = (read: (pid: number) => number | undefined): number =>
    peers.pids.reduce((sum, pid) => sum + (read(pid) ?? Number.NaN), 0)

  async function measure<T> (figure: 'replicate' | 'addToThree' | 'download', work: () => Promise<T>): Promise<T> {
    const [start, servers, client] = [performance.now(), total(cpuTime), cpuTime(process.pid)]
    const result = await work()
    record(figure, (performance.now() - start) / 1000)
    record(`${figure}Cpu`, total(cpuTime) - servers)
    record(`${figure}Client`, cpuTime(process.pid) - client)
    return result
  }
  async function pinEverywhere (file: TestFile, query: string): Promise<string> {
    const [cid = ''] = await add(bases[0] ?? '', query, [file.chunks()])
    for (const base of bases) await until(`${cid} is pinned`, async () => await isPinned(base, cid))
    return cid
  }

  await sleep(2000)
  record('stackIdle', total(residentMemory))
  await measure('replicate', async () => await pinEverywhere(new TestFile(mebibytes), 'local=true'))
  const file = new TestFile(mebibytes)
  const cid = await measure('addToThree', async () => await pinEverywhere(file, 'local=false'))
  const checksum = await measure('download', async () => await download(`${gateway}/ipfs/${cid}`))
  if (checksum !== file.checksum()) throw new Error('the download differs from the upload')
  record('stackAfter', total(residentMemory))
}
