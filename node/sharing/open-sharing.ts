/** Creates the services of a peer that has a public listener. Other peers never load this module. */
import { Gateway, gatewayProblem } from '../../src/api/gateway/gateway.ts'
import type { Throttle } from '../../src/bandwidth/throttle.ts'
import type { ClusterEvents } from '../../src/cluster/cluster.ts'
import type { ClusterPeer } from '../../src/cluster/peer.ts'
import type { ComponentLogger, Startable } from '../../src/component.ts'
import { startAll, stopAll, systemClock } from '../../src/component.ts'
import type { Config } from '../../src/config/config.ts'
import type { GatewayConfig } from '../../src/config/sections/gateway.ts'
import type { LocalBlocks } from '../../src/ipfs/block-exchange.ts'
import type { MemberBlocks } from '../../src/ipfs/embedded/remote-blocks.ts'
import { publicBlocks } from '../../src/sharing/public-blocks.ts'
import { PublicContent } from '../../src/sharing/public-content.ts'
import type { Store } from '../../src/store/store.ts'
import type { HttpServer } from '../http/server.ts'
import { createHttpServer } from '../http/server.ts'
import type { PublicNode } from '../ipfs/public/public-node.ts'
import { openAnnouncing } from './announcing.ts'
import type { PublicListeners, SharingState } from './listeners.ts'
import { servesAll } from './listeners.ts'

export interface SharingComponents {
  readonly peer: ClusterPeer
  readonly members: MemberBlocks
  readonly upload: Throttle
  readonly publicNode: PublicNode | undefined
  readonly store: Store
  readonly logger: ComponentLogger
  readonly config: () => Config
}

export interface Sharing extends Startable, SharingState {
  /** The blocks that the embedded store serves on the public IPFS network. */
  readonly publicBlocks: LocalBlocks | undefined
}

function gatewayServer (
  { peer, members, upload, logger, config }: SharingComponents,
  content: PublicContent,
  initial: GatewayConfig
): HttpServer {
  const log = logger.forComponent('gateway')
  const api = new Gateway(
    { content, connector: peer.context.connector, members, upload, clock: systemClock, log },
    () => config().gateway ?? initial
  )
  return createHttpServer(
    { api, logger },
    {
      listen: initial.listenMultiaddress.map(String),
      listenKey: 'gateway.listen_multiaddress',
      facility: 'gateway',
      maxHeaderBytes: 16_384,
      readTimeout: 30_000,
      stallTimeout: 120_000,
      stopTimeout: 1000,
      problem: gatewayProblem,
      // The public must not be able to fill the log.
      accessLog: (line) => log.debug(line)
    }
  )
}

export function openSharing (components: SharingComponents, listeners: PublicListeners): Sharing {
  const { peer, members, publicNode, store, logger } = components
  const { self, connector, consensus: { log: { pinset } }, clock } = peer.context
  const log = logger.forComponent('gateway')
  const content = new PublicContent(
    { self, pinset, connector, store, clock, log },
    servesAll(listeners) ? 'all' : 'shared'
  )
  const gateway = listeners.gateway && gatewayServer(components, content, listeners.gateway)
  const announcing = publicNode?.settings.announce === true
    ? openAnnouncing({ peer, content, publicNode, store, logger })
    : undefined
  const services = [content, gateway, announcing].filter((service) => service !== undefined)
  const onPin = ({ detail }: ClusterEvents['pin:added']): void => content.changed(detail)
  const onStatus = ({ detail }: ClusterEvents['status:changed']): void => {
    if (detail.status === 'pinned') content.changed(detail)
  }
  return {
    publicBlocks: listeners.network && publicBlocks({ content, connector, members, clock }, listeners.network),
    addresses: () => gateway?.addresses() ?? [],
    announceInfo: async () => await announcing?.info(),
    start: async (options) => {
      peer.addEventListener('pin:added', onPin)
      peer.addEventListener('status:changed', onStatus)
      await startAll(services, options)
      if (gateway === undefined) return
      log.info(`gateway (serve: ${listeners.gateway?.serve}): ${gateway.addresses().join(', ')}`)
      log.info('while the gateway is enabled, the APIs ignore wildcards in cors_allowed_origins')
    },
    stop: async () => {
      peer.removeEventListener('pin:added', onPin)
      peer.removeEventListener('status:changed', onStatus)
      await stopAll(services)
    }
  }
}
