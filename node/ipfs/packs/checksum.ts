/**
 * The checksum that serving compares instead of a block's hash: a Poly1305 tag. Its key is no secret, so it detects
 * faults, but not deliberate changes. docs/contributors/pack-store.md explains the choice.
 */
import { createCipheriv, createSecretKey } from 'node:crypto'

export const checksumLength = 16
/** The size in bytes of the smallest block that gets a checksum. Hashing a smaller one costs about as much. */
export const defaultMinChecksumSize = 4096

const key = createSecretKey(new Uint8Array(32))
const nonce = new Uint8Array(12)

/** Node.js offers Poly1305 only as a part of this cipher, which authenticates associated data without encrypting it. */
function tagOf (bytes: Uint8Array): Buffer {
  const cipher = createCipheriv('chacha20-poly1305', key, nonce, { authTagLength: checksumLength })
  cipher.setAAD(bytes, { plaintextLength: 0 }).final()
  return cipher.getAuthTag()
}

/** Returns the checksum of a block that was verified against its CID, or undefined if it is smaller than `minSize`. */
export const checksumOf = (verified: Uint8Array, minSize: number): Uint8Array | undefined =>
  verified.length < minSize ? undefined : tagOf(verified)

/** Returns true if there is a checksum, and the bytes match it. */
export const matchesChecksum = (bytes: Uint8Array, checksum: Uint8Array | undefined): boolean =>
  checksum !== undefined && tagOf(bytes).equals(checksum)
