/** The search box and the filters above the list. */
import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { formatCount, shorten } from '../../format.ts'
import { type Criteria, queryOf } from '../../pin-list/criteria.ts'
import type { PinList } from '../../pin-list/pin-list.ts'
import { setQuery } from '../../route.ts'
import { Select } from '../../ui/field.tsx'
import { Icon } from '../../ui/icons.tsx'

const filterChoices: ReadonlyArray<readonly [Criteria['filter'], string]> = [
  ['', 'All'],
  ['at-risk', 'At risk'],
  ['unavailable', 'No copy'],
  ['one-copy', 'One copy'],
  ['errors', 'With errors'],
  ['pending', 'In progress'],
  ['unknown', 'Unknown'],
  ['shared', 'Shared']
]
const typeChoices: ReadonlyArray<readonly [Criteria['type'], string]> = [
  ['', 'Any type'],
  ['folder', 'Folders'],
  ['image', 'Images'],
  ['video', 'Videos'],
  ['audio', 'Audio'],
  ['document', 'Documents'],
  ['archive', 'Archives'],
  ['other', 'Other'],
  ['part', 'Shards']
]

/** Applies changes to the list and to the URL. Typing a search adds only one entry to the history. */
export function changeCriteria (list: PinList, changes: Partial<Criteria>): void {
  const replace = list.criteria.search !== '' && (changes.search ?? '') !== ''
  list.show({ ...list.criteria, ...changes })
  setQuery(queryOf(list.criteria), { replace })
}

/** The key `/` moves the focus to the box, and Enter or the down arrow from there to the list. */
export function SearchBox ({ list }: { readonly list: PinList }): JSX.Element {
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => {
    const onPageKey = (event: KeyboardEvent): void => {
      const isTyping = event.target instanceof HTMLElement
        && event.target.closest('input, textarea, select, dialog') !== null
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || event.altKey) return
      event.preventDefault()
      input.current?.focus()
      input.current?.select()
    }
    addEventListener('keydown', onPageKey)
    return () => removeEventListener('keydown', onPageKey)
  }, [])
  const onKey = (event: KeyboardEvent): void => {
    if (event.key === 'Escape') {
      if (list.criteria.search !== '') changeCriteria(list, { search: '' })
      else input.current?.blur()
      event.preventDefault()
    } else if (event.key === 'ArrowDown' || event.key === 'Enter') {
      document.querySelector<HTMLElement>('[data-pin-grid]')?.focus()
      event.preventDefault()
    }
  }
  return (
    <div class="search" role="search">
      <Icon name="search" />
      <input
        ref={input}
        class="input"
        type="search"
        dir="auto"
        aria-label="Search by name, metadata or CID"
        placeholder="Search name, metadata or CID"
        autocomplete="off"
        spellcheck={false}
        value={list.criteria.search}
        onInput={(event) => changeCriteria(list, { search: event.currentTarget.value })}
        onKeyDown={onKey}
      />
      <kbd aria-hidden="true">/</kbd>
    </div>
  )
}

export function PinFilters ({ list }: { readonly list: PinList }): JSX.Element {
  const { criteria, listing: { counts }, members, isCounted } = list
  const offered = filterChoices.filter(([filter]) =>
    filter === '' || filter === 'at-risk' || filter === criteria.filter || counts[filter] > 0
  )
  const peers = new Set([...members.all.filter(({ isTab }) => !isTab).map(({ id }) => id), criteria.peer])
  const peerChoices = [...peers].filter((id) => id !== '')
    .map((id) => [id, members.nameOf(id) || shorten(id)] as const)
  return (
    <div class="filters">
      <div class="chips" role="group" aria-label="Status">
        {offered.map(([filter, label]) => (
          <button
            key={filter}
            type="button"
            class={counts[filter] > 0 ? `chip ${filter}` : 'chip'}
            aria-pressed={filter === criteria.filter}
            onClick={() => changeCriteria(list, { filter })}
          >
            {label} {isCounted && <span class="num">{formatCount(counts[filter])}</span>}
          </button>
        ))}
      </div>
      <Select
        quiet
        label="Type"
        value={criteria.type}
        options={typeChoices}
        onChange={(type) => changeCriteria(list, { type })}
      />
      <Select
        quiet
        label="Machine"
        value={criteria.peer}
        options={[['', 'Any machine'], ...peerChoices]}
        onChange={(peer) => changeCriteria(list, { peer })}
      />
    </div>
  )
}
