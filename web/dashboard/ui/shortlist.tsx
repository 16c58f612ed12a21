/** Shows a list that has an entry per machine. In a large cluster, the user filters and searches it instead. */
import type { ComponentChildren, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { type Criteria, isLarge, stateFor, triage } from '../../../src/api/overview/triage.ts'
import { formatCount } from '../format.ts'
import { Button } from './button.tsx'

const [firstShown, moreShown] = [12, 48]
const attentionLabel = 'need attention'

/** Returns the entries whose text contains the search, ignoring case. */
export function matching<T> (all: readonly T[], search: string, textOf: (entry: T) => string): readonly T[] {
  const wanted = search.trim().normalize().toLowerCase()
  return all.filter((entry) => textOf(entry).normalize().toLowerCase().includes(wanted))
}

export function MachineSearch (
  { value, onInput }: { readonly value: string, readonly onInput: (value: string) => void }
): JSX.Element {
  return (
    <input
      class="input machine-search"
      type="search"
      dir="auto"
      aria-label="Find a machine by name or ID"
      placeholder="Find a machine by name or ID"
      autocomplete="off"
      spellcheck={false}
      value={value}
      onInput={({ currentTarget }) => onInput(currentTarget.value)}
    />
  )
}

interface Props<T> {
  readonly all: readonly T[]
  /** Without criteria, the list starts with its first entries. */
  readonly criteria?: Criteria<T>
  /** Returns the name and the ID of an entry, for the search. */
  readonly textOf: (entry: T) => string
  /** The size of the cluster. @default the number of entries */
  readonly size?: number
  readonly children: (shown: readonly T[]) => ComponentChildren
}

export function Shortlist<T> ({ all, criteria, textOf, size = all.length, children }: Props<T>): JSX.Element {
  const [{ search = '', state, limit = firstShown }, setView] = useState<
    { readonly search?: string, readonly state?: string | undefined, readonly limit?: number }
  >({})
  if (!isLarge(size) || all.length <= firstShown) return <>{children(all)}</>
  const sorted = criteria && triage(all, criteria)
  const groups = new Map(sorted && [[attentionLabel, sorted.attention], ...sorted.states])
  const current = search !== '' ? undefined : state !== undefined && groups.has(state) ? state : attentionLabel
  const found = current === undefined ? matching(all, search, textOf) : groups.get(current) ?? all
  return (
    <>
      <div class="shortlist-bar">
        <div class="chips" role="group" aria-label="States">
          {Array.from(groups, ([label, { length }]) => (
            <button
              key={label}
              type="button"
              class="chip"
              aria-pressed={label === current}
              onClick={() => setView({ state: label })}
            >
              <strong>{formatCount(length)}</strong>{' '}
              {label === attentionLabel && length === 1 ? 'needs attention' : stateFor(label, length)}
            </button>
          ))}
        </div>
        <MachineSearch value={search} onInput={(text) => setView({ search: text })} />
      </div>
      {found.length > 0 && children(found.slice(0, limit))}
      {found.length === 0 && (
        <p class="muted" role="status">
          {search === '' ? 'No machine needs attention.' : 'No machine has this name or ID.'}
        </p>
      )}
      {found.length > limit && (
        <p class="shortlist-more muted">
          And {formatCount(found.length - limit)} more.
          <Button onClick={() => setView({ search, state, limit: limit + moreShown })}>Show more</Button>
        </p>
      )}
    </>
  )
}
