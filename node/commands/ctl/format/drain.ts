/** Formats the status of a drain as text. */
import type { DrainStatus } from '../../../../src/cluster/replication/drain-status.ts'
import { formatCount } from './humanize.ts'

const pinCount = (count: number): string => `${formatCount(count)} ${count === 1 ? 'pin' : 'pins'}`

/** Remedies for the reasons why a pin is blocked, by the start of the reason. */
const remedies: ReadonlyArray<readonly [string, string]> = [
  ['no eligible peer', 'Add a peer, free up space on another one, or lower the replication factor of these pins.'],
  ['no source', 'No online holder has the content. Bring a holder back, add the content again, or unpin it.'],
  ['too many failed', 'Too many holders failed to store these pins. Check "status CID", and pin them again.'],
  ['no other server', 'Pins with factor -1 need another online server that has the content and is not draining.'],
  ['the peer retains', 'Retained copies wait for their new holders. Check "status CID".']
]

/** Returns one line that says what remains to be done. */
export function drainProgress ({ allocated, unconfirmed = 0, blocked, reconciler }: DrainStatus): string {
  if (allocated === 0) {
    return unconfirmed > 0
      ? `${pinCount(unconfirmed)} not yet confirmed by another server`
      : 'waiting for the pinset to synchronize'
  }
  return [
    `${pinCount(allocated)} left to move`,
    ...blocked > 0 ? [`${formatCount(blocked)} blocked`] : [],
    ...reconciler === undefined ? ['waiting for an active reconciler'] : []
  ].join(', ')
}

/** Lists the blocked pins with their reasons and remedies. Returns an empty string if there are none. */
export function formatBlocked ({ blocked, blockedPins }: DrainStatus): string {
  if (blocked === 0) return ''
  return [
    'Blocked pins:',
    ...blockedPins.map(({ cid, reason }) => `  ${cid} | ${reason}`),
    ...blocked > blockedPins.length ? [`  and ${formatCount(blocked - blockedPins.length)} more`] : [],
    ...remedies.filter(([start]) => blockedPins.some(({ reason }) => reason.startsWith(start))).map(([, text]) => text),
    ''
  ].join('\n')
}

export function formatDrain (status: DrainStatus, program: string): string {
  const { peer, draining, complete, online } = status
  if (!draining) return `${peer} is not draining.\n`
  if (complete) return `${peer} is drained. Remove it with "${program} peers rm ${peer}".\n`
  return `${peer} is ${online ? '' : 'offline and '}draining: ${drainProgress(status)}.\n${formatBlocked(status)}`
}

export const unprotectedWarning = ({ unprotected }: DrainStatus): string =>
  `warning: only Go or pinswarm 0.2.0 peers hold ${pinCount(unprotected)} of this peer. Such peers unpin a moved pin `
  + 'without checking its new holders, so content can be lost if a pin is added again, or the network splits, while it '
  + 'moves. Do not change these pins, and do not collect garbage on this peer, until the drain is complete.\n'
