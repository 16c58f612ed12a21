/** Decides whether an encrypted publish hides its file names, and with which key. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { namesApi } from '../../../src/api/definitions/names.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import { hashRecipients } from '../../../src/content/encryption/cipher.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { headsOf } from '../../../src/content/versions/history.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../src/content/versions/recipients.ts'
import type { FolderRecord, RecordOrigin } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import {
  acceptedKeyOf,
  newNameCipher,
  requireNameCipher,
  useNameCipher,
  writingCipher
} from '../../client/name-keys.ts'
import { UsageError } from '../../system/usage-error.ts'
import type { FolderEncryption } from './folder-encryption.ts'

export interface NamesInput {
  readonly record: FolderRecord
  readonly origin: RecordOrigin
  /** Undefined if the name does not exist, or cannot be read. */
  readonly state: NameState | undefined
  readonly isReadable: boolean
  /** The user's choice, if there is one. */
  readonly hideNames: boolean | undefined
  readonly changeRecipients: boolean
  readonly merges: boolean
  readonly isSync: boolean
}

/** Returns the key in the folder's record, unless the record is foreign and the user has accepted a key. */
async function rememberedCipher (context: ClientContext, { record: { name, nameKey }, origin }: NamesInput) {
  if (nameKey === undefined) return undefined
  const cipher = (await import('../../../src/content/encryption/name-cipher.ts')).nameCipherOf(
    nameKey.secret,
    nameKey
  )
  if (cipher !== undefined) useNameCipher(context, cipher)
  return origin === 'foreign' && await acceptedKeyOf(context, name) !== undefined ? undefined : cipher
}

/** A token that cannot read the name does not know whether it is new, or has visible file names. */
async function withoutState (
  context: ClientContext,
  encryption: FolderEncryption,
  { record, origin, hideNames, changeRecipients }: NamesInput,
  remembered: NameCipher | undefined
): Promise<FolderEncryption> {
  const isSameList = hashRecipients(record.recipients ?? []) === encryption.recipientsHash
  const kept = isSameList && origin !== 'foreign' && !changeRecipients ? remembered : undefined
  const nameCipher = kept ?? await newNameCipher(context, encryption)
  const hidden = { ...encryption, nameCipher, replacesNameKey: true }
  if (hideNames === true || changeRecipients || remembered !== undefined) return hidden
  const query = { 'recipients-hash': encryption.recipientsHash, 'name-key': nameCipher.key, 'replaces-name-key': true }
  return await clientOf(namesApi, context.client, context).nameCheck({ name: record.name, ...query })
    .then(() => hidden, (error: unknown) => errorCodeOf(error) === 'recipients_differ' ? encryption : hidden)
}

/** Returns the encryption with its key for the file names. A new key makes it a change, for which all files are sent. */
export async function withNameCipher (
  context: ClientContext,
  encryption: FolderEncryption,
  input: NamesInput
): Promise<FolderEncryption> {
  const { record: { name, recipients }, state, isReadable, hideNames, changeRecipients, merges, isSync } = input
  const remembered = await rememberedCipher(context, input)
  const hides = hideNames ?? (
    remembered !== undefined || headsOf(state).some(({ nameKey }) => nameKey !== undefined)
    || (context.isCommand === true && !isEncrypted(state))
  )
  const replaced = async (): Promise<FolderEncryption> => ({
    ...encryption,
    isChange: state !== undefined,
    nameCipher: hides ? await newNameCipher(context, encryption) : undefined
  })
  if (state === undefined) {
    return isReadable || !hides ? await replaced() : await withoutState(context, encryption, input, remembered)
  }
  const { nameKey } = state.current
  const converts = hideNames === (nameKey === undefined)
  if (converts && isSync) {
    const [now, flag] = hides ? ['visible', '--hide-names'] : ['hidden', '--visible-names']
    throw new UsageError(`${JSON.stringify(name)} has ${now} file names. To convert it, publish once with ${flag}`)
  }
  if (converts || encryption.isChange) return await replaced()
  // A user who has given a new list of recipients has decided to follow that change.
  const follows = recipients !== undefined && recipients.length > 0
    && hashRecipients(recipients) !== encryption.recipientsHash
  try {
    const nameCipher = follows && nameKey !== undefined
      ? await requireNameCipher(context, { name, nameKey })
      : await writingCipher(context, state.current, remembered?.key.id)
    return { ...encryption, nameCipher }
  } catch (error) {
    const isKeyless = ['names_hidden', 'recipients_differ'].includes(errorCodeOf(error) ?? '')
    if (!isKeyless) throw error
    if (changeRecipients) return await replaced()
    if (nameKey === undefined || merges || remembered !== undefined) throw error
    return { ...await replaced(), replacesNameKey: true }
  }
}
