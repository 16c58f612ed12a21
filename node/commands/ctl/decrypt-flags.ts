/** The flags with which a command reads encrypted files. */
import { printable } from '../../../src/base/encoding/printable.ts'
import { ageHeader, type Decryption } from '../../../src/content/encryption/cipher.ts'
import { useIdentities } from '../../client/name-keys.ts'
import { enclosingPin, isEncrypted, type Target } from '../../client/named-pins.ts'
import { type CtlContext, repeated, toggle, UsageError, type Values } from './command.ts'

export const decryptFlags = {
  identity: repeated('file', 'decrypt with the age keys in this file; can be repeated', 'i'),
  ciphertext: toggle('return the files of an encrypted name as they are stored, for `age --decrypt`')
} as const
type Flags = Values<typeof decryptFlags>

/** The flag of the commands that read only file names. */
export const namesIdentityFlag = {
  identity: repeated('file', 'read hidden file names with the age keys in this file; needed once on each computer', 'i')
} as const

/** Reads the key files. Returns undefined without `--identity`. */
export async function decryptionOf (
  { identity, ciphertext }: Pick<Flags, 'identity'> & Partial<Flags>
): Promise<Decryption | undefined> {
  if (identity.length === 0) return undefined
  if (ciphertext === true) throw new UsageError('give either --identity or --ciphertext')
  return await (await import('../../folders/disk/encryption.ts')).decryptionWith(identity)
}

/** Reads the key files, with which the command can then open hidden file names. */
export async function useIdentityFlag (
  context: CtlContext & { readonly flags: Pick<Flags, 'identity'> }
): Promise<Decryption | undefined> {
  const decryption = await decryptionOf(context.flags)
  useIdentities(context, decryption)
  return decryption
}

/** Throws unless the flags say how to read encrypted content, or if `--ciphertext` would return a plaintext version. */
export function requireDecryptFlags (
  { identity, ciphertext }: Flags,
  target: Target,
  remedy = 'To decrypt it, add --identity KEYFILE. To get the encrypted files instead, add --ciphertext'
): void {
  const pin = enclosingPin(target)
  if (pin === undefined) return
  const name = JSON.stringify(pin.name || pin.cid)
  if (isEncrypted(pin) && identity.length === 0 && !ciphertext) throw new UsageError(`${name} is encrypted. ${remedy}`)
  if (pin.version !== undefined && !isEncrypted(pin) && ciphertext) {
    throw new UsageError(`this version of ${name} is not encrypted. Read it without --ciphertext`)
  }
}

/**
 * Returns a function that passes the content of files on, and warns of the first one in the age format. Content without
 * a mark may be encrypted too, as after `add --encrypt-to`. Returns undefined if the flags or a version rule that out.
 */
export function ciphertextWarning (
  { err, flags }: Pick<CtlContext, 'err'> & { readonly flags: Flags },
  { pin }: Target
): Decryption['decrypt'] | undefined {
  if (flags.identity.length > 0 || flags.ciphertext || pin?.version !== undefined) return undefined
  let hasWarned = false
  return async function* (content, name) {
    let start = ''
    for await (const chunk of content) {
      start += String.fromCharCode(...chunk.subarray(0, ageHeader.length - start.length))
      if (start === ageHeader && !hasWarned) {
        hasWarned = true
        err(
          `warning: ${
            printable(name)
          } is encrypted with age, and was not decrypted. Add --identity KEYFILE to decrypt it\n`
        )
      }
      yield chunk
    }
  }
}
