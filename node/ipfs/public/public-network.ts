/** Extends the cluster's own sources with the public network, for the blocks that may be requested there. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { abortWith, startTimer } from '../../../src/base/async/signals.ts'
import type { ComponentLogger } from '../../../src/base/component.ts'
import { systemClock, timeSince } from '../../../src/base/component.ts'
import type { LocalBlocks } from '../../../src/model/blocks/block-exchange.ts'
import type { ContentNetwork, NetworkFetchOptions } from '../../../src/model/blocks/block-sources.ts'
import { externalKey } from '../../../src/model/pin/external.ts'
import { bitswapLink, type BitswapLinkComponents } from '../../../src/network/exchange/bitswap-link.ts'
import { withPeer } from '../../../src/network/transport/addresses.ts'
import { dialNode } from '../dht/address-guard.ts'
import { providerTag } from './connection-trimmer.ts'
import type { Provider } from './providers.ts'
import { findProviders } from './providers.ts'
import type { PublicLibp2p, PublicNode } from './public-node.ts'
import type { SessionComponents } from './session.ts'
import { Session } from './session.ts'

export interface PublicNetworkComponents extends Pick<BitswapLinkComponents, 'wrapStream'> {
  readonly node: PublicNode
  /** Exchanges blocks with the kubo nodes of cluster peers, on a libp2p node that strangers cannot connect to. */
  readonly cluster: ContentNetwork
  /** The blocks that anyone may fetch. */
  readonly blocks: LocalBlocks
  readonly logger: ComponentLogger
}

export interface PublicNetwork extends ContentNetwork {
  /** Returns the means for a session on the public network alone. It asks `likely` first, and only peers that pass `only`. */
  readonly sessionComponents: (
    root: CID,
    likely: readonly PeerId[],
    only: (peer: string) => boolean
  ) => SessionComponents
}

interface OpenSession {
  readonly session: Session
  readonly stopped: AbortController
  fetches: number
  cancelExpiry?: (() => void) | undefined
}

/** Time in ms for which a session without requests keeps its providers. */
const sessionIdle = 10_000
/** How many providers that were found while resolving paths are kept, and for how many ms. */
const maxPathProviders = 4
const pathProviderTime = 600_000
/** Protects a provider's connection when the node has too many. */
const providerTags = { [providerTag]: { value: 50, ttl: 3_600_000 } }

async function dialProvider (
  libp2p: PublicLibp2p,
  peer: PeerId,
  { addresses }: Provider,
  signal: AbortSignal
): Promise<void> {
  const own = addresses.map((address) => withPeer(address, peer))
  // Without usable addresses, dialing the ID looks the peer up in the DHT.
  const dialById = async (): Promise<unknown> => await libp2p.dial(peer, { signal })
  await (own.length > 0 ? dialNode(libp2p, own, signal).catch(dialById) : dialById())
  await libp2p.peerStore.merge(peer, { tags: providerTags })
}

const remedy = (cid: CID): string =>
  `It was not pinned by CID on a server in the public network, so the public IPFS network is not asked. To ask it, run: pinswarm pin set --set-metadata ${externalKey}=${cid} ${cid}`

export async function publicNetwork (
  { node, cluster, blocks, logger, wrapStream }: PublicNetworkComponents
): Promise<PublicNetwork> {
  const { libp2p, http, routers, settings: { fallbackGateways: gateways, fetch: scope } } = node
  const log = logger.forComponent('ipfs-network')
  const link = await bitswapLink(libp2p, { logger, blocks, wrapStream })
  // The target of a path is often not announced, so the pin that follows also tries the providers of the path's root.
  let ofPaths: ReadonlyArray<{ readonly provider: Provider, readonly foundAt: number }> = []
  const componentsFor = (root: CID | undefined): SessionComponents => ({
    http,
    log,
    gateways,
    clock: systemClock,
    findProviders: async (cid, onProvider, signal) => {
      for (const { provider, foundAt } of root === undefined ? [] : ofPaths) {
        if (timeSince(systemClock, foundAt) < pathProviderTime) onProvider(provider)
      }
      await findProviders({ dht: libp2p.services.dht, http, routers, log }, cid, (provider) => {
        if (root === undefined) {
          ofPaths = [...ofPaths, { provider, foundAt: systemClock.now() }].slice(-maxPathProviders)
        }
        onProvider(provider)
      }, signal)
    },
    dial: async (...args) => await dialProvider(libp2p, ...args),
    want: async (cid, from, signal) => await link.get(cid, { from, signal })
  })
  const sessions = new Map<string, OpenSession>()

  const fromOutside = async (cid: CID, root: CID | undefined, signal: AbortSignal): Promise<Uint8Array> => {
    const key = root?.toString() ?? ''
    let open = sessions.get(key)
    if (open === undefined) {
      const stopped = new AbortController()
      open = { session: new Session(componentsFor(root), root, stopped.signal), stopped, fetches: 0 }
      sessions.set(key, open)
    }
    const { session, stopped } = open
    open.cancelExpiry?.()
    open.fetches++
    try {
      return await session.fetch(cid, signal)
    } finally {
      if (--open.fetches === 0 && !stopped.signal.aborted) {
        open.cancelExpiry = startTimer(systemClock, sessionIdle, () => {
          sessions.delete(key)
          stopped.abort(new Error('the session has ended'))
        })
      }
    }
  }

  const fetch = async (cid: CID, { signal, origins, from, ...options }: NetworkFetchOptions): Promise<Uint8Array> => {
    if (options.external !== true && scope !== 'all') {
      return await cluster.fetch(cid, {
        signal,
        origins,
        from,
        onUnavailable: () => options.onUnavailable?.(remedy(cid))
      })
    }
    node.suggest(origins)
    const ended = new AbortController()
    const detach = abortWith(ended, signal)
    try {
      return await Promise.race([
        cluster.fetch(cid, { signal: ended.signal, origins, from }),
        fromOutside(cid, options.root, ended.signal)
      ])
    } finally {
      detach()
      ended.abort(new Error('the block fetch has ended'))
    }
  }

  return {
    fetch,
    sessionComponents: (root, likely, only) => ({
      ...componentsFor(root),
      want: async (cid, from, signal) => await link.get(cid, { from: [...likely, ...from], only, signal })
    }),
    id: async () => ({ id: libp2p.peerId, addresses: libp2p.getMultiaddrs(), error: '' }),
    connect: async (addresses) => await cluster.connect(addresses),
    peers: () => link.peers(),
    disconnect: (node) => cluster.disconnect?.(node),
    feed: (nodes) => cluster.feed?.(nodes),
    offer: (cid) => cluster.offer?.(cid),
    stop: async () => {
      for (const { stopped, cancelExpiry } of sessions.values()) {
        cancelExpiry?.()
        stopped.abort(new Error('the public IPFS node has stopped'))
      }
      await Promise.all([...sessions.values()].map(async ({ session }) => await session.idle()))
      try {
        await Promise.all([cluster.stop(), link.stop()])
      } finally {
        await node.stop()
      }
    }
  }
}
