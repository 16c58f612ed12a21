/**
 * Parses user-supplied peer IDs: base58, the CID of a key, or a multiaddr that ends in a peer ID. This module does not
 * import libp2p, which is slow to load.
 */
import { base58btc } from 'multiformats/bases/base58'
import { decode } from 'multiformats/hashes/digest'
import { errorText } from '../component.ts'
import { decodeCid, foreignCharacter } from '../encoding/content-name.ts'
import { DecodeError } from '../errors.ts'

const keyCodec = 0x72
const identity = 0x00
const sha256 = 0x12
/** Maximum lengths of a multiaddr and of a peer ID, in characters. */
const maxAddress = 4096
const maxLength = 128

/** Returns the validated peer ID string. Throws DecodeError if it is truncated or invalid. */
export function readPeerId (given: string): string {
  if (given.length > maxAddress) throw new DecodeError(`peer ID too long (${given.length} characters)`)
  const text = given.trim().replace(/^.*\/(?:p2p|ipfs)\/([^/]+)\/?$/s, '$1')
  const foreign = foreignCharacter(text)
  if (foreign !== undefined) throw new DecodeError(`${JSON.stringify(text)} is not a peer ID: ${foreign}`)
  if (!/^(?:1|Qm)/.test(text)) {
    const cid = decodeCid(text)
    if (cid.code !== keyCodec) {
      throw new DecodeError(`${JSON.stringify(text)} is a content CID, not a peer ID`)
    }
    return cid.toString()
  }
  if (text.length > maxLength) throw new DecodeError(`peer ID too long (${text.length} characters)`)
  try {
    const { code, digest } = decode(base58btc.baseDecode(text))
    if (code === identity || (code === sha256 && digest.length === 32)) return text
  } catch (cause) {
    throw new DecodeError(`${JSON.stringify(text)} is an invalid or truncated peer ID: ${errorText(cause)}`, { cause })
  }
  throw new DecodeError(`${JSON.stringify(text)} is not a valid peer ID`)
}
