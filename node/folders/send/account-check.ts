/** Checks a publish with an upload token against the limits of its account, before anything is sent. */
import { accountClient } from '../../../src/api/client/account.ts'
import { hasStatus } from '../../../src/api/errors.ts'
import type { DetailedPlan } from '../../../src/features/folders/types.ts'
import { checkEntries, checkPath } from '../../../src/features/publishing/folder-limits.ts'
import {
  beyondDailyBytes,
  beyondDailyUploads,
  beyondQuota,
  suspended
} from '../../../src/features/publishing/quota-errors.ts'
import { chargeOf } from '../../../src/features/publishing/usage.ts'
import type { ClientContext } from '../../client/context.ts'
import { usesUploadToken } from '../../client/upload-token.ts'
import type { OpenFolder } from './open-folder.ts'
import { selectionOf } from './upload.ts'

/** Throws if the server would refuse the plan. It counts only the bytes of the files, so the server may still refuse. */
export async function requireWithinAccount (
  context: ClientContext,
  { name, content, totals, listing, state }: OpenFolder,
  { edit }: Pick<DetailedPlan, 'edit'>
): Promise<void> {
  const isUnchanged = edit !== undefined && edit.remove.length + edit.move.length + edit.uploads.size === 0
  if (isUnchanged || !await usesUploadToken(context, name)) return
  const account = await accountClient(context.client).get(context).catch((error: unknown) => {
    if (!hasStatus(error, 403, 404)) throw error
  })
  if (account === undefined) return
  const { bytes, maxBytes, maxEntries = Infinity, today } = account
  const sent = edit === undefined ? totals : await content.totals({ selection: selectionOf(edit) })
  if (edit === undefined || sent.files > 0) {
    if (account.suspended === true) throw suspended()
    for (const path of edit?.uploads.values() ?? listing.keys()) checkPath(path)
    const entries = listing.size - Number(listing.has(''))
    // A folder that exceeds a lowered limit may still change, as long as it does not grow.
    if (edit === undefined || entries > (state?.current.entries ?? 0)) checkEntries(entries, { maxEntries })
    const [size, free] = [content.storedSize(sent), Math.max(0, maxBytes - bytes)]
    if (chargeOf({ size }) > free) throw beyondQuota(chargeOf({ size }), free, maxBytes)
    if (today.bytes + size > today.maxBytes) throw beyondDailyBytes(today.maxBytes)
  }
  if (today.uploads >= today.maxUploads) throw beyondDailyUploads(today.maxUploads)
}
