/** The pin grid's container, header and keyboard handling. `RowPool` renders the rows. */
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { type SortKey, startsDescending } from '../../pin-list/criteria.ts'
import type { PinList } from '../../pin-list/pin-list.ts'
import { Icon } from '../../ui/icons.tsx'
import { changeCriteria } from './filters.tsx'
import { RowPool } from './row-pool.ts'

const prefix = 'pin'

function Head (
  { list, title, sort, kind }: {
    readonly list: PinList,
    readonly title: string,
    readonly sort?: SortKey,
    readonly kind: string
  }
): JSX.Element {
  const { criteria } = list
  if (sort === undefined) return <div role="columnheader" class={`c-${kind}`}>{title}</div>
  const isSorted = criteria.sort === sort
  const onSort = (): void => {
    changeCriteria(list, { sort, descending: isSorted ? !criteria.descending : startsDescending(sort) })
  }
  return (
    <div
      role="columnheader"
      class={`c-${kind}`}
      aria-sort={isSorted ? criteria.descending ? 'descending' : 'ascending' : 'none'}
    >
      <button type="button" class={isSorted ? 'sort on' : 'sort'} onClick={onSort}>
        {title}
        {isSorted && <Icon name={criteria.descending ? 'down' : 'up'} size={12} />}
      </button>
    </div>
  )
}

/** Selects or deselects the rows between two indexes, inclusive. */
function selectRange (list: PinList, from: number, to: number, selected: boolean): void {
  for (let index = Math.min(from, to); index <= Math.max(from, to); index++) {
    list.table.select(list.rows[index] ?? 0, selected)
  }
  list.notify()
}

function open (list: PinList, index: number): void {
  const row = list.rows[index]
  if (row !== undefined) location.hash = list.hrefAt(row)
}

/** Returns the new active row for a navigation key, or undefined for any other key. */
function moved (key: string, pool: RowPool, count: number): number | undefined {
  switch (key) {
    case 'ArrowDown':
      return pool.active + 1
    case 'ArrowUp':
      return pool.active - 1
    case 'PageDown':
      return pool.active + pool.pageRows
    case 'PageUp':
      return pool.active - pool.pageRows
    case 'Home':
      return 0
    case 'End':
      return count - 1
    default:
      return undefined
  }
}

class Keys {
  #anchor = 0
  readonly #list: PinList
  readonly #pool: RowPool
  readonly #grid: HTMLElement

  constructor (list: PinList, pool: RowPool, grid: HTMLElement) {
    this.#list = list
    this.#pool = pool
    this.#grid = grid
  }

  readonly onKey = (event: KeyboardEvent): void => {
    if (event.target !== this.#grid || event.altKey) return
    const { rows, table } = this.#list
    const to = moved(event.key, this.#pool, rows.length)
    if (to !== undefined) this.#move(to, event.shiftKey)
    else if (event.key === 'Enter') {
      this.#list.hadFocus = true
      open(this.#list, this.#pool.active)
    } else if (event.key === ' ') this.toggle(this.#pool.active, event.shiftKey)
    else if (event.key === 'a' && (event.ctrlKey || event.metaKey)) selectRange(this.#list, 0, rows.length - 1, true)
    else if (event.key === 'Escape' && table.selected > 0) this.#list.clearSelection()
    else return
    event.preventDefault()
  }

  readonly onClick = (event: MouseEvent): void => {
    const target = event.target as HTMLElement
    const row = target.closest<HTMLElement>('.pin-rows .pin-row')
    // Updates the rows' indexes first, because a row element that was just reused still has its old index.
    this.#pool.settle()
    if (row === null || event.ctrlKey || event.metaKey) return
    const index = Number(row.dataset['index'])
    this.#pool.active = index
    if (target.closest('.c-tick') !== null) this.toggle(index, event.shiftKey)
    else if (target.closest('a') === null && getSelection()?.isCollapsed !== false) open(this.#list, index)
    this.announceActive()
  }

  toggle (index: number, isRange: boolean): void {
    const selected = !this.#list.table.isSelected(this.#list.rows[index] ?? 0)
    selectRange(this.#list, isRange ? this.#anchor : index, index, isRange || selected)
    this.#anchor = index
  }

  readonly announceActive = (): void => {
    this.#grid.setAttribute('aria-activedescendant', `${prefix}-${this.#pool.active}`)
  }

  #move (to: number, isRange: boolean): void {
    if (!isRange) this.#anchor = Math.max(0, Math.min(this.#list.rows.length - 1, to))
    this.#pool.activate(to)
    if (isRange) selectRange(this.#list, this.#anchor, this.#pool.active, true)
    this.announceActive()
  }
}

export function PinGrid ({ list }: { readonly list: PinList }): JSX.Element {
  const grid = useRef<HTMLDivElement>(null)
  const body = useRef<HTMLDivElement>(null)
  const pool = useRef<RowPool>(undefined)
  useLayoutEffect(() => {
    const [scroller, rows] = [grid.current, body.current]
    if (scroller === null || rows === null) return undefined
    const rowPool = new RowPool({
      scroller,
      body: rows,
      list,
      prefix,
      onVisible: (cids) => {
        list.setVisible(cids)
      }
    })
    const keys = new Keys(list, rowPool, scroller)
    pool.current = rowPool
    rowPool.paint()
    scroller.scrollTop = list.scrollTop
    if (list.hadFocus) scroller.focus({ preventScroll: true })
    list.hadFocus = false
    scroller.addEventListener('keydown', keys.onKey)
    scroller.addEventListener('click', keys.onClick)
    scroller.addEventListener('focus', keys.announceActive)
    return () => {
      rowPool.stop()
      list.setVisible([])
    }
  }, [list])
  useEffect(() => {
    pool.current?.paint()
  })
  const { rows, table, criteria } = list
  // Changing the criteria resets the list's scroll position.
  useEffect(() => {
    if (grid.current !== null) grid.current.scrollTop = list.scrollTop
  }, [criteria])
  const areAllSelected = rows.length > 0 && table.selected >= rows.length && rows.every((row) => table.isSelected(row))
  return (
    <div
      class={list.account === undefined ? 'pin-grid' : 'pin-grid of-customer'}
      role="grid"
      ref={grid}
      tabIndex={0}
      data-pin-grid
      aria-label="Files"
      aria-multiselectable="true"
      aria-rowcount={rows.length + 1}
      aria-colcount={7}
    >
      <div role="rowgroup" class="pin-head">
        <div role="row" class="pin-row" aria-rowindex={1}>
          <div role="columnheader" class="c-tick">
            <button
              type="button"
              class="tick-all"
              aria-label={areAllSelected ? 'Deselect all files' : 'Select all listed files'}
              onClick={() => {
                selectRange(list, 0, rows.length - 1, !areAllSelected)
              }}
            >
              <span class={areAllSelected ? 'tick on' : 'tick'} />
            </button>
          </div>
          <Head list={list} title="Name" sort="name" kind="name" />
          <Head list={list} title="Status" kind="status" />
          <Head list={list} title="Copies" sort="copies" kind="copies num" />
          <Head list={list} title="Size" sort="size" kind="size num" />
          <Head list={list} title="Added" sort="added" kind="added num" />
          <Head list={list} title="CID" kind="cid" />
        </div>
      </div>
      <div role="rowgroup" class="pin-rows" ref={body} />
    </div>
  )
}
