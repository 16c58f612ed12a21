/** Shows the status of a pin on each peer. */
import type { JSX } from 'preact'
import type { Criteria } from '../../../../src/api/overview/triage.ts'
import type { PinProgress } from '../../../../src/cluster/tracker/tracker.ts'
import type { MissingReason } from '../../../../src/features/repair/inventory/report.ts'
import type { PinInfoShort } from '../../../../src/model/pin/pin-info.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { isEverywhere } from '../../../../src/model/pin/pin.ts'
import { type Copies, copiesOf, sharingHosts } from '../../copies.ts'
import { capitalized } from '../../format.ts'
import { localHealth } from '../../pin-list/health.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { explainStatus } from '../../problem.ts'
import type { Members } from '../../session/members.ts'
import type { Session } from '../../session/session.ts'
import { waitingFilesOf } from '../../session/waiting-files.ts'
import type { Column, Loaded } from '../../ui/index.ts'
import {
  Badge,
  Button,
  ErrorState,
  formatAge,
  formatCount,
  formatProgress,
  formatTime,
  Loading,
  Notice,
  Panel,
  plural,
  Progress,
  StatusBadge,
  Table,
  Tag,
  useChanges,
  useMembers
} from '../../ui/index.ts'
import { Shortlist } from '../../ui/shortlist.tsx'
import { statusLabel, toneOf } from '../../ui/status.tsx'
import { withCode } from '../../ui/with-code.tsx'
import { useMachineName } from '../../use-names.ts'
import { labelOf } from '../pins/row-text.ts'
import type { Statuses } from './details.ts'

/** One peer's row. `info` is undefined for a server that was not queried. */
interface Row {
  readonly peer: string
  readonly name: string
  readonly info: PinInfoShort | undefined
  readonly isTab: boolean
  readonly isSelf: boolean
  readonly isUnreachable: boolean
  /** True for an online member of a large cluster, whose last ping may be minutes old. */
  readonly isPinging: boolean
  readonly lastSeen: number | undefined
  /** The inventory's reason why the copy of a server that was not queried does not count. */
  readonly reason: MissingReason | undefined
}

const reasonLabels: Readonly<Record<MissingReason, string>> = {
  offline: 'unreachable',
  unresponsive: 'unreachable',
  full: 'failed',
  error: 'failed',
  unverified: 'not checked',
  fetching: 'copying'
}

const stateOf = ({ info, isUnreachable, reason = 'offline' }: Row): string =>
  isUnreachable ? 'unreachable' : info === undefined ? reasonLabels[reason] : statusLabel(info.status)

const criteria: Criteria<Row> = {
  urgent: ['failed', 'missing', 'removal failed', 'unreachable', 'copying', 'queued'],
  stateOf
}

function Status (row: Row): JSX.Element {
  const { info, isUnreachable, lastSeen, reason } = row
  if (info === undefined && !isUnreachable) {
    return <Badge tone={reason === 'full' || reason === 'error' ? 'bad' : 'busy'}>{stateOf(row)}</Badge>
  }
  if (isUnreachable || info === undefined) {
    return (
      <div>
        <Badge tone="busy" title={info?.error}>unreachable</Badge>
        <p class="muted">
          {row.isPinging
            ? 'does not respond'
            : lastSeen === undefined
            ? 'offline'
            : `last seen ${formatAge(lastSeen)} ago`}
        </p>
      </div>
    )
  }
  return (
    <div>
      <StatusBadge status={info.status} />
      {info.error !== '' && <p class="holder-error" title={info.error}>{withCode(capitalized(explainStatus(info)))}</p>}
    </div>
  )
}

const columns: ReadonlyArray<Column<Row>> = [
  {
    key: 'peer',
    title: 'Machine',
    cell: ({ peer, name, isTab, isSelf }) => (
      <span class="holder">
        <strong dir="auto" title={peer}>{name}</strong>
        {isTab && <Tag>tab</Tag>}
        {isSelf && <Tag>this one</Tag>}
      </span>
    )
  },
  { key: 'status', title: 'Status', cell: (row) => <Status {...row} /> },
  {
    key: 'attempts',
    title: 'Attempts',
    numeric: true,
    wideOnly: true,
    cell: ({ info }) => info === undefined || info.attemptCount === 0 ? '' : formatCount(info.attemptCount)
  },
  {
    key: 'since',
    title: 'Since',
    numeric: true,
    wideOnly: true,
    cell: ({ info, isUnreachable }) =>
      isUnreachable || info === undefined || info.status === 'remote'
        ? ''
        : <time title={formatTime(info.timestamp)}>{formatAge(info.timestamp)}</time>
  }
]

/** Returns a row's sort rank. Servers that need attention come first. Tabs and peers without the pin come last. */
function rankOf ({ info, isTab, isUnreachable }: Row): number {
  if (info === undefined || isUnreachable) return 1
  const tone = toneOf(info.status)
  if (isTab) return tone === 'good' ? 4 : 5
  return { bad: 0, busy: 2, good: 3, idle: 5 }[tone]
}

/**
 * Returns the table rows: one for each queried peer, and one for each allocated server that has stopped sending pings.
 * A large cluster adds the other servers that lack their copy. Browser peers that have left are omitted.
 */
function rowsOf (
  pin: Pin,
  statuses: Statuses,
  members: Members,
  nameOf: (peer: string) => string,
  missing: Copies['missing'] = {}
): readonly Row[] {
  const rowOf = (peer: string, info: PinInfoShort | undefined): Row => {
    const member = members.get(peer)
    const isSilent = member?.state === 'silent'
    const reason = missing[peer]
    const isUnreachable = info === undefined
      ? isSilent || reason === 'offline' || reason === 'unresponsive'
      : info.status === 'cluster_error' || (isSilent && info.status !== 'remote')
    return {
      peer,
      name: info === undefined || info.peerName === '' ? nameOf(peer) : info.peerName,
      info,
      isTab: member?.isTab === true,
      isSelf: peer === members.self,
      isUnreachable,
      isPinging: members.isLarge && member?.state === 'present',
      lastSeen: member?.lastSeen,
      reason
    }
  }
  const wanted = (id: string): boolean =>
    id in missing || isEverywhere(pin) || pin.allocations.some((peer) => peer.toString() === id)
  const absent = members.all.filter(({ id, state }) =>
    !statuses.has(id) && (state === 'silent' ? wanted(id) : members.isLarge && id in missing)
  )
  return [...[...statuses].map(([peer, info]) => rowOf(peer, info)), ...absent.map(({ id }) => rowOf(id, undefined))]
    .filter(({ isTab, isUnreachable }) => !isTab || !isUnreachable)
    .toSorted((a, b) => rankOf(a) - rankOf(b) || a.name.localeCompare(b.name))
}

function ProgressLine ({ progress }: { readonly progress: PinProgress }): JSX.Element {
  const { bytes, totalBytes } = progress
  return (
    <Progress
      label="Progress on this machine"
      value={bytes === undefined || totalBytes === undefined || totalBytes === 0 ? undefined : bytes / totalBytes}
      text={formatProgress(progress)}
    />
  )
}

/** Returns the health and the copy counts of a pin, or undefined until its statuses are loaded. */
export function useCopies (session: Session, pin: Pin, statuses: Loaded<Statuses>): Copies | undefined {
  const members = useMembers(session)
  const { inventory } = useChanges(pinListOf(session))
  const waiting = waitingFilesOf(session).files.get(pin.cid.toString())
  const reported = waiting === undefined
    ? inventory.healthOfPin(pin.cid.toString())
    : localHealth(waiting, pin.replicationFactorMin)
  return statuses.kind === 'loaded' ? copiesOf(pin, statuses.value, members, reported) : undefined
}

function Summary (counts: Copies): JSX.Element {
  const { state, copies, expected, unreachable, tabs } = counts
  const [tone, label] = labelOf(counts)
  return (
    <p class="num">
      <Badge tone={tone}>{state === 'unavailable' ? 'No reachable copy' : label}:</Badge>{' '}
      <span role="status">
        <strong>{formatCount(copies)} of {formatCount(expected)}</strong> {expected === 1 ? 'copy' : 'copies'}
        {state === 'unknown' && ' confirmed'}
        {unreachable > 0 && <span>, {formatCount(unreachable)}&nbsp;unreachable</span>}
        {tabs > 0 && <span class="muted">, plus {plural(tabs, 'browser tab')}</span>}
      </span>
    </p>
  )
}

export interface PinHoldersProps {
  readonly session: Session
  readonly pin: Pin
  readonly statuses: Loaded<Statuses>
  readonly progress: PinProgress | undefined
  readonly onRetry: () => void
  /** Set if the other machines are queried only on request. */
  readonly onQueryAll: (() => void) | undefined
}

export function PinHolders ({ session, pin, statuses, progress, onRetry, onQueryAll }: PinHoldersProps): JSX.Element {
  const members = useMembers(session)
  const nameOf = useMachineName(session)
  const copies = useCopies(session, pin, statuses)
  if (statuses.kind === 'loading') {
    return (
      <Panel title="Copies">
        <Loading text="Loading the status…" />
      </Panel>
    )
  }
  if (statuses.kind === 'failed') {
    return (
      <Panel title="Copies">
        <ErrorState title="Could not load the status" error={statuses.error} onRetry={onRetry} />
      </Panel>
    )
  }
  const isPartial = onQueryAll !== undefined && statuses.value.size <= 1
  const rows = rowsOf(pin, statuses.value, members, nameOf, copies?.missing)
    .filter(({ info }) => !members.isLarge || (info?.status !== 'remote' && !(isPartial && info?.status === 'pinned')))
  const hasAttempts = rows.some(({ info }) => info !== undefined && info.attemptCount > 0)
  const shown = columns.filter(({ key }) => key !== 'attempts' || hasAttempts)
  const sharing = onQueryAll === undefined ? sharingHosts(statuses.value, members) : []
  return (
    <Panel title="Copies" aside={copies && <Summary {...copies} />}>
      {copies?.localOnly !== undefined && (
        <Notice tone={copies.localOnly.refusal === undefined ? 'warning' : 'error'}>
          Only this browser has this file. {copies.localOnly.refusal === undefined
            ? 'Keep the page open until a server has fetched it.'
            : `The cluster cannot store it, because ${copies.localOnly.refusal}.`}
        </Notice>
      )}
      {progress !== undefined && <ProgressLine progress={progress} />}
      <Shortlist
        all={rows}
        size={members.all.length}
        criteria={criteria}
        textOf={({ peer, name }) => `${name} ${peer}`}
      >
        {(some) =>
          (some.length > 0 || !isPartial) && (
            <Table caption="Status on each machine" columns={shown} rows={some} keyOf={({ peer }) => peer} />
          )}
      </Shortlist>
      {onQueryAll !== undefined && (
        <p class="shortlist-more muted">
          {isPartial
            ? 'Machines that have their copy are not listed.'
            : 'The statuses of other machines do not update.'}
          <Button onClick={onQueryAll}>Ask all machines</Button>
        </p>
      )}
      {sharing.map((peers) => (
        <p key={peers[0]} class="muted">
          {new Intl.ListFormat('en').format(peers.map(nameOf).toSorted())}{' '}
          run on the same computer, so one failure could destroy {peers.length === 2 ? 'both' : 'all'} of their copies.
        </p>
      ))}
    </Panel>
  )
}
