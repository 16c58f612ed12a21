/** Finds the keys of an encrypted folder that syncs. It needs a private key, because it also receives files. */
import { resolve } from 'node:path'
import { type Decryption } from '../../../src/content/encryption/cipher.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../src/content/versions/recipients.ts'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import { UsageError } from '../../system/usage-error.ts'
import { ownRecipients } from '../record/own-recipients.ts'

export interface SyncKeys {
  readonly decryption: Decryption
  /** The absolute paths of the key files. */
  readonly identities: readonly string[]
  /** The recipients that the user has given, or else those of the key files, unless the folder remembers others. */
  readonly encryptTo: readonly string[]
}

/** Returns undefined if the folder syncs as plaintext. */
export async function syncKeysOf (
  { identity, encryptTo }: { readonly identity: readonly string[], readonly encryptTo: readonly string[] },
  record: FolderRecord,
  state: NameState | undefined
): Promise<SyncKeys | undefined> {
  const [paths, name] = [identity.length > 0 ? identity : record.identities ?? [], JSON.stringify(record.name)]
  if (paths.length + encryptTo.length === 0 && record.recipients === undefined && !isEncrypted(state)) return undefined
  if (state !== undefined && !isEncrypted(state)) {
    throw new UsageError(
      `${name} is not encrypted, but this folder is or would be, so nothing was synced. Check the name. To encrypt it, publish once with --encrypt-to and --change-recipients`
    )
  }
  if (paths.length === 0) {
    throw new UsageError(`syncing ${name} needs a private key, because it is encrypted. Add --identity KEYFILE`)
  }
  const decryption = await (await import('../disk/encryption.ts')).decryptionWith(paths)
  const known = encryptTo.length > 0 ? encryptTo : record.recipients ?? []
  if (known.length > 0 && !known.some((each) => decryption.recipients.includes(each.trim()))) {
    throw new UsageError(
      `the key in ${
        paths.join(', ')
      } is not among those that ${name} is encrypted to, so it could not read the files. Check --identity and --encrypt-to`
    )
  }
  const own = state === undefined ? decryption.recipients : ownRecipients(state, decryption) ?? []
  return { decryption, identities: paths.map((path) => resolve(path)), encryptTo: known.length > 0 ? encryptTo : own }
}
