/** Finds the keys of an encrypted folder that syncs. It needs a private key, because it also receives files. */
import { resolve, sep } from 'node:path'
import { type Decryption } from '../../../src/content/encryption/cipher.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../src/content/versions/recipients.ts'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import { UsageError } from '../../system/usage-error.ts'
import { realPathOf } from '../disk/files.ts'
import { relativeInside } from '../disk/patterns.ts'
import { ownRecipients } from '../record/own-recipients.ts'
import type { OpenSource } from './source.ts'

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
      `${name} is not encrypted, but ${
        identity.length + encryptTo.length > 0 ? 'a key was given' : 'this folder is'
      }, so nothing was synced. Check the name. To encrypt it, publish once with --encrypt-to and --change-recipients`
    )
  }
  if (paths.length === 0) {
    throw new UsageError(`syncing ${name} needs a private key, because it is encrypted. Add --identity KEYFILE`)
  }
  const { decryptionWith, encryptionTo } = await import('../disk/encryption.ts')
  // A mistyped public key would otherwise be reported as a wrong key file.
  if (encryptTo.length > 0) await encryptionTo(encryptTo)
  const decryption = await decryptionWith(paths)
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

/** Throws if a key file would be sent, because the other recipients could then read it. */
export function requireKeysOutside ({ identities }: SyncKeys, { content, listing }: OpenSource): void {
  const isSent = (path: string): boolean => listing.has(relativeInside(content.path, path)?.replaceAll(sep, '/') ?? '/')
  const sent = identities.find((path) => isSent(realPathOf(path)))
  if (sent === undefined) return
  throw new UsageError(`the private key ${sent} would be synced too. Move it out of the folder, or use --exclude`)
}
