/** Assembles a simulated peer with the real embedded store, content exchange, replication service and scrub. */
import type { CID } from 'multiformats/cid'
import { pinEditor } from '../../../src/cluster/editing/pin-editor.ts'
import { ClusterPeer } from '../../../src/cluster/peer.ts'
import { Replication } from '../../../src/cluster/replication/replication.ts'
import { Scrub } from '../../../src/cluster/tasks/scrub.ts'
import { type Clock, silentLogger } from '../../../src/component.ts'
import { ContentExchange } from '../../../src/exchange/content.ts'
import { ServedBlocks } from '../../../src/exchange/served-blocks.ts'
import { BatchingConnector } from '../../../src/ipfs/embedded/single-block-pins.ts'
import { newMeasures } from '../../../src/observations/measures.ts'
import { shareWithin } from '../../../src/tracker/share/share-keeper.ts'
import { statelessTracker } from '../../../src/tracker/stateless.ts'
import { silentNetwork } from '../../doubles/silent-network.ts'
import { Disk, FragileStore } from '../simulation/fragile-store.ts'
import type { SimIpfs, SimProcess } from '../simulation/sim-member.ts'
import { BlockDisk } from './block-disk.ts'

/** Shorter than the defaults of an hour and a month, so that a seed covers several of each. In ms. */
export const gracePeriod = 10 * 60_000
export const scrubInterval = 20 * 60_000

export class EmbeddedIpfs implements SimIpfs {
  readonly blocks = new BlockDisk()
  /** The disk of the store's pin records. */
  readonly records: Disk
  /** The settings for the next start. A budget of 0 means none. */
  readonly settings = { repair: true, budget: 0 }
  /** Called when the peer unpins a CID from its store. */
  onUnpin: (cid: CID) => void = () => {}
  #peer: ClusterPeer | undefined

  constructor (clock: Clock, random: () => number) {
    this.records = new Disk(clock, random)
  }

  /** The peer of the last start. */
  get peer (): ClusterPeer {
    if (this.#peer === undefined) throw new Error('the peer has never started')
    return this.#peer
  }

  get replication (): Replication {
    const { replication } = this.peer
    if (replication === undefined) throw new Error('the peer has no replication service')
    return replication
  }

  createPeer ({ components, options, store, life }: SimProcess): ReturnType<SimIpfs['createPeer']> {
    const { transport, clock } = components
    const { repair, budget } = this.settings
    const shared = { clock, logger: silentLogger }
    const served = new ServedBlocks()
    const members = new ContentExchange({ ...shared, transport, blocks: served })
    const connector = new BatchingConnector({
      ...shared,
      storage: this.blocks.open(life),
      store: new FragileStore(this.records, life),
      network: silentNetwork,
      members
    })
    served.add({ get: async (cid) => await connector.blockGetLocal(cid) })
    const unpin = connector.unpin.bind(connector)
    connector.unpin = async (cid) => {
      await unpin(cid)
      this.onUnpin(cid)
    }
    const peer = this.#peer = new ClusterPeer(
      { ...components, connector, store, services: [...components.services ?? [], members], pinEditor: pinEditor() },
      {
        ...options,
        replicationRepair: repair,
        replicationGracePeriod: gracePeriod,
        scrubInterval,
        tracker: { share: budget === 0 ? undefined : shareWithin(budget) }
      },
      (parts) => new Replication(parts),
      statelessTracker
    )
    const ready = async (): Promise<void> => await peer.ready()
    return { peer, services: [new Scrub({ ...peer.context, store, measures: newMeasures(), ready }, scrubInterval)] }
  }

  heal (): void {
    this.blocks.state = 'working'
  }
}
