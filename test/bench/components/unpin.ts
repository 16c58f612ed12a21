/**
 * Measures the CPU time of a mass unpin with and without the record of removed pins. One peer runs in this process, with
 * LevelDB and an in-memory IPFS.
 *
 * node test/bench/components/unpin.ts [PINS]
 */
import { CID } from 'multiformats/cid'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { silentLogger as logger, systemClock as clock } from '../../../src/base/component.ts'
import { informers } from '../../../src/cluster/informer/index.ts'
import { createAdder } from '../../../src/content/adder/unixfs.ts'
import { createPeer } from '../../../src/create-peer.ts'
import { pinEditor } from '../../../src/features/editing/pin-editor.ts'
import { createCrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { collect, testPeer } from '../../contract/values.ts'
import { MemoryConnector } from '../../doubles/memory-connector.ts'
import { createMemoryExchange } from '../../doubles/memory-exchange.ts'
import { createMemoryNetwork } from '../../doubles/memory-network.ts'
import { freshCid, median } from '../load/load.ts'

const pins = Number(process.argv[2] ?? 10_000)
const rounds = 3
const clients = 500

/** Returns the CPU time per unpin in µs. */
async function measure (isRecorded: boolean): Promise<number> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-unpin-'))
  const store = await openLevelStore(folder)
  const peerId = testPeer(1)
  const transport = createMemoryNetwork({ clock }).join(peerId)
  const exchange = createMemoryExchange({ clock }).join(transport, { get: async () => undefined })
  const connector = new MemoryConnector({ id: testPeer(2), fetch: async () => new Uint8Array(1) })
  const peer = createPeer(
    {
      transport,
      connector,
      adder: createAdder,
      informers: [informers.disk(), informers.tags()],
      store,
      ...isRecorded ? { pinEditor: pinEditor() } : {},
      consensus: ({ hooks, monitor }) =>
        createCrdtConsensus({ store, exchange, pubsub: transport.pubsub, monitor, peerId, hooks, clock, logger })
    },
    { peername: 'bench' }
  )
  const cids = Array.from({ length: pins }, () => CID.parse(freshCid()))
  const untilHeld = async (count: number): Promise<void> => {
    while ((await collect(connector.pins())).length !== count) await sleep(200)
  }
  await peer.start()
  try {
    await forEachConcurrently(cids, clients, async (cid) => void await peer.pin(cid, { name: 'a file.txt' }))
    await untilHeld(pins)
    const before = process.cpuUsage()
    await forEachConcurrently(cids, clients, async (cid) => void await peer.unpin(cid))
    await untilHeld(0)
    // Stopping writes the remaining records.
    await peer.stop()
    const { user, system } = process.cpuUsage(before)
    const recorded = (await collect(store.keys({ gte: '/removed/pin/', lt: '/removed/pin0' }))).flat().length
    if (recorded !== (isRecorded ? pins : 0)) throw new Error(`${recorded} removals were recorded`)
    return (user + system) / pins
  } finally {
    await peer.stop()
    await store.close()
    await rm(folder, { recursive: true })
  }
}

const costs = { without: [] as number[], with: [] as number[] }
for (let round = 0; round < rounds; round++) {
  costs.without.push(await measure(false))
  costs.with.push(await measure(true))
}
for (const [name, each] of Object.entries(costs)) {
  console.log(`${name} the record: ${median(each).toFixed(0)} µs of CPU per pin (median of ${each.map(Math.round)})`)
}
