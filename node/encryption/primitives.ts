/** The cipher and the key derivation of the age format, from `node:crypto`. */
import { createCipheriv, createDecipheriv, createSecretKey, hkdfSync, type KeyObject } from 'node:crypto'
import { tagBytes } from '../../src/content/encryption/age.ts'

const cipherName = 'chacha20-poly1305'
export const nonceBytes = 12

export const deriveKey = (secret: Uint8Array, salt: Uint8Array, label: string): KeyObject =>
  createSecretKey(new Uint8Array(hkdfSync('sha256', secret, salt, label, 32)))

/** Returns the ciphertext, and then its authentication tag. */
export function seal (key: KeyObject, nonce: Uint8Array, plaintext: Uint8Array): readonly Uint8Array[] {
  const cipher = createCipheriv(cipherName, key, nonce, { authTagLength: tagBytes })
  const ciphertext = cipher.update(plaintext)
  cipher.final()
  return [ciphertext, cipher.getAuthTag()]
}

/** Returns the plaintext. Throws unless the ciphertext ends with the right authentication tag. */
export function unseal (key: KeyObject, nonce: Uint8Array, sealed: Uint8Array): Uint8Array {
  const decipher = createDecipheriv(cipherName, key, nonce, { authTagLength: tagBytes })
  decipher.setAuthTag(sealed.subarray(-tagBytes))
  const plaintext = decipher.update(sealed.subarray(0, -tagBytes))
  decipher.final()
  return plaintext
}
