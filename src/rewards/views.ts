/** What the API tells of rewards, and the sentences that `ctl` and the dashboard share. Times are unix ms. */
import { amountText } from './amounts.ts'

/**
 * - `agreed`: recomputed here, and enough have signed. It may be paid.
 * - `unsigned`: recomputed here, but too few have signed.
 * - `incomplete`: records are missing here.
 * - `wrong`: the Close does not follow from its records.
 */
export type EpochState = 'agreed' | 'unsigned' | 'incomplete' | 'wrong'

/** `open`: it has failed, and is asked again. `empty`: the peer holds no paid pin. */
export const verdicts = ['pass', 'late', 'missed', 'absent', 'open', 'empty'] as const

export type AuditJson = {
  readonly auditor: string,
  readonly at: number,
  readonly verdict: typeof verdicts[number],
  /** Paid bytes of the peer at that time. */
  readonly bytes: number,
  readonly question: string,
  readonly reason: string
}

export type LineJson = {
  readonly peer: string,
  readonly operator: string,
  readonly bytes: number,
  readonly passed: number,
  readonly missed: number,
  readonly late: number,
  readonly absent: number,
  readonly amountMicro: string,
  readonly why: string
}

export type TermsJson = {
  readonly fromEpoch: number,
  readonly unit: string,
  readonly rateMicroPerTiB: number,
  readonly poolMicro: number,
  readonly slots: number,
  readonly slotSeconds: number,
  readonly deadlineMs: number,
  readonly missFactor: number,
  readonly copies: number,
  readonly operatorMaxBytes: number,
  readonly auditors: readonly string[]
}

export type OwnerJson = {
  readonly peer: string,
  readonly name: string,
  /** Where it is paid, and where it waits to be admitted for. Empty where there is none. */
  readonly operator: string,
  readonly claimed: string,
  readonly standing: string
}

export type EpochHeadJson = {
  readonly epoch: number,
  readonly begin: number,
  readonly state: EpochState,
  readonly unit: string
}

export type OverviewJson = {
  readonly self: string,
  readonly payer: string,
  /** Bytes that this peer offers, where it asks to be paid. */
  readonly offered: number,
  readonly problems: readonly string[],
  /** Null until the policy has arrived. */
  readonly now: {
    readonly epoch: number,
    readonly ends: number,
    readonly terms: TermsJson,
    readonly next: TermsJson | null
  } | null,
  readonly owners: readonly OwnerJson[],
  /** The newest first. */
  readonly epochs: ReadonlyArray<EpochHeadJson & { readonly bytes: number, readonly amountMicro: string }>
}

export type PeerRewardsJson = {
  readonly epochs: ReadonlyArray<EpochHeadJson & LineJson>,
  readonly audits: readonly AuditJson[]
}

export type EpochJson = EpochHeadJson & {
  readonly reportSha256: string,
  readonly signers: readonly string[],
  readonly remarks: readonly string[],
  readonly lines: readonly LineJson[]
}

/** Records are base64. */
export type RecordsJson = {
  readonly clusterName: string,
  readonly payer: string,
  readonly epoch: number,
  readonly records: readonly string[]
}

export const adapterNames = ['csv', 'json-signed', 'merkle'] as const
export const fileFormats = ['payout', ...adapterNames, 'report', 'peers'] as const

export type FileJson = { readonly name: string, readonly text: string }

export const whatAnAuditShows =
  'An audit shows that a peer could produce randomly chosen bytes at a random moment, within a deadline. It does not show an independent disk.'

export const auditText = ({ verdict, question, reason }: AuditJson): string =>
  [verdict, question, reason].filter((part) => part !== '').join(': ')

/** `0.08 EUR` */
export const money = (amount: bigint | string | number, unit: string): string =>
  `${amountText(amount).replace(/0{1,4}$/, '')} ${unit}`

/** What storage earns, and what lowers it. */
export function termsText (terms: TermsJson, offered: number, bytesText: (bytes: number) => string): readonly string[] {
  const { unit, rateMicroPerTiB: rate, slots, operatorMaxBytes: most } = terms
  const seconds = slots * terms.slotSeconds
  const epoch = seconds === 86_400 ? 'a day' : `in an epoch of ${seconds} s`
  const full = money(BigInt(Math.min(offered, most)) * BigInt(rate) >> 40n, unit)
  return [
    `One TiB earns ${money(rate, unit)} ${epoch}.${
      offered > 0 ? ` Once the ${bytesText(offered)} that you give are full, they earn up to ${full}.` : ''
    }`,
    `Each auditor asks ${slots} times ${epoch}. A slot is unpaid if the peer is away, or needs more than ${
      terms.deadlineMs / 1000
    } s.`,
    `Each percent of the questions that it never answers takes ${terms.missFactor} % off.`,
    `A pin that everybody holds is paid ${terms.copies} times in all. One payout address is paid for ${
      bytesText(most)
    } at most.`,
    `The pool is ${money(terms.poolMicro, unit)} ${epoch}. If more is due, everybody gets the same share less.`
  ]
}
