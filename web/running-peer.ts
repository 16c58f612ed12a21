/** Assembles the peer in the leader tab from the portable core and the browser's storage and transports. */
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import type { Api } from '../src/api/api.ts'
import { createApi } from '../src/api/api.ts'
import { memberComponents } from '../src/cluster/assembly/default-components.ts'
import { memberNetwork } from '../src/cluster/assembly/network-components.ts'
import type { Peer } from '../src/cluster/peer.ts'
import { createPeer } from '../src/cluster/peer.ts'
import type { AbortOptions, ComponentLogger, Startable } from '../src/component.ts'
import { errorText, startAll, stopAll } from '../src/component.ts'
import { informers } from '../src/informer/index.ts'
import { lostPinSearch } from '../src/ipfs/embedded/lost-pins.ts'
import { Bootstrap } from '../src/transport/dial/bootstrap.ts'
import { resolverOf } from '../src/transport/dial/dns-addresses.ts'
import type { Libp2pTransport } from '../src/transport/libp2p/libp2p.ts'
import { createLibp2pTransport } from '../src/transport/libp2p/libp2p.ts'
import { version } from '../src/version.ts'
import { IdleReplication } from './ipfs/idle-replication.ts'
import { kuboNetwork } from './ipfs/kubo-network.ts'
import { ReplicaEvictor } from './ipfs/replica-evictor.ts'
import { TabConnector } from './ipfs/tab-connector.ts'
import { watchLifecycle } from './page-lifecycle.ts'
import { keepAddresses, knownAddresses } from './profile/known-addresses.ts'
import type { Profile } from './profile/profile.ts'
import { databaseNames } from './profile/profile.ts'
import { openIdbBlocks } from './store/idb-blocks.ts'
import { openIdbStore } from './store/idb-store.ts'
import { estimateQuota } from './store/quota.ts'
import type { Turn } from './tabs/election.ts'
import { browserDns } from './transport/dns.ts'
import { webListen, webTransports } from './transport/web-transports.ts'
import type { WebPeerOptions } from './web-peer.ts'

export interface RunningPeer {
  readonly peer: Peer
  readonly api: Api
  readonly transport: Libp2pTransport
  readonly stop: () => Promise<void>
}

export interface RunOptions
  extends Pick<WebPeerOptions, 'name' | 'storageMax' | 'keepEverywhere' | 'copyMax' | 'iceServers' | 'dnsResolver'>
{
  readonly profile: Profile
  readonly logger: ComponentLogger
  /** This tab's current term as leader. Only the leader may write to the databases. */
  readonly turn: Pick<Turn, 'isContested' | 'confirm'>
  /** Called when one of the peer's databases is deleted or closed externally. */
  readonly onLost: (error: Error) => void
}

/** Dial timeout in ms. It is long enough to reach distant peers and to dial through a relay. */
const dialTimeout = 10_000
/** A tab stops dialing further peers once it has this many connections. */
const enoughNeighbours = 8
/**
 * TTL in ms of the ping metric while the page is hidden. Timers in a hidden page run once a minute, so this allows for
 * two missed pings.
 */
const hiddenTtl = 180_000
/** Interval in ms at which a tab with too few connections looks for peers. */
const lookInterval = 5_000

/** Opens the databases and starts the peer. If a step fails, the earlier steps are undone. */
export async function runPeer (options: RunOptions, abort?: AbortOptions): Promise<RunningPeer> {
  const { profile: { privateKey, link, databases }, logger, storageMax, iceServers, dnsResolver, turn, onLost } =
    options
  const names = databaseNames(databases)
  const lost = { onClosed: onLost, takeOver: turn.isContested }
  const opened: Startable[] = []
  const keep = <T>(part: T, close: (part: T) => Promise<void>): T => {
    opened.push({
      start: async () => {},
      stop: async () => {
        await close(part)
      }
    })
    return part
  }
  const keepOpen = <T extends { close: () => Promise<void> }>(database: T): T =>
    keep(database, async () => {
      await database.close()
    })
  try {
    const copies = new ReplicaEvictor()
    const blocks = openIdbBlocks(names.blocks, {
      ...lost,
      storageMax,
      logger,
      makeRoom: async (isFirst) => await copies.evictForBlock(isFirst)
    }).then(keepOpen)
    const freeReserve = async (): Promise<boolean> => await (await blocks).freeReserve()
    const [state, pins, storage] = await Promise.all([
      // If the pinset runs out of space, frees the reserved space or evicts replicated content.
      openIdbStore(names.state, {
        ...lost,
        makeRoom: async () => await freeReserve() || await copies.evict()
      }).then(keepOpen),
      openIdbStore(names.pins, { ...lost, makeRoom: freeReserve }).then(keepOpen),
      blocks
    ])
    await turn.confirm()
    const self = peerIdFromPrivateKey(privateKey)
    const dns = browserDns(dnsResolver)
    const transport = await createLibp2pTransport(
      { privateKey, logger, dns, ...webTransports({ iceServers }) },
      {
        listen: webListen,
        secret: link.secret,
        agentVersion: `pinswarm/${version}`,
        dialTimeout,
        seek: enoughNeighbours,
        pubsub: { floodPublish: true }
      }
    )
    const members = memberNetwork({ transport, logger })
    const copying = new IdleReplication(async () => await storage.size(), options.copyMax)
    /** True while the browser throttles this page's timers. */
    let isThrottled = false
    const connector = new TabConnector({
      storage,
      store: pins,
      network: await kuboNetwork({ logger, blocks: storage, sources: members.ipfsAddresses }),
      members: members.content,
      logger
    })
    const bootstrap = new Bootstrap(
      { transport, logger, resolve: resolverOf(dns) },
      {
        peerAddresses: link.addresses,
        knownAddresses: await knownAddresses(state),
        lowWater: enoughNeighbours,
        dialTimeout,
        interval: lookInterval,
        priorityInterval: 60_000
      }
    )
    const peer = createPeer(
      memberComponents(
        {
          network: members,
          store: state,
          connector,
          bootstrap,
          logger,
          contentStore: { kind: 'tab', persisted: async () => (await estimateQuota())?.persisted === true },
          informers: [...link.allowLightPeers ? [informers.disk()] : [], informers.pinqueue()]
        },
        { crdt: { clusterName: link.clusterName, trustedPeers: link.trustedPeers } }
      ),
      {
        peername: options.name ?? `tab-${self.toString().slice(-6)}`,
        followerMode: link.role === 'reader',
        lightPeer: {
          keepEverywhere: options.keepEverywhere ?? true,
          pace: async (given) => {
            await copying.pace(given)
          },
          room: async () => await copying.room()
        },
        allowLightPeers: link.allowLightPeers,
        connectSwarmsDelay: 0,
        leastMetricTtl: () => isThrottled ? hiddenTtl : 0
      }
    )
    copies.begin({
      connector,
      isElsewhere: async (cid) =>
        [...(await peer.status(cid)).peerMap].some(([id, { status }]) => status === 'pinned' && id !== self.toString())
    })
    const search = lostPinSearch({
      storage,
      store: pins,
      logger,
      onLost: async (cid) => await peer.recover(cid, { local: true }),
      isWanted: async (cid) => peer.pinCount() === 0 || await peer.consensus.log.pinset.has(cid)
    })
    const announce = async (options?: Parameters<Peer['announce']>[0]): Promise<void> => {
      await peer.announce(options).catch((error: unknown) => {
        logger.forComponent('tab').debug('could not announce itself: %s', errorText(error))
      })
    }
    const life = watchLifecycle({
      woken: () => {
        transport.forgetPauses()
        bootstrap.lookNow()
      },
      hidden: (isHidden) => {
        if (isThrottled === isHidden) return
        isThrottled = isHidden
        // Announces the new TTL before timers are throttled, so that peers know how long to wait for the next ping.
        void announce()
      },
      closing: () => {
        void announce({ isLeaving: true })
      }
    })
    const parts = [peer, keepAddresses(state, transport), life, search]
    await startAll(parts, abort)
    for (const part of parts) {
      keep(part, async () => {
        await part.stop()
      })
    }
    const served = createApi(peer, { invitation: () => link })
    keep(served, async () => {
      served.close()
    })
    const api: Api = {
      ...served,
      fetch: async (request) => {
        copying.noteRequest()
        return await served.fetch(request).finally(() => {
          copying.noteRequest()
        })
      }
    }
    return {
      peer,
      transport,
      api,
      stop: async () => {
        // Announces the departure only if this tab is still the leader. After a takeover, the same peer keeps running
        // in another tab.
        if (await turn.confirm().then(() => true, () => false)) await announce({ isLeaving: true })
        await stopAll(opened)
      }
    }
  } catch (error) {
    await stopAll(opened).catch(() => {})
    throw error
  }
}
