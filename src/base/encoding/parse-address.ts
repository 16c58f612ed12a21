/** Parses and fully validates multiaddr and peer ID strings. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { foreignCharacter } from './content-name.ts'

/** Maximum input lengths, in characters. The limits are needed because base58 decoding takes quadratic time. */
const maxLength = 4096
const maxIdLength = 128
const maxHashLength = 256

/** Maximum size in bytes of a public key that is inlined in a peer ID. Longer keys are hashed. */
const maxInlineKey = 42

/**
 * Returns true if a peer ID is a public key or a valid hash of one. The check is needed because libp2p also accepts
 * URLs, padded keys and hashes of the wrong length as peer IDs, although it cannot parse such IDs once they are
 * converted to strings.
 */
export function identifiesKey (peer: PeerId): boolean {
  const { size } = peer.toMultihash()
  return peer.type === 'RSA' ? size === 32 : peer.type !== 'url' && size <= maxInlineKey
}

export function withKey (peer: PeerId): PeerId {
  if (!identifiesKey(peer)) throw new Error('it does not identify a public key')
  return peer
}

/**
 * Throws if a peer ID contains anything but letters and digits. libp2p ignores some such characters, such as padding,
 * but the Go implementation cannot parse them.
 */
export function checkIdCharacters (id: string): void {
  if (/[^\dA-Za-z]/.test(id)) throw new Error(foreignCharacter(id) ?? 'a peer ID may contain only letters and digits')
}

/** Parses a peer ID. Throws if it is invalid. */
export function peerIdOfText (text: string): PeerId {
  if (text.length > maxIdLength) throw new Error(`peer ID too long (${text.length} characters)`)
  checkIdCharacters(text)
  return withKey(peerIdFromString(text))
}

/**
 * Parses a multiaddr, and throws if it cannot be encoded as bytes. The check is needed because the multiaddr library
 * validates values only when the bytes are accessed.
 */
export function encodableAddress (text: string, checkId = checkIdCharacters): Multiaddr {
  if (text.length > maxLength) throw new Error(`address too long (${text.length} characters)`)
  const address = multiaddr(text)
  for (const { name, value = '' } of address.getComponents()) {
    if (name === 'p2p') checkId(value)
    if ((name === 'p2p' || name === 'certhash') && value.length > maxHashLength) {
      throw new Error(`the ${name} component is too long`)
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
      throw new Error(`${JSON.stringify(id)} is an invalid or truncated peer ID`, { cause })
    }
  })

/**
 * Parses each value as a multiaddr and skips the values that fail to parse, because other implementations may use
 * transports that pinswarm does not know.
 */
export const addressesAmong = (values: readonly unknown[]): Multiaddr[] =>
  values.flatMap((value) => {
    try {
      return typeof value === 'string' && value.startsWith('/') ? [addressOfText(value)] : []
    } catch {
      return []
    }
  })
