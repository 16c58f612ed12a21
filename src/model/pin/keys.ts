/** Conversion between CIDs and pinset keys. */
import { base32upper } from 'multiformats/bases/base32'
import { CID } from 'multiformats/cid'
import { base32Of } from '../../base/encoding/base32.ts'
import { cidOfBytes } from '../../base/encoding/cid-bytes.ts'
import { decoding } from '../../base/encoding/decoding.ts'
import { DecodeError } from '../../base/errors.ts'

const maxKeyLength = 1024

/**
 * Returns the pinset key for a CID: `/` followed by the CID's bytes in uppercase, unpadded base32. The CID is used
 * exactly as it was pinned, without normalization.
 */
export const cidKey = (cid: CID): string => '/' + base32Of(cid.bytes).slice(1).toUpperCase()

/** Decodes the CID in a pin's key. Throws DecodeError. */
export function keyToCid (key: string): CID {
  if (key.length > maxKeyLength || !key.startsWith('/')) throw new DecodeError('not a pin key')
  return decoding('not a pin key', () => cidOfBytes(base32upper.baseDecode(key.slice(1))))
}

const base32Text = /^b[a-z2-7]+$/

/** Returns the pin key for a CID string. Throws DecodeError. */
export function textKey (cid: string): string {
  if (base32Text.test(cid)) return '/' + cid.slice(1).toUpperCase()
  return decoding('not a CID', () => cidKey(CID.parse(cid)))
}

/** Returns the bytes of a CID string. Faster than `CID.parse` for base32. Throws DecodeError. */
export function textBytes (cid: string): Uint8Array {
  if (!base32Text.test(cid)) return decoding('not a CID', () => CID.parse(cid).bytes)
  const bytes = new Uint8Array((cid.length - 1) * 5 >> 3)
  let bits = 0
  let held = 0
  for (let at = 1, to = 0; at < cid.length; at++) {
    const code = cid.charCodeAt(at)
    held = (held << 5 | (code < 97 ? code - 24 : code - 97)) & 0xfff
    bits += 5
    if (bits < 8) continue
    bits -= 8
    bytes[to++] = held >> bits
  }
  return bytes
}
