/** Asks the server whether a name accepts an upload, so that content is not sent only to be refused. */
import { errorCodeOf } from '../../base/error-codes.ts'
import type { NameSource, PublishOptions } from '../../content/versions/names.ts'
import { entriesOfKeylessEdit, unsupportedEncryption } from '../../content/versions/recipients.ts'
import { namesApi } from '../definitions/names.ts'
import { ApiError, hasStatus } from '../errors.ts'
import { clientOf } from './client-of.ts'
import type { JsonClient } from './json-client.ts'
import type { UploadEntries } from './requests/upload.ts'

const unsupportedHiding =
  'the server cannot hide file names, because it runs pinswarm 0.7.0 or earlier. Upgrade it, or use --visible-names'

export const encryptionUnsupported = (cause: unknown, { nameKey }: PublishOptions = {}): Error =>
  new ApiError(409, nameKey === undefined ? unsupportedEncryption : unsupportedHiding, {
    cause,
    errorCode: 'encryption_unsupported'
  })

/** Returns the source to publish. Throws if it breaks a rule for encrypted names. */
export async function checkedSource (
  client: JsonClient,
  name: string,
  source: NameSource<UploadEntries>,
  { recipientsHash, changeRecipients, nameKey, replacesNameKey, share, signal }: PublishOptions
): Promise<NameSource<UploadEntries>> {
  if (source.kind === 'path') return source
  const kind = source.kind === 'car' ? 'file' : source.kind
  const routes = clientOf(namesApi, client, { signal })
  const query = {
    upload: kind,
    'recipients-hash': recipientsHash,
    'change-recipients': changeRecipients,
    'name-key': nameKey,
    'replaces-name-key': replacesNameKey,
    share
  }
  try {
    await routes.nameCheck({ name, ...query })
  } catch (error) {
    if (hasStatus(error, 404, 405, 501) && errorCodeOf(error) !== 'name_not_found') {
      if (recipientsHash !== undefined) throw encryptionUnsupported(error)
      // A server up to 0.6.0 has no such route, but refuses to read a name that has an encrypted version.
      await routes.nameGet({ name, heads: true }).catch((refusal: unknown) => {
        if (errorCodeOf(refusal) === 'pin_refused') throw refusal
      })
    } else if (!hasStatus(error, 403)) {
      // After a 403, the request itself gets the more precise error.
      return { ...source, entries: await entriesOfKeylessEdit(source, error) }
    }
  }
  return source
}
