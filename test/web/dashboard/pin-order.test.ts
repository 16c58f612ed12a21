/** Tests the filtering, counting and sorting of the pin list, and the criteria in the URL. */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { allPins, type Criteria, criteriaOf, queryOf } from '../../../web/dashboard/pin-list/criteria.ts'
import type { Health } from '../../../web/dashboard/pin-list/health.ts'
import { type Listing, listingOf, type RowSource } from '../../../web/dashboard/pin-list/pin-order.ts'
import { type PinRow, PinTable } from '../../../web/dashboard/pin-list/pin-table.ts'
import { hrefWith, parseRoute } from '../../../web/dashboard/route.ts'

type Row = Partial<PinRow> & { readonly size?: number, readonly health?: Health }

const signal = new AbortController().signal
const named = (...names: readonly string[]): readonly Row[] => names.map((name) => ({ name }))

function sourceOf (rows: readonly Row[]): RowSource {
  const table = new PinTable()
  for (const [at, row] of rows.entries()) {
    table.put({
      cid: `Cid-${at}-x`,
      name: '',
      metadata: '',
      created: 0,
      isPart: false,
      minimum: 1,
      holders: [],
      ...row
    })
  }
  return {
    table,
    typeOf: (row) => table.types[row] ?? 'other',
    sizeOf: (row) => rows[row]?.size,
    sharingOf: (row) => table.isShared(row) ? 'Public' : '',
    healthOf: (row) => rows[row]?.health
  }
}
const listed = async (source: RowSource, criteria: Partial<Criteria>): Promise<Listing> =>
  await listingOf(source, { ...allPins, ...criteria }, { unsorted: false, signal })
const shown = async (rows: readonly Row[], criteria: Partial<Criteria>): Promise<readonly number[]> => [
  ...(await listed(sourceOf(rows), criteria)).rows
]

const facts: readonly Row[] = [
  { size: 5, holders: ['a'], health: { state: 'safe', copies: 2, minimum: 2, missing: { b: 'full' } } },
  { holders: ['b'], health: { state: 'unavailable', copies: 0, minimum: 1, missing: { b: 'offline' } } },
  { size: 0, minimum: -1, health: { state: 'at_risk', copies: 1, minimum: 2, missing: { b: 'error' } } },
  { size: 70, name: 'A.JPG', health: { state: 'unknown', copies: 0, minimum: 1, missing: { c: 'unverified' } } },
  { size: 1000, isPart: true }
]

it('counts and filters shared files, and ignores a mark that was copied from another pin', async () => {
  const rows = [{}, { metadata: 'a=b\npinswarm.share=Cid-1-x' }, { metadata: 'pinswarm.share=Cid-1-x' }]
  expect(await shown(rows, { filter: 'shared' })).toEqual([1])
  expect((await listed(sourceOf(rows), {})).counts.shared).toBe(1)
})

describe('sorting', () => {
  it('is stable in both directions for any number of pins', async () => {
    for (const count of [0, 1, 5, 1023, 1024, 1025, 5000]) {
      const number = (row: number): number => (row * 31) % 977
      const rows = Array.from({ length: count }, (_, row) => row)
      const pins = rows.map((row) => ({ name: `name ${number(row)}`, created: number(row) }))
      expect(await shown(pins, { sort: 'name', descending: false }))
        .toEqual(rows.toSorted((a, b) => number(a) - number(b)))
      expect(await shown(pins, {})).toEqual(rows.toSorted((a, b) => number(b) - number(a)))
    }
  })

  it('ignores case, accents and leading zeros, and puts pins without a name last', async () => {
    const pins = named('b 10', '', 'Ärger', 'B 009', 'b 0')
    expect(await shown(pins, { sort: 'name', descending: false })).toEqual([2, 4, 3, 0, 1])
    expect(await shown(pins, { sort: 'name', descending: true })).toEqual([0, 3, 4, 2, 1])
  })

  it('puts unknown sizes and copies last', async () => {
    expect(await shown(facts, { sort: 'size', descending: true })).toEqual([3, 0, 2, 1])
    expect(await shown(facts, { sort: 'size', descending: false })).toEqual([2, 0, 3, 1])
    expect(await shown(facts, { sort: 'copies', descending: false })).toEqual([1, 2, 0, 3])
  })
})

describe('filters', () => {
  it('match every word in the name or the metadata, and longer words also in the CID', async () => {
    const pins = [{ name: 'Zürich trip', metadata: 'year=2024' }, { name: 'trip', metadata: 'year=2025' }]
    expect(await shown(pins, { search: ' TRIP ' })).toEqual([0, 1])
    expect(await shown(pins, { search: '2024 zurich' })).toEqual([0])
    expect(await shown(pins, { search: 'year=2025' })).toEqual([1])
    expect(await shown(pins, { search: 'cid-1-x' })).toEqual([1])
    expect(await shown(pins, { search: 'cid' })).toEqual([])
  })

  it('select by health, type and holder', async () => {
    expect(await shown(facts, { filter: 'at-risk' })).toEqual([1, 2])
    expect(await shown(facts, { filter: 'errors' })).toEqual([0, 2])
    expect(await shown(facts, { type: 'image' })).toEqual([3])
    expect(await shown(facts, { type: 'part' })).toEqual([4])
    expect(await shown(facts, { peer: 'b' })).toEqual([1, 2])
  })

  it('leave parts and removed pins out of the totals', async () => {
    const source = sourceOf(facts)
    expect(await listed(source, {})).toMatchObject({ files: 4, bytes: 75, unsized: 1 })
    source.table.remove('Cid-1-x')
    expect(await listed(source, { filter: 'errors' }))
      .toMatchObject({ files: 3, bytes: 5, unsized: 0, counts: { '': 3, 'at-risk': 1, errors: 2, unknown: 1 } })
  })
})

it('criteria survive the URL, and invalid parameters are ignored', async () => {
  const criteria = fc.record<Criteria>({
    search: fc.string({ unit: 'grapheme' }),
    filter: fc.constantFrom('', 'at-risk'),
    type: fc.constantFrom('', 'video'),
    peer: fc.string(),
    sort: fc.constantFrom('added', 'name', 'size', 'copies'),
    descending: fc.boolean()
  })
  await fc.assert(fc.property(criteria, (each) => {
    expect(criteriaOf(parseRoute(hrefWith(['pins'], queryOf(each))).query)).toEqual(each)
  }))
  expect(criteriaOf({ filter: 'constructor', sort: 'x', type: 'y' })).toEqual(allPins)
})
