/** JSON types of the statements API, and display text shared by `ctl` and the dashboard. Times are Unix milliseconds. */

/**
 * The state of a statement:
 *
 * - `draft`: a preview. It is not in the ledger.
 * - `verified`: recomputed locally from the signed records. It may be paid.
 * - `incomplete`: some records are missing locally.
 * - `wrong`: it does not match the records that it references.
 */
export const statementStates = ['draft', 'verified', 'incomplete', 'wrong'] as const

export type StatementHeadJson = {
  readonly number: number,
  /** Such as `2027-01`. Empty if the payer chose the last epoch instead of a month. */
  readonly month: string,
  /** The last epoch of the period. */
  readonly through: number,
  readonly begin: number,
  readonly end: number,
  readonly issuedAt: number,
  readonly unit: string,
  /** The total to pay. */
  readonly totalMicro: string,
  /** Null until the payer marks the statement as paid. */
  readonly payment: { readonly at: number, readonly reference: string } | null
}

/** One address in a statement. `broughtMicro + earnedMicro = amountMicro + carriedMicro`. */
export type StatementLineJson = {
  readonly operator: string,
  /** Brought forward from the previous statement. */
  readonly broughtMicro: string,
  readonly earnedMicro: string,
  /** The amount to pay. */
  readonly amountMicro: string,
  /** Carried forward to the next statement. */
  readonly carriedMicro: string,
  /** The reason why nothing is paid. Otherwise empty. */
  readonly why: string
}

/** Consecutive finished epochs that cannot be paid yet. */
export type OpenEpochsJson = {
  readonly first: number,
  readonly last: number,
  readonly begin: number,
  readonly end: number,
  /** `unaudited` epochs are paid only if the payer grants them. */
  readonly state: 'unaudited' | 'closing' | 'unsigned' | 'incomplete' | 'wrong'
}

export type GrantJson = {
  readonly epoch: number,
  readonly begin: number,
  /** The agreed epoch whose audit results are used. */
  readonly like: number,
  readonly reason: string
}

export type WithholdingJson = { readonly operator: string, readonly reason: string }

export type StatementJson = StatementHeadJson & {
  readonly state: typeof statementStates[number],
  /** The Merkle root of the payments. Null with another adapter, or if there are none. */
  readonly root: string | null,
  readonly epochs: readonly number[],
  readonly grants: readonly GrantJson[],
  /** Epochs of the period that are in no statement, and cannot be paid yet. */
  readonly open: readonly OpenEpochsJson[],
  readonly lines: readonly StatementLineJson[],
  readonly remarks: readonly string[]
}

export type NextStatementJson = {
  readonly month: string,
  /** The time from which the payer can issue it. */
  readonly at: number,
  /** The amount that it would pay, counting the epochs that are closed so far. */
  readonly amountMicro: string
}

export type StatementsJson = {
  /** Null if the community pays by daily payout files. */
  readonly terms: {
    readonly fromEpoch: number,
    readonly begin: number,
    readonly unit: string,
    readonly decimals: number,
    readonly minimumMicro: number
  } | null,
  readonly next: NextStatementJson | null,
  /** The sum of all balances: earned, but not yet payable by a statement. */
  readonly balanceMicro: string,
  /** Newest first. */
  readonly statements: readonly StatementHeadJson[],
  readonly open: readonly OpenEpochsJson[],
  readonly withheld: readonly WithholdingJson[],
  readonly problems: readonly string[]
}

/** The account of one payout address. */
export type AccountJson = {
  readonly operator: string,
  readonly unit: string,
  /** Earned, but not yet payable by a statement. */
  readonly balanceMicro: string,
  /** Payable by statements that the payer has not marked as paid. */
  readonly dueMicro: string,
  readonly paidMicro: string,
  /** `why` explains a zero amount. Otherwise it is empty. */
  readonly next: NextStatementJson & { readonly why: string },
  /** Newest first. */
  readonly statements: ReadonlyArray<StatementHeadJson & StatementLineJson>
}

export type BalanceJson = {
  /** The peer's current address first, then its earlier ones. Empty if the community pays by daily payout files. */
  readonly accounts: readonly AccountJson[],
  readonly problems: readonly string[]
}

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
