/** The reward terms that the payer sets, and the schedule of epochs (reward periods) derived from them. */
import { base64 } from 'multiformats/bases/base64'
import type { CID } from 'multiformats/cid'
import * as v from 'valibot'
import { decodeCid } from '../../base/encoding/content-name.ts'
import { isObject } from '../../base/encoding/object-fields.ts'
import { DecodeError } from '../../base/errors.ts'
import { RewardsError } from './errors.ts'
import { checkRules, hasLatestRules, latestRules } from './rules.ts'
import { cidText, listOf, peerText, validated, whole } from './schemas.ts'
import { adapterNames } from './views.ts'

export const maxAuditors = 64
const day = 86_400_000

/** The payer's terms. Each field is described in docs/reference/reward-rules.md. */
const termsSchema = v.strictObject({
  unit: v.pipe(v.string(), v.regex(/^[A-Za-z][A-Za-z\d]{0,15}$/, 'must be a short word, such as EUR')),
  rateMicroPerTiB: whole(),
  poolMicro: whole(),
  adapter: v.picklist(adapterNames, `must be one of ${adapterNames.join(', ')}`),
  auditors: v.pipe(listOf(peerText, maxAuditors), v.minLength(1, 'must name an auditor')),
  auditorsPerOperator: whole(1, maxAuditors),
  closes: whole(1, maxAuditors + 1),
  unpaid: listOf(cidText, 5000),
  copies: whole(1, 10_000),
  missFactor: whole(0, 1000),
  operatorMaxBytes: whole(1),
  minAgeSeconds: whole(0, 30 * 86_400),
  sliceMinBytes: whole(),
  deadlineMs: whole(1, 600_000),
  retryAfterMs: listOf(whole(1, day), 8),
  closeAfterMs: whole(1, 7 * day),
  start: whole(0, 2 ** 42),
  slots: whole(1, 1440),
  slotSeconds: whole(1, 86_400),
  // Keys added after version 1 must be optional and have no default, so that existing reports keep their hashes.
  rules: v.exactOptional(v.literal(latestRules, `must be ${latestRules}, or be left out`)),
  /** If present, the epochs of this policy are paid by statements, and have no payout files. */
  statements: v.exactOptional(v.strictObject({ minimumMicro: whole(), decimals: whole(0, 6) }))
})
export type Terms = v.InferOutput<typeof termsSchema>

export const policySchema = v.strictObject({ ...termsSchema.entries, version: whole(1), fromEpoch: whole() })
export type Policy = v.InferOutput<typeof policySchema>

export const defaultTerms = {
  adapter: 'csv',
  auditorsPerOperator: 3,
  unpaid: [],
  copies: 3,
  missFactor: 10,
  operatorMaxBytes: 20 * 2 ** 40,
  minAgeSeconds: 3600,
  sliceMinBytes: 64 * 2 ** 20,
  deadlineMs: 20_000,
  retryAfterMs: [300_000, 1_500_000],
  closeAfterMs: 3_600_000,
  slots: 32,
  slotSeconds: 2700
} satisfies Partial<Terms>

/** Returns the number of decimals of a currency's minor unit. Other units, such as tokens, are not rounded. */
function decimalsOf (unit: string): number {
  const currency = unit.toUpperCase()
  return Intl.supportedValuesOf('currency').includes(currency)
    ? new Intl.NumberFormat('en', { style: 'currency', currency }).resolvedOptions().maximumFractionDigits ?? 2
    : 6
}

/** Parses the payer's terms file and fills in defaults for missing fields. Throws DecodeError or RewardsError. */
export function readTerms (file: unknown, payer: string): Terms {
  if (!isObject(file)) throw new DecodeError('expected an object')
  const { unit, statements } = file
  const filled = typeof unit === 'string' && isObject(statements)
    ? { statements: { minimumMicro: 0, decimals: decimalsOf(unit), ...statements } }
    : {}
  const given = validated(termsSchema, { ...defaultTerms, auditors: [payer], closes: 1, ...file, ...filled })
  const auditors = [...new Set(given.auditors)]
  const terms = { ...given, auditors, closes: 'closes' in file ? given.closes : Math.min(2, auditors.length) }
  const signers = new Set([payer, ...auditors]).size
  if (terms.closes > signers) {
    throw new DecodeError(`closes: must not exceed the number of signers, ${signers} (the payer and the auditors)`)
  }
  if (terms.closeAfterMs <= Math.max(0, ...terms.retryAfterMs) + terms.deadlineMs) {
    throw new DecodeError(
      'closeAfterMs: must be greater than the sum of deadlineMs and the largest value in retryAfterMs'
    )
  }
  const unread = terms.unpaid.find((text) => !v.is(peerText, text) && contentOf(text) === undefined)
  if (unread !== undefined) throw new DecodeError(`unpaid: ${unread} is neither a CID nor a peer ID`)
  checkRules(terms, 'policy', terms)
  return terms
}

/** Throws RewardsError if `next` takes back a decision of the `previous` policy that is final. */
export function checkSuccessor (previous: Terms | undefined, next: Terms): void {
  if (hasLatestRules(previous) && !hasLatestRules(next)) {
    throw new RewardsError(`the ledger cannot return to an earlier rules version. Set "rules" back to ${latestRules}`)
  }
  if (previous?.statements === undefined) return
  if (next.statements === undefined) {
    throw new RewardsError('a ledger cannot return from statements to daily payout files. Add "statements" again')
  }
  if (next.unit !== previous.unit) {
    throw new RewardsError(
      `balances are carried forward in ${previous.unit}, so the unit cannot be changed. Set it back`
    )
  }
}

/** Returns a key for a CID's content that is independent of the CID version. */
export const contentKey = (cid: CID): string => base64.baseEncode(cid.multihash.bytes)

/** Returns the content key of a CID string, or undefined if the string is not a CID. */
export function contentOf (text: string): string | undefined {
  try {
    return contentKey(decodeCid(text))
  } catch {
    return undefined
  }
}

/**
 * The policy fields that define the reward periods (epochs) and their time slots. They never change within a ledger.
 */
export type Calendar = Pick<Terms, 'start' | 'slots' | 'slotSeconds'>

export const sameCalendar = (one: Calendar, other: Calendar): boolean =>
  one.start === other.start && one.slots === other.slots && one.slotSeconds === other.slotSeconds

export const epochAt = ({ start, slots, slotSeconds }: Calendar, time: number): number =>
  Math.floor((time - start) / (slots * slotSeconds * 1000))

/** Returns the start of an epoch or slot, in Unix milliseconds. */
export const beginOf = ({ start, slots, slotSeconds }: Calendar, epoch: number, slot = 0): number =>
  start + (epoch * slots + slot) * slotSeconds * 1000

/** Returns the last 30 finished epochs, oldest first. Older epochs are no longer processed or listed. */
export const recentEpochs = (calendar: Calendar, time: number): readonly number[] =>
  Array.from({ length: 30 }, (_, index) => epochAt(calendar, time) - 30 + index).filter((epoch) => epoch >= 0)
