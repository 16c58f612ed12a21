/** Formats the replication report as text, with the steps that restore missing replicas. */
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { formatDuration } from '../../../../src/base/encoding/go/duration.ts'
import type { JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { graceText } from '../../../../src/cluster/holders/timing.ts'
import { lagAdvice, pinsetLossAdvice } from '../../../../src/features/repair/lag/lag-advice.ts'
import { enableRepairCommand } from '../../../../src/features/repair/problems.ts'
import { pinReplicationJson } from '../../../../src/features/repair/reconciler/report-json.ts'
import type {
  BlockedReason,
  NamedPeer,
  OfflineHolder,
  ReplicationCaveat,
  ReplicationReport
} from '../../../../src/features/repair/reconciler/report.ts'
import { blockedReasons, replicationStates } from '../../../../src/features/repair/reconciler/report.ts'
import { humanTime } from './humanize.ts'

/** The number of peers in each list of the text. The JSON lists all of them. */
const maxListed = 20

const caveatTexts: Readonly<Record<ReplicationCaveat, string>> = {
  starting: 'The reporting machine has just started, and may not have received the pings of all other machines yet.',
  isolated:
    'No other server is online, so the reporting machine may be cut off. Check its network, or run this on another machine.',
  syncing: 'The pinset of the reporting machine is not fully synchronized, so the report may miss files.',
  catching_up: 'It has not applied all changes yet. Run this command on another server, or wait.',
  behind: 'It is behind the other servers, so these counts prove nothing. Run this command on one of them.',
  pinset_lost: 'The pinset of this machine or of the reporting machine has lost changes, so the report may miss files.'
}
const blockedRemedies: Readonly<Record<BlockedReason, string>> = {
  'no source': 'A file without a source needs one of its holders back, or its content added again.',
  'no eligible peer':
    'A file for which no machine is eligible needs another server with free space. With rewards, the payer must admit it.',
  'too many failed replicas':
    'For a file with too many failed copies, fix the errors that "status CID" shows, or add its content again.'
}
const enable = `run "${enableRepairCommand}" on the trusted servers`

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
    ...holder.pins === 0 ? [] : [`${plural(holder.pins, 'file')} allocated`]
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
  const line = (label: string, count: number, detail = ''): string =>
    `${`${label}:`.padEnd(18)}${formatCount(count)}${count > 0 && detail !== '' ? ` (${detail})` : ''}`
  const reasons = blockedReasons.filter((reason) => blocked[reason] > 0)
  return [
    // Piped output keeps the labels in IPFS Cluster's terms, such as "Pins", because scripts parse these lines.
    line(isPlain ? 'Files' : 'Pins', pins),
    line(
      isPlain ? 'Too few copies' : 'Under-replicated',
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
      ? [line, 'It did not provide its report. Run this command on that machine for more detail.', pings]
      : [line]
  }
  const why = {
    on:
      'Repair is enabled on this machine, but it is still starting, its pinset or clock is out of date, or the other machines do not trust it.',
    off: `To turn repair on, ${enable}.`,
    follower: 'This machine is a follower, and cannot change the pinset.'
  }
  return [
    'No machine is repairing files, so lost copies are not replaced.',
    why[repair],
    ...basis === 'pings' ? [pings] : []
  ]
}

function shortageRemedies (report: ReplicationReport, program: string): readonly string[] {
  const { counts, offline, draining, reconciler, repair, transfers, outOfSpace = 0 } = report
  const steps = [
    ...outOfSpace === 0 ? [] : [
      `Holders have no space for ${
        plural(outOfSpace, 'file')
      }. Remove files, add a server, or run "${program} settings set storage-limit=SIZE" on them.`
    ],
    ...offline.some(({ id, storageFailed }) => storageFailed !== true && !draining.some((peer) => peer.id === id))
      ? ['Bring the offline machines back online.']
      : [],
    ...offline.some(({ storageFailed }) => storageFailed === true)
      ? ['Fix the failed storage. The log of its machine gives the cause.']
      : []
  ]
  if (offline.length > 0 && offline.every(({ pins }) => pins === 0)) {
    steps.push(`If a server is lost for good, add another one, and run "${program} peers rm ID".`)
  } else if (reconciler === undefined) {
    steps.push(
      repair === 'on'
        ? `Find out why no machine repairs files, with "${program} health problems".`
        : 'Turn repair on, so that missing copies are added on other machines.'
    )
  } else if (transfers.length > 0 || Math.max(counts.blocked, outOfSpace) < counts.under_replicated) {
    steps.push(
      `Wait for running transfers. Offline and failed holders are replaced after ${graceText(report.gracePeriod)}.`
    )
  }
  if (counts.unavailable > outOfSpace && counts.blocked === 0) {
    steps.push('An unavailable file needs one of its holders back, or its content added again.')
  }
  return steps
}

function remedies (report: ReplicationReport, program: string): readonly string[] {
  const { counts, blocked, repair } = report
  const state = replicationStates.find((each) => counts[each] > 0)
  if (state === undefined) return []
  const list = `List the affected files with "${program} health replication --list ${state}".`
  if (repair === 'follower') return ['Notify the operator of the cluster.', list]
  return [
    ...counts.under_replicated > 0 ? shortageRemedies(report, program) : [],
    ...blockedReasons.filter((reason) => blocked[reason] > 0).map((reason) => blockedRemedies[reason]),
    ...counts.unverified > 0
      ? ['Add the trusted servers to trusted_peers on the holders of the unverified files.']
      : [],
    ...counts.reappeared > 0
      ? [`Remove the reappeared files with "${program} pin rm --reappeared". To keep one, add it again first.`]
      : [],
    list
  ]
}

export function formatReplication (report: ReplicationReport, program: string, now: number, isPlain = false): string {
  const { offline, behind = [], transfers, draining, caveats } = report
  const gap = (report.missingChanges ?? 0) === 0 ? [] : [
    `A change of the pinset is missing, so repair only adds copies. Start the machine that made it, or run "${program} health sync --give-up".`
  ]
  const lags = behind.slice(0, maxListed).map(({ id, name, cause }) =>
    `${name === '' ? id : name} does not apply the changes of other servers. ${lagAdvice(cause)}.`
  )
  const loss = caveats.includes('pinset_lost') ? [`${pinsetLossAdvice(program)}.`] : []
  const steps = [...lags, ...gap, ...loss, ...caveats.includes('starting') ? [] : remedies(report, program)]
  const paragraphs = [
    countLines(report, isPlain),
    section('Offline machines:', offline, (holder) => holderLine(holder, now)),
    section('Machines that are behind:', behind, peerLine),
    section('Fetching new copies:', transfers, (peer) => peerLine(peer, plural(peer.pins, 'file'))),
    section('Draining machines:', draining, (peer) => peerLine(peer, `${plural(peer.pins, 'file')} allocated`)),
    [...sourceLines(report), ...caveats.map((caveat) => caveatTexts[caveat])],
    steps.length === 0 ? [] : ['What to do:', ...steps.map((step) => `  - ${step}`)]
  ]
  return `${paragraphs.filter((lines) => lines.length > 0).map((lines) => lines.join('\n')).join('\n\n')}\n`
}

export function formatPinReplication (json: JsonObject, isPlain = false): string {
  const { cid, name, healthy, minimum, offline, reason } = pinReplicationJson.decode(json, 'pin')
  const columns = [
    cid,
    ...name === '' ? [] : [name],
    `${healthy} of ${minimum} ${isPlain ? 'copies' : 'replicas'} healthy`,
    ...offline.length === 0 ? [] : [`offline: ${offline.join(', ')}`],
    ...reason === undefined ? [] : [`blocked: ${reason}`]
  ]
  return `${columns.join(' | ')}\n`
}
