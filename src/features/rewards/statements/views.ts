/** JSON schemas of the statements API, and display text shared by `ctl` and the dashboard. Times are Unix milliseconds. */
import type { Infer, Shape } from '../../../base/encoding/json-codec.ts'
import { choice, fieldsOf, integer, listOf, nullable, object, text } from '../../../base/encoding/json-codec.ts'
import { operator, unixMs } from '../views.ts'

/**
 * The state of a statement:
 *
 * - `draft`: a preview. It is not in the ledger.
 * - `verified`: recomputed locally from the signed records. It may be paid.
 * - `incomplete`: some records are missing locally.
 * - `wrong`: it does not match the records that it references.
 */
const statementStates = ['draft', 'verified', 'incomplete', 'wrong'] as const

const micro = (description: string) => text.about(`${description}, in millionths of the payout unit`)
const why = text.about('the reason why nothing is paid, or empty')
const balanceMicro = micro('the amount that is earned, but not yet payable by a statement')

const head = {
  number: integer,
  month: text.about('such as 2027-01; empty if the payer chose the last epoch instead'),
  through: integer.about('the last epoch of the period'),
  ...fieldsOf(['begin', 'end', 'issuedAt'], unixMs),
  unit: text,
  totalMicro: micro('the total to pay'),
  payment: nullable(object({ at: unixMs, reference: text })).about('null until the statement is marked as paid')
}
export type StatementHeadJson = Shape<typeof head>

/** One address in a statement. `broughtMicro + earnedMicro = amountMicro + carriedMicro`. */
const line = {
  operator,
  broughtMicro: micro('the amount brought forward'),
  earnedMicro: micro('the sum of the epochs'),
  amountMicro: micro('the amount to pay'),
  carriedMicro: micro('the amount carried forward'),
  why
}
export type StatementLineJson = Shape<typeof line>

const openEpochsJson = object({
  first: integer,
  last: integer,
  begin: unixMs,
  end: unixMs,
  state: choice(['unaudited', 'closing', 'unsigned', 'incomplete', 'wrong'])
}).about('consecutive finished epochs that cannot be paid yet; `unaudited` ones are paid only if the payer grants them')
export type OpenEpochsJson = Infer<typeof openEpochsJson>

export const grantJson = object({
  epoch: integer,
  begin: unixMs,
  like: integer.about('the agreed epoch whose audit results are used'),
  reason: text
})
export type GrantJson = Infer<typeof grantJson>

export const withholdingJson = object({ operator, reason: text })
export type WithholdingJson = Infer<typeof withholdingJson>

export const statementJson = object({
  ...head,
  state: choice(statementStates),
  root: nullable(text.about('the Merkle root of the payments')),
  epochs: listOf(integer),
  grants: listOf(grantJson),
  open: listOf(openEpochsJson),
  lines: listOf(object(line)),
  remarks: listOf(text)
})
export type StatementJson = Infer<typeof statementJson>

const next = {
  month: text.about('a month in UTC, such as 2027-01'),
  at: integer.about('the Unix time in ms from which the payer can issue the statement'),
  amountMicro: micro('the amount that the next statement would pay so far')
}

export const statementsJson = object({
  terms: nullable(object({ fromEpoch: integer, begin: unixMs, unit: text, decimals: integer, minimumMicro: integer })),
  next: nullable(object(next)),
  balanceMicro,
  statements: listOf(object(head)),
  open: listOf(openEpochsJson),
  withheld: listOf(withholdingJson),
  problems: listOf(text)
})
export type StatementsJson = Infer<typeof statementsJson>

export const balanceJson = object({
  accounts: listOf(object({
    operator,
    unit: text,
    balanceMicro,
    dueMicro: micro('the amount in statements that are not marked as paid'),
    paidMicro: micro('the amount in statements that are marked as paid'),
    next: object({ ...next, why }),
    statements: listOf(object({ ...head, ...line })).about('newest first')
  })).about('empty if the community pays by daily payout files'),
  problems: listOf(text)
})
export type BalanceJson = Infer<typeof balanceJson>
export type AccountJson = BalanceJson['accounts'][number]

/** Selects the period of a new statement. */
export type Period = { readonly month: string } | { readonly through: number }

export const dateText = (time: number): string => new Date(time).toISOString().slice(0, 10)

/** Formats a span of time as UTC dates. `end` is exclusive. Times of day are shown unless both are midnight. */
export function spanText ({ begin, end }: { readonly begin: number, readonly end: number }): string {
  if (begin % 86_400_000 === 0 && end % 86_400_000 === 0) {
    return [...new Set([dateText(begin), dateText(end - 1)])].join(' to ')
  }
  return `${[begin, end].map((time) => new Date(time).toISOString().slice(0, 19).replace('T', ' ')).join(' to ')} UTC`
}

export function paymentText ({ payment, totalMicro }: StatementHeadJson): string {
  if (payment !== null) return `paid on ${dateText(payment.at)}, reference ${payment.reference}`
  return totalMicro === '0' ? 'nothing to pay' : 'not marked as paid'
}

const openReasons = {
  unaudited: 'not audited',
  closing: 'not closed yet',
  unsigned: 'too few signatures',
  incomplete: 'records are missing',
  wrong: 'the result does not match its records'
}

export function openText (open: OpenEpochsJson): string {
  const { first, last, state } = open
  return `${first === last ? `epoch ${first}` : `epochs ${first}-${last}`} (${spanText(open)}): ${openReasons[state]}`
}
