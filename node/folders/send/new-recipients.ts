/** Applies the rule that a new list of recipients has keys of one kind. A list that is in use keeps working. */
import type { Encryption } from '../../../src/content/encryption/cipher.ts'
import { headsOf } from '../../../src/content/versions/history.ts'
import type { FolderRecord, RecordOrigin } from '../../../src/features/folders/record.ts'
import { requireUnmixed } from '../disk/key-files.ts'
import type { Before } from './settings.ts'

/** Throws UsageError if a publish would start to encrypt to a mix of post-quantum and classic keys. */
export function checkNewRecipients (
  { recipients, recipientsHash }: Encryption,
  { state, isReadable }: Before,
  { record, origin }: { readonly record: FolderRecord, readonly origin: RecordOrigin },
  changeRecipients: boolean
): void {
  // A folder remembers its keys even if its first publish fails, and its origin is then still `none`.
  const isOfFolder = origin !== 'none' && !changeRecipients && record.recipients?.join() === recipients.join()
  const isOfName = headsOf(state).some((head) => head.recipientsHash === recipientsHash)
  // A token that cannot read the name cannot tell whether it exists.
  const isUnknown = state === undefined && !isReadable && !changeRecipients
  if (!isOfFolder && !isOfName && !isUnknown) requireUnmixed(recipients)
}
