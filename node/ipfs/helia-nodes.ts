/** The Helia node of a peer on the public IPFS network. Loaded lazily, because importing helia takes a second. */
import { libp2pDefaults } from '@helia/libp2p'
import type { PrivateKey } from '@libp2p/interface'
import { createHelia } from 'helia'
import type { Blockstore } from 'interface-blockstore'
import { from } from 'multiformats/hashes/hasher'
import { hashFunctions } from '../../src/ipfs/hashes.ts'

/** All hash functions that pinswarm verifies blocks with. Helia itself includes only SHA-2. */
const hashers = hashFunctions.map(({ name, code, length, digest }) =>
  from({ name, code, encode: async (bytes) => await digest(bytes, length) as Uint8Array<ArrayBuffer> })
)

/**
 * Creates a Helia node with the upstream defaults: DHT, delegated routing, bootstrap peers and trustless gateways. It
 * listens on WebRTC if available.
 */
export function publicHelia (
  privateKey: PrivateKey,
  blockstore: Blockstore,
  { hasWebRtc }: { readonly hasWebRtc: boolean }
): ReturnType<typeof createHelia> {
  const listen = (libp2pDefaults().addresses?.listen ?? []).filter((address) =>
    hasWebRtc || !address.includes('/webrtc')
  )
  return createHelia({ blockstore, hashers, libp2p: { config: 'replace', privateKey, addresses: { listen } } })
}
