/** Decodes binary CIDs with the same validation as the Go implementation. */
import { CID } from 'multiformats/cid'

/**
 * Decodes a CID. Unlike `CID.decode`, it rejects a version 0 CID whose digest is not 32 bytes long, as the Go
 * implementation does.
 */
export function cidOfBytes (bytes: Uint8Array): CID {
  const cid = CID.decode(bytes)
  if (cid.version === 0 && bytes[1] !== 0x20) throw new RangeError('Invalid CID version 0')
  return cid
}
