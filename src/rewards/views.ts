/** JSON types of the rewards API, and display text shared by `ctl` and the dashboard. Times are Unix milliseconds. */
import { amountText } from './amounts.ts'
import { type DemandJson, estimateOf, payFor } from './estimate.ts'

/**
 * The state of a closed epoch (reward period):
 *
 * - `agreed`: recomputed locally, with enough signatures. The epoch may be paid.
 * - `unsigned`: recomputed locally, but with too few signatures.
 * - `incomplete`: some records are missing locally.
 * - `wrong`: the payer's result (Close record) does not match the records that it references.
 */
export type EpochState = 'agreed' | 'unsigned' | 'incomplete' | 'wrong'

/**
 * The possible results of an audit. `open` means that the challenge failed and will be retried. `empty` means that the
 * peer holds no pin that earns rewards.
 */
export const verdicts = ['pass', 'late', 'missed', 'absent', 'open', 'empty'] as const

export type AuditJson = {
  readonly auditor: string,
  readonly at: number,
  readonly verdict: typeof verdicts[number],
  /** The number of bytes that the peer was being paid to store at the time of the audit. */
  readonly bytes: number,
  /** The full size of the pins that the peer held. Present only if it is more than `bytes`. */
  readonly heldBytes?: number,
  /** The part of `heldBytes` that is credited to another peer of the same operator. */
  readonly duplicateBytes?: number,
  readonly question: string,
  readonly reason: string
}

export type LineJson = {
  readonly peer: string,
  readonly operator: string,
  /** The bytes credited for each passed audit, on average. */
  readonly bytes: number,
  /** The full size of the paid pins that the peer held, on average. Null with version 1 of the ledger rules. */
  readonly heldBytes: number | null,
  /** The bytes that the amount pays for at the full rate. `why` explains a difference from `heldBytes`. */
  readonly paidBytes: number,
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

/**
 * The states of an owner's peer. `leaving` is still admitted. `left` means that the peer asked to leave, and that the
 * payer has confirmed that other peers hold its pins.
 */
export const ownerStates = ['applicant', 'rejected', 'admitted', 'leaving', 'left', 'removed'] as const
export type OwnerState = typeof ownerStates[number]

export type RemovedJson = {
  readonly peer: string,
  /** The first epoch in which the peer earns nothing. */
  readonly fromEpoch: number,
  readonly draining: boolean,
  /** The reason why the drain could not start, or an empty string. */
  readonly drainError: string
}

export type OwnerJson = {
  readonly peer: string,
  readonly name: string,
  /**
   * `operator` is the payout address that the payer has approved. `claimed` is an address that still awaits approval.
   * Each is an empty string if there is no such address.
   */
  readonly operator: string,
  readonly claimed: string,
  readonly state: OwnerState,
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
  /** Bytes of storage that this peer offers, if it claims rewards. */
  readonly offered: number,
  readonly problems: readonly string[],
  /** The current epoch and terms. Null until the policy has arrived. */
  readonly now: {
    readonly epoch: number,
    readonly ends: number,
    readonly terms: TermsJson,
    readonly next: TermsJson | null
  } | null,
  readonly owners: readonly OwnerJson[],
  /** Null if no recent epoch is agreed. */
  readonly demand: DemandJson | null,
  /** Closed epochs, newest first. */
  readonly epochs: ReadonlyArray<EpochHeadJson & { readonly bytes: number, readonly amountMicro: string }>
}

export const terabyte = 10n ** 12n

/** The figures that a community can publish. */
export type SummaryJson = {
  readonly clusterName: string,
  readonly payer: string,
  readonly at: number,
  /** The newest terms, which may take effect only in the next epoch. */
  readonly terms: TermsJson,
  /** The minimum payout of a statement. Null if the community pays by daily payout files. */
  readonly minimumMicro: number | null,
  /** The number of admitted peers. */
  readonly peers: number,
  /** The bytes that the admitted peers held in the last agreed epoch. */
  readonly storedBytes: number,
  /** The part of `storedBytes` that shared the pool, before deductions. */
  readonly creditedBytes: number,
  /** `storedBytes`, plus the free space that the admitted peers report. */
  readonly offeredBytes: number,
  /** What one stored TB earned in the last calendar month (UTC) or, if nothing was stored then, in this one. */
  readonly earned: {
    readonly begin: number,
    readonly end: number,
    readonly epochs: number,
    readonly microPerTB: string
  } | null
}

export type PeerRewardsJson = {
  readonly epochs: ReadonlyArray<EpochHeadJson & LineJson>,
  readonly audits: readonly AuditJson[]
}

export type EpochJson = EpochHeadJson & {
  /** An epoch that is paid by a statement has no payout file. */
  readonly paidBy: 'file' | 'statement',
  readonly reportSha256: string,
  readonly signers: readonly string[],
  readonly remarks: readonly string[],
  readonly lines: readonly LineJson[]
}

/** The signed records of an epoch, each in base64. */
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
  'An audit proves that a peer could return randomly chosen bytes at a random time, within a deadline. It does not prove that the peer stores its own copy.'

export const auditText = ({ verdict, question, reason }: AuditJson): string =>
  [verdict, question, reason].filter((part) => part !== '').join(': ')

/** Formats an amount with its unit, such as `0.08 EUR`. */
export const money = (amount: bigint | string | number, unit: string): string =>
  `${amountText(amount).replace(/0{1,4}$/, '')} ${unit}`

/** Returns sentences that explain what storage earns and what reduces the pay. */
export function termsText (
  terms: TermsJson,
  offered: number,
  bytesText: (bytes: number) => string,
  demand: DemandJson | null = null
): readonly string[] {
  const { unit, rateMicroPerTiB: rate, slots, operatorMaxBytes: maxBytes } = terms
  const seconds = slots * terms.slotSeconds
  const epoch = seconds === 86_400 ? 'a day' : `in an epoch of ${seconds} s`
  const { bytes: total = 0, ownBytes = 0 } = demand ?? {}
  const pooled = total === 0 ? BigInt(rate) : (BigInt(terms.poolMicro) << 40n) / BigInt(total)
  const expected = demand === null || total === 0 ? undefined : estimateOf(terms, offered, demand)
  const perTB = (perTiB: bigint): string => money(perTiB * terabyte >> 40n, unit)
  const estimate = [
    expected === undefined
      ? 'You earn only for content that the community gives you to store, and no recent epoch shows how much that is.'
      : `The community pays for ${bytesText(total)} in total. ${
        ownBytes > 0 ? 'Your share is' : 'With an equal share, you would store'
      } ${bytesText(expected.bytes)}, which earns about ${money(expected.amountMicro, unit)} ${epoch}.`,
    `If your ${bytesText(offered)} were full, you would earn up to ${
      money(payFor(terms, offered, total - (expected?.bytes ?? 0)), unit)
    } ${epoch}.`
  ]
  return [
    `One TB earns ${perTB(BigInt(rate))} ${epoch}.${
      pooled < rate ? ` At present, the pool covers only ${perTB(pooled)} of that.` : ''
    }`,
    ...offered > 0 ? [estimate.join(' ')] : [],
    `Each auditor sends ${slots} challenges ${epoch}. A time slot is unpaid if the peer is offline or takes longer than ${
      terms.deadlineMs / 1000
    } s.`,
    `Each 1 % of challenges that the peer misses reduces its pay by ${terms.missFactor} %.`,
    `A pin stored on all peers earns the pay for ${terms.copies} copies in total. Each payout address is paid for at most ${
      bytesText(maxBytes)
    } of storage.`,
    `The reward pool is ${
      money(terms.poolMicro, unit)
    } ${epoch}. If more is due, all payments are reduced proportionally.`
  ]
}
