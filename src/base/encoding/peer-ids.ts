/** Decodes peer IDs and multiaddrs. The same few values occur in most messages, so the decoded objects are cached. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromMultihash } from '@libp2p/peer-id'
import { CODE_P2P, type Multiaddr, multiaddr, registry, V } from '@multiformats/multiaddr'
import { varint } from 'multiformats'
import * as Digest from 'multiformats/hashes/digest'
import { LruMap } from '../collections/bounded-map.ts'
import { errorText } from '../component.ts'
import { DecodeError } from '../errors.ts'
import { encodableAddress, identifiesKey, peerIdOfText, withKey } from './parse-address.ts'

/** Enough for the IDs of the largest cluster. */
const maxShared = 8192
/**
 * Inputs longer than this many bytes are not cached. Binary peer IDs have 38 bytes, and addresses rarely have more than
 * 100.
 */
const maxSharedBytes = 128

/** Builds a cache key with one character per byte, which is cheaper than any text encoding. */
function byteKey (bytes: Uint8Array): string {
  let key = ''
  for (let i = 0; i < bytes.length; i++) key += String.fromCharCode(bytes[i] as number)
  return key
}

/** Memoizes `decode` with a bounded cache. */
function shared<T> (decode: (bytes: Uint8Array) => T): (bytes: Uint8Array) => T {
  const known = new LruMap<string, T>(maxShared)
  return (bytes) => {
    if (bytes.length > maxSharedBytes) return decode(bytes.slice())
    const key = byteKey(bytes)
    const found = known.get(key)
    if (found !== undefined) return found
    const value = decode(bytes.slice())
    known.set(key, value)
    return value
  }
}

const maxPeerIdBytes = 1024
const maxMultiaddrBytes = 4096

const peerIdReader = (check: (peer: PeerId) => PeerId): (bytes: Uint8Array) => PeerId => shared((bytes) => {
  if (bytes.length > maxPeerIdBytes) throw new DecodeError(`peer ID too long (${bytes.length} bytes)`)
  try {
    return check(peerIdFromMultihash(Digest.decode(bytes)))
  } catch (error) {
    throw new DecodeError(`invalid peer ID: ${errorText(error)}`, { cause: error })
  }
})

/** Decodes a peer ID from its binary multihash. Throws DecodeError. */
export const peerIdFromBytes = peerIdReader(withKey)
const anyPeerId = peerIdReader((peer) => peer)

/**
 * Decodes the peer IDs in a pin's allocations. Skips IDs that do not identify a public key, so that a stored pin with
 * such an ID can still be read and removed.
 */
export const allocationsFromBytes = (list: readonly Uint8Array[]): PeerId[] => list.map(anyPeerId).filter(identifiesKey)

function sharedByText<T> (parse: (text: string) => T): (text: string) => T {
  const known = new LruMap<string, T>(maxShared)
  return (text) => {
    let value = known.get(text)
    if (value === undefined) known.set(text, value = parse(text))
    return value
  }
}

/** Parses a peer ID, with caching. Throws if it is invalid. */
export const peerIdFromText = sharedByText(peerIdOfText)
/** Parses a multiaddr, with caching. Throws if it is invalid. */
export const multiaddrFromText = sharedByText(encodableAddress)

/** Returns true for the key of a member list, which is an Ed25519 public key in the form of a peer ID. */
export function isListKey (text: string): boolean {
  try {
    return text.length === 52 && peerIdFromText(text).type === 'Ed25519'
  } catch {
    return false
  }
}

/** Returns the binary multihash of a peer ID. */
export const peerIdToBytes = (peer: PeerId): Uint8Array => peer.toMultihash().bytes

/**
 * Returns true if a binary multiaddr contains a peer ID that is too long. Such an ID is slow to print, because base58
 * encoding takes quadratic time.
 */
function hasLongId (bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length;) {
    const [code, codeLength] = varint.decode(bytes, at)
    at += codeLength
    const { size = 0 } = registry.getProtocol(code)
    const [length, sizeLength] = size === V ? varint.decode(bytes, at) : [size / 8, 0]
    if (code === CODE_P2P && length > maxSharedBytes) return true
    at += sizeLength + length
  }
  return false
}

/** Decodes a binary multiaddr. Throws DecodeError. */
export const multiaddrFromBytes: (bytes: Uint8Array) => Multiaddr = shared((bytes) => {
  if (bytes.length === 0 || bytes.length > maxMultiaddrBytes) {
    throw new DecodeError(`invalid multiaddr length (${bytes.length} bytes)`)
  }
  try {
    if (bytes.length > maxSharedBytes && hasLongId(bytes)) throw new RangeError('the peer ID is too long')
    return multiaddr(bytes)
  } catch (error) {
    throw new DecodeError(`invalid multiaddr: ${errorText(error)}`, { cause: error })
  }
})
