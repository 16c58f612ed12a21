/** The flags with which a command reads encrypted files. */
import type { Decryption } from '../../../src/content/encryption/cipher.ts'
import { isEncrypted, type NamedPin } from '../../client/named-pins.ts'
import { repeated, toggle, UsageError, type Values } from './command.ts'

export const decryptFlags = {
  identity: repeated('file', 'decrypt with the age keys in this file; can be repeated', 'i'),
  ciphertext: toggle('return the files of an encrypted name as they are stored, for `age --decrypt`')
} as const
type Flags = Values<typeof decryptFlags>

/** Reads the key files. Returns undefined without `--identity`. */
export async function decryptionOf (
  { identity, ciphertext }: Pick<Flags, 'identity'> & Partial<Flags>
): Promise<Decryption | undefined> {
  if (identity.length === 0) return undefined
  if (ciphertext === true) throw new UsageError('give either --identity or --ciphertext')
  return await (await import('../../folders/disk/encryption.ts')).decryptionWith(identity)
}

/** Throws unless the flags say how to read an encrypted version, or if `--ciphertext` would return plaintext. */
export function requireDecryptFlags (
  { identity, ciphertext }: Flags,
  pin: NamedPin | undefined,
  remedy = 'To decrypt it, add --identity KEYFILE. To get the encrypted files instead, add --ciphertext'
): void {
  if (pin?.version === undefined) return
  const name = JSON.stringify(pin.name)
  if (isEncrypted(pin) && identity.length === 0 && !ciphertext) throw new UsageError(`${name} is encrypted. ${remedy}`)
  if (!isEncrypted(pin) && ciphertext) {
    throw new UsageError(`this version of ${name} is not encrypted. Read it without --ciphertext`)
  }
}
