/** Checks the keys of `name put`, and compares local files with encrypted ones. */
import type { Decryption } from '../../../src/content/encryption/cipher.ts'
import type { StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../src/content/versions/recipients.ts'
import type { ClientContext } from '../../client/context.ts'
import { quoted } from '../../system/shell.ts'
import { UsageError } from '../../system/usage-error.ts'
import type { EntryEncryption } from '../disk/encryption.ts'
import type { Found } from '../disk/files.ts'
import { type CompareOptions } from '../disk/same-bytes.ts'
import { isSameFile } from '../disk/same-file.ts'
import { decryptionFailureOf } from '../receive/undecryptable.ts'

export interface PutCipher {
  readonly encryption?: EntryEncryption | undefined
  readonly decryption?: Decryption | undefined
}

/** Throws unless the files may go into the name with this cipher. The messages name the flags that would fit. */
export function requireRecipients ({ program }: ClientContext, { encryption }: PutCipher, state?: NameState): void {
  if (state === undefined) return
  const name = JSON.stringify(state.name)
  if (!isEncrypted(state)) {
    if (encryption === undefined) return
    throw new UsageError(
      `${name} is not encrypted, and adding files cannot change that. Publish all of it, with: ${program} publish FOLDER --name ${
        quoted(state.name)
      } --encrypt-to KEY --change-recipients`
    )
  }
  if (encryption === undefined) {
    throw new UsageError(`${name} is encrypted. Give all of its public keys with --encrypt-to`)
  }
  if (encryption.recipientsHash !== state.current.recipientsHash) {
    throw new UsageError(
      `the current version of ${name} is not encrypted to exactly these keys. Give all of its public keys with --encrypt-to, and no others`
    )
  }
}

/** Returns true if `isStored` can never recognize this entry, because that would need a private key. */
export const isIncomparable = ({ encryption, decryption }: PutCipher, { kind }: Found): boolean =>
  encryption !== undefined && decryption === undefined && kind === 'file'

/** Returns true if a stored file or link is proven to have the content of a local one. */
export async function isStored (
  cipher: PutCipher,
  found: Found,
  stored: StoredNode,
  options: CompareOptions
): Promise<boolean> {
  if (isIncomparable(cipher, found)) return false
  return await isSameFile(found.path, stored, { ...options, decrypt: cipher.decryption?.decrypt }).catch(
    (error: unknown) => {
      // Putting a file again is the way to repair its damaged copy.
      if (decryptionFailureOf(error) === 'damaged') return false
      throw error
    }
  )
}
