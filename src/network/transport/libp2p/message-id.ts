/** Computes pubsub message IDs, which must be the same on every peer. */
import type { PeerId } from '@libp2p/interface'

/** A message ID starts with this many bytes of the author's peer ID. */
export const prefixLength = 16

/** Returns the first 16 bytes of the author's peer ID, followed by the sequence number as 8 big-endian bytes. */
export function messageId (from: PeerId, sequenceNumber: bigint): Uint8Array {
  const prefix = from.toMultihash().bytes.subarray(0, prefixLength)
  const id = new Uint8Array(prefix.byteLength + 8)
  id.set(prefix)
  new DataView(id.buffer).setBigUint64(prefix.byteLength, sequenceNumber)
  return id
}
