/** Creates the services of a peer that announces its public pins in the DHT. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import type { AnnounceInfo } from '../../../src/api/definitions/sharing.ts'
import type { ComponentLogger, Startable } from '../../../src/base/component.ts'
import { startAll, stopAll } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { ClusterEvents } from '../../../src/cluster/cluster.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import type { GatewayConfig } from '../../../src/config/sections/gateway.ts'
import { versionOf } from '../../../src/content/versions/record.ts'
import { Announcer } from '../../../src/features/sharing/announcer.ts'
import type { PublicContent } from '../../../src/features/sharing/public-content.ts'
import { entryAnnouncer } from '../../../src/features/sharing/public-entries.ts'
import { DhtClient } from '../../ipfs/dht/dht-client.ts'
import { autonatDialBack, Reachability } from '../../ipfs/dht/reachability.ts'
import type { PublicNode } from '../../ipfs/public/public-node.ts'
import { GatewayAddress } from './gateway-address.ts'

export interface AnnouncingComponents {
  readonly peer: ClusterPeer
  readonly content: PublicContent
  readonly publicNode: PublicNode
  /** Returns the settings of the gateway while it listens. */
  readonly gateway: () => GatewayConfig | undefined
  readonly store: Store
  readonly logger: ComponentLogger
}

export interface Announcing extends Startable {
  readonly info: () => Promise<AnnounceInfo>
  /** Undefined without `announce_gateway`. */
  readonly gatewayAddress: GatewayAddress | undefined
}

export function openAnnouncing (components: AnnouncingComponents): Announcing {
  const { peer, content, publicNode, gateway, store, logger } = components
  const { libp2p: node, settings: { serve, announceMultiaddress, announceEntries, announceGateway } } = publicNode
  const { clock, connector, consensus } = peer.context
  const log = logger.forComponent('ipfs-network')
  const dht = new DhtClient(node)
  const addresses = (): readonly Multiaddr[] => reachability.addresses().concat(gatewayAddress?.decide().address ?? [])
  const common = { network: dht, addresses, store, clock, log }
  const announcer = new Announcer({
    ...common,
    candidates: (options) => content.roots(serve, options),
    holds: async (cid, options) => await content.holds(cid, serve, options)
  })
  const entries = entryAnnouncer({ ...common, content, connector }, announceEntries ? serve : undefined)
  const wake = (): void => {
    announcer.wake()
    entries.wake()
  }
  const reachability: Reachability = new Reachability(
    { node, dht, dialBack: autonatDialBack(node), onChecked: wake, clock, log },
    announceMultiaddress.length > 0
  )
  const gatewayAddress = announceGateway
    ? new GatewayAddress({ gateway, pinset: consensus.log.pinset, onChange: wake, log }, serve)
    : undefined
  const services = [announcer, entries, reachability]
  const onAdded = ({ detail }: ClusterEvents['pin:added']): void => {
    gatewayAddress?.changed(detail.cid, detail)
    announcer.changed(detail.cid)
  }
  const onRemoved = ({ detail }: ClusterEvents['pin:removed']): void => {
    gatewayAddress?.changed(detail)
    announcer.changed(detail)
  }
  const onStatus = ({ detail }: ClusterEvents['status:changed']): void => {
    if (detail.status !== 'pinned') return
    announcer.changed(detail.cid)
    const version = versionOf(detail)
    if (version !== undefined) announcer.changed(CID.parse(version.content))
  }
  content.onNameChange((cid) => announcer.changed(cid))
  return {
    gatewayAddress,
    info: async () => {
      const [roots, inside] = [await announcer.counts(), await entries.counts()]
      return {
        ...reachability.info(),
        ...roots,
        addresses: addresses().map(String),
        entries: announceEntries ? { total: inside.roots, announced: inside.announced } : undefined,
        error: roots.error || inside.error,
        gateway_omission: gatewayAddress?.decide().omission
      }
    },
    start: async (options) => {
      peer.addEventListener('pin:added', onAdded)
      peer.addEventListener('pin:removed', onRemoved)
      peer.addEventListener('status:changed', onStatus)
      await gatewayAddress?.load(options)
      await startAll(services, options)
    },
    stop: async () => {
      peer.removeEventListener('pin:added', onAdded)
      peer.removeEventListener('pin:removed', onRemoved)
      peer.removeEventListener('status:changed', onStatus)
      await stopAll(services)
    }
  }
}
