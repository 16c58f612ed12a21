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
  if (given.length > maxAddress) throw new DecodeError(`${given.length} characters are no peer ID`)
  const text = given.trim().replace(/^.*\/(?:p2p|ipfs)\/([^/]+)\/?$/s, '$1')
  const foreign = foreignCharacter(text)
  if (foreign !== undefined) throw new DecodeError(`${JSON.stringify(text)} is not a peer ID: ${foreign}`)
  if (!/^(?:1|Qm)/.test(text)) {
    const cid = decodeCid(text)
    if (cid.code !== keyCodec) {
      throw new DecodeError(`${JSON.stringify(text)} is the CID of content, not of a peer's key`)
    }
    return cid.toString()
  }
  if (text.length > maxLength) throw new DecodeError(`${text.length} characters are no peer ID`)
  try {
    const { code, digest } = decode(base58btc.baseDecode(text))
    if (code === identity || (code === sha256 && digest.length === 32)) return text
  } catch (cause) {
    throw new DecodeError(`${JSON.stringify(text)} is no peer ID, or a part of one: ${errorText(cause)}`, { cause })
  }
  throw new DecodeError(`${JSON.stringify(text)} is no peer ID`)
}
