/**
 * Tests the column-based table that holds the dashboard's pins. It must parse or skip any line of a pin listing, and
 * keep its counts correct.
 */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { PinTable, rowOf } from '../../../web/dashboard/pin-list/pin-table.ts'

const self = '12D3KooWSelf'
const line = {
  cid: 'bafyone',
  name: 'one',
  type: 'pin',
  timestamp: '2026-11-25T06:00:00Z',
  allocations: [self, '12D3KooWOther'],
  replication_factor_min: 2,
  replication_factor_max: 3
}

describe('parsing pin listing lines', () => {
  it('extracts the fields that the list displays', () => {
    expect(rowOf(line, self)).toEqual({
      cid: 'bafyone',
      name: 'one',
      created: Date.UTC(2026, 10, 25, 6),
      type: 1,
      wanted: 2,
      isMine: true
    })
    expect(
      rowOf({
        ...line,
        allocations: [],
        replication_factor_min: -1,
        replication_factor_max: -1,
        timestamp: '0001-01-01T00:00:00Z'
      }, self)
    ).toMatchObject({ wanted: -1, isMine: true, created: 0 })
    expect(rowOf({ ...line, allocations: ['12D3KooWOther'] }, self)).toMatchObject({ isMine: false })
  })

  it('parses or skips arbitrary JSON without throwing', () => {
    fc.assert(
      fc.property(
        fc.dictionary(
          fc.constantFrom(
            'cid',
            'name',
            'type',
            'timestamp',
            'allocations',
            'replication_factor_min',
            'replication_factor_max',
            'else'
          ),
          fc.jsonValue()
        ),
        (value) => {
          const row = rowOf(value, self)
          if (row === undefined) expect(typeof value['cid'] !== 'string' || value['cid'] === '').toBe(true)
          else {
            expect([typeof row.name, Number.isFinite(row.created), row.type >= 0, row.wanted >= -1]).toEqual([
              'string',
              true,
              true,
              true
            ])
          }
        }
      )
    )
  })
})

describe('PinTable', () => {
  it('keeps correct counts as pins are added, updated, selected and removed', () => {
    const commands = fc.array(
      fc.tuple(fc.constantFrom('put', 'remove', 'select', 'unselect'), fc.integer({ min: 0, max: 9 })),
      { maxLength: 60 }
    )
    fc.assert(fc.property(commands, (run) => {
      const table = new PinTable()
      const model = new Map<string, boolean>()
      for (const [command, number] of run) {
        const cid = `cid${number}`
        const row = table.row(cid)
        if (command === 'put') {
          table.put({ cid, name: '', created: 0, type: 1, wanted: 1, isMine: false })
          model.set(cid, model.get(cid) ?? false)
        } else if (command === 'remove') expect(table.remove(cid)).toBe(model.delete(cid))
        else if (row !== undefined) {
          table.select(row, command === 'select')
          model.set(cid, command === 'select')
        }
      }
      expect(table.size).toBe(model.size)
      expect([...table.selectedCids()].toSorted()).toEqual(
        [...model].filter(([, selected]) => selected).map(([cid]) => cid).toSorted()
      )
      expect(table.selected).toBe(table.selectedCids().length)
    }))
  })
})
