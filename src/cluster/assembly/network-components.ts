/** What a member has before its IPFS: the private network, who else is in it, and the content that they give each other. */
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
  /** Fetches content from members, and serves them what is in `served`. */
  readonly content: ContentExchange
  readonly served: ServedBlocks
  /** The same for the blocks of replicas. */
  readonly stateExchange: BlockExchange
  readonly stateBlocks: ServedBlocks
  /** Where members say that their IPFS listens. */
  readonly ipfsAddresses: () => readonly Multiaddr[]
}

export interface MemberNetworkComponents {
  readonly transport: Libp2pTransport
  readonly logger: ComponentLogger
}

/** Nothing is started yet. */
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
