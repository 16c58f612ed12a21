/** The rules that keep an encrypted name encrypted. Clients apply them before an upload, and servers enforce them. */
import { CodedError, type ErrorCode, errorCodeOf } from '../../base/error-codes.ts'
import { namesHidden } from '../encryption/hidden-names.ts'
import { headsOf } from './history.ts'
import type { NameHeads, NameSource, NameVersion, PublishOptions, PublishRestrictions } from './names.ts'
import { sitePrefix } from './syntax.ts'

type Heads = ReadonlyArray<Pick<NameVersion, 'recipientsHash' | 'nameKey' | 'shared'>>

export interface NameWrite
  extends
    Pick<PublishOptions, 'recipientsHash' | 'changeRecipients' | 'nameKey' | 'replacesNameKey' | 'share'>,
    Pick<PublishRestrictions, 'requiresEncryption'>
{
  /** `rollback` publishes the content of one of the name's own versions again. */
  readonly kind: NameSource['kind'] | 'rollback'
}

/** Returns the distinct hashes of the encrypted heads, newest first. */
export const recipientsHashesOf = (heads: Heads): readonly string[] => [
  ...new Set(heads.flatMap(({ recipientsHash }) => recipientsHash ?? []))
]

export const isEncrypted = (state: NameHeads | undefined): boolean => recipientsHashesOf(headsOf(state)).length > 0

/** Returns a text that is equal for two versions if files and paths can be taken from one into the other. */
export const keysOf = (
  { recipientsHash, nameKey }: Pick<NameVersion, 'recipientsHash' | 'nameKey'>
): string | undefined => recipientsHash && `${recipientsHash} ${nameKey?.id ?? 'visible'}`

const distinctKeys = (heads: Heads): ReadonlySet<string> => new Set(heads.flatMap((head) => keysOf(head) ?? []))

/** Returns true if the heads are encrypted to different keys, so that they cannot be merged. */
export const hasMixedKeys = (state: NameHeads): boolean => distinctKeys(headsOf(state)).size > 1

const refusal = (name: string, problem: string, errorCode: ErrorCode): Error =>
  new CodedError(`${JSON.stringify(name)} ${problem}`, { errorCode })

export const plaintextRefusal = (name: string): Error =>
  refusal(
    name,
    'is encrypted, so it accepts no plaintext. Encrypt to its recipients (--encrypt-to), or use another name',
    'name_encrypted'
  )

export const sharingRefusal = (name: string): Error =>
  refusal(
    name,
    'cannot be both encrypted and shared, because visitors could not read it. Publish the files to share under another name',
    'name_encrypted'
  )

export const otherRecipientsRefusal = (name: string): Error =>
  refusal(
    name,
    'is encrypted to other recipients. Give exactly its public keys, or upload all files again with "publish --change-recipients"',
    'recipients_differ'
  )

export const unsupportedEncryption = 'the server does not support encrypted names. It needs pinswarm 0.7.0 or later'

function otherNameKeyRefusal (name: string, heads: Heads, { kind, nameKey }: NameWrite): Error {
  const problem = kind === 'rollback'
    ? 'has another key for its file names than that version. Download the version, and publish its files again'
    : nameKey !== undefined && heads.every((head) => head.nameKey === undefined)
    ? 'has visible file names. To hide them, upload all files again with "publish --hide-names"'
    : 'has another key for its file names. To use that key, run "pinswarm name unlock"'
  return refusal(name, problem, 'recipients_differ')
}

/** Throws unless the files of `write` may go into a version that replaces these heads. */
export function checkRecipients (name: string, heads: Heads, write: NameWrite): void {
  const { kind, recipientsHash } = write
  const hashes = recipientsHashesOf(heads)
  const isPublic = write.share === true || name.startsWith(sitePrefix)
  if (recipientsHash === undefined && hashes.length === 0) {
    if (write.requiresEncryption !== true) return
    const remedy = heads.length === 0 ? '--encrypt-to' : '--encrypt-to and --change-recipients'
    throw refusal(
      name,
      `must be encrypted, because this token accepts no plaintext. Publish with ${remedy}`,
      'name_encrypted'
    )
  }
  if (isPublic) throw sharingRefusal(name)
  const isWhole = kind === 'folder' || kind === 'file'
  // Clients up to 0.7.0 send `changeRecipients` too, without knowing that they would reveal the names.
  const revealsNames = isWhole && write.changeRecipients === true && write.replacesNameKey === true
  const isKeyless = write.nameKey === undefined && kind !== 'rollback' && !revealsNames
  if (isKeyless && heads.some(({ nameKey }) => nameKey !== undefined)) {
    throw namesHidden(name, 'Changing them needs their key, and pinswarm 0.8.0 or later')
  }
  if (recipientsHash === undefined) {
    throw kind === 'rollback'
      ? refusal(
        name,
        'is encrypted, and that version is not. Download the version, and publish its files with --encrypt-to',
        'name_encrypted'
      )
      : plaintextRefusal(name)
  }
  if (hashes.length === 0 && heads.some(({ shared }) => shared)) {
    throw refusal(name, 'is shared, so it cannot be encrypted. Unshare it first, or use another name', 'name_shared')
  }
  // The former recipients can open that key, and the new ones may not.
  const keepsKey = heads.some((head) =>
    head.nameKey !== undefined && head.nameKey.id === write.nameKey?.id && head.recipientsHash !== recipientsHash
  )
  if (keepsKey && write.changeRecipients === true && isWhole) {
    throw refusal(name, 'needs a new key for its file names when its recipients change', 'recipients_differ')
  }
  if (heads.length === 0 || (write.changeRecipients === true && isWhole)) return
  if (hashes.length === 0) {
    throw refusal(
      name,
      'is not encrypted. To turn encryption on, upload all files again with "publish --change-recipients"',
      'recipients_differ'
    )
  }
  if (!hashes.includes(recipientsHash)) {
    throw kind === 'rollback'
      ? refusal(
        name,
        'has other recipients than that version. Download the version, and publish its files with --encrypt-to',
        'recipients_differ'
      )
      : otherRecipientsRefusal(name)
  }
  const isRekeyed = write.replacesNameKey === true && isWhole && hashes.length === 1
    && heads.every((head) => head.recipientsHash === undefined || head.nameKey !== undefined)
  if (isRekeyed) return
  if (!distinctKeys(heads).has(keysOf(write) ?? '')) throw otherNameKeyRefusal(name, heads, write)
  // Otherwise, a writer with the former recipients could undo a concurrent change of recipients unnoticed.
  if (distinctKeys(heads).size > 1 && kind !== 'rollback') {
    throw refusal(
      name,
      'has conflicting versions with different recipients. Choose one with "name rollback"',
      'recipients_differ'
    )
  }
}

/**
 * Handles the refusal of an upload by `checkRecipients`, which assumes that the upload has files. An edit that has none
 * needs no key, so its entries are returned. In all other cases, the error is rethrown.
 */
export async function entriesOfKeylessEdit<Entry extends { readonly kind: string }> (
  { kind, entries }: { readonly kind: string, readonly entries: AsyncIterable<Entry> | Iterable<Entry> },
  error: unknown
): Promise<readonly Entry[]> {
  if (kind !== 'edit' || errorCodeOf(error) !== 'name_encrypted') throw error
  const kept: Entry[] = []
  for await (const entry of entries) {
    if (entry.kind === 'file') throw error
    kept.push(entry)
  }
  return kept
}
