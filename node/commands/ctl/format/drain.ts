/** Formats the status of a drain as text. */
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { drainCodeOfText } from '../../../../src/base/foreign-errors.ts'
import type { BlockedPinCode, DrainStatus, Verification } from '../../../../src/features/repair/drains/status.ts'
import { humanBytes } from './humanize.ts'

/** Remedies for the reasons why a pin is blocked. */
const remedies: ReadonlyArray<readonly [BlockedPinCode, string]> = [
  [
    'no_eligible_peer',
    'Add a machine, fix one that "health problems" lists, free up space, or lower the number of copies of these files.'
  ],
  ['no_source', 'No online holder has the content. Bring a holder back, add the content again, or remove the file.'],
  ['too_many_failures', 'Too many holders failed to store these files. Check "status CID", and pin them again.'],
  [
    'no_other_server',
    'Files that are kept on all machines need another online server that has the content and is not draining.'
  ],
  ['retained', 'Retained copies wait for their new holders. Check "status CID".'],
  ['awaiting_audit', 'A rewards owner counts once it has passed an audit. Check "rewards status ID".'],
  ['status_refused', 'Add the trusted servers to trusted_peers on the other holders.'],
  ['history_gap', 'Start the machine whose changes are missing, or run "health sync --give-up".']
]

export const verificationProgress = ({ pins, checked, bytes }: Verification): string =>
  `checking the other copies${pins === 0 ? '' : `: ${formatCount(checked)} of ${plural(pins, 'file')}`}${
    bytes === 0 ? '' : `, ${humanBytes(bytes)} of the next`
  }`

/** Returns a note about the pins whose blocks were not checked, or an empty string if there are none. */
export const statusOnlyNote = ({ statusOnly = 0 }: DrainStatus): string =>
  statusOnly === 0
    ? ''
    : `note: the blocks of ${plural(statusOnly, 'file')} were not checked, because only Go peers or `
      + 'earlier releases hold the other copies. They report a status, but cannot prove it.\n'

/** Returns one line that says what remains to be done. */
export function drainProgress (status: DrainStatus): string {
  const { allocated, unconfirmed = 0, blocked, reconciler, verification, hasGap } = status
  if (verification !== undefined) return verificationProgress(verification)
  if (allocated === 0) {
    return unconfirmed > 0
      ? `${plural(unconfirmed, 'file')} not yet confirmed by another server`
      : hasGap === true
      ? 'a change of the pinset is missing. Start the machine that made it, or run "health sync --give-up"'
      : 'waiting for the pinset to synchronize'
  }
  return [
    `${plural(allocated, 'file')} left to move`,
    ...blocked > 0 ? [`${formatCount(blocked)} blocked`] : [],
    ...reconciler === undefined ? ['waiting for an active reconciler'] : [],
    ...status.removalsPaused === true
      ? ['the reconciler is new and removes no copies yet (up to 15 minutes by default)']
      : []
  ].join(', ')
}

/** Lists the blocked pins with their reasons and remedies. Returns an empty string if there are none. */
export function formatBlocked ({ blocked, blockedPins }: DrainStatus): string {
  if (blocked === 0) return ''
  const codes = new Set(blockedPins.map(({ code, reason }) => code ?? drainCodeOfText(reason)))
  return [
    'Blocked files:',
    ...blockedPins.map(({ cid, reason }) => `  ${cid} | ${reason}`),
    ...blocked > blockedPins.length ? [`  and ${formatCount(blocked - blockedPins.length)} more`] : [],
    ...remedies.filter(([code]) => codes.has(code)).map(([, text]) => text),
    ''
  ].join('\n')
}

export function formatDrain (status: DrainStatus, program: string): string {
  const { peer, draining, complete, online, removed } = status
  if (removed === true && (complete || !draining)) {
    return `${peer} has been removed.${
      online && draining ? ' It is drained, and leaves the cluster when you stop it.' : ''
    }\n`
  }
  if (!draining) return `${peer} is not draining.\n`
  if (complete) return `${peer} is drained. Remove it with:\n  ${program} peers rm ${peer}\n`
  return `${peer} is ${online ? '' : 'offline and '}draining: ${drainProgress(status)}.\n${formatBlocked(status)}`
}

export const unprotectedWarning = ({ unprotected }: DrainStatus): string =>
  `warning: only machines with Go or pinswarm 0.2.0 hold ${
    plural(unprotected, 'file')
  } of this machine. They remove their copy of a moved file `
  + 'without checking its new holders, so content can be lost if a file is added again, or the network splits, while it '
  + 'moves. Do not change these files, and do not collect garbage on this machine, until the drain is complete.\n'
