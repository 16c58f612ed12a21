/** Filters, counts and sorts the pin list. */
import { minCidSearch, searchWords } from '../../../src/model/pin/search.ts'
import type { Criteria } from './criteria.ts'
import type { FileType } from './file-types.ts'
import { type Health, type HealthFilter, healthFilterNames, healthFilters } from './health.ts'
import { Pacer } from './pacer.ts'
import type { PinTable } from './pin-table.ts'

/** How a file, or a part of it, is shared. Empty if it is not shared. */
export type Sharing = 'Public' | 'Private link' | ''

/** The pins, and what the peer reports about them. */
export interface RowSource {
  readonly table: PinTable
  typeOf: (row: number) => FileType
  sizeOf: (row: number) => number | undefined
  sharingOf: (row: number) => Sharing
  healthOf: (row: number) => Health | undefined
}

export interface Listing {
  /** The matching rows, in display order. */
  readonly rows: Uint32Array
  /** The sum of their known sizes. */
  readonly bytes: number
  /** The number of matching rows whose size is unknown. */
  readonly unsized: number
  /** The number of all pins, without shards and cluster DAGs. */
  readonly files: number
  /** For each filter, the number of rows that selecting it would show, with the other criteria unchanged. */
  readonly counts: Readonly<Record<Criteria['filter'], number>>
}

const noCounts = {
  '': 0,
  'at-risk': 0,
  waiting: 0,
  unavailable: 0,
  'one-copy': 0,
  errors: 0,
  pending: 0,
  unknown: 0,
  shared: 0
}
export const emptyListing: Listing = { rows: new Uint32Array(0), bytes: 0, unsized: 0, files: 0, counts: noCounts }

/** Returns a predicate for all criteria except the health filter. */
function matcherOf (source: RowSource, { search, type, peer }: Criteria): (row: number) => boolean {
  const { searchTexts, cids, types, layouts } = source.table
  const words = searchWords(search)
  const isHeld = (row: number): boolean => {
    const { minimum = -1, holders = [] } = layouts[row] ?? {}
    return minimum < 0 || holders.includes(peer)
  }
  return (row) =>
    (type === '' ? types[row] !== 'part' : source.typeOf(row) === type) && (peer === '' || isHeld(row))
    && words.every((word) =>
      searchTexts[row]?.includes(word) === true
      || (word.length >= minCidSearch
        && `${cids[row] ?? ''} ${source.table.nameAt(row)?.current.content ?? ''}`.toLowerCase().includes(word))
    )
}

type Compare = (a: number, b: number) => number

/** Rows without a value, which is an empty string or NaN, come last in both directions. */
function comparing (values: ArrayLike<string | number>, descending: boolean): Compare {
  const sign = descending ? -1 : 1
  return (a, b) => {
    const x = values[a] ?? ''
    const y = values[b] ?? ''
    const lacksX = x === '' || Number.isNaN(x)
    const lacksY = y === '' || Number.isNaN(y)
    if (lacksX || lacksY) return Number(lacksX) - Number(lacksY) || a - b
    return x === y ? a - b : x < y ? -sign : sign
  }
}

export interface ListingOptions {
  /** Keeps the arrival order. Used while the pinset is still loading. */
  readonly unsorted: boolean
  readonly signal: AbortSignal
}

/** Applies the criteria, working in time slices of a few ms. */
export async function listingOf (
  source: RowSource,
  criteria: Criteria,
  { unsorted, signal }: ListingOptions
): Promise<Listing> {
  const { table } = source
  const { filter, sort, descending } = criteria
  const pacer = new Pacer()
  const matches = matcherOf(source, criteria)
  const rows = new Uint32Array(table.length)
  /** The sizes or copies to sort by. They are copied, because they may change during the sort. */
  const numbers = new Float64Array(rows.length)
  const filtersByHealth = new Map<Health | undefined, readonly HealthFilter[]>([[undefined, []]])
  const counts = { ...noCounts }
  let [found, files, bytes, unsized] = [0, 0, 0, 0]
  for (let row = 0; row < rows.length; row++) {
    if (row % 512 === 0 && pacer.isDue()) {
      await pacer.pause()
      signal.throwIfAborted()
    }
    if (table.isGone(row)) continue
    if (table.types[row] !== 'part') files++
    if (!matches(row)) continue
    const health = source.healthOf(row)
    const filters = filtersByHealth.get(health)
      ?? healthFilterNames.filter((name) => health !== undefined && healthFilters[name](health))
    filtersByHealth.set(health, filters)
    counts['']++
    for (const name of filters) counts[name]++
    const isShared = source.sharingOf(row) !== ''
    if (isShared) counts.shared++
    if (filter === 'shared' ? !isShared : filter !== '' && !filters.includes(filter)) continue
    const size = source.sizeOf(row)
    if (size === undefined) unsized++
    else bytes += size
    numbers[row] = (sort === 'size' ? size : health?.state === 'unknown' ? undefined : health?.copies) ?? NaN
    rows[found++] = row
  }
  const matched = rows.slice(0, found)
  const compare = comparing(sort === 'name' ? table.sortKeys : sort === 'added' ? table.created : numbers, descending)
  return { rows: unsorted ? matched : await sorted(matched, compare, pacer, signal), bytes, unsized, files, counts }
}

const run = 1024

/** A merge sort that periodically yields to the event loop. */
async function sorted (
  rows: Uint32Array<ArrayBuffer>,
  compare: Compare,
  pacer: Pacer,
  signal: AbortSignal
): Promise<Uint32Array<ArrayBuffer>> {
  const rest = async (): Promise<void> => {
    if (!pacer.isDue()) return
    await pacer.pause()
    signal.throwIfAborted()
  }
  for (let from = 0; from < rows.length; from += run) {
    rows.subarray(from, from + run).sort(compare)
    await rest()
  }
  let [source, target] = [rows, new Uint32Array(rows.length)]
  for (let width = run; width < rows.length; width *= 2) {
    for (let from = 0; from < rows.length; from += 2 * width) {
      const middle = Math.min(from + width, rows.length)
      const end = Math.min(from + 2 * width, rows.length)
      let [left, right] = [from, middle]
      for (let at = from; at < end; at++) {
        const takeLeft = left < middle && (right >= end || compare(source[left] ?? 0, source[right] ?? 0) <= 0)
        target[at] = source[takeLeft ? left++ : right++] ?? 0
        if (at % 1024 === 0) await rest()
      }
    }
    ;[source, target] = [target, source]
  }
  return source
}
