import type { PeerId } from '@libp2p/interface'

/** Returns a map key for a peer. Much cheaper than converting the ID to its string form. */
export const peerKey = (peer: PeerId): string => String.fromCharCode(...peer.toMultihash().bytes)
