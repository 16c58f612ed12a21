/** Creates the libp2p node of a server, and the services that use only the network. */
import { type AbortOptions, systemClock } from '../../src/base/component.ts'
import type { StopStack } from '../../src/cluster/assembly/stop-stack.ts'
import type { Config } from '../../src/config/config.ts'
import { withoutRefused } from '../../src/features/access/enforcer.ts'
import { type ContentLanes, contentLanes } from '../../src/network/bandwidth/content-lanes.ts'
import { BandwidthLimits } from '../../src/network/bandwidth/limits.ts'
import { bitswapExchange } from '../../src/network/exchange/bitswap.ts'
import { ServedBlocks } from '../../src/network/exchange/served-blocks.ts'
import type { Monitor } from '../../src/network/monitor/monitor.ts'
import { pubsubMonitor } from '../../src/network/monitor/pubsub-monitor.ts'
import { isWebRtcDirect } from '../../src/network/transport/addresses.ts'
import { createLibp2pTransport, type Libp2pTransport } from '../../src/network/transport/libp2p/libp2p.ts'
import type { Transport } from '../../src/network/transport/transport.ts'
import { readCertificate } from '../apis/certificate-files.ts'
import { transportOptions } from '../component-options.ts'
import { directCertificate } from '../transport/direct-certificate.ts'
import { nodeTransports } from '../transport/node-transports.ts'
import { WebSocketInlet } from '../transport/websocket-inlet.ts'
import type { FeatureHooks } from './hooks.ts'
import type { RunOptions } from './run-options.ts'

export interface Network {
  readonly transport: Libp2pTransport
  /** Passes WebSocket connections to libp2p from another HTTP server, such as the one that serves the join page. */
  readonly inlet: WebSocketInlet
  readonly limits: BandwidthLimits
  /** The transport with the bandwidth limits applied. */
  readonly limitedTransport: Transport
  readonly monitor: Monitor
  /** Transfers pinned content between peers, and serves `contentBlocks`. */
  readonly lanes: ContentLanes
  readonly contentBlocks: ServedBlocks
  /** Transfers the blocks of the CRDT and of the rewards ledger, and serves `stateBlocks`. */
  readonly exchange: ReturnType<typeof bitswapExchange>
  readonly stateBlocks: ServedBlocks
}

/**
 * Creates the network components. Of these, it starts only `hooks.issuer`: the transport, the monitor and the block
 * exchanges are started and stopped by the peer.
 */
export async function openNetwork (
  options: RunOptions,
  config: Config,
  hooks: FeatureHooks,
  stack: StopStack,
  abort: AbortOptions
): Promise<Network> {
  const { identity, logger } = options
  const inlet = new WebSocketInlet()
  await stack.start(hooks.issuer, abort)
  const transport = await openTransport(options, config, inlet, hooks)
  const monitor = withoutRefused(
    pubsubMonitor({ transport, logger }, { checkInterval: config.monitor.pubsubmon.checkInterval }),
    hooks.list,
    identity.peerId
  )
  const limits = new BandwidthLimits(systemClock, config.cluster)
  stack.defer(async () => await limits.stop())
  const limitedTransport = limits.transport(transport, hooks.isAuditor)
  const contentBlocks = new ServedBlocks()
  const lanes = contentLanes({ transport: limitedTransport, logger, blocks: contentBlocks }, limits)
  const stateBlocks = new ServedBlocks()
  const exchange = bitswapExchange({ transport, logger, blocks: stateBlocks })
  return { transport, inlet, limits, limitedTransport, monitor, lanes, contentBlocks, exchange, stateBlocks }
}

async function openTransport (
  { identity, folder, logger }: RunOptions,
  config: Config,
  inlet: WebSocketInlet,
  { issuer }: FeatureHooks
): Promise<Libp2pTransport> {
  const { listenMultiaddress: listen, secret, mdnsInterval, enableRelayHop, tlsCertFile, tlsKeyFile } = config.cluster
  const tls = await readCertificate(folder, 'cluster.tls', tlsCertFile, tlsKeyFile)
  const certificate = listen.some(isWebRtcDirect) ? await directCertificate(folder.at('webrtc-direct.pem')) : undefined
  const network = nodeTransports({
    logger,
    listen,
    tls,
    certificate,
    inlet,
    secret,
    mdnsInterval,
    relayHop: enableRelayHop
  })
  return await createLibp2pTransport(
    { privateKey: identity.privateKey, logger, invitations: issuer, ...network },
    transportOptions(config)
  )
}
