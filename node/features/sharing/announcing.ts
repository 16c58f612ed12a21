/** Creates the services of a peer that announces its public pins in the DHT. */
import { CID } from 'multiformats/cid'
import type { AnnounceInfo } from '../../../src/api/definitions/sharing.ts'
import type { ComponentLogger, Startable } from '../../../src/base/component.ts'
import { startAll, stopAll } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { ClusterEvents } from '../../../src/cluster/cluster.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { versionOf } from '../../../src/content/versions/record.ts'
import { Announcer } from '../../../src/features/sharing/announcer.ts'
import type { PublicContent } from '../../../src/features/sharing/public-content.ts'
import { DhtClient } from '../../ipfs/dht/dht-client.ts'
import { autonatDialBack, Reachability } from '../../ipfs/dht/reachability.ts'
import type { PublicNode } from '../../ipfs/public/public-node.ts'

export interface AnnouncingComponents {
  readonly peer: ClusterPeer
  readonly content: PublicContent
  readonly publicNode: PublicNode
  readonly store: Store
  readonly logger: ComponentLogger
}

export interface Announcing extends Startable {
  readonly info: () => Promise<AnnounceInfo>
}

export function openAnnouncing ({ peer, content, publicNode, store, logger }: AnnouncingComponents): Announcing {
  const { libp2p: node, settings: { serve, announceMultiaddress } } = publicNode
  const { clock } = peer.context
  const log = logger.forComponent('ipfs-network')
  const dht = new DhtClient(node)
  const announcer: Announcer = new Announcer({
    candidates: (options) => content.roots(serve, options),
    holds: async (cid, options) => await content.holds(cid, serve, options),
    network: dht,
    addresses: () => reachability.addresses(),
    store,
    clock,
    log
  })
  const reachability = new Reachability(
    { node, dht, dialBack: autonatDialBack(node), onChecked: () => announcer.wake(), clock, log },
    announceMultiaddress.length > 0
  )
  const services = [announcer, reachability]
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
    info: async () => ({ ...reachability.info(), ...await announcer.counts() }),
    start: async (options) => {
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
