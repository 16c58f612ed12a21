/**
 * The connection of the embedded store to the public IPFS network. It only fetches and serves blocks: the store decides
 * what is written, pinned and deleted. Loaded lazily, because importing helia takes a second.
 */
import { libp2pDefaults } from '@helia/libp2p'
import type { PrivateKey } from '@libp2p/interface'
import { createHelia } from 'helia'
import type { CID } from 'multiformats/cid'
import type { BlockStorage } from '../../src/ipfs/embedded/block-storage.ts'
import { hashers } from '../../src/ipfs/helia/hashers.ts'
import { localBlockstore } from '../../src/ipfs/helia/local-blockstore.ts'

/**
 * Creates Helia's network stack with the upstream defaults: DHT, delegated routing, bootstrap peers and trustless
 * gateways. It listens on WebRTC if available. It sees only the blocks for which `isPublic` returns true.
 */
export function publicHelia (
  privateKey: PrivateKey,
  storage: Pick<BlockStorage, 'has' | 'get'>,
  { hasWebRtc, isPublic }: { readonly hasWebRtc: boolean, readonly isPublic: (cid: CID) => Promise<boolean> }
): ReturnType<typeof createHelia> {
  const listen = (libp2pDefaults().addresses?.listen ?? []).filter((address) =>
    hasWebRtc || !address.includes('/webrtc')
  )
  const blockstore = localBlockstore({
    has: async (cid) => await isPublic(cid) && await storage.has(cid),
    get: async (cid) => await isPublic(cid) ? await storage.get(cid) ?? null : null,
    blocks: async () => [],
    // The caller of the fetch stores the block, so that garbage collection knows about it and a full store can read.
    cache: async () => {},
    delete: async () => {
      throw new Error('the public network cannot delete blocks')
    }
  })
  return createHelia({ blockstore, hashers, libp2p: { config: 'replace', privateKey, addresses: { listen } } })
}
