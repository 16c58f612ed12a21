/** Builds the components that all pinswarm peers share, in Node.js and in the browser. */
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
  /** Stores the CRDT state. The caller is responsible for opening and closing this store. */
  readonly store: Store
  /** Drives this peer's IPFS. Fetches content from other peers through `network.content`. */
  readonly connector: IpfsConnector
  readonly contentStore: NonNullable<PeerComponents['contentStore']>
  readonly informers: readonly InformerFactory[]
  readonly bootstrap: Bootstrapping
  /** Services to start before any component that fetches blocks. */
  readonly services?: PeerComponents['services']
  /** Counters for Prometheus metrics. If omitted, they are not exposed. */
  readonly measures?: Measures | undefined
  /** If omitted, tracing is disabled. */
  readonly tracing?: PeerTracing | undefined
  readonly logger: ComponentLogger
}

export interface MemberOptions {
  readonly crdt: CrdtConsensusOptions
  readonly allocator?: BalancedOptions | undefined
}

/** Creates the default components of a peer without starting them. */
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
