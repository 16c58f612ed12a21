/**
 * The components that a peer creates before its IPFS node: the private network, the monitor and the block exchanges.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { ComponentLogger } from '../../component.ts'
import { bitswapExchange } from '../../exchange/bitswap.ts'
import { ContentExchange } from '../../exchange/content.ts'
import { ServedBlocks } from '../../exchange/served-blocks.ts'
import type { BlockExchange } from '../../ipfs/block-exchange.ts'
import type { Monitor } from '../../monitor/monitor.ts'
import type { PubsubMonitorOptions } from '../../monitor/pubsub-monitor.ts'
import { pubsubMonitor } from '../../monitor/pubsub-monitor.ts'
import type { Libp2pTransport } from '../../transport/libp2p/libp2p.ts'
import { ipfsSources } from '../ipfs/ipfs-sources.ts'

export interface MemberNetwork {
  readonly transport: Libp2pTransport
  readonly monitor: Monitor
  /** Fetches content from other peers, and serves them the blocks in `served`. */
  readonly content: ContentExchange
  readonly served: ServedBlocks
  /** Fetches and serves the blocks of the CRDT state. */
  readonly stateExchange: BlockExchange
  readonly stateBlocks: ServedBlocks
  /** Returns the IPFS addresses that other peers announce. */
  readonly ipfsAddresses: () => readonly Multiaddr[]
}

export interface MemberNetworkComponents {
  readonly transport: Libp2pTransport
  readonly logger: ComponentLogger
}

/** Creates the network components without starting them. */
export function memberNetwork (
  { transport, logger }: MemberNetworkComponents,
  options: { readonly monitor?: PubsubMonitorOptions | undefined } = {}
): MemberNetwork {
  const monitor = pubsubMonitor({ transport, logger }, options.monitor)
  const served = new ServedBlocks()
  const stateBlocks = new ServedBlocks()
  return {
    transport,
    monitor,
    served,
    content: new ContentExchange({ transport, logger, blocks: served }),
    stateBlocks,
    stateExchange: bitswapExchange({ transport, logger, blocks: stateBlocks }),
    ipfsAddresses: () => ipfsSources(monitor, transport.peerId)
  }
}
