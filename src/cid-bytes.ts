/** CIDs as bytes, read as Go's peers read them. */
import { CID } from 'multiformats/cid'

/**
 * Throws if the bytes are no CID. This is stricter than `CID.decode`, which takes a version 0 that is spelled out or
 * has another hash than sha2-256. Go's peers refuse both, and such a CID has other bytes when it is written again.
 */
export function cidOfBytes (bytes: Uint8Array): CID {
  const cid = CID.decode(bytes)
  if (cid.version === 0 && (bytes[0] !== 0x12 || bytes[1] !== 0x20)) throw new RangeError('Invalid CID version 0')
  return cid
}
