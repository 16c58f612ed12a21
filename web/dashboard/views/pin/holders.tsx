/** Shows the status of a pin on each peer. */
import type { JSX } from 'preact'
import type { PinProgress } from '../../../../src/cluster/tracker/tracker.ts'
import type { PinInfoShort } from '../../../../src/model/pin/pin-info.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { isEverywhere } from '../../../../src/model/pin/pin.ts'
import { type Copies, copiesOf, sharingHosts } from '../../copies.ts'
import { pinListOf } from '../../pin-list/pin-list.ts'
import { explainStatus } from '../../problem.ts'
import type { Members } from '../../session/members.ts'
import type { Session } from '../../session/session.ts'
import type { Column, Loaded } from '../../ui/index.ts'
import {
  Badge,
  ErrorState,
  formatAge,
  formatCount,
  formatProgress,
  formatTime,
  Loading,
  MiddleText,
  Panel,
  plural,
  Progress,
  StatusBadge,
  Table,
  Tag,
  useChanges,
  useMembers
} from '../../ui/index.ts'
import { toneOf } from '../../ui/status.tsx'
import { labelOf } from '../pins/row-text.ts'
import type { Statuses } from './details.ts'

/** One peer's row. `info` is undefined for a server that was not queried because it has stopped sending pings. */
interface Row {
  readonly peer: string
  readonly name: string
  readonly info: PinInfoShort | undefined
  readonly isTab: boolean
  readonly isSelf: boolean
  readonly isUnreachable: boolean
  readonly lastSeen: number | undefined
}

function Status ({ info, isUnreachable, lastSeen }: Row): JSX.Element {
  if (isUnreachable || info === undefined) {
    return (
      <div>
        <Badge tone="busy" title={info?.error}>unreachable</Badge>
        <p class="muted">{lastSeen === undefined ? 'never seen' : `last seen ${formatAge(lastSeen)} ago`}</p>
      </div>
    )
  }
  return (
    <div>
      <StatusBadge status={info.status} />
      {info.error !== '' && <p class="holder-error" title={info.error}>{explainStatus(info)}</p>}
    </div>
  )
}

const columns: ReadonlyArray<Column<Row>> = [
  {
    key: 'peer',
    title: 'Machine',
    cell: ({ peer, name, isTab, isSelf }) => (
      <span class="holder">
        <strong>{name === '' ? <MiddleText text={peer} tail={6} /> : name}</strong>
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
 * Browser peers that have left are omitted.
 */
function rowsOf (pin: Pin, statuses: Statuses, members: Members, missing: Copies['missing'] = {}): readonly Row[] {
  const rowOf = (peer: string, info: PinInfoShort | undefined): Row => {
    const member = members.get(peer)
    const isUnreachable = info === undefined || info.status === 'cluster_error'
      || (member?.state === 'silent' && info.status !== 'remote')
    return {
      peer,
      name: info === undefined || info.peerName === '' ? member?.name ?? '' : info.peerName,
      info,
      isTab: member?.isTab === true,
      isSelf: peer === members.self,
      isUnreachable,
      lastSeen: member?.lastSeen
    }
  }
  const wanted = (id: string): boolean =>
    id in missing || isEverywhere(pin) || pin.allocations.some((peer) => peer.toString() === id)
  const silent = members.all.filter(({ id, state }) => state === 'silent' && !statuses.has(id) && wanted(id))
  return [...[...statuses].map(([peer, info]) => rowOf(peer, info)), ...silent.map(({ id }) => rowOf(id, undefined))]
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
  const reported = inventory.healthOfPin(pin.cid.toString())
  return statuses.kind === 'loaded' ? copiesOf(pin, statuses.value, members, reported) : undefined
}

function Summary (counts: Copies): JSX.Element {
  const { state, copies, expected, unreachable, tabs } = counts
  const [tone, label] = labelOf(counts)
  return (
    <p class="num">
      <Badge tone={tone}>{label}:</Badge>{' '}
      <span role="status">
        <strong>{copies} of {expected}</strong> {expected === 1 ? 'copy' : 'copies'}
        {state === 'unknown' && ' confirmed'}
        {unreachable > 0 && <span>, {unreachable}&nbsp;unreachable</span>}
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
}

export function PinHolders ({ session, pin, statuses, progress, onRetry }: PinHoldersProps): JSX.Element {
  const members = useMembers(session)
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
  const rows = rowsOf(pin, statuses.value, members, copies?.missing)
  const hasAttempts = rows.some(({ info }) => info !== undefined && info.attemptCount > 0)
  const shown = columns.filter(({ key }) => key !== 'attempts' || hasAttempts)
  const sharing = sharingHosts(statuses.value, members)
  return (
    <Panel title="Copies" aside={copies && <Summary {...copies} />}>
      {progress !== undefined && <ProgressLine progress={progress} />}
      <Table caption="Status on each machine" columns={shown} rows={rows} keyOf={({ peer }) => peer} />
      {sharing.map((peers) => (
        <p key={peers[0]} class="muted">
          {new Intl.ListFormat('en').format(peers.map((peer) => members.nameOf(peer) || peer.slice(-6)).toSorted())}
          {' '}
          run on the same computer, so one failure could destroy {peers.length === 2 ? 'both' : 'all'} of their copies.
        </p>
      ))}
    </Panel>
  )
}
