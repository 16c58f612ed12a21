/** Formats the replication report as text, with the steps that restore missing replicas. */
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { formatDuration } from '../../../../src/base/encoding/go/duration.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { graceText } from '../../../../src/cluster/holders/timing.ts'
import { lagAdvice, pinsetLossAdvice } from '../../../../src/features/repair/lag/lag-advice.ts'
import { pinReplicationJson } from '../../../../src/features/repair/reconciler/report-json.ts'
import type {
  BlockedReason,
  NamedPeer,
  OfflineHolder,
  ReplicationCaveat,
  ReplicationReport
} from '../../../../src/features/repair/reconciler/report.ts'
import { blockedReasons, replicationStates } from '../../../../src/features/repair/reconciler/report.ts'
import { inPlainWords } from '../../cli/vocabulary.ts'
import { humanTime } from './humanize.ts'

/** The number of peers in each list of the text. The JSON lists all of them. */
const maxListed = 20

const caveatTexts: Readonly<Record<ReplicationCaveat, string>> = {
  starting: 'The reporting peer has just started, and may not have received the pings of all other peers yet.',
  isolated:
    'No other server is online, so the reporting peer may be cut off. Check its network, or run this on another peer.',
  syncing: 'The pinset of the reporting peer is not fully synchronized, so the report may miss pins.',
  catching_up: 'It has not applied all changes yet. Run this command on another server, or wait.',
  behind: 'It is behind the other servers, so these counts prove nothing. Run this command on one of them.',
  pinset_lost: 'The pinset of this peer or of the reporting peer has lost changes, so the report may miss pins.'
}
const blockedRemedies: Readonly<Record<BlockedReason, string>> = {
  'no source': 'A pin without a source needs one of its holders back, or its content added again.',
  'no eligible peer':
    'A pin without an eligible peer needs another server with free space. With rewards, the payer must admit it.',
  'too many failed replicas':
    'For a pin with too many failed replicas, fix the errors that "status CID" shows, or add its content again.'
}
const enable = 'run "pinswarm service replication enable" on the trusted servers'

const peerLine = ({ id, name }: NamedPeer, ...details: readonly string[]): string =>
  [id, ...name === '' ? [] : [name], ...details].join(' | ')

const holderLine = (holder: OfflineHolder, now: number): string =>
  peerLine(
    holder,
    holder.storageFailed === true
      ? 'online, but its storage has failed'
      : holder.lastSeen === undefined
      ? 'no ping recorded'
      : `last seen ${humanTime(holder.lastSeen, now)}`,
    ...holder.pins === 0 ? [] : [`${plural(holder.pins, 'pin')} allocated`]
  )

const section = <Peer extends NamedPeer>(
  title: string,
  peers: readonly Peer[],
  line: (peer: Peer) => string
): string[] =>
  peers.length === 0 ? [] : [
    title,
    ...peers.slice(0, maxListed).map((peer) => `  ${line(peer)}`),
    ...peers.length > maxListed ? [`  and ${formatCount(peers.length - maxListed)} more`] : []
  ]

function countLines (
  { pins, counts, blocked, overdue, gracePeriod, basis, queued, reconciler }: ReplicationReport,
  isPlain: boolean
): readonly string[] {
  // Reword a label before it is padded, so that the counts stay aligned.
  const line = (label: string, count: number, detail = ''): string =>
    `${`${isPlain ? inPlainWords(label) : label}:`.padEnd(18)}${formatCount(count)}${
      count > 0 && detail !== '' ? ` (${detail})` : ''
    }`
  const reasons = blockedReasons.filter((reason) => blocked[reason] > 0)
  return [
    line('Pins', pins),
    line(
      'Under-replicated',
      counts.under_replicated,
      `${formatCount(overdue)} for longer than the grace period of ${formatDuration(gracePeriod)}`
    ),
    line('Unavailable', counts.unavailable),
    ...basis === 'pings' || reconciler === undefined ? [] : [
      line('Blocked', counts.blocked, reasons.map((reason) => `${reason}: ${formatCount(blocked[reason])}`).join(', '))
    ],
    ...basis === 'pings' ? [] : [line('Unverified', counts.unverified)],
    ...(basis === 'pings' || reconciler === undefined) && counts.reappeared === 0
      ? []
      : [line('Reappeared', counts.reappeared)],
    ...queued === 0 ? [] : [line('Queued changes', queued)]
  ]
}

/** Says who repairs pins, and what the report is based on. */
function sourceLines ({ reconciler, basis, repair }: ReplicationReport): readonly string[] {
  const pings = 'This report uses only pings: it assumes that an online holder has the content.'
  if (reconciler !== undefined) {
    const line = `Repair is on. Active reconciler: ${peerLine(reconciler)}`
    return basis === 'pings'
      ? [line, 'It did not provide its report. Run this command on that peer for more detail.', pings]
      : [line]
  }
  const why = {
    on:
      'Repair is enabled on this peer, but it is still starting, its pinset or clock is out of date, or the other peers do not trust it.',
    off: `To turn repair on, ${enable}.`,
    follower: 'This peer is a follower, and cannot change the pinset.'
  }
  return [
    'No peer is repairing pins, so lost replicas are not replaced.',
    why[repair],
    ...basis === 'pings' ? [pings] : []
  ]
}

function shortageRemedies (report: ReplicationReport, program: string): readonly string[] {
  const { counts, offline, draining, reconciler, repair, transfers, outOfSpace = 0 } = report
  const steps = [
    ...outOfSpace === 0 ? [] : [
      `Holders have no space for ${
        plural(outOfSpace, 'pin')
      }. Remove pins, add a server, or run "${program} settings set storage-limit=SIZE" on them.`
    ],
    ...offline.some(({ id, storageFailed }) => storageFailed !== true && !draining.some((peer) => peer.id === id))
      ? ['Bring the offline peers back online.']
      : [],
    ...offline.some(({ storageFailed }) => storageFailed === true)
      ? ['Fix the failed storage. The log of its peer gives the cause.']
      : []
  ]
  if (offline.length > 0 && offline.every(({ pins }) => pins === 0)) {
    steps.push(`If a server is lost for good, add another one, and run "${program} peers rm ID".`)
  } else if (reconciler === undefined) {
    steps.push(
      repair === 'on'
        ? `Find out why no peer repairs pins, with "${program} health problems".`
        : 'Turn repair on, so that missing replicas are added on other peers.'
    )
  } else if (transfers.length > 0 || Math.max(counts.blocked, outOfSpace) < counts.under_replicated) {
    steps.push(
      `Wait for running transfers. Offline and failed holders are replaced after ${graceText(report.gracePeriod)}.`
    )
  }
  if (counts.unavailable > outOfSpace && counts.blocked === 0) {
    steps.push('An unavailable pin needs one of its holders back, or its content added again.')
  }
  return steps
}

function remedies (report: ReplicationReport, program: string): readonly string[] {
  const { counts, blocked, repair } = report
  const state = replicationStates.find((each) => counts[each] > 0)
  if (state === undefined) return []
  const list = `List the affected pins with "${program} health replication --list ${state}".`
  if (repair === 'follower') return ['Notify the operator of the cluster.', list]
  return [
    ...counts.under_replicated > 0 ? shortageRemedies(report, program) : [],
    ...blockedReasons.filter((reason) => blocked[reason] > 0).map((reason) => blockedRemedies[reason]),
    ...counts.unverified > 0 ? ['Add the trusted servers to trusted_peers on the holders of the unverified pins.'] : [],
    ...counts.reappeared > 0
      ? [`Remove the reappeared pins with "${program} pin rm --reappeared". To keep one, add it again first.`]
      : [],
    list
  ]
}

export function formatReplication (report: ReplicationReport, program: string, now: number, isPlain = false): string {
  const { offline, behind = [], transfers, draining, caveats } = report
  const gap = (report.missingChanges ?? 0) === 0 ? [] : [
    `A change of the pinset is missing, so repair only adds replicas. Start the peer that made it, or run "${program} health sync --give-up".`
  ]
  const lags = behind.slice(0, maxListed).map(({ id, name, cause }) =>
    `${name === '' ? id : name} does not apply the changes of other servers. ${lagAdvice(cause)}.`
  )
  const loss = caveats.includes('pinset_lost') ? [`${pinsetLossAdvice(program)}.`] : []
  const steps = [...lags, ...gap, ...loss, ...caveats.includes('starting') ? [] : remedies(report, program)]
  const paragraphs = [
    countLines(report, isPlain),
    section('Offline peers:', offline, (holder) => holderLine(holder, now)),
    section('Peers that are behind:', behind, peerLine),
    section('Fetching new replicas:', transfers, (peer) => peerLine(peer, plural(peer.pins, 'pin'))),
    section('Draining peers:', draining, (peer) => peerLine(peer, `${plural(peer.pins, 'pin')} allocated`)),
    [...sourceLines(report), ...caveats.map((caveat) => caveatTexts[caveat])],
    steps.length === 0 ? [] : ['What to do:', ...steps.map((step) => `  - ${step}`)]
  ]
  return `${paragraphs.filter((lines) => lines.length > 0).map((lines) => lines.join('\n')).join('\n\n')}\n`
}

export function formatPinReplication (json: JsonObject): string {
  const { cid, name, healthy, minimum, offline, reason } = pinReplicationJson.decode(json, 'pin')
  const columns = [
    cid,
    ...name === '' ? [] : [name],
    `${healthy} of ${minimum} replicas healthy`,
    ...offline.length === 0 ? [] : [`offline: ${offline.join(', ')}`],
    ...reason === undefined ? [] : [`blocked: ${reason}`]
  ]
  return `${columns.join(' | ')}\n`
}
