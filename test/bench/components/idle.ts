/** Compares the CPU time of idle peers with that of another release. Both clusters run at the same time. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { newSecret } from '../../interop/programs.ts'
import { createPeerProcess, type PeerProcess } from '../../processes.ts'
import { cpuTime, residentMemory } from '../process/proc.ts'
import { addressOf, builtProgram, peerEnv } from '../servers/kinds.ts'

const size = 3
const settleTime = 60_000
/** Longer than the interval of the reconciler's scans. */
const idleTime = 360_000

async function json<T> (url: string, init?: RequestInit): Promise<T> {
  const response = await fetch(url, init)
  if (!response.ok) throw new Error(`${url}: ${await response.text()}`)
  return await response.json() as T
}

/** Starts peers with the embedded store, which have repair and scrubbing on by default, and adds small files. */
async function startCluster (peers: PeerProcess[], program: string, pins: number): Promise<void> {
  const secret = newSecret()
  const addresses: string[] = []
  while (peers.length < size) {
    const env = {
      ...peerEnv,
      CLUSTER_PUBSUBMON_CHECKINTERVAL: '15s',
      ...addresses.length > 0 ? { CLUSTER_PEERADDRESSES: addresses.join() } : {}
    }
    const peer = await createPeerProcess({ name: 'idle', secret, ipfs: 'helia', program, env })
    peers.push(peer)
    await peer.start()
    addresses.push(await addressOf(peer.base))
  }
  const base = peers[0]?.base
  while ((await json<unknown[]>(`${base}/monitor/metrics/freespace`)).length < size) await sleep(1000)
  await forEachConcurrently(Array.from({ length: pins }), 16, async () => {
    const body = new FormData()
    body.append('file', new Blob([randomBytes(40)]), 'file')
    await json(`${base}/add?replication-min=2&replication-max=2&stream-channels=false`, { method: 'POST', body })
  })
}

async function replicasOf ({ base }: PeerProcess): Promise<number> {
  return (await (await fetch(`${base}/pins?local=true&filter=pinned`)).text()).split('\n').filter(Boolean).length
}

/** `other` is the path of the other release's `ipfs-cluster-service.js`. */
export async function idleLines (other: string, pins: number): Promise<readonly string[]> {
  const clusters = [builtProgram, other].map((program) => ({ program, peers: [] as PeerProcess[] }))
  const all = (): PeerProcess[] => clusters.flatMap(({ peers }) => peers)
  try {
    for (const { program, peers } of clusters) await startCluster(peers, program, pins)
    await sleep(settleTime)
    const before = new Map(all().map((peer) => [peer, cpuTime(peer.pid())]))
    await sleep(idleTime)
    const used = new Map(all().map((peer) => [peer, cpuTime(peer.pid()) - (before.get(peer) ?? Number.NaN)]))
    const lines = [`${pins.toLocaleString('en')} pins with factor 2, idle for ${idleTime / 1000} s`]
    for (const { program, peers } of clusters) {
      lines.push(program)
      for (const peer of peers) {
        const memory = residentMemory(peer.pid())?.toFixed(0)
        const { id } = await json<{ id: string }>(`${peer.base}/id`)
        const report = await json<{ reconciler?: { id?: string } }>(`${peer.base}/health/replication`)
          .catch(() => undefined)
        const role = report?.reconciler?.id === id ? ', active reconciler' : ''
        lines.push(`  ${used.get(peer)?.toFixed(2)} s of CPU, ${memory} MB, ${await replicasOf(peer)} replicas${role}`)
      }
    }
    return lines
  } finally {
    for (const peer of all()) {
      await peer.stop()
      await peer.remove()
    }
  }
}
