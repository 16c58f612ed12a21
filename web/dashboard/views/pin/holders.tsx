/** Shows the status of a pin on each peer. */
import type { JSX } from 'preact'
import type { PinInfoShort } from '../../../../src/pin/pin-info.ts'
import type { Pin } from '../../../../src/pin/pin.ts'
import { isEverywhere } from '../../../../src/pin/pin.ts'
import type { PinProgress } from '../../../../src/tracker/tracker.ts'
import type { Tally } from '../../copies.ts'
import { kindOf, sharingHosts, tallyOf, wantedOf } from '../../copies.ts'
import { assessStatuses } from '../../pin-list/assess-statuses.ts'
import { explainError } from '../../problem.ts'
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
  useMembers
} from '../../ui/index.ts'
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
        <p class="muted">{lastSeen === undefined ? 'no ping received' : `last seen ${formatAge(lastSeen)} ago`}</p>
      </div>
    )
  }
  return (
    <div>
      <StatusBadge status={info.status} />
      {info.error !== '' && <p class="holder-error" title={info.error}>{explainError(info.error)}</p>}
    </div>
  )
}

const columns: ReadonlyArray<Column<Row>> = [
  {
    key: 'peer',
    title: 'Peer',
    cell: ({ peer, name, isTab, isSelf }) => (
      <span class="holder">
        <strong>{name === '' ? <MiddleText text={peer} tail={6} /> : name}</strong>
        {isTab && <Tag>tab</Tag>}
        {isSelf && <Tag>this peer</Tag>}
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

const order: ReadonlyArray<keyof Tally> = ['failed', 'unreachable', 'busy', 'durable', 'tabs']
function rankOf ({ info, isTab, isUnreachable }: Row): number {
  const kind = info === undefined ? 'unreachable' : kindOf(info.status, { isTab, isSilent: isUnreachable })
  return kind === undefined ? order.length : order.indexOf(kind)
}

/**
 * Returns the table rows: one for each queried peer, and one for each allocated server that has stopped sending pings.
 * Browser peers that have left are omitted.
 */
function rowsOf (pin: Pin, statuses: Statuses, members: Members): readonly Row[] {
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
  const wanted = (id: string): boolean => isEverywhere(pin) || pin.allocations.some((peer) => peer.toString() === id)
  const silent = members.all.filter(({ id, state }) => state === 'silent' && !statuses.has(id) && wanted(id))
  return [...[...statuses].map(([peer, info]) => rowOf(peer, info)), ...silent.map(({ id }) => rowOf(id, undefined))]
    .filter(({ isTab, isUnreachable }) => !isTab || !isUnreachable)
    .toSorted((a, b) => rankOf(a) - rankOf(b) || a.name.localeCompare(b.name))
}

function ProgressLine ({ progress }: { readonly progress: PinProgress }): JSX.Element {
  const { bytes, totalBytes } = progress
  return (
    <Progress
      label="Progress on this peer"
      value={bytes === undefined || totalBytes === undefined || totalBytes === 0 ? undefined : bytes / totalBytes}
      text={formatProgress(progress)}
    />
  )
}

const copiesWanted = (pin: Pin): number => isEverywhere(pin) ? -1 : pin.allocations.length

/** Counts a pin's copies by status. */
export const tallyOfPin = (pin: Pin, statuses: Statuses, members: Members): Tally =>
  tallyOf(statuses, copiesWanted(pin), members)

export interface PinHoldersProps {
  readonly session: Session
  readonly pin: Pin
  readonly statuses: Loaded<Statuses>
  readonly progress: PinProgress | undefined
  readonly onRetry: () => void
}

export function PinHolders ({ session, pin, statuses, progress, onRetry }: PinHoldersProps): JSX.Element {
  const members = useMembers(session)
  if (statuses.kind === 'loading') {
    return (
      <Panel title="Status by peer">
        <Loading text="Loading the status…" />
      </Panel>
    )
  }
  if (statuses.kind === 'failed') {
    return (
      <Panel title="Status by peer">
        <ErrorState title="Could not load the status" error={statuses.error} onRetry={onRetry} />
      </Panel>
    )
  }
  const rows = rowsOf(pin, statuses.value, members)
  const { durable, tabs, unreachable } = tallyOfPin(pin, statuses.value, members)
  const hasAttempts = rows.some(({ info }) => info !== undefined && info.attemptCount > 0)
  const shown = columns.filter(({ key }) => key !== 'attempts' || hasAttempts)
  const sharing = sharingHosts(statuses.value, members)
  const layout = { minimum: pin.replicationFactorMin, holders: pin.allocations.map(String) }
  const [tone, state] = labelOf(assessStatuses(layout, statuses.value, members))
  const all = wantedOf(copiesWanted(pin), members)
  return (
    <Panel
      title="Status by peer"
      aside={
        <p class="num">
          {/* The statuses of a sharded file say nothing about its shards. */}
          {pin.type !== 'meta-pin' && <Badge tone={tone}>{state}:</Badge>}{' '}
          <span role="status">
            <strong>{durable} of {all}</strong> durable {all === 1 ? 'copy' : 'copies'}
            {unreachable > 0 && <span>, {unreachable} unreachable</span>}
            {tabs > 0 && <span class="muted">, plus {plural(tabs, 'browser tab')}</span>}
          </span>
        </p>
      }
    >
      {progress !== undefined && <ProgressLine progress={progress} />}
      <Table caption="Pin status on each peer" columns={shown} rows={rows} keyOf={({ peer }) => peer} />
      {sharing.map((peers) => (
        <p key={peers[0]} class="muted">
          {new Intl.ListFormat('en').format(peers.map((peer) => members.nameOf(peer) || peer.slice(-6)).toSorted())}
          {' '}
          run on the same machine, so one failure could destroy {peers.length === 2 ? 'both' : 'all'} of their copies.
        </p>
      ))}
    </Panel>
  )
}
