/** Creates the services and routes for sharing. The code of a public listener is loaded only when it is turned on. */
import { linkRoutes } from '../../../src/api/routes/links.ts'
import { sharingRoutes, unreachedRoutes } from '../../../src/api/routes/sharing.ts'
import { takedownRoutes } from '../../../src/api/routes/takedown.ts'
import type { TabHost } from '../../../src/api/sharing/rpc-handlers.ts'
import { serverLinks } from '../../../src/api/sharing/server-links.ts'
import { type ComponentLogger, errorText, type Startable } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { ClusterEvents } from '../../../src/cluster/cluster.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { isSuspended, ownerOfPin, ownerOfSuspension } from '../../../src/cluster/withdrawals/suspensions.ts'
import type { Config } from '../../../src/config/config.ts'
import type { GatewayConfig } from '../../../src/config/sections/gateway.ts'
import { prefixOfOwner } from '../../../src/content/versions/syntax.ts'
import type { MemberList } from '../../../src/features/access/member-list.ts'
import type { OnSent } from '../../../src/features/customers/downloads.ts'
import { unreachedServers } from '../../../src/features/editing/unreached.ts'
import { clusterReader } from '../../../src/features/sharing/cluster-reader.ts'
import { combinedDenials } from '../../../src/features/sharing/denylists/denials.ts'
import { Exposure } from '../../../src/features/sharing/exposure.ts'
import { PrivateLinks } from '../../../src/features/sharing/private-links/private-links.ts'
import { publicBlocks } from '../../../src/features/sharing/public-blocks.ts'
import { PublicContent } from '../../../src/features/sharing/public-content.ts'
import type { LocalBlocks } from '../../../src/model/blocks/block-exchange.ts'
import type { MemberBlocks } from '../../../src/model/blocks/block-sources.ts'
import type { Pin } from '../../../src/model/pin/pin.ts'
import type { Throttle } from '../../../src/network/bandwidth/throttle.ts'
import type { Folder } from '../../folder/folder.ts'
import type { KeyRing } from '../../ipfs/ipns/key-ring.ts'
import type { PublicNode } from '../../ipfs/public/public-node.ts'
import type { ConfigFile } from '../../settings/config-file.ts'
import type { Feature } from '../feature.ts'
import type { Announcing } from './announcing.ts'
import { DenylistFolder } from './denylist-folder.ts'
import { GatewayListener } from './gateway-listener.ts'
import { gatewayRoutes } from './gateway-routes.ts'
import { type IpnsAddresses, openIpnsAddresses } from './ipns-addresses.ts'
import type { PublicListeners, SharingState } from './listeners.ts'
import { linkBase, publicListeners, servesAll, sharingInfo } from './listeners.ts'

export interface SharingComponents {
  readonly peer: ClusterPeer
  readonly list: MemberList
  readonly members: MemberBlocks
  readonly upload: Throttle
  readonly publicNode: PublicNode | undefined
  readonly ring: KeyRing
  readonly store: Store
  readonly logger: ComponentLogger
  readonly config: () => Config
  readonly file: ConfigFile
  readonly folder: Pick<Folder, 'at'>
  /** Whether the peer serves HTTP APIs. If false, it runs no gateway either. */
  readonly hasApis: boolean
  readonly onSent?: OnSent | undefined
}

export interface Sharing extends Feature {
  /** The blocks that the embedded store serves on the public IPFS network. */
  readonly publicBlocks: LocalBlocks | undefined
  readonly listeners: () => PublicListeners
  readonly gateway: GatewayListener
  readonly links: PrivateLinks
  readonly ipns: Pick<IpnsAddresses, 'follows'>
  /** Returns undefined unless the links are loaded and the gateway has started. */
  readonly tabHost: () => TabHost | undefined
}

/**
 * Returns a service that reports pinset changes to `content`. `content` starts to index blocks only when the first
 * public listener starts, so that a peer without public listeners does not scan its pinset.
 */
function tracking (
  peer: ClusterPeer,
  content: PublicContent,
  isPublic: boolean
): Startable & { readonly startIndexing: () => Promise<void> } {
  let started: Promise<void> | undefined
  const startIndexing = async (): Promise<void> => await (started ??= content.start())
  const onPin = ({ detail }: ClusterEvents['pin:added']): void => content.changed(detail)
  const onRemoved = ({ detail }: ClusterEvents['pin:removed']): void => content.removed(detail)
  const onStatus = ({ detail }: ClusterEvents['status:changed']): void => {
    if (detail.status === 'pinned') content.changed(detail)
  }
  return {
    startIndexing,
    start: async () => {
      peer.addEventListener('pin:added', onPin)
      peer.addEventListener('pin:removed', onRemoved)
      peer.addEventListener('status:changed', onStatus)
      if (isPublic) await startIndexing()
    },
    stop: async () => {
      peer.removeEventListener('pin:added', onPin)
      peer.removeEventListener('pin:removed', onRemoved)
      peer.removeEventListener('status:changed', onStatus)
      await content.stop()
    }
  }
}

export async function openSharing (components: SharingComponents): Promise<Sharing> {
  const { peer, list, members, upload, publicNode, store, logger, config, file, folder, hasApis, onSent } = components
  const { self, connector, consensus, freshness, clock, withdrawals: { records } } = peer.context
  const isBlocked = (pin: Pin): boolean => isSuspended(records, ownerOfPin(pin))
  const log = logger.forComponent('gateway')
  const listeners = (): PublicListeners => publicListeners(hasApis ? config() : { ...config(), gateway: undefined })
  const { network } = listeners()
  const denylists = new DenylistFolder(folder.at('denylists'), { clock, log })
  const denials = combinedDenials(records, denylists.lists)
  const denying = { denials, readerOf: (pin: Pin) => clusterReader({ connector, members, clock }, pin) }
  const content = new PublicContent(
    { self, pinset: consensus.log.pinset, connector, store, clock, log, isBlocked, denying },
    servesAll({ network, gateway: config().gateway }) ? 'all' : 'shared'
  )
  records.listen((target) => {
    const owner = ownerOfSuspension(target)
    if (owner !== undefined) content.reconsider(prefixOfOwner(owner))
  })
  const tracker = tracking(peer, content, network !== undefined)
  const exposure = new Exposure({ content, connector, members, store, clock })
  const links = new PrivateLinks({
    peer,
    store,
    openness: () => ({ servesAll: servesAll(listeners()), kubo: config().ipfsConnector.kind === 'ipfshttp' })
  })
  const ipns = await openIpnsAddresses({ ...components, content })
  let hasGateway = listeners().gateway !== undefined
  const gateway = new GatewayListener({
    wanted: () => listeners().gateway,
    createServer: async (initial) => {
      const { gatewayServer } = await import('./gateway-server.ts')
      const { nameResolver } = await import('../../ipfs/ipns/sources.ts')
      const resolveName = nameResolver(config().ipfsConnector, publicNode)
      await tracker.startIndexing()
      const isSyncing = (): boolean => freshness.decide('read') === 'wait'
      // DHT servers keep an omitted address for a day, so kubo must also learn from the gateway not to use it.
      const refusesProbe = (): boolean => announcing?.gatewayAddress?.decide().omission !== undefined
      const names = { resolveName, resolveOwn: ipns.resolveOwn }
      return gatewayServer(
        {
          ...names,
          content,
          denials,
          isSyncing,
          refusesProbe,
          links,
          connector,
          members,
          upload,
          clock,
          log,
          logger,
          onSent
        },
        () => config().gateway ?? initial
      )
    },
    onUpdated: () => {
      announcing?.gatewayAddress?.report()
      if (hasGateway === (listeners().gateway !== undefined)) return
      hasGateway = !hasGateway
      // An unshare on another server must know of this gateway, even if this machine leaves before its next ping.
      peer.announce().catch((error: unknown) => log.debug('failed to announce the gateway:', errorText(error)))
    },
    log
  })
  const running = (): GatewayConfig | undefined => gateway.addresses().length > 0 ? listeners().gateway : undefined
  const announcing: Announcing | undefined = publicNode?.settings.announce === true
    ? (await import('./announcing.ts')).openAnnouncing({ peer, content, publicNode, gateway: running, store, logger })
    : undefined
  const state: SharingState = {
    addresses: () => gateway.addresses(),
    announceInfo: async () => await announcing?.info(),
    ipns: async () => await ipns.list({})
  }
  const info: TabHost['info'] = async (host) => await sharingInfo(config(), state, host)
  const gatewayUrl = (host: string | null): string => linkBase(config(), gateway.addresses(), host)
  const service = serverLinks({ links, exposure, log: consensus.log, freshness, clock, gatewayUrl, isBlocked })
  let tabHost: TabHost | undefined
  const servingTabs: Startable = {
    start: async () => void (tabHost = { peer, list, info, links: service }),
    stop: async () => tabHost = undefined
  }
  return {
    publicBlocks: network && publicBlocks({ content, connector, members, clock }, network),
    listeners,
    gateway,
    links,
    ipns,
    tabHost: () => tabHost,
    routes: [
      ...sharingRoutes(info),
      ...unreachedRoutes(async (abort) => (await unreachedServers(peer.context, abort)).servers),
      ...gatewayRoutes({ gateway, links, exposure, file, config }),
      ...ipns.routes,
      ...linkRoutes(service),
      ...takedownRoutes({ peer, connector, members, clock })
    ],
    services: [denylists, tracker, links, gateway, announcing, ...ipns.services, servingTabs].filter((each) =>
      each !== undefined
    ),
    problems: [
      { name: 'site', find: async (options) => await gateway.unservedSites(options) },
      { name: 'denylist', find: async () => hasGateway || network ? await denylists.problem() : undefined },
      ...ipns.problems
    ]
  }
}
