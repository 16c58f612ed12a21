/**
 * A second libp2p node that transfers only content and runs outside the cluster's private network
 * (docs/contributors/design.md). In `private` mode, it does not listen. It dials the kubo nodes of cluster peers, and
 * serves content only to nodes that are allocated to a pin. In `public` mode, it is a regular Helia node on the public
 * IPFS network, and serves public blocks to any peer.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId, PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import type { ComponentLogger } from '../../src/component.ts'
import { openBitswapLink } from '../../src/exchange/bitswap-link.ts'
import type { BlockStorage } from '../../src/ipfs/embedded/block-storage.ts'
import type { ContentNetwork } from '../../src/ipfs/embedded/remote-blocks.ts'
import type {
  ContentLink,
  SourceNetworkComponents,
  SourceNetworkOptions
} from '../../src/ipfs/embedded/source-network.ts'
import { SourceNetwork } from '../../src/ipfs/embedded/source-network.ts'
import type { NameResolver } from '../../src/transport/dial/dns-addresses.ts'
import { isDnsaddr, resolveNames } from '../../src/transport/dial/dns-addresses.ts'
import { leftoverTimers } from '../../src/transport/libp2p/patches/leftover-timers.ts'
import { stubMissingAddon } from '../transport/webrtc-addon.ts'

export interface ContentNodeComponents {
  readonly key: PrivateKey
  readonly storage: BlockStorage
  readonly logger: ComponentLogger
  /** Resolves `/dnsaddr` addresses. @default the system's DNS */
  readonly resolve?: NameResolver | undefined
}

export interface ContentNodeOptions {
  readonly network: 'private' | 'public'
  /** Returns the IPFS addresses that cluster peers announce, each ending in /p2p/<id>. @default no addresses */
  readonly sources?: (() => readonly Multiaddr[]) | undefined
  /** In `public` mode, returns true if anyone may fetch a block. @default no block is public */
  readonly isPublic?: ((cid: CID) => Promise<boolean>) | undefined
}

/** Maximum number of connections in `private` mode. Allows one connection to each kubo node of a large cluster. */
const maxConnections = 1000

/** Returns true for TCP and WebSocket addresses, with or without TLS, and for `/dnsaddr` names. */
const isDialable = (address: Multiaddr): boolean => {
  const names = address.getComponents().map(({ name }) => name)
  if (names.includes('p2p-circuit')) return false
  return isDnsaddr(address) || (names.includes('tcp') && (!names.includes('tls') || names.includes('ws')))
}

/** Resolves `/dnsaddr` names before each dial, because libp2p fails the whole dial if one of them does not resolve. */
const withNames = (link: ContentLink, resolve: NameResolver | undefined): ContentLink => ({
  ...link,
  dial: async (addresses, { signal }) => {
    const dial = async (targets: readonly Multiaddr[]): Promise<void> => {
      if (targets.length === 0) throw new Error(`no TCP or WebSocket address found for ${addresses.join(', ')}`)
      await link.dial(targets, { signal })
    }
    const [names, direct] = [addresses.filter(isDnsaddr), addresses.filter((address) => !isDnsaddr(address))]
    if (names.length === 0) return await dial(direct)
    // Dial the direct addresses while the names resolve, so that a slow DNS server does not delay them.
    const resolving = resolveNames(names, resolve, { signal })
    await Promise.any([resolving.then(async (found) => await dial(found.filter(isDialable))), dial(direct)])
      .catch((error: unknown) => {
        throw error instanceof AggregateError ? error.errors[0] : error
      })
  }
})

/** Creates the content network. Its libp2p node starts on first use. */
export function contentNode (
  components: ContentNodeComponents,
  { network, sources, isPublic = async () => false }: ContentNodeOptions
): ContentNetwork {
  const { key, storage, logger } = components
  const id = peerIdFromPrivateKey(key)
  const started = (link: ContentLink): ContentLink => {
    logger.forComponent('ipfs-network').info('content node %s started (%s network)', id, network)
    return link
  }
  const openPrivate = async (key: PrivateKey, serves: (peer: PeerId) => boolean): Promise<ContentLink> =>
    await openBitswapLink(
      { key, logger, transports: [tcp(), webSockets()], blocks: storage, serves },
      { maxConnections }
    )
  const networkOf = (open: SourceNetworkComponents['open'], options?: SourceNetworkOptions): SourceNetwork =>
    new SourceNetwork(
      { id, logger, isDialable, open: async (serves) => withNames(await open(serves), components.resolve) },
      options
    )
  if (network === 'private') return networkOf(async (serves) => started(await openPrivate(key, serves)), { sources })

  const everyone = networkOf(async () => started(await openPublic(components, isPublic)), { open: true, sources })
  // Helia cannot serve a block to some peers only. The kubo nodes of Go peers need private blocks too, so they get
  // them from a separate node, which does not listen.
  const feeder = networkOf(async (serves) => await openPrivate(await generateKeyPair('Ed25519'), serves))
  return {
    id: async () => await everyone.id(),
    fetch: async (cid, options) => await everyone.fetch(cid, options),
    connect: async (addresses) => await everyone.connect(addresses),
    peers: () => everyone.peers(),
    feed: (nodes) => feeder.feed(nodes),
    offer: (cid) => feeder.offer(cid),
    stop: async () => {
      await Promise.all([everyone.stop(), feeder.stop()])
    }
  }
}

async function openPublic (
  { key, storage }: ContentNodeComponents,
  isPublic: (cid: CID) => Promise<boolean>
): Promise<ContentLink> {
  const hasWebRtc = await stubMissingAddon()
  const { publicHelia } = await import('./public-helia.ts')
  const node = await publicHelia(key, storage, { hasWebRtc, isPublic }).start()
  const endTimers = leftoverTimers(node.libp2p)
  return {
    addresses: () => node.libp2p.getMultiaddrs(),
    peers: () => node.libp2p.getPeers(),
    dial: async (addresses, options) => {
      await node.libp2p.dial([...addresses], options)
    },
    get: async (cid, options) => {
      for await (const bytes of node.blockstore.get(cid, options)) return bytes
      throw new Error(`received no data for block ${cid}`)
    },
    stop: async () => {
      await node.stop()
      endTimers()
    }
  }
}
