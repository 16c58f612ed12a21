/**
 * Measures the reconciler of a healthy cluster over 80 minutes of simulated time. The pinset is in LevelDB, and the
 * monitor and the member list are real. The holders are simulated, so the cost of the network is not included.
 *
 * node --expose-gc test/bench/components/scan.ts [--pins 1000000] [--peers 2000] [--folder DIR]
 * A folder is filled in the first run, and can be used again with the same number of peers.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { leanHeap } from '../../../node/bin/lean-heap.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { silentLogger, systemClock } from '../../../src/base/component.ts'
import { Freshness } from '../../../src/cluster/freshness/freshness.ts'
import { Members } from '../../../src/cluster/members/members.ts'
import { type HostComponents, PeerHost } from '../../../src/features/repair/peer-host.ts'
import { Reconciler } from '../../../src/features/repair/reconciler/reconciler.ts'
import { type Pin, pinWith } from '../../../src/model/pin/pin.ts'
import { encodeMetric } from '../../../src/network/monitor/metric-codec.ts'
import { pubsubMonitor } from '../../../src/network/monitor/pubsub-monitor.ts'
import type { PubSubMessage } from '../../../src/network/transport/transport.ts'
import { createCrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { ManualClock, testPeer } from '../../contract/values.ts'
import { createMemoryExchange } from '../../doubles/memory-exchange.ts'
import { createMemoryNetwork } from '../../doubles/memory-network.ts'
import { freshCid, median } from '../load/load.ts'
import { fillStoreWith } from './sync.ts'

// Use the heap settings of the daemon.
leanHeap()

const { values } = parseArgs({
  options: {
    pins: { type: 'string', default: '1000000' },
    peers: { type: 'string', default: '2000' },
    folder: { type: 'string' },
    fill: { type: 'boolean', default: false }
  }
})
const minute = 60_000
const pingInterval = 15_000
const created = Date.UTC(2020, 0)
const self = testPeer(1)
const peers = Array.from({ length: Number(values.peers) }, (_, index) => testPeer(index + 1))

/** Derives three holders from the CID, so that a simulated holder needs no pinset. */
function holdersOf ({ bytes }: CID): PeerId[] {
  const first = (bytes.at(-1) ?? 0) * 256 + (bytes.at(-2) ?? 0)
  return [0, 1, 2].map((step) => peers[(first + step * Math.floor(peers.length / 3)) % peers.length] ?? self)
}

function newPin (): Pin {
  const cid = CID.parse(freshCid())
  const pin = pinWith(cid, { name: 'a file.txt', replicationFactorMin: 3, replicationFactorMax: 3 })
  return { ...pin, allocations: holdersOf(cid), timestamp: created }
}

/** Returns the resident memory in MB, without the files that LevelDB maps. */
const memory = (): number =>
  Number(/RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]) * 1024 / 1e6

/** Returns the CPU time of all threads in ms, and the peak memory. */
async function costOf (run: () => Promise<unknown>): Promise<{ readonly cpu: number, readonly peak: number }> {
  let peak = 0
  const timer = setInterval(() => peak = Math.max(peak, memory()), 50)
  const before = process.cpuUsage()
  await run()
  const { user, system } = process.cpuUsage(before)
  clearInterval(timer)
  return { cpu: (user + system) / 1000, peak: Math.max(peak, memory()) }
}

async function openPeer (folder: string) {
  const clock = new ManualClock()
  const store = await openLevelStore(folder)
  const transport = createMemoryNetwork({ clock }).join(self)
  let deliver: (message: PubSubMessage) => void = () => {}
  const subscribe = (_: string, listener: typeof deliver): () => void => {
    deliver = listener
    return () => {}
  }
  const monitor = pubsubMonitor({
    clock,
    transport: { peerId: self, connectedPeers: () => peers, penalize: () => {}, pubsub: { subscribe } as never }
  })
  const consensus = createCrdtConsensus({
    store,
    exchange: createMemoryExchange({ clock }).join(transport, { get: async () => undefined }),
    pubsub: transport.pubsub,
    monitor,
    peerId: self,
    clock,
    logger: silentLogger,
    hooks: { pinned: () => {}, unpinned: () => {} }
  })
  const requests = { polls: 0, checks: 0, replicas: 0 }
  const context = {
    self,
    clock,
    monitor,
    consensus,
    freshness: new Freshness(consensus, systemClock),
    log: silentLogger.forComponent('bench'),
    random: Math.random,
    options: { peername: 'bench', replicationRepair: true, monitorPingInterval: pingInterval },
    allocator: { metricNames: ['tag:group', 'freespace'] },
    isReady: () => true,
    acceptance: { known: 'accepted' },
    rpc: {
      async *stream (_: PeerId, method: string, cids: readonly CID[]) {
        requests[method === 'PinTracker.StatusAll' ? 'polls' : 'checks']++
        if (method === 'PinTracker.StatusAll') return
        requests.replicas += cids.length
        for (const cid of cids) yield { cid, allocations: holdersOf(cid), created, status: 'pinned', error: '' }
      }
    }
  } as unknown as HostComponents
  const members = new Members({ ...context, onChange: () => {} })
  const publish = (name: string, ttl: number, value: (peer: PeerId) => string): void => {
    const expire = BigInt(clock.now() + ttl) * 1_000_000n
    for (const peer of peers) {
      const metric = { name, peer, value: value(peer), expire, valid: true, weight: 0n, partitionable: false }
      deliver({ from: peer, data: encodeMetric({ ...metric, receivedAt: 0n }) } as PubSubMessage)
    }
  }
  for (const part of [transport, monitor, consensus]) await part.start()
  publish('freespace', 120 * minute, () => '1000000000000')
  publish('tag:group', 120 * minute, () => 'default')
  return {
    clock,
    consensus,
    requests,
    host: new PeerHost({
      ...context,
      members: () => members.all(),
      draining: () => new Set(),
      isStarting: () => false
    }),
    ping: async () => {
      publish(
        'ping',
        2 * pingInterval,
        (peer) => JSON.stringify({ instance: 'a', verifies: true, reconciler: peer === self })
      )
      await members.refresh()
    },
    close: async () => {
      for (const part of [consensus, monitor, transport]) await part.stop()
      await store.close()
    }
  }
}

async function measure (folder: string): Promise<void> {
  const { clock, consensus, requests, host, ping, close } = await openPeer(folder)
  const reconciler = new Reconciler(host, { onWrite: () => console.log('unexpected write') })
  const ticks: number[] = []
  const polls: number[] = []
  console.log(`${consensus.log.pinset.count().toLocaleString('en')} pins with factor 3, ${peers.length} peers`)
  const { tick, scan } = reconciler.timing
  const start = clock.now()
  for (let time = 0; time < 80 * minute; time += tick) {
    // After an hour without changes, the next scan must read the pinset again.
    if (time === 72 * minute) await consensus.log.put(newPin())
    // Only the half minute around each scan is simulated, because the ticks between scans are all alike.
    if ((time + pingInterval) % scan >= 2 * pingInterval) continue
    await clock.advance(start + time - clock.now())
    if (time % pingInterval === 0) await ping()
    if (time % scan === 0) globalThis.gc?.()
    Object.assign(requests, { polls: 0, checks: 0, replicas: 0 })
    const before = memory()
    const { cpu, peak } = await costOf(async () => await reconciler.tick())
    if (requests.polls === 0) ticks.push(cpu)
    else if (requests.checks === 0) polls.push(cpu)
    else {
      console.log(
        `scan at ${time / minute} min: ${(cpu / 1000).toFixed(1)} s of CPU, memory from ${before.toFixed(0)} to ${
          peak.toFixed(0)
        } MB, ${requests.polls} requests, and ${requests.checks} for the daily checks of ${requests.replicas} replicas`
      )
    }
  }
  console.log(`${polls.length} scans that did not read the pinset: ${median(polls).toFixed(0)} ms of CPU (median)`)
  console.log(`${ticks.length} ticks between scans: ${median(ticks).toFixed(1)} ms of CPU (median)`)
  const { findings } = reconciler
  await close()
  if (findings?.pins !== consensus.log.pinset.count() || Object.values(findings.counts).some((count) => count > 0)) {
    throw new Error(`the last scan did not find a healthy cluster: ${JSON.stringify(findings)}`)
  }
}

const folder = values.folder ?? await mkdtemp(join(tmpdir(), 'pinswarm-scan-'))
const database = join(folder, 'leveldb')
// The manual clock does not keep the process alive.
const alive = setInterval(() => {}, minute)
try {
  if (values.fill) await fillStoreWith(database, Number(values.pins), 1000, newPin)
  else {
    // Another process fills the store, so that its memory is not measured.
    const fill = [import.meta.filename, ...process.argv.slice(2), '--fill', '--folder', folder]
    if (!existsSync(database)) execFileSync(process.execPath, fill, { stdio: 'inherit' })
    await measure(database)
  }
} finally {
  clearInterval(alive)
  if (values.folder === undefined) await rm(folder, { recursive: true })
}
