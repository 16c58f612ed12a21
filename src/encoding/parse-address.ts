/** Parses and fully validates multiaddr and peer ID strings. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { foreignCharacter } from './content-name.ts'

/** Generous length limits, because base58 decoding takes quadratic time. */
const maxLength = 4096
const maxIdLength = 128
const maxHashLength = 256

/** Maximum size of a public key inlined in a peer ID. Longer keys are hashed. */
const maxInlineKey = 42

/**
 * Checks that a peer ID identifies a public key. libp2p also accepts URLs, padded keys and hashes of the wrong length,
 * whose string form cannot be parsed again.
 */
export function namesKey (peer: PeerId): boolean {
  const { size } = peer.toMultihash()
  return peer.type === 'RSA' ? size === 32 : peer.type !== 'url' && size <= maxInlineKey
}

export function withKey (peer: PeerId): PeerId {
  if (!namesKey(peer)) throw new Error('it names no public key')
  return peer
}

/** Rejects characters that the library ignores, such as padding, and that the Go implementation cannot parse. */
export function checkIdCharacters (id: string): void {
  if (/[^\dA-Za-z]/.test(id)) throw new Error(foreignCharacter(id) ?? 'a peer ID contains only letters and digits')
}

/** Parses a peer ID. Throws if it is invalid. */
export function peerIdOfText (text: string): PeerId {
  if (text.length > maxIdLength) throw new Error(`${text.length} characters are no peer ID`)
  checkIdCharacters(text)
  return withKey(peerIdFromString(text))
}

/**
 * Parses a multiaddr, and throws if it has no binary form. The library validates values only when the bytes are
 * accessed.
 */
export function encodableAddress (text: string, checkId = checkIdCharacters): Multiaddr {
  if (text.length > maxLength) throw new Error(`an address of ${text.length} characters`)
  const address = multiaddr(text)
  for (const { name, value = '' } of address.getComponents()) {
    if (name === 'p2p') checkId(value)
    if ((name === 'p2p' || name === 'certhash') && value.length > maxHashLength) {
      throw new Error(`its ${name} is too long`)
    }
  }
  if (address.bytes.length === 0) throw new Error('the address is empty')
  return address
}

/**
 * Parses a multiaddr, and also throws if a peer ID in it is invalid. Go peers cannot decode a message with such an
 * address.
 */
export const addressOfText = (text: string): Multiaddr =>
  encodableAddress(text, (id) => {
    try {
      peerIdOfText(id)
    } catch (cause) {
      throw new Error(`${JSON.stringify(id)} is no peer ID, or a part of one`, { cause })
    }
  })

/**
 * Parses the valid multiaddrs and skips the rest. Other implementations may use transports that pinswarm does not know.
 */
export const addressesAmong = (values: readonly unknown[]): Multiaddr[] =>
  values.flatMap((value) => {
    try {
      return typeof value === 'string' && value.startsWith('/') ? [addressOfText(value)] : []
    } catch {
      return []
    }
  })
