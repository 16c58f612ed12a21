/** Decides whether a publish encrypts, and to which recipients. They come only from the user, never from the cluster. */
import { CodedError } from '../../../src/base/error-codes.ts'
import { type Encryption, hashRecipients } from '../../../src/content/encryption/cipher.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { hasMixedKeys, isEncrypted } from '../../../src/content/versions/recipients.ts'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import { UsageError } from '../../system/usage-error.ts'
import { isSite } from './site-checks.ts'

export interface EncryptionOptions {
  readonly encryptTo: readonly string[]
  readonly changeRecipients: boolean
  /** Undefined leaves an existing name as it is, and gives a new one the default. */
  readonly hideNames: boolean | undefined
  readonly share: boolean
  readonly merge: boolean | undefined
}

export interface FolderEncryption extends Encryption {
  /** True if the current version is plaintext or has other recipients, so that none of its files can be reused. */
  readonly isChange: boolean
  /** The hash of the recipients that the folder has remembered so far, if all of them stay. */
  readonly keptHash: string | undefined
  /** Set if the file names are hidden. */
  readonly nameCipher?: NameCipher | undefined
  /** True if that key may replace another one, although the recipients stay. */
  readonly replacesNameKey?: boolean | undefined
}

const refusal = (errorCode: 'name_encrypted' | 'recipients_differ', message: string): Error =>
  new CodedError(message, { errorCode })

const sharingRefusal = (): Error =>
  refusal(
    'name_encrypted',
    'an encrypted folder or name cannot be shared, or be a site. To publish it as plaintext, use another name with --allow-plaintext'
  )

const missingKeys = (name: string): Error =>
  refusal(
    'name_encrypted',
    `this folder is encrypted, and has no keys for ${
      JSON.stringify(name)
    }. Check the name, and give the public keys with --encrypt-to. To publish it as plaintext, use another name with --allow-plaintext`
  )

/** Returns the error for publishing a folder as plaintext that is encrypted for another name. */
export const encryptedElsewhere = (name: string, share: boolean): Error => share ? sharingRefusal() : missingKeys(name)

/** Throws unless the publish may write to the name with these recipients. Returns true if it changes those of the name. */
function checkRecipients (
  { encryptTo, changeRecipients }: EncryptionOptions,
  state: NameState,
  { recipientsHash }: Encryption
): boolean {
  const [{ name, current }, hasOthers] = [state, hasMixedKeys(state)]
  if (current.recipientsHash === recipientsHash && !(hasOthers && changeRecipients)) return false
  if (changeRecipients) return true
  // Someone else has changed the remembered keys, and --change-recipients would undo that.
  const problem = encryptTo.length > 0
    ? 'those of --encrypt-to, so nothing was published. Give all of its public keys with --encrypt-to. To replace them, which uploads every file again, add --change-recipients'
    : 'those that this folder remembers, so nothing was published. Ask whoever changed them for the new public keys. Then sync once with all of them in --encrypt-to, or run "get --update" and publish with them'
  throw refusal(
    'recipients_differ',
    current.recipientsHash === undefined
      ? `${
        JSON.stringify(name)
      } is not encrypted, so nothing was published. To turn encryption on, which uploads every file again, use --encrypt-to with --change-recipients`
      : `${JSON.stringify(name)} is encrypted to other keys than ${problem}`
  )
}

/** Returns undefined if the content is published as plaintext. Throws if that, or the recipients, are not allowed. */
export async function resolveEncryption (
  options: EncryptionOptions,
  { name, merges, recipients: remembered }: FolderRecord,
  { state, isDamaged }: { readonly state: NameState | undefined, readonly isDamaged: boolean }
): Promise<FolderEncryption | undefined> {
  const { encryptTo, changeRecipients, share, merge } = options
  if (changeRecipients && encryptTo.length === 0) throw new UsageError('--change-recipients needs --encrypt-to')
  if (encryptTo.length === 0 && remembered === undefined && !isEncrypted(state)) {
    if (options.hideNames === true) throw new UsageError('--hide-names needs an encrypted name. Add --encrypt-to')
    return undefined
  }
  if (share || isSite(name)) throw sharingRefusal()
  const recipients = encryptTo.length > 0 ? encryptTo : remembered ?? []
  if (recipients.length === 0 && !isEncrypted(state)) throw missingKeys(name)
  if (recipients.length === 0) {
    throw refusal(
      'name_encrypted',
      `${
        JSON.stringify(name)
      } is encrypted, and this folder does not know its keys. Give all of its public keys with --encrypt-to`
    )
  }
  if (state !== undefined && isDamaged && merge === undefined) {
    throw new UsageError(
      'without its base, this folder cannot tell which encrypted files are its own, and a merge would add a copy of each. Restore the base with "get --update --identity", or replace the content of the name with --merge=false'
    )
  }
  if (state !== undefined && hasMixedKeys(state) && (merge ?? merges) === true && !changeRecipients) {
    throw refusal(
      'recipients_differ',
      `${
        JSON.stringify(name)
      } has a conflict with other keys, because two machines have created it, or changed its keys, while they were apart. Nothing was published. On one computer, run "name unlock", and then "publish" with --encrypt-to and --change-recipients. That keeps the other machine's files in a pin, from which you can copy them back`
    )
  }
  const encryption = await (await import('../disk/encryption.ts')).encryptionTo(recipients)
  const keepsAll = remembered?.length && remembered.every((each) => encryption.recipients.includes(each))
  return {
    ...encryption,
    keptHash: keepsAll ? hashRecipients(remembered) : undefined,
    isChange: state !== undefined && checkRecipients(options, state, encryption)
  }
}
