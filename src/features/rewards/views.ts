/** JSON schemas of the rewards API, and display text shared by `ctl` and the dashboard. Times are Unix milliseconds. */
import type { Infer, Shape } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  choice,
  fieldsOf,
  integer,
  listOf,
  nullable,
  object,
  optional,
  peerId,
  text
} from '../../base/encoding/json-codec.ts'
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
export type EpochState = EpochHeadJson['state']

/**
 * The possible results of an audit. `open` means that the challenge failed and will be retried. `empty` means that the
 * peer holds no pin that earns rewards.
 */
export const verdicts = ['pass', 'late', 'missed', 'absent', 'open', 'empty'] as const

export const adapterNames = ['csv', 'json-signed', 'merkle'] as const
export const fileFormats = ['payout', ...adapterNames, 'report', 'peers'] as const

export const operator = text.about('a payout address: scheme:address')
export const unixMs = integer.about('Unix time in ms')
const amountMicro = text.about('amount in millionths of the payout unit')

export const auditJson = object({
  auditor: peerId,
  at: unixMs,
  verdict: choice(verdicts),
  bytes: integer.about('the bytes that the peer was being paid to store at the time of the audit'),
  heldBytes: optional(integer).about('the full size of the pins that the peer held, if it is more than `bytes`'),
  duplicateBytes: optional(integer).about('the part of `heldBytes` that is credited to another peer of the operator'),
  question: text,
  reason: text
})
export type AuditJson = Infer<typeof auditJson>

const line = {
  peer: peerId,
  operator,
  bytes: integer.about('the bytes credited for each passed audit, on average'),
  heldBytes: nullable(
    integer.about('the full size of the paid pins that the peer held; null with version 1 of the rules')
  ),
  paidBytes: integer.about('the bytes that the amount pays for at the full rate'),
  ...fieldsOf(['passed', 'missed', 'late', 'absent'], integer),
  amountMicro,
  why: text.about('explains a difference between `paidBytes` and `heldBytes`')
}
export type LineJson = Shape<typeof line>

const termsJson = object({
  unit: text,
  auditors: listOf(peerId),
  ...fieldsOf(['fromEpoch', 'rateMicroPerTiB', 'poolMicro', 'slots', 'slotSeconds', 'deadlineMs'], integer),
  ...fieldsOf(['missFactor', 'copies', 'operatorMaxBytes', 'version', 'start', 'auditorsPerOperator'], integer),
  ...fieldsOf(['closes', 'minAgeSeconds', 'sliceMinBytes', 'closeAfterMs'], integer),
  adapter: choice(adapterNames),
  unpaid: listOf(text.about('a CID or a peer ID')),
  retryAfterMs: listOf(integer),
  rules: optional(integer).about('the version of the ledger rules; absent for version 1'),
  statements: optional(object({ minimumMicro: integer, decimals: integer }))
})
export type TermsJson = Infer<typeof termsJson>

/**
 * The states of an owner's peer. `leaving` is still admitted. `left` means that the peer asked to leave, and that the
 * payer has confirmed that other peers hold its pins.
 */
export const ownerStates = ['applicant', 'rejected', 'admitted', 'leaving', 'left', 'removed'] as const
export type OwnerState = typeof ownerStates[number]

export const removedJson = object({
  peer: peerId,
  fromEpoch: integer.about('the first epoch in which the peer earns nothing'),
  draining: boolean,
  drainError: text.about('the reason why the drain could not start, or an empty string')
})
export type RemovedJson = Infer<typeof removedJson>

const head = { epoch: integer, begin: unixMs, state: choice(['agreed', 'unsigned', 'incomplete', 'wrong']), unit: text }
export type EpochHeadJson = Shape<typeof head>

export const declinedJson = object({
  cid: text.about('the pin, or the newest version of the name'),
  name: text.about('the name of that pin'),
  bytes: integer.about('0 if the size is not known'),
  state: choice(['moving', 'moved', 'stays']).about('`stays`: no other machine has taken it')
})
export type DeclinedJson = Infer<typeof declinedJson>

export const overviewJson = object({
  self: peerId,
  payer: peerId,
  offered: integer.about('storage that this peer offers, in bytes'),
  problems: listOf(text),
  now: nullable(object({ epoch: integer, ends: unixMs, terms: termsJson, next: nullable(termsJson) })),
  owners: listOf(object({
    peer: peerId,
    name: text,
    operator: text.about('the payout address that the payer has approved, or empty'),
    claimed: text.about('a payout address that awaits approval, or empty'),
    state: choice(ownerStates),
    standing: text,
    declined: optional(object({ files: integer, bytes: integer }))
      .about('the pins and names that it has declined. Only the payer and the auditors know those of others')
  })),
  demand: nullable(object({ bytes: integer, otherPeers: integer, ownBytes: integer }))
    .about('null if no recent epoch is agreed'),
  epochs: listOf(object({ ...head, bytes: integer, amountMicro })).about('the closed epochs, newest first')
})
export type OverviewJson = Infer<typeof overviewJson>
export type OwnerJson = OverviewJson['owners'][number]

export const terabyte = 10n ** 12n

export const summaryJson = object({
  clusterName: text,
  payer: peerId,
  at: unixMs,
  terms: termsJson.about('the newest terms, which may take effect only in the next epoch'),
  minimumMicro: nullable(integer.about('the minimum payout; null without statements')),
  peers: integer.about('the number of admitted peers'),
  storedBytes: integer.about('the bytes that the admitted peers held in the last agreed epoch'),
  creditedBytes: integer.about('the part of `storedBytes` that shared the pool, before deductions'),
  offeredBytes: integer.about('`storedBytes`, plus the free space that the admitted peers report'),
  earned: nullable(object({ begin: unixMs, end: unixMs, epochs: integer, microPerTB: amountMicro }))
    .about('the pay for one TB in the last calendar month (UTC) or, if nothing was stored then, in this one')
})
export type SummaryJson = Infer<typeof summaryJson>

const availabilityJson = object({
  sleeps: boolean.about('true if the peer was offline for so long that it loses files'),
  observedSeconds: integer.about('the recent time for which an auditor has observed the peer'),
  offlineSeconds: integer.about('the part of that time for which the peer was offline')
})
export type AvailabilityJson = Infer<typeof availabilityJson>

/** Returns a warning if sleeping costs a peer files. */
export function sleepWarning (availability: AvailabilityJson | undefined): string | undefined {
  if (availability?.sleeps !== true) return undefined
  const percent = Math.round(100 * availability.offlineSeconds / Math.max(1, availability.observedSeconds))
  return `This machine keeps fewer files, because it was offline for ${percent}% of the recent time. Its copies are the first to be removed, and repair prefers other machines. To keep more files, leave it on.`
}

export const peerRewardsJson = object({
  epochs: listOf(object({ ...head, ...line })),
  audits: listOf(auditJson),
  availability: optional(availabilityJson).about('absent if no auditor reports it')
})
export type PeerRewardsJson = Infer<typeof peerRewardsJson>

export const epochJson = object({
  ...head,
  paidBy: choice(['file', 'statement']).about('an epoch that is paid by a statement has no payout file'),
  reportSha256: text,
  signers: listOf(peerId),
  remarks: listOf(text),
  lines: listOf(object(line))
})
export type EpochJson = Infer<typeof epochJson>

export const recordsJson = object({
  clusterName: text,
  payer: peerId,
  epoch: integer,
  records: listOf(text.about('base64'))
})
export type RecordsJson = Infer<typeof recordsJson>

export const fileJson = object({ name: text, text })
export type FileJson = Infer<typeof fileJson>

export const whatAnAuditShows =
  'An audit proves that a machine could return randomly chosen bytes at a random time, within a deadline. It does not prove that the machine stores its own copy.'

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
    `Each auditor sends ${slots} challenges ${epoch}. A time slot is unpaid if the machine is offline or takes longer than ${
      terms.deadlineMs / 1000
    } s.`,
    `Each 1 % of challenges that the machine misses reduces its pay by ${terms.missFactor} %.`,
    `A file stored on all machines earns the pay for ${terms.copies} copies in total. Each payout address is paid for at most ${
      bytesText(maxBytes)
    } of storage.`,
    `The reward pool is ${
      money(terms.poolMicro, unit)
    } ${epoch}. If more is due, all payments are reduced proportionally.`
  ]
}
