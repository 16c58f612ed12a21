/** The components that every member of ours has, in Node and in a tab: one place that puts them together. */
import { createAdder } from '../../adder/unixfs.ts'
import type { BalancedOptions } from '../../allocator/balanced.ts'
import { balancedAllocator } from '../../allocator/balanced.ts'
import type { ComponentLogger } from '../../component.ts'
import { systemClock } from '../../component.ts'
import type { CrdtConsensusOptions } from '../../consensus/crdt/crdt-consensus.ts'
import { createCrdtConsensus } from '../../consensus/crdt/crdt-consensus.ts'
import type { InformerFactory } from '../../informer/index.ts'
import type { IpfsConnector } from '../../ipfs/ipfs.ts'
import type { Measures } from '../../observations/measures.ts'
import type { Store } from '../../store/store.ts'
import type { Bootstrapping, PeerComponents } from '../components.ts'
import type { PeerTracing } from '../traced-components.ts'
import type { MemberNetwork } from './network-components.ts'

export interface MemberComponents {
  readonly network: MemberNetwork
  /** Keeps the CRDT state; stays the caller's. */
  readonly store: Store
  /** What drives this peer's own IPFS. It asks members for content by `network.content`. */
  readonly connector: IpfsConnector
  readonly contentStore: NonNullable<PeerComponents['contentStore']>
  readonly informers: readonly InformerFactory[]
  readonly bootstrap: Bootstrapping
  /** Started before everything that fetches. */
  readonly services?: PeerComponents['services']
  /** @default nobody reads them */
  readonly measures?: Measures | undefined
  /** @default nothing is traced */
  readonly tracing?: PeerTracing | undefined
  readonly logger: ComponentLogger
}

export interface MemberOptions {
  readonly crdt: CrdtConsensusOptions
  readonly allocator?: BalancedOptions | undefined
}

/** Nothing is started yet. */
export function memberComponents (
  {
    network: { transport, monitor, content, served, stateBlocks, stateExchange: exchange },
    store,
    connector,
    contentStore,
    informers,
    bootstrap,
    services = [],
    measures,
    tracing,
    logger
  }: MemberComponents,
  options: MemberOptions
): PeerComponents {
  served.add({ get: async (cid, abort) => await connector.blockGetLocal(cid, abort) })
  return {
    transport,
    monitor,
    store,
    connector,
    contentStore,
    consensus: ({ hooks, monitor }) => {
      const consensus = createCrdtConsensus({
        store,
        exchange,
        pubsub: transport.pubsub,
        monitor,
        peerId: transport.peerId,
        hooks,
        clock: systemClock,
        logger,
        measures,
        tracer: tracing?.tracer,
        onTrusted: (peer) => {
          transport.protect(peer)
        },
        onConnect: (listener, topic) => transport.onHearer(topic, listener),
        streams: transport
      }, options.crdt)
      stateBlocks.add(consensus.blocks)
      return consensus
    },
    informers,
    allocator: balancedAllocator(options.allocator),
    services: [...services, exchange, content],
    bootstrap,
    addressBook: transport,
    adder: createAdder,
    measures,
    tracing,
    logger
  }
}
