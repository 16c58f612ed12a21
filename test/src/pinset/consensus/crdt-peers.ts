/** Creates CRDT peers on an in-memory network. */
import type { Clock } from '../../../../src/base/component.ts'
import { silentLogger, systemClock } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { Store } from '../../../../src/base/store/store.ts'
import type { Metric } from '../../../../src/network/monitor/metric.ts'
import type { Transport } from '../../../../src/network/transport/transport.ts'
import type { CrdtConsensus, CrdtConsensusOptions } from '../../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { createCrdtConsensus } from '../../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import type { ConsensusMember } from '../../../contract/consensus.ts'
import { testPeer } from '../../../contract/values.ts'
import { createMemoryExchange, type MemoryExchange } from '../../../doubles/memory-exchange.ts'
import { createMemoryNetwork, type MemoryNetwork, type MemoryNetworkOptions } from '../../../doubles/memory-network.ts'

export interface CrdtMember extends ConsensusMember {
  readonly consensus: CrdtConsensus
  readonly transport: Transport
  readonly store: Store
}

export interface CrdtCluster {
  readonly network: MemoryNetwork
  readonly exchange: MemoryExchange
  readonly members: readonly CrdtMember[]
}

export interface CrdtClusterOptions {
  readonly network?: MemoryNetworkOptions
  readonly consensus?: CrdtConsensusOptions
  readonly clock?: Clock
  readonly random?: () => number
  readonly store?: () => Store
  /** If true, the peers are created but not started or connected. */
  readonly idle?: boolean
  /** Enables bulk sync. */
  readonly bulk?: boolean
}

export async function openCrdtCluster (count: number, options: CrdtClusterOptions = {}): Promise<CrdtCluster> {
  const clock = options.clock ?? systemClock
  const network = createMemoryNetwork(options.network)
  const exchange = createMemoryExchange()
  const members = Array.from(
    { length: count },
    (_, index) => createMember(network.join(testPeer(index + 1)), exchange, clock, options)
  )
  if (options.idle !== true) {
    for (const { transport, consensus } of members) {
      await transport.start()
      await consensus.start()
    }
    await network.connectAll()
  }
  return { network, exchange, members }
}

function createMember (
  transport: Transport,
  memoryExchange: MemoryExchange,
  clock: Clock,
  options: CrdtClusterOptions
): CrdtMember {
  const store = options.store?.() ?? new MemoryStore()
  const hookCalls: string[] = []
  const metrics: Metric[] = []
  const blocks = { get: async (cid: Parameters<CrdtConsensus['blocks']['get']>[0]) => await current.blocks.get(cid) }
  const exchange = memoryExchange.join(transport, blocks)
  const create = (): CrdtConsensus =>
    createCrdtConsensus({
      store,
      exchange,
      pubsub: transport.pubsub,
      monitor: { latestValid: (name) => metrics.filter((metric) => metric.name === name) },
      peerId: transport.peerId,
      hooks: {
        pinned: ({ cid, name }) => {
          hookCalls.push(`pinned ${cid} ${name}`)
        },
        unpinned: (cid) => {
          hookCalls.push(`unpinned ${cid}`)
        }
      },
      clock,
      logger: silentLogger,
      random: options.random,
      streams: options.bulk === true ? transport : undefined
    }, options.consensus)
  let current = create()
  void exchange.start()
  return {
    peerId: transport.peerId,
    transport,
    store,
    hookCalls,
    metrics,
    get consensus () {
      return current
    },
    restart: async () => {
      await current.stop()
      current = create()
      await current.start()
      return current
    }
  }
}
