/** Shows each machine as a card, with its state, its storage and the files that depend on it. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { type Machine, totalSpaceText } from '../../../../src/api/overview/machines.ts'
import { filesWithSize } from '../../../../src/api/overview/phrases.ts'
import type { Criteria } from '../../../../src/api/overview/triage.ts'
import { isFull } from '../../../../src/features/alerts/machines.ts'
import { moment } from '../../../../src/features/alerts/machines.ts'
import { hrefWith } from '../../route.ts'
import { Badge, Button, formatBytes, formatTime, Icon, plural, StorageMeter, Tag } from '../../ui/index.ts'
import { Shortlist } from '../../ui/shortlist.tsx'

interface Props {
  /** The IDs of the machines that are being drained. */
  readonly draining: ReadonlySet<string>
  /** Set in a large cluster. */
  readonly criteria: Criteria<Machine> | undefined
  /** False in a tab peer. */
  readonly canDrain: boolean
  /** Opens the dialog of a machine, or without an ID the one that adds a machine. Undefined for a reader. */
  readonly onOpen: ((machine?: string) => void) | undefined
  /** Opens the member list. Undefined in a tab peer, and with Raft. */
  readonly onAccess: (() => void) | undefined
}

function State ({ machine, draining, criteria }: Props & { readonly machine: Machine }): JSX.Element {
  const { id, state, lastSeen, holdings } = machine
  if (machine.isAway === true) return <Badge tone="idle" title={formatTime(lastSeen)}>Away</Badge>
  if (state === 'offline') return <Badge tone="bad" title={formatTime(lastSeen)}>Offline</Badge>
  if (state === 'awaited') return <Badge tone="idle">Connecting</Badge>
  if (state === 'unresponsive') {
    return <Badge tone="bad">{holdings?.storage_failed === true ? 'Storage failed' : 'Not responding'}</Badge>
  }
  const label = criteria?.stateOf(machine) ?? ''
  if (criteria?.urgent.includes(label) === true) {
    return (
      <Badge tone={label === 'storage failed' ? 'bad' : 'busy'}>
        {label.replace(/^./, (first) => first.toUpperCase())}
      </Badge>
    )
  }
  if (draining.has(id)) return <Badge tone="busy">Draining</Badge>
  return isFull(machine) ? <Badge tone="busy">Full</Badge> : <Badge tone="good">Online</Badge>
}

function Storage (
  { machine: { name, isTab, isMember, state, lastSeen, space } }: { readonly machine: Machine }
): JSX.Element {
  if (isTab) return <p class="muted">A browser tab can close at any time, so its copies are extra.</p>
  if (!isMember) return <p class="muted">No longer in the cluster</p>
  if (state === 'offline' || state === 'awaited') {
    return (
      <p class="muted">{lastSeen === undefined ? 'Never seen by this machine' : `Last seen ${moment(lastSeen)}`}</p>
    )
  }
  if (space === undefined) return <p class="muted">Storage not reported</p>
  if (space.use === undefined) return <p class="muted">{formatBytes(space.free)} free</p>
  return <StorageMeter label={`Storage used on ${name}`} use={space.use} />
}

function Holdings ({ machine: { id, holdings } }: { readonly machine: Machine }): JSX.Element | null {
  if (holdings === undefined) return null
  const { only_copy: only, unavailable, steadiness, held = holdings } = holdings
  return (
    <ul>
      <li>
        <a href={hrefWith(['pins'], { peer: id })}>{filesWithSize(held)}</a>
      </li>
      {holdings.files > held.files && (
        <li class="muted">{plural(holdings.files - held.files, 'item')} not stored yet</li>
      )}
      {unavailable.files > 0 && <li class="lost">{plural(unavailable.files, 'item')} with no other reachable copy</li>}
      {only.files > 0 && <li class="muted">The only reachable copy of {plural(only.files, 'item')}</li>}
      {steadiness === 'unsteady' && <li class="muted">Not steady, because often offline</li>}
    </ul>
  )
}

function Card (props: Props & { readonly machine: Machine }): JSX.Element {
  const { machine, canDrain, onOpen } = props
  const { id, name, isTab, isSelf, isMember, isAway = false, portable = false, state } = machine
  return (
    <li class={`panel machine ${isAway ? 'away' : state}`}>
      <div class="machine-head">
        <Icon name={isTab ? 'tab' : isAway || portable ? 'laptop' : 'server'} size={20} />
        <h3 dir="auto" title={name}>{name}</h3>
        {isSelf && <Tag>this one</Tag>}
        {portable && !isAway && <Tag>portable</Tag>}
        <State {...props} />
      </div>
      <Storage machine={machine} />
      <div class="machine-foot">
        <Holdings machine={machine} />
        {!isTab && isMember && (canDrain || state === 'offline') && onOpen !== undefined && (
          <Button tone="quiet" onClick={() => onOpen(id)}>
            {state === 'offline' ? 'Replace…' : 'Drain…'}
          </Button>
        )}
      </div>
    </li>
  )
}

const firstShown = 12

export function MachineCards ({ machines, ...props }: Props & { readonly machines: readonly Machine[] }): JSX.Element {
  const [limit, setLimit] = useState(firstShown)
  const { criteria, onOpen, onAccess } = props
  const grid = (shown: readonly Machine[]): JSX.Element => (
    <ul class="machine-grid" aria-label="Machines">
      {shown.map((machine) => <Card key={machine.id} machine={machine} {...props} />)}
    </ul>
  )
  return (
    <section class="machines">
      <header class="panel-head">
        <h2>Machines</h2>
        {onAccess !== undefined && <Button tone="quiet" onClick={onAccess}>Access…</Button>}
        {onOpen !== undefined && <Button tone="quiet" icon="add" onClick={() => onOpen()}>Add a machine</Button>}
      </header>
      {criteria === undefined ? grid(machines.slice(0, limit)) : (
        <>
          <p class="muted">{plural(machines.length, 'machine')}. {totalSpaceText(machines)}</p>
          <Shortlist all={machines} criteria={criteria} textOf={({ id, name }) => `${name} ${id}`}>{grid}</Shortlist>
        </>
      )}
      {criteria === undefined && machines.length > limit && (
        <Button onClick={() => setLimit(Infinity)}>Show all {plural(machines.length, 'machine')}</Button>
      )}
    </section>
  )
}
