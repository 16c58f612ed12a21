/** Formats rewards data as text. */
import { earningsCriteria, ownerCriteria } from '../../../../src/api/overview/criteria.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { dateText } from '../../../../src/features/rewards/statements/views.ts'
import type {
  AuditJson,
  EpochJson,
  LineJson,
  OverviewJson,
  PeerRewardsJson
} from '../../../../src/features/rewards/views.ts'
import { auditText, money, sleepWarning, termsText } from '../../../../src/features/rewards/views.ts'
import { humanBytes } from '../format/humanize.ts'
import { type Shortlist, shortlist } from '../format/shortlist.ts'

const shownEpochs = 7
const shownAudits = 10

const timeText = (time: number): string => `${new Date(time).toISOString().slice(0, 19).replace('T', ' ')} UTC`

/** Formats a table with a title. Returns an empty string if there are no rows. */
export function table (title: string, rows: ReadonlyArray<readonly string[]>): string {
  const widths = rows[0]?.map((_, column) => rows.reduce((most, row) => Math.max(most, row[column]?.length ?? 0), 0))
  const lines = rows.map((row) =>
    `  ${row.map((cell, column) => cell.padEnd(widths?.[column] ?? 0)).join(' | ').trimEnd()}\n`
  )
  return rows.length === 0 ? '' : `\n${title}:\n${lines.join('')}`
}
export const list = (title: string, lines: readonly string[]): string => table(title, lines.map((line) => [line]))

/** Formats a table that has a row per machine or address. */
export function shortTable<T> (
  title: string,
  entries: readonly T[],
  isBrief: boolean,
  options: Shortlist<T>,
  rowsOf: (shown: readonly T[]) => ReadonlyArray<readonly string[]>
): string {
  const text = shortlist(entries, isBrief, options, (shown) => table(title, rowsOf(shown)))
  return text.replace(/^(?=.)/, '\n')
}

/** A daemon of version 0.2.0 does not report the bytes held and paid. */
type Line = Omit<LineJson, 'heldBytes' | 'paidBytes'> & Partial<LineJson>

const cellsOf = (
  { amountMicro, bytes, heldBytes = null, paidBytes, passed, why }: Line,
  unit: string
): readonly string[] => [
  money(amountMicro, unit),
  heldBytes === null ? `${humanBytes(bytes)} counted` : `${humanBytes(heldBytes)} held`,
  ...paidBytes === undefined ? [] : [`${humanBytes(paidBytes)} paid`],
  `${passed} passed`,
  why
]

/** Formats an audit. Only the newest one has the details of a failed connection, because that fault may persist. */
const briefAuditText = (audit: AuditJson, isNewest: boolean): string =>
  audit.verdict === 'absent' && !isNewest ? 'absent: the machine was offline or unreachable' : auditText(audit)

export function peerText ({ epochs, audits, availability }: PeerRewardsJson, hasAllAudits: boolean): string {
  const passed = audits.filter(({ verdict }) => verdict === 'pass').length
  // An empty audit is no failure. It is shown only if it is the newest, because it then explains why nothing is earned.
  const notable = audits.filter(({ verdict }, index) => verdict !== 'pass' && (verdict !== 'empty' || index === 0))
  const earned = epochs.slice(0, shownEpochs).map((
    line
  ) => [dateText(line.begin), `epoch ${line.epoch}`, line.state, ...cellsOf(line, line.unit)])
  const shown = (hasAllAudits ? audits : notable.slice(0, shownAudits)).map((
    audit
  ) => [timeText(audit.at), hasAllAudits ? auditText(audit) : briefAuditText(audit, audit === audits[0])])
  const challenges = audits.filter(({ verdict }) => verdict !== 'empty').length
  const warning = sleepWarning(availability)
  const count = `Audits: ${passed} of ${challenges} passed`
  return (table('Earned', earned) || '\nThis machine has no closed epochs yet.\n')
    + (audits.length === 0 ? '' : table(count, shown) || `\n${count}.\n`)
    + (warning === undefined ? '' : `\n${warning}\n`)
}

export function peerStatusText (
  { self, payer, now, owners, offered, demand, problems }: OverviewJson,
  peer: string
): string {
  const own = owners.find((owner) => owner.peer === peer)
  const who = peer === self ? 'This machine' : peer
  const unpaid = peer === payer
    ? 'is the payer'
    // Only a machine with a payout address offers storage.
    : peer === self && offered > 0
    ? 'has a payout address, but the payer has not received it yet. Keep this machine running: it applies by itself once the payer is reachable'
    : 'has no payout address in the rewards ledger. To claim rewards, set rewards.pay_to in service.json'
  if (now === null) {
    return `The policy of payer ${payer} has not been received yet. It arrives once the payer is reachable.\n${
      list('Problems', problems)
    }`
  }
  return [
    own === undefined
      ? `${who} ${unpaid}.\n`
      : own.state === 'rejected'
      ? `${who}: ${own.standing}. To apply again, change rewards.pay_to and restart pinswarm.\n`
      : `${who}: ${own.standing}. Payout address: ${own.state === 'applicant' ? own.claimed : own.operator}\n`,
    own === undefined || own.claimed === ''
      ? ''
      : `To admit it, run on the payer:\n  pinswarm rewards admit ${peer}\n`,
    `Epoch ${now.epoch + 1} begins at ${timeText(now.ends)}.\n`,
    list('Problems', problems),
    list('Terms', termsText(now.terms, peer === self ? offered : 0, humanBytes, demand)),
    now.next === null ? '' : list(`Terms from epoch ${now.next.fromEpoch}`, termsText(now.next, 0, humanBytes))
  ].join('')
}

/** Returns the payer's next step if it has applicants, or no owners at all. */
function nextStepText ({ self, payer, now, owners }: OverviewJson): string {
  if (self !== payer || now === null) return ''
  if (owners.length === 0) return '\nNo owner has applied yet. To invite one: pinswarm invite\n'
  return owners.some(({ claimed }) => claimed !== '')
    ? '\nAsk each applicant for their peer ID, and run: pinswarm rewards admit PEER\n'
    : ''
}

export const communityText = (overview: OverviewJson, isBrief: boolean): string =>
  shortTable(
    'Owners',
    overview.owners,
    isBrief,
    { ...ownerCriteria, noun: 'owners', command: 'pinswarm rewards status --all' },
    (shown) => shown.map(({ peer, name, operator, claimed, standing, declined }) => [
      peer,
      name,
      claimed || operator,
      standing + (declined ? `, has declined ${plural(declined.files, 'file')} (${humanBytes(declined.bytes)})` : '')
    ])
  )
  + nextStepText(overview)
  + table(
    'Epochs',
    overview.epochs.slice(0, shownEpochs).map((
      { epoch, begin, state, bytes, amountMicro, unit }
    ) => [String(epoch), timeText(begin), state, humanBytes(bytes), money(amountMicro, unit)])
  )

export const epochText = (
  { epoch, begin, state, unit, reportSha256, signers, lines, remarks }: EpochJson,
  isBrief: boolean
): string =>
  [
    `Epoch ${epoch} from ${
      timeText(begin)
    } is ${state}. Signatures: ${signers.length}\nSHA-256 of its report: ${reportSha256}\n`,
    shortTable(
      'Machines',
      lines,
      isBrief,
      { ...earningsCriteria, command: `pinswarm rewards report --all ${epoch}` },
      (shown) => shown.map((line) => [line.peer, line.operator, ...cellsOf(line, unit)])
    ),
    list('Remarks', remarks)
  ].join('')
