/** Runs several complete peers in one process, with an in-memory network, block exchange and clock. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { onTestFinished } from 'vitest'
import { silentLogger } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { PeerComponents, PeerOptions } from '../../../src/cluster/components.ts'
import { informers } from '../../../src/cluster/informer/index.ts'
import type { Peer } from '../../../src/cluster/peer.ts'
import { createAdder } from '../../../src/content/adder/unixfs.ts'
import { createPeer } from '../../../src/create-peer.ts'
import type { Transport } from '../../../src/network/transport/transport.ts'
import type { PinsetHooks } from '../../../src/pinset/consensus/consensus.ts'
import type { CrdtConsensusOptions } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { createCrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { ManualClock, testPeer } from '../../contract/values.ts'
import { MemoryConnector } from '../../doubles/memory-connector.ts'
import type { MemoryExchange } from '../../doubles/memory-exchange.ts'
import { createMemoryExchange } from '../../doubles/memory-exchange.ts'
import type { MemoryNetwork } from '../../doubles/memory-network.ts'
import { createMemoryNetwork } from '../../doubles/memory-network.ts'

export interface MemberOptions extends Partial<PeerOptions> {
  readonly crdt?: CrdtConsensusOptions | undefined
  readonly tags?: Readonly<Record<string, string>> | undefined
  readonly storageMax?: bigint | undefined
  readonly store?: Store | undefined
  /** @default a new member of the cluster's network */
  readonly transport?: Transport | undefined
  readonly components?: Partial<PeerComponents> | undefined
  /** Wraps the hooks that the consensus calls. */
  readonly hooks?: ((inner: PinsetHooks) => PinsetHooks) | undefined
  /** Supplies the blocks that the peer's IPFS does not hold. */
  readonly fetch?: ((cid: CID) => Promise<Uint8Array | undefined>) | undefined
}

export interface Member {
  readonly id: PeerId
  readonly ipfsId: PeerId
  readonly peer: Peer
  readonly connector: MemoryConnector
  readonly transport: Transport
  readonly store: Store
}

export class TestCluster {
  readonly clock = new ManualClock()
  readonly network: MemoryNetwork = createMemoryNetwork({ clock: this.clock })
  readonly members: Member[] = []
  readonly #exchange: MemoryExchange = createMemoryExchange({ clock: this.clock })

  constructor () {
    onTestFinished(() => this.stop())
  }

  at (index: number): Member {
    const member = this.members[index]
    if (member === undefined) throw new Error(`no member ${index}`)
    return member
  }

  /** Creates a peer without starting it. Its peer ID is derived from its position in `members`. */
  create (
    { crdt, tags, storageMax, store = new MemoryStore(), components, fetch, hooks: wrap, transport: given, ...options }:
      MemberOptions = {}
  ): Member {
    const number = this.members.length + 1
    const id = given?.peerId ?? testPeer(number)
    const ipfsId = testPeer(1000 + number)
    const transport = given ?? this.network.join(id)
    const connector = new MemoryConnector({ id: ipfsId, storageMax, fetch })
    const { clock } = this
    const exchange = this.#exchange
    const peer = createPeer(
      {
        transport,
        connector,
        clock,
        random: seeded(number),
        informers: [informers.disk(), informers.tags({ tags: tags ?? { group: 'default' } })],
        adder: createAdder,
        consensus: ({ hooks, monitor }) => {
          const blocks = exchange.join(transport, { get: async (cid) => await consensus.blocks.get(cid) })
          const consensus = createCrdtConsensus({
            store,
            exchange: blocks,
            pubsub: transport.pubsub,
            monitor,
            peerId: id,
            hooks: wrap?.(hooks) ?? hooks,
            clock,
            logger: silentLogger,
            random: seeded(number),
            tracer: components?.tracing?.tracer
          }, crdt)
          // Start and stop the exchange together with the consensus that uses it.
          const { start, stop } = consensus
          return Object.assign(consensus, {
            start: async () => {
              await blocks.start()
              await start.call(consensus)
            },
            stop: async () => {
              await stop.call(consensus)
              await blocks.stop()
            }
          })
        },
        ...components
      },
      { peername: `peer-${number}`, connectSwarmsDelay: 0, ...options }
    )
    const member = { id, ipfsId, peer, connector, transport, store }
    this.members.push(member)
    return member
  }

  /** Starts and connects the peers, and waits until all have each other's metrics. */
  async start (members: readonly Member[] = this.members): Promise<void> {
    for (const { peer } of members) await peer.start()
    await this.network.connectAll()
    const ids = members.map(({ id }) => id.toString())
    await this.until(() => {
      for (const { peer } of members) {
        for (const name of ['ping', 'freespace']) {
          const known = new Set(peer.metrics(name).map((metric) => metric.peer.toString()))
          if (!ids.every((id) => known.has(id))) {
            throw new Error(`${peer.peerId.toString()} has not received metrics from every peer`)
          }
        }
      }
    })
  }

  /** Advances the simulated clock until `check` stops throwing. Rethrows its last error after `limit` ms. */
  async until<T> (check: () => T | Promise<T>, limit = 120_000): Promise<T> {
    const end = this.clock.now() + limit
    for (;;) {
      try {
        return await check()
      } catch (error) {
        if (this.clock.now() >= end) throw error
        // Wait a moment in real time, because hashing and similar work is not driven by the simulated clock.
        await new Promise((resolve) => {
          setTimeout(resolve, 1)
        })
        await this.clock.advance(500)
      }
    }
  }

  async stop (): Promise<void> {
    await Promise.all(this.members.map(async ({ peer }) => {
      await peer.stop()
    }))
  }
}

/** Starts a cluster of `count` peers with the same options. */
export async function runningCluster (count: number, options: MemberOptions = {}): Promise<TestCluster> {
  const cluster = new TestCluster()
  for (let index = 0; index < count; index++) cluster.create(options)
  await cluster.start()
  return cluster
}

/** Options for members that replicate each pin to between `min` and `max` peers, and repair with a short grace period. */
export const repinning = (min: number, max = min): MemberOptions => ({
  replicationFactorMin: min,
  replicationFactorMax: max,
  disableRepinning: false,
  replicationGracePeriod: 120_000
})

/** Returns a deterministic generator of numbers in [0, 1). */
export function seeded (seed: number): () => number {
  let state = seed
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return state / 2 ** 32
  }
}
