/**
 * Finds the peer closest to a CID. That peer handles tasks that only one peer should perform, such as
 * expiry.
 */
import type { PeerId } from '@libp2p/interface'
import { blake2b } from '@noble/hashes/blake2.js'
import type { CID } from 'multiformats/cid'
import { peerIdToBytes } from '../../base/encoding/peer-ids.ts'

const hash = (bytes: Uint8Array): Uint8Array => blake2b(bytes, { dkLen: 32 })

/**
 * Returns the distance between a CID and a peer: the XOR of the blake2b-256 hashes of their binary forms. Distances
 * compare as big-endian numbers.
 */
export function distance (cid: CID, peer: PeerId): Uint8Array {
  const of = hash(peerIdToBytes(peer))
  const to = hash(cid.bytes)
  return of.map((byte, i) => byte ^ (to[i] as number))
}

/** True when `a` is no farther from `to` than `b`. */
function notFarther (to: Uint8Array, a: Uint8Array, b: Uint8Array): boolean {
  for (let i = 0; i < to.length; i++) {
    const difference = ((a[i] as number) ^ (to[i] as number)) - ((b[i] as number) ^ (to[i] as number))
    if (difference !== 0) return difference < 0
  }
  return true
}

/**
 * Returns a function that checks whether `self` is the peer closest to a CID, compared with `others`. `self` wins ties.
 * The peer IDs are hashed once, not on every call.
 */
export function closestAmong (self: PeerId, others: readonly PeerId[]): (cid: CID) => boolean {
  const own = hash(peerIdToBytes(self))
  const rivals = others.map((peer) => hash(peerIdToBytes(peer)))
  return (cid) => {
    const to = hash(cid.bytes)
    return rivals.every((rival) => notFarther(to, own, rival))
  }
}
