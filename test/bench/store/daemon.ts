/** Starts and measures the daemon of a store benchmark. */
import { setTimeout as sleep } from 'node:timers/promises'
import { newSecret } from '../../interop/programs.ts'
import { createPeerProcess, editConfig, type PeerProcess } from '../../processes.ts'
import { cpuTime, privateMemory, residentMemory } from '../process/proc.ts'
import { builtProgram } from '../servers/kinds.ts'

export interface Measured {
  readonly peer: PeerProcess
  readonly record: (figure: string, value: number) => void
}

/** Creates a peer that announces the size of its store. */
export async function createDaemon (format: 'files' | 'packs', program = builtProgram): Promise<PeerProcess> {
  const peer = await createPeerProcess({
    name: 'store',
    secret: newSecret(),
    ipfs: 'helia',
    program,
    env: { IPFS_CLUSTER_LOG_LEVEL: 'info', NODE_OPTIONS: `--import ${import.meta.resolve('./stall-probe.ts')}` }
  })
  await editConfig(peer, 'ipfs_connector.helia', { storage_max: '4TB', format })
  await editConfig(peer, 'informer.disk', { metric_type: 'reposize', metric_ttl: '2s' })
  await editConfig(peer, 'allocator.balanced', { allocate_by: ['reposize'] })
  return peer
}

export async function until (peer: PeerProcess, isDone: () => boolean | Promise<boolean>): Promise<void> {
  while (!await isDone()) {
    if (residentMemory(peer.pid()) === undefined) throw new Error(`the daemon has exited: ${peer.log().slice(-2000)}`)
    await sleep(100)
  }
}

/** Returns the bytes in use that the peer announces, or undefined if it has not announced them yet. */
export async function announcedSize ({ base }: PeerProcess): Promise<number | undefined> {
  const metrics = await (await fetch(`${base}/monitor/metrics/reposize`)).json() as Array<{ value: string }> | null
  return metrics?.[0] === undefined ? undefined : Number(metrics[0].value)
}

/** Starts the daemon, and returns the time and CPU time in seconds until it has announced its used space. */
export async function startPeer (peer: PeerProcess): Promise<{ readonly time: number, readonly cpu: number }> {
  const begin = performance.now()
  await peer.start()
  await until(peer, async () => await announcedSize(peer) !== undefined)
  return { time: (performance.now() - begin) / 1000, cpu: cpuTime(peer.pid()) }
}

/** Records the CPU time, the peak memory and the longest stall of the daemon during `work`. */
export async function measure ({ peer, record }: Measured, name: string, work: () => Promise<void>): Promise<void> {
  const [logged, cpu] = [peer.log().length, cpuTime(peer.pid())]
  let [ownPeak, residentPeak] = [0, 0]
  // Sample the memory, because the kernel's peak value includes startup, when LevelDB replays the new store's log.
  const sampling = setInterval(() => {
    ownPeak = Math.max(ownPeak, privateMemory(peer.pid()) ?? 0)
    residentPeak = Math.max(residentPeak, residentMemory(peer.pid()) ?? 0)
  }, 50)
  await work().finally(() => clearInterval(sampling))
  // Let the probe report a stall at the end of the work.
  await sleep(200)
  const stalls = [...peer.log().slice(logged).matchAll(/^stall (\d+) ms$/gm)]
  record(`${name}: CPU time, s`, cpuTime(peer.pid()) - cpu)
  record(`${name}: peak memory, MB`, ownPeak)
  record(`${name}: peak memory with mapped files, MB`, residentPeak)
  record(`${name}: longest stall, ms`, stalls.reduce((longest, [, ms]) => Math.max(longest, Number(ms)), 0))
}
