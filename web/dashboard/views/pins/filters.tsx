/** The search box and the filters above the list. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { formatCount, shorten } from '../../format.ts'
import { type Criteria, queryOf } from '../../pin-list/criteria.ts'
import type { PinList } from '../../pin-list/pin-list.ts'
import { setQuery } from '../../route.ts'
import { Select } from '../../ui/field.tsx'
import { Icon } from '../../ui/icons.tsx'
import { MachineSearch, matching } from '../../ui/shortlist.tsx'

const filterChoices: ReadonlyArray<readonly [Criteria['filter'], string]> = [
  ['', 'All'],
  ['at-risk', 'At risk'],
  ['waiting', 'Waiting'],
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
        placeholder={list.account === undefined ? 'Search name, metadata or CID' : 'Search'}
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

/** The number of machines that the filter offers in a large cluster. */
const maxOffered = 20

function MachineFilter ({ list }: { readonly list: PinList }): JSX.Element {
  const { criteria, members } = list
  const [search, setSearch] = useState('')
  const servers = members.servers
  const find = (text: string) => matching(servers, text, ({ id, name }) => `${name} ${id}`)
  const offered = members.isLarge ? find(search).slice(0, maxOffered) : servers
  const choices = [...new Set([...offered.map(({ id }) => id), criteria.peer])].filter((id) => id !== '')
    .map((id) => [id, members.nameOf(id) || shorten(id)] as const)
  const onSearch = (text: string): void => {
    setSearch(text)
    const [first, second] = find(text)
    // A search that leaves one machine selects it.
    const peer = second === undefined ? first?.id ?? '' : ''
    if (peer !== criteria.peer) changeCriteria(list, { peer })
  }
  return (
    <>
      {members.isLarge && <MachineSearch value={search} onInput={onSearch} />}
      <Select
        quiet
        label="Machine"
        value={criteria.peer}
        options={[['', 'Any machine'], ...choices]}
        onChange={(peer) => changeCriteria(list, { peer })}
      />
    </>
  )
}

export function PinFilters ({ list }: { readonly list: PinList }): JSX.Element {
  const { criteria, listing: { counts }, isCounted } = list
  const offered = filterChoices.filter(([filter]) =>
    filter === '' || filter === 'at-risk' || filter === criteria.filter || counts[filter] > 0
  )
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
        options={typeChoices.filter(([type]) => type !== 'part' || list.account === undefined)}
        onChange={(type) => changeCriteria(list, { type })}
      />
      {list.account === undefined && <MachineFilter list={list} />}
    </div>
  )
}
