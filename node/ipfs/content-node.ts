/**
 * The second libp2p node, outside the private network, which carries only content (docs/design.md). With `private` it
 * listens nowhere, dials the kubo of members, and serves those that are to hold a pin. With `public` it is an ordinary
 * Helia node in the public IPFS network, and serves everybody.
 */
import type { PeerId, PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { ComponentLogger } from '../../src/component.ts'
import { openBitswapLink } from '../../src/exchange/bitswap-link.ts'
import type { BlockStorage } from '../../src/ipfs/block-storage.ts'
import type { ContentNetwork } from '../../src/ipfs/remote-blocks.ts'
import type { ContentLink } from '../../src/ipfs/source-network.ts'
import { SourceNetwork } from '../../src/ipfs/source-network.ts'
import { leftoverTimers } from '../../src/transport/leftover-timers.ts'
import { standInForAddon } from '../transport/webrtc-addon.ts'
import { HeliaBlockstore } from './helia-blockstore.ts'

export interface ContentNodeComponents {
  readonly key: PrivateKey
  readonly storage: BlockStorage
  readonly logger: ComponentLogger
}

export interface ContentNodeOptions {
  readonly network: 'private' | 'public'
  /** Where members say that their IPFS listens; each ends in /p2p/<id>. @default nowhere */
  readonly sources?: (() => readonly Multiaddr[]) | undefined
}

/** Of the private node: one for each kubo of a large cluster. */
const maxConnections = 1000

/** Addresses that this node's transports can dial. */
const isDialable = (address: Multiaddr): boolean => {
  const names = address.getComponents().map(({ name }) => name)
  return names.includes('tcp') && !names.includes('p2p-circuit') && !names.includes('tls')
}

/** Starts with the first need. */
export function contentNode (
  components: ContentNodeComponents,
  { network, sources }: ContentNodeOptions
): ContentNetwork {
  const { key, storage, logger } = components
  const open = async (serves: (peer: PeerId) => boolean): Promise<ContentLink> => {
    const link = network === 'public'
      ? await openPublic(components)
      : await openBitswapLink(
        { key, logger, transports: [tcp(), webSockets()], blocks: storage, serves },
        { maxConnections }
      )
    logger.forComponent('ipfs-network').info(
      'content node %s has started (%s network)',
      peerIdFromPrivateKey(key),
      network
    )
    return link
  }
  return new SourceNetwork(
    { id: peerIdFromPrivateKey(key), logger, isDialable, open },
    { open: network === 'public', sources }
  )
}

async function openPublic ({ key, storage }: ContentNodeComponents): Promise<ContentLink> {
  const hasWebRtc = await standInForAddon()
  const { publicHelia } = await import('./helia-nodes.ts')
  const node = await publicHelia(key, new HeliaBlockstore(storage), { hasWebRtc }).start()
  const endTimers = leftoverTimers(node.libp2p)
  return {
    addresses: () => node.libp2p.getMultiaddrs(),
    peers: () => node.libp2p.getPeers(),
    dial: async (addresses, options) => {
      await node.libp2p.dial([...addresses], options)
    },
    get: async (cid, options) => {
      for await (const bytes of node.blockstore.get(cid, options)) return bytes
      throw new Error(`no bytes for ${cid}`)
    },
    stop: async () => {
      await node.stop()
      endTimers()
    }
  }
}
