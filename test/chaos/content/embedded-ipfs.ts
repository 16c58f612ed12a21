/** Assembles a simulated peer with the real embedded store, content exchange, replication service and scrub. */
import type { CID } from 'multiformats/cid'
import { sharingHandlers, type TabHost } from '../../../src/api/sharing/rpc-handlers.ts'
import { serverLinks } from '../../../src/api/sharing/server-links.ts'
import { type AbortOptions, type Clock, silentLogger } from '../../../src/base/component.ts'
import { newMeasures } from '../../../src/base/observations/measures.ts'
import type { PeerOptions } from '../../../src/cluster/components.ts'
import { ClusterPeer } from '../../../src/cluster/peer.ts'
import { keepWithin } from '../../../src/cluster/tracker/budget/budget-keeper.ts'
import type { BlockStorage } from '../../../src/content/ipfs/embedded/block-storage.ts'
import type { HeliaComponents } from '../../../src/content/ipfs/embedded/helia.ts'
import { PinRecords } from '../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { ServerConnector } from '../../../src/content/ipfs/space/server-connector.ts'
import { pinEditor } from '../../../src/features/editing/pin-editor.ts'
import { unpinJournal } from '../../../src/features/editing/unpin-journal.ts'
import { Replication } from '../../../src/features/repair/replication.ts'
import { Scrub } from '../../../src/features/repair/scrub/scrub.ts'
import { Exposure } from '../../../src/features/sharing/exposure.ts'
import { PrivateLinks } from '../../../src/features/sharing/private-links/private-links.ts'
import { PublicContent } from '../../../src/features/sharing/public-content.ts'
import { ContentExchange } from '../../../src/network/exchange/content.ts'
import { ServedBlocks } from '../../../src/network/exchange/served-blocks.ts'
import type { ServerTrait } from '../../../src/network/monitor/metric.ts'
import { collect } from '../../contract/values.ts'
import { silentNetwork } from '../../doubles/silent-network.ts'
import { Disk, FragileStore } from '../simulation/fragile-store.ts'
import type { SimIpfs, SimProcess } from '../simulation/sim-member.ts'
import { BlockDisk } from './disks/block-disk.ts'
import { SimMembership } from './sim-membership.ts'

/** Shorter than the defaults of an hour and a month, so that a seed covers several of each. In ms. */
export const gracePeriod = 10 * 60_000
export const scrubInterval = 20 * 60_000

/** Uses its storage as the connector of a Node.js peer does. */
class SimConnector extends ServerConnector {
  readonly #storage: BlockStorage

  constructor (disk: BlockDisk, components: HeliaComponents) {
    super(components, { gcInterval: scrubInterval })
    this.#storage = components.storage
    disk.onGrowth = () => void this.tasks.track(this.noticeGrowth()).catch(() => {})
  }

  /** A pack store opens at its first use, and then writes records that the connector reads at its start. */
  override async start (options?: AbortOptions): Promise<void> {
    await this.#storage.size().catch(() => {})
    await super.start(options)
  }
}

export class EmbeddedIpfs implements SimIpfs {
  readonly blocks: BlockDisk
  /** The disk of the store's pin records. */
  readonly records: Disk
  /** The settings for the next start. A budget of 0 means none. */
  readonly settings = { repair: true, budget: 0 }
  /** Whether the next start resumes pending unpins as a tab does, without the pin editor. */
  unpinsLikeTab = false
  /** Whether the next start is that of a light peer. */
  isTab = false
  /** How much of the pinset a tab keeps after its next start. */
  usedPinset: PeerOptions['usedPinset']
  /** Whether the next start has a member list, and whether the peer has its private key. */
  listRole: 'manager' | 'member' | undefined
  /** The address of the gateway that this peer reports to tabs. Empty if it has none. */
  gatewayUrl = ''
  /** Whether the next start serves the RPC methods through which tabs share. */
  sharesForTabs = true
  /** What the peer reports about itself, besides that it writes withdrawals. */
  traits: readonly ServerTrait[] = []
  /** Called with the peer of each start, before it starts. */
  onCreated: (peer: ClusterPeer<Replication>) => void = () => {}
  /** Called when the peer unpins a CID from its store, or stops protecting an upload that others hold. */
  onUnpin: (cid: CID) => void = () => {}
  /** Called when the store unpins a complete pin that has left the pinset. */
  onRemoved: (cid: CID, maxDepth: number) => void = () => {}
  /** The number of running commands that delete removed content on request. */
  deletions = 0
  /** Called when such a command ends. */
  onDeleted: () => void = () => {}
  /** The bytes of content that this peer has fetched from others. */
  fetchedBytes = 0
  #peer: ClusterPeer<Replication> | undefined
  #membership: SimMembership | undefined
  #links: PrivateLinks | undefined

  constructor (clock: Clock, random: () => number, blocks = new BlockDisk()) {
    this.blocks = blocks
    this.records = new Disk(clock, random)
  }

  /** The peer of the last start. */
  get peer (): ClusterPeer<Replication> {
    if (this.#peer === undefined) throw new Error('the peer has never started')
    return this.#peer
  }

  get links (): PrivateLinks {
    if (this.#links === undefined) throw new Error('the peer has never started')
    return this.#links
  }

  get membership (): SimMembership {
    if (this.#membership === undefined) throw new Error('the peer has no member list')
    return this.#membership
  }

  get replication (): Replication {
    const { replication } = this.peer
    if (replication === undefined) throw new Error('the peer has no replication service')
    return replication
  }

  createPeer (process: SimProcess): ReturnType<SimIpfs['createPeer']> {
    const { components, options, store, life } = process
    const membership = this.#membership = this.listRole && new SimMembership(process, () => this.listRole === 'manager')
    const { transport, clock } = components
    const { repair, budget } = this.settings
    const shared = { clock, logger: silentLogger }
    const served = new ServedBlocks()
    const members = new ContentExchange({ ...shared, transport, blocks: served })
    const records = new FragileStore(this.records, life)
    const connector = new SimConnector(
      this.blocks,
      {
        ...shared,
        storage: this.blocks.open(life, records),
        store: records,
        network: silentNetwork,
        members: {
          fetch: async (...args) => this.#count(await members.fetch(...args)),
          fetchNow: async (...args) => this.#count(await members.fetchNow(...args))
        }
      }
    )
    served.add({ get: async (cid) => await connector.blockGetLocal(cid) })
    this.#observe(connector, new PinRecords(records))
    const peer: ClusterPeer<Replication> = this.#peer = new ClusterPeer(
      {
        ...components,
        connector,
        store,
        handlers: { ...components.handlers, ...!this.isTab && this.sharesForTabs && sharingHandlers(() => tabHost) },
        monitor: membership?.components.monitor,
        services: [...membership?.components.services ?? [], ...components.services ?? [], members],
        pinEditor: this.unpinsLikeTab ? undefined : pinEditor({ keepsVersion: (cid) => this.links.mayBeLinked(cid) })
      },
      {
        ...options,
        replicationRepair: repair,
        replicationGracePeriod: options.replicationGracePeriod ?? gracePeriod,
        scrubInterval,
        lightPeer: this.isTab ? { keepEverywhere: true } : undefined,
        usedPinset: this.usedPinset,
        traits: () => this.gatewayUrl === '' ? this.traits : ['public', ...this.traits],
        tracker: { share: budget === 0 ? undefined : keepWithin(budget) }
      },
      (parts) => this.isTab ? undefined : new Replication(parts)
    )
    this.onCreated(peer)
    const ready = async (): Promise<void> => await peer.ready()
    const scrub = new Scrub({ ...peer.context, store, measures: newMeasures(), ready }, scrubInterval)
    this.#links = new PrivateLinks({ peer, store, openness: () => ({ servesAll: false, kubo: false }) })
    const { self, freshness, consensus: { log } } = peer.context
    const content = new PublicContent(
      { self, pinset: log.pinset, connector, store, clock, log: peer.context.log },
      'shared'
    )
    const exposure = new Exposure({ content, connector, members, store, clock })
    const tabHost: TabHost = {
      peer,
      list: membership?.list ?? new Map(),
      links: serverLinks({ links: this.#links, exposure, log, freshness, clock, gatewayUrl: () => this.gatewayUrl }),
      info: async () => ({
        url: this.gatewayUrl,
        serves_all: false,
        public_network: false,
        kubo: false,
        link_search: true
      })
    }
    return {
      peer,
      services: [
        scrub,
        ...this.isTab ? [] : [this.#links],
        ...membership?.servicesOf(peer) ?? [],
        ...this.unpinsLikeTab ? [unpinJournal(peer.context)] : []
      ]
    }
  }

  #count<Bytes extends Uint8Array | undefined> (bytes: Bytes): Bytes {
    this.fetchedBytes += bytes?.length ?? 0
    return bytes
  }

  #observe (connector: ServerConnector, records: PinRecords): void {
    const [unpin, repoGc] = [connector.unpin.bind(connector), connector.repoGc.bind(connector)]
    const [erase, emptyBin] = [connector.erase.bind(connector), connector.emptyBin.bind(connector)]
    const requested = async <T>(work: Promise<T>): Promise<T> => {
      this.deletions++
      return await work.finally(() => {
        this.deletions--
        this.onDeleted()
      })
    }
    connector.unpin = async (cid, options) => {
      const { maxDepth } = await records.get(cid)
      await unpin(cid, options)
      this.onUnpin(cid)
      if (options?.isRemoved === true && maxDepth !== undefined) this.onRemoved(cid, maxDepth)
    }
    const awaits = connector.awaits.bind(connector)
    connector.awaits = (roots, pins) =>
      awaits(
        roots,
        pins && {
          ...pins,
          isElsewhere: async (pin, options) => {
            const isElsewhere = await pins.isElsewhere(pin, options)
            if (isElsewhere) this.onUnpin(pin.cid)
            return isElsewhere
          }
        }
      )
    connector.erase = async (...args) => await requested(erase(...args))
    connector.emptyBin = async (options) => await requested(emptyBin(options))
    connector.repoGc = async function* (options) {
      yield* await requested(collect(repoGc(options)))
    }
  }

  heal (): void {
    this.blocks.heal()
  }
}
