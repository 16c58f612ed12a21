/** Formats the replication report as text, with the steps that restore missing replicas. */
import { pinReplicationFromJson } from '../../../../src/api/json/replication.ts'
import { formatDuration } from '../../../../src/encoding/go/duration.ts'
import type { JsonObject } from '../../../../src/encoding/go/json.ts'
import type { OfflineHolder, ReplicationCaveat, ReplicationReport } from '../../../../src/replication/report.ts'
import { formatCount, humanTime } from './humanize.ts'

/** The number of offline peers in the text. The JSON lists all of them. */
const maxListed = 20

const caveatTexts: Readonly<Record<ReplicationCaveat, string>> = {
  starting: 'This peer has just started, and may not have received the pings of all other peers yet.',
  isolated: 'No other server is online, so this peer may be cut off. Check its network, or run this on another peer.',
  syncing: 'The pinset of this peer is not fully synchronized, so the report may miss pins.'
}
const repinningTexts: Readonly<Record<ReplicationReport['repinning'], string>> = {
  on: 'Repinning is on: this peer reallocates the pins of a holder when its ping expires.',
  off: 'Repinning is off: this peer does not replace lost holders.',
  follower: 'Repinning is off: this peer is a follower, and cannot change the pinset.'
}

export const pinCount = (count: number): string => `${formatCount(count)} ${count === 1 ? 'pin' : 'pins'}`

const holderLine = ({ id, name, lastSeen, pins }: OfflineHolder, now: number): string =>
  [
    `  ${id}`,
    ...name === '' ? [] : [name],
    lastSeen === undefined ? 'no ping recorded' : `last seen ${humanTime(lastSeen, now)}`,
    ...pins === 0 ? [] : [`${pinCount(pins)} allocated`]
  ].join(' | ')

function remedies ({ counts, offline, repinning }: ReplicationReport, program: string): readonly string[] {
  const list = `List the affected pins with "${program} health replication --list under_replicated".`
  if (repinning === 'follower') return ['Notify the operator of the cluster.', list]
  const remove = `run "${program} peers rm ID"`
  const steps = offline.length === 0 ? [] : ['Bring the offline peers back online.']
  if (offline.some(({ pins }) => pins > 0)) {
    steps.push(
      repinning === 'on'
        ? `If a holder is lost for good, check that enough other peers have free space, and ${remove}.`
        : `If a holder is lost for good, set cluster.disable_repinning to false, restart this peer, and ${remove}.`
    )
  } else if (offline.length > 0) steps.push(`If a server is lost for good, add another one, and ${remove}.`)
  else steps.push('These pins are allocated to too few peers. Pin them again with the same options.')
  if (counts.unavailable > 0) {
    steps.push('An unavailable pin needs one of its holders back, or its content added again.')
  }
  return [...steps, list]
}

export function formatReplication (report: ReplicationReport, program: string, now: number): string {
  const { pins, counts, overdue, gracePeriod, offline, caveats, repinning } = report
  const isShort = counts.under_replicated > 0
  const paragraphs = [
    [
      `Pins:             ${formatCount(pins)}`,
      `Under-replicated: ${formatCount(counts.under_replicated)}${
        isShort ? ` (${formatCount(overdue)} for longer than the grace period of ${formatDuration(gracePeriod)})` : ''
      }`,
      `Unavailable:      ${formatCount(counts.unavailable)}`
    ],
    offline.length === 0 ? [] : [
      'Offline peers:',
      ...offline.slice(0, maxListed).map((holder) => holderLine(holder, now)),
      ...offline.length > maxListed ? [`  and ${formatCount(offline.length - maxListed)} more`] : []
    ],
    [
      'No reconciler is active, so this report uses only pings: it assumes that an online holder has the content.',
      repinningTexts[repinning],
      ...caveats.map((caveat) => caveatTexts[caveat])
    ],
    isShort && !caveats.includes('starting')
      ? ['What to do:', ...remedies(report, program).map((step) => `  - ${step}`)]
      : []
  ]
  return `${paragraphs.filter((lines) => lines.length > 0).map((lines) => lines.join('\n')).join('\n\n')}\n`
}

export function formatPinReplication (json: JsonObject): string {
  const { cid, name, healthy, minimum, offline } = pinReplicationFromJson(json)
  return `${cid} | ${name} | ${healthy} of ${minimum} replicas online${
    offline.length === 0 ? '' : ` | offline: ${offline.join(', ')}`
  }\n`
}
