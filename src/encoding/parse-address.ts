/** Addresses and peer IDs as texts, checked whole. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { foreignCharacter } from './content-name.ts'

/** Characters, with much room: to read base58 takes the square of its length. */
const maxLength = 4096
const maxIdLength = 128
const maxHashLength = 256

/** Longer public keys are hashed. */
const maxInlineKey = 42

/** libp2p also makes peer IDs of URLs, of padded keys and of hashes of a wrong length. Their text cannot be read again. */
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

/** The peer ID that this text is. Throws where it is none. */
export function peerIdOfText (text: string): PeerId {
  if (text.length > maxIdLength) throw new Error(`${text.length} characters are no peer ID`)
  checkIdCharacters(text)
  return withKey(peerIdFromString(text))
}

/** Throws if the address has no binary form. The library checks the values only when it is asked for the bytes. */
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

/** Also throws if a peer ID in the address is invalid. Go's peers cannot read a message with such an address. */
export const addressOfText = (text: string): Multiaddr =>
  encodableAddress(text, (id) => {
    try {
      peerIdOfText(id)
    } catch (cause) {
      throw new Error(`${JSON.stringify(id)} is no peer ID, or a part of one`, { cause })
    }
  })

/** Leaves out what is no valid address. Other programs may know transports that we do not. */
export const addressesAmong = (values: readonly unknown[]): Multiaddr[] =>
  values.flatMap((value) => {
    try {
      return typeof value === 'string' && value.startsWith('/') ? [addressOfText(value)] : []
    } catch {
      return []
    }
  })
