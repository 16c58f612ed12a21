/** Decides whether a publish encrypts, and to which recipients. They come only from the user, never from the cluster. */
import { realpath } from 'node:fs/promises'
import { nameOfBytes } from '../../../../src/base/encoding/file-names.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { CodedError } from '../../../../src/base/error-codes.ts'
import { type Encryption, hashRecipients } from '../../../../src/content/encryption/cipher.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { hasMixedKeys, isEncrypted } from '../../../../src/content/versions/recipients.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, repeated, toggle, UsageError, type Values } from '../command.ts'
import { FolderBase } from '../folder-base/folder-base.ts'
import { isSite } from './site-checks.ts'

export const encryptionFlags = {
  encryptTo: repeated(
    'age1…',
    'encrypt each file to this age public key; can be repeated, and stays on. Names and sizes stay visible'
  ),
  changeRecipients: toggle('turn encryption on for an existing name, or change its keys; uploads every file again')
} as const

type Context = CtlContext & {
  readonly flags: Values<typeof encryptionFlags> & { readonly share: boolean, readonly merge: boolean | undefined }
}

export interface FolderEncryption extends Encryption {
  /** True if the current version is plaintext or has other recipients, so that none of its files can be reused. */
  readonly isChange: boolean
  /** The hash of the recipients that the folder has remembered so far, if all of them stay. */
  readonly keptHash: string | undefined
  /** Makes the folder remember the recipients. */
  readonly remember: () => Promise<void>
}

const refusal = (errorCode: 'name_encrypted' | 'recipients_differ', message: string): Error =>
  new CodedError(message, { errorCode })

/** Throws if a CID or a path in the cluster is published with encryption, or to an encrypted name. */
export function refuseStoredSource ({ flags, program }: Context, state?: NameState): void {
  if (flags.encryptTo.length > 0 || flags.changeRecipients) {
    throw new UsageError(
      '--encrypt-to and --change-recipients apply only to a file or folder on this computer. Download the content first'
    )
  }
  if (state === undefined || !isEncrypted(state)) return
  throw refusal(
    'name_encrypted',
    `${
      JSON.stringify(state.name)
    } is encrypted, so it takes only files from this computer. To return to an earlier version, use "${program} name rollback"`
  )
}

/** Throws unless the publish may write to the name with these recipients. Returns true if it changes those of the name. */
function checkRecipients (
  { flags }: Context,
  { name, current, conflicts }: NameState,
  { recipientsHash }: Encryption
): boolean {
  const hasOthers = conflicts.some((head) => (head.recipientsHash ?? recipientsHash) !== recipientsHash)
  if (current.recipientsHash === recipientsHash && !(hasOthers && flags.changeRecipients)) return false
  if (!flags.changeRecipients) {
    // Someone else has changed the remembered keys, and --change-recipients would undo that.
    const problem = flags.encryptTo.length > 0
      ? 'those of --encrypt-to, so nothing was published. Give all of its public keys with --encrypt-to. To replace them, which uploads every file again, add --change-recipients'
      : 'those that this folder remembers, so nothing was published. Ask whoever changed them for the new public keys. Run "get --update" first, and then publish once with all of them in --encrypt-to'
    throw refusal(
      'recipients_differ',
      current.recipientsHash === undefined
        ? `${
          JSON.stringify(name)
        } is not encrypted, so nothing was published. To turn encryption on, which uploads every file again, use --encrypt-to with --change-recipients`
        : `${JSON.stringify(name)} is encrypted to other keys than ${problem}`
    )
  }
  return true
}

/** Returns undefined if the content is published as plaintext. Throws if that, or the recipients, are not allowed. */
export async function resolveEncryption (
  context: Context,
  name: string,
  base: FolderBase,
  state: NameState | undefined
): Promise<FolderEncryption | undefined> {
  const { encryptTo, changeRecipients, share, merge } = context.flags
  if (changeRecipients && encryptTo.length === 0) throw new UsageError('--change-recipients needs --encrypt-to')
  if (encryptTo.length === 0 && !base.isEncrypted && !isEncrypted(state)) return undefined
  const asPlaintext = 'To publish it as plaintext, copy it to another path, and use another name'
  if (share || isSite(name)) {
    throw refusal('name_encrypted', `an encrypted folder or name cannot be shared, or be a site. ${asPlaintext}`)
  }
  const recipients = encryptTo.length > 0 ? encryptTo : base.recipients
  if (recipients === undefined) {
    throw refusal(
      'name_encrypted',
      isEncrypted(state)
        ? `${
          JSON.stringify(name)
        } is encrypted, and this folder does not know its keys. Give all of its public keys with --encrypt-to`
        : `this folder is encrypted, and has no keys for ${
          JSON.stringify(name)
        }. Check the name, and give the public keys with --encrypt-to. ${asPlaintext}`
    )
  }
  if (state !== undefined && base.isDamaged && merge === undefined) {
    throw new UsageError(
      'without its base, this folder cannot tell which encrypted files are its own, and a merge would add a copy of each. Restore the base with "get --update --identity", or replace the content of the name with --merge=false'
    )
  }
  if (state !== undefined && hasMixedKeys(state) && (merge ?? base.merges) && !changeRecipients) {
    throw refusal(
      'recipients_differ',
      `${
        JSON.stringify(name)
      } has a conflict with other keys, because a machine published before it had received a change of keys. Nothing was published. Whoever changed the keys must repeat that command, with --change-recipients, which keeps the other machine's files in a pin`
    )
  }
  const encryption = await (await import('../encryption.ts')).encryptionTo(recipients)
  const keepsAll = base.recipients?.every((each) => encryption.recipients.includes(each)) === true
  return {
    ...encryption,
    keptHash: keepsAll ? hashRecipients(base.recipients ?? []) : undefined,
    isChange: state !== undefined && checkRecipients(context, state, encryption),
    remember: async () => {
      base.markEncrypted(encryption.recipients)
      await base.save(undefined)
    }
  }
}

/**
 * Makes a folder remember `--encrypt-to` although the name could not be read. Otherwise, a retry without the flag would
 * publish plaintext.
 */
export async function rememberWithoutName (context: Context, name: string, path: string): Promise<void> {
  if (context.flags.encryptTo.length === 0) return
  const { recipients } = await (await import('../encryption.ts')).encryptionTo(context.flags.encryptTo)
  const folder = await realpath(path, 'buffer').then(nameOfBytes, () => undefined)
  if (folder === undefined) return
  const base = await FolderBase.open(context, name, folder)
  base.markEncrypted(base.recipients ?? recipients)
  await base.save(undefined)
}

/** Says what a change of recipients leaves readable, and how to erase it. `before` is undefined if unreadable. */
export function warnOfOldVersions (
  { err, program }: CtlContext,
  name: string,
  before: NameState | undefined,
  keptHash: string | undefined
): void {
  if (keptHash !== undefined && before?.versions.every(({ recipientsHash }) => recipientsHash === keptHash) === true) {
    return err(`The added keys cannot read the earlier versions of ${printable(name)}.\n`)
  }
  const hasPlaintext = before?.versions.some(({ recipientsHash }) => recipientsHash === undefined)
  const exposure = hasPlaintext === undefined
    ? 'keep their plaintext or their old keys'
    : hasPlaintext
    ? 'keep their plaintext, which every member can read'
    : 'can still be read with their old keys'
  const lines = [
    `Warning: the earlier versions of ${name} ${exposure}. That also applies to rescued files and to backups.`,
    `To erase them, list them with "${program} name log ${quoted(name)}", and run this for each:`,
    `  ${program} name rm ${quoted(name)} VERSION`,
    `  ${program} pin erase ${quoted(`${name}@VERSION`)}`
  ]
  err(lines.map((line) => `${printable(line)}\n`).join(''))
}
