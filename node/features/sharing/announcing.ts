/** Creates the services of a peer that announces its public pins in the DHT. */
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { isIP } from 'node:net'
import type { AnnounceInfo } from '../../../src/api/definitions/sharing.ts'
import type { ComponentLogger, Startable } from '../../../src/base/component.ts'
import { startAll, stopAll } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { ClusterEvents } from '../../../src/cluster/cluster.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { versionOf } from '../../../src/content/versions/record.ts'
import { Announcer } from '../../../src/features/sharing/announcer.ts'
import type { PublicContent } from '../../../src/features/sharing/public-content.ts'
import { entryAnnouncer } from '../../../src/features/sharing/public-entries.ts'
import { mayBePublic } from '../../ipfs/dht/address-guard.ts'
import { DhtClient } from '../../ipfs/dht/dht-client.ts'
import { autonatDialBack, Reachability } from '../../ipfs/dht/reachability.ts'
import type { PublicNode } from '../../ipfs/public/public-node.ts'

export interface AnnouncingComponents {
  readonly peer: ClusterPeer
  readonly content: PublicContent
  readonly publicNode: PublicNode
  /** Returns the `url` of the gateway while this peer runs one. */
  readonly gatewayUrl: () => string | undefined
  readonly store: Store
  readonly logger: ComponentLogger
}

export interface Announcing extends Startable {
  readonly info: () => Promise<AnnounceInfo>
}

/** Returns the address under which IPFS nodes and browsers fetch from a gateway. They accept only HTTPS. */
export function httpsAddress (gatewayUrl: string | undefined): Multiaddr | undefined {
  const url = URL.parse(gatewayUrl ?? '')
  if (url?.protocol !== 'https:') return undefined
  const host = url.hostname.replace(/^\[|[\].]$/g, '')
  const address = multiaddr(`/${isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`}/${host}/tcp/${url.port || 443}/tls/http`)
  return mayBePublic(address) ? address : undefined
}

const noHttpsAddress =
  'ipfs_connector.helia.announce_gateway needs a gateway on this machine, with a public https address in gateway.url'

export function openAnnouncing (components: AnnouncingComponents): Announcing {
  const { peer, content, publicNode, gatewayUrl, store, logger } = components
  const { libp2p: node, settings: { serve, announceMultiaddress, announceEntries, announceGateway } } = publicNode
  const { clock, connector } = peer.context
  const log = logger.forComponent('ipfs-network')
  const dht = new DhtClient(node)
  const gateway = (): Multiaddr | undefined => announceGateway ? httpsAddress(gatewayUrl()) : undefined
  const gatewayError = (): string => announceGateway && gateway() === undefined ? noHttpsAddress : ''
  const addresses = (): readonly Multiaddr[] => reachability.addresses().concat(gateway() ?? [])
  const common = { network: dht, addresses, store, clock, log }
  const announcer = new Announcer({
    ...common,
    candidates: (options) => content.roots(serve, options),
    holds: async (cid, options) => await content.holds(cid, serve, options)
  })
  const entries = entryAnnouncer({ ...common, content, connector }, announceEntries ? serve : undefined)
  const onChecked = (): void => {
    announcer.wake()
    entries.wake()
  }
  const reachability: Reachability = new Reachability(
    { node, dht, dialBack: autonatDialBack(node), onChecked, clock, log },
    announceMultiaddress.length > 0
  )
  const services = [announcer, entries, reachability]
  const onAdded = ({ detail }: ClusterEvents['pin:added']): void => announcer.changed(detail.cid)
  const onRemoved = ({ detail }: ClusterEvents['pin:removed']): void => announcer.changed(detail)
  const onStatus = ({ detail }: ClusterEvents['status:changed']): void => {
    if (detail.status !== 'pinned') return
    announcer.changed(detail.cid)
    const version = versionOf(detail)
    if (version !== undefined) announcer.changed(CID.parse(version.content))
  }
  content.onNameChange((cid) => announcer.changed(cid))
  return {
    info: async () => {
      const [roots, inside] = [await announcer.counts(), await entries.counts()]
      return {
        ...reachability.info(),
        ...roots,
        addresses: addresses().map(String),
        entries: announceEntries ? { total: inside.roots, announced: inside.announced } : undefined,
        error: roots.error || inside.error || gatewayError()
      }
    },
    start: async (options) => {
      if (gatewayError() !== '') log.warn(gatewayError())
      peer.addEventListener('pin:added', onAdded)
      peer.addEventListener('pin:removed', onRemoved)
      peer.addEventListener('status:changed', onStatus)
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
