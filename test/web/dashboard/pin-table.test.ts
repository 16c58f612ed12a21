/**
 * Tests the column-based table that holds the dashboard's pins. It must parse or skip any line of a pin listing, and
 * keep its counts correct.
 */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { pinToJson } from '../../../src/model/pin/pin-json.ts'
import { PinTable, rowOf } from '../../../web/dashboard/pin-list/pin-table.ts'
import { versionPin } from '../../src/content/versions/versions.ts'

const line = {
  cid: 'bafyone',
  name: 'one',
  type: 'pin',
  timestamp: '2026-11-25T06:00:00Z',
  allocations: ['12D3KooWOne', '12D3KooWOther'],
  replication_factor_min: 2,
  replication_factor_max: 3
}

describe('parsing pin listing lines', () => {
  it('extracts the fields that the list displays', () => {
    expect(rowOf({ ...line, metadata: { a: '1', b: '2' } })).toEqual({
      cid: 'bafyone',
      name: 'one',
      metadata: 'a=1\nb=2',
      created: Date.UTC(2026, 10, 25, 6),
      isPart: false,
      minimum: 2,
      holders: line.allocations
    })
    expect(rowOf({ ...line, type: 'shard-pin', timestamp: '0001-01-01T00:00:00Z' }))
      .toMatchObject({ isPart: true, created: 0 })
  })

  it('parses or skips arbitrary JSON without throwing', async () => {
    await fc.assert(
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
            'metadata'
          ),
          fc.jsonValue()
        ),
        (value) => {
          const row = rowOf(value)
          if (row === undefined) expect(typeof value['cid'] !== 'string' || value['cid'] === '').toBe(true)
          else expect([new PinTable().put(row), Number.isFinite(row.created)]).toEqual([0, true])
        }
      )
    )
  })
})

describe('PinTable', () => {
  it('shows the newest version of a name in one row, and a pin with an invalid record in its own', async () => {
    const versions = [2000, 3000, 4000].map((number) => pinToJson(versionPin({ number })))
    const commands = fc.array(fc.tuple(fc.constantFrom('put', 'forge', 'remove'), fc.constantFrom(...versions)))
    await fc.assert(fc.property(commands, (run) => {
      const table = new PinTable()
      for (const [command, pin] of run) {
        const row = rowOf({ ...pin, ...command === 'forge' && { metadata: versionPin({ size: 9 }).metadata } })
        if (command === 'remove') table.remove(pin.cid)
        else if (row !== undefined) table.put(row)
      }
      const after = (command: string): string[] =>
        versions.filter((pin) => run.findLast(([, each]) => each === pin)?.[0] === command).map(({ cid }) => cid)
      const expected = [...after('forge'), ...after('put').slice(-1)]
      expect(table.cids.filter((_, row) => !table.isGone(row)).sort()).toEqual(expected.sort())
      expect(table.size).toBe(expected.length)
      expect(table.cids.flatMap((_, row) => table.nameAt(row)?.versions ?? [])).toHaveLength(after('put').length)
    }))
  })

  it('keeps correct counts as pins are added, updated, selected and removed', async () => {
    const commands = fc.array(
      fc.tuple(fc.constantFrom('put', 'remove', 'select', 'unselect'), fc.integer({ min: 0, max: 9 })),
      { maxLength: 60 }
    )
    await fc.assert(fc.property(commands, (run) => {
      const table = new PinTable()
      const model = new Map<string, boolean>()
      for (const [command, number] of run) {
        const cid = `cid${number}`
        const row = table.row(cid)
        if (command === 'put') {
          table.put({ cid, name: '', metadata: '', created: 0, isPart: false, minimum: 1, holders: [] })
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
