/** The refusals of an upload that an account does not allow. The commands raise the same ones before they send. */
import { plural } from '../../base/encoding/counts.ts'
import { formatBytes } from '../../base/encoding/format-number.ts'
import { CodedError } from '../../base/error-codes.ts'

const exceeded = (message: string): Error => new CodedError(message, { errorCode: 'quota_exceeded' })
const beyondDaily = (limit: string): Error =>
  exceeded(`the upload exceeds the daily limit of ${limit}. Try again after midnight UTC`)

export const beyondDailyUploads = (limit: number): Error => beyondDaily(plural(limit, 'upload'))
export const beyondDailyBytes = (limit: number): Error => beyondDaily(formatBytes(limit))

/** `isReserved` is true if the bytes would fit without the other running uploads. */
export function beyondQuota (bytes: number, free: number, maxBytes: number, isReserved = false): Error {
  const space = `it needs at least ${formatBytes(bytes)}, and ${formatBytes(free)} of ${formatBytes(maxBytes)} is free`
  const remedy = isReserved
    ? 'Other uploads of this user hold the rest. Try again when they have ended, which takes a minute if they are stalled'
    : 'Remove files or names, or upload less. A removed file counts until the versions that have it are removed'
  return exceeded(`the upload exceeds the quota: ${space}. ${remedy}`)
}

export const suspended = (): Error =>
  new CodedError(
    'this account is suspended, so it can only read and remove its files. Contact the operator',
    { errorCode: 'account_suspended' }
  )
