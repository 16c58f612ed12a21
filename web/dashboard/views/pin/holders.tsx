/** Shows the status of a pin on each peer. */
import type { JSX } from 'preact'
import type { PinInfoShort } from '../../../../src/pin/pin-info.ts'
import type { Pin } from '../../../../src/pin/pin.ts'
import { isEverywhere } from '../../../../src/pin/pin.ts'
import type { PinProgress } from '../../../../src/tracker/tracker.ts'
import type { Tally } from '../../copies.ts'
import { kindOf, tallyOf, wantedOf } from '../../copies.ts'
import { meaningOf } from '../../problem.ts'
import type { Members } from '../../session/members.ts'
import type { Session } from '../../session/session.ts'
import type { Column, Loaded } from '../../ui/index.ts'
import {
  Badge,
  ErrorState,
  formatAge,
  formatBytes,
  formatCount,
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
import type { Statuses } from './life.ts'

/** One peer's row. `info` is undefined for a server that was not queried because it has stopped sending pings. */
interface Row {
  readonly peer: string
  readonly name: string
  readonly info: PinInfoShort | undefined
  readonly isTab: boolean
  readonly isSelf: boolean
  readonly isAway: boolean
  readonly lastSeen: number | undefined
}

function Status ({ info, isAway, lastSeen }: Row): JSX.Element {
  if (isAway || info === undefined) {
    return (
      <div>
        <Badge tone="busy" title={info?.error}>not reachable</Badge>
        <p class="muted">{lastSeen === undefined ? 'never heard here' : `last seen ${formatAge(lastSeen)} ago`}</p>
      </div>
    )
  }
  return (
    <div>
      <StatusBadge status={info.status} />
      {info.error !== '' && <p class="holder-error" title={info.error}>{meaningOf(info.error)}</p>}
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
    cell: ({ info, isAway }) =>
      isAway || info === undefined ? '' : <time title={formatTime(info.timestamp)}>{formatAge(info.timestamp)}</time>
  }
]

const order: ReadonlyArray<keyof Tally> = ['failed', 'away', 'busy', 'durable', 'tabs']
function placeOf ({ info, isTab, isAway }: Row): number {
  const kind = info === undefined ? 'away' : kindOf(info.status, { isTab, isSilent: isAway })
  return kind === undefined ? order.length : order.indexOf(kind)
}

/**
 * Returns a row for each queried peer, and for each server that the pin is allocated to but that has stopped sending
 * pings. Tabs that have left are omitted.
 */
function rowsOf (pin: Pin, statuses: Statuses, members: Members): readonly Row[] {
  const rowOf = (peer: string, info: PinInfoShort | undefined): Row => {
    const member = members.get(peer)
    const isAway = info === undefined || info.status === 'cluster_error'
      || (member?.state === 'silent' && info.status !== 'remote')
    return {
      peer,
      name: info === undefined || info.peerName === '' ? member?.name ?? '' : info.peerName,
      info,
      isTab: member?.isTab === true,
      isSelf: peer === members.self,
      isAway,
      lastSeen: member?.lastSeen
    }
  }
  const wanted = (id: string): boolean => isEverywhere(pin) || pin.allocations.some((peer) => peer.toString() === id)
  const silent = members.all.filter(({ id, state }) => state === 'silent' && !statuses.has(id) && wanted(id))
  return [...[...statuses].map(([peer, info]) => rowOf(peer, info)), ...silent.map(({ id }) => rowOf(id, undefined))]
    .filter(({ isTab, isAway }) => !isTab || !isAway)
    .toSorted((a, b) => placeOf(a) - placeOf(b) || a.name.localeCompare(b.name))
}

function ProgressLine ({ progress }: { readonly progress: PinProgress }): JSX.Element {
  const { blocks, bytes, totalBytes } = progress
  const amount = bytes === undefined
    ? plural(blocks, 'block')
    : `${formatBytes(bytes)}${totalBytes === undefined ? '' : ` of ${formatBytes(totalBytes)}`}, ${
      plural(blocks, 'block')
    }`
  return (
    <Progress
      label="Progress on this peer"
      value={bytes === undefined || totalBytes === undefined || totalBytes === 0 ? undefined : bytes / totalBytes}
      text={amount}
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
      <Panel title="Held by">
        <Loading text="Asking the peers…" />
      </Panel>
    )
  }
  if (statuses.kind === 'failed') {
    return (
      <Panel title="Held by">
        <ErrorState title="The peers could not be asked" error={statuses.error} onRetry={onRetry} />
      </Panel>
    )
  }
  const rows = rowsOf(pin, statuses.value, members)
  const { durable, tabs, away } = tallyOfPin(pin, statuses.value, members)
  const all = wantedOf(copiesWanted(pin), members)
  return (
    <Panel
      title="Held by"
      aside={
        <p class="num" role="status">
          <strong>{durable} of {all}</strong> durable {all === 1 ? 'copy' : 'copies'}
          {away > 0 && <span>, {away} not reachable</span>}
          {tabs > 0 && <span class="muted">, and {plural(tabs, 'tab')}</span>}
        </p>
      }
    >
      {progress !== undefined && <ProgressLine progress={progress} />}
      <Table caption="What every peer says of this pin" columns={columns} rows={rows} keyOf={({ peer }) => peer} />
    </Panel>
  )
}
