import { describe, expect, it } from 'vitest'
import { Ledger, type Operation } from './ledger.ts'

const acknowledged = (ledger: Ledger, peer: string, cid: string, value: string | undefined): Operation => {
  const operation = ledger.begin(peer, cid, value)
  ledger.acknowledge(operation)
  return operation
}
const read = (ledger: Ledger, peer: string, cid: string, value: string | undefined): string | undefined =>
  ledger.startRead(peer, cid)(value)

describe('the ledger', () => {
  it('reports an acknowledged pin that is missing', () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    expect(ledger.check('x', '1')).toBeUndefined()
    expect(ledger.check('x', undefined)).toMatch(/pin 1 .* is missing/)
  })

  it('allows a pin to be present or absent if an unpin may have removed it', () => {
    const ledger = new Ledger()
    const pin = ledger.begin('a', 'x', '1')
    acknowledged(ledger, 'b', 'x', undefined)
    ledger.acknowledge(pin)
    for (const value of ['1', undefined]) expect(ledger.check('x', value)).toBeUndefined()
    const doubtful = new Ledger()
    acknowledged(doubtful, 'a', 'x', '1')
    doubtful.doubt(doubtful.begin('b', 'x', undefined))
    for (const value of ['1', undefined]) expect(doubtful.check('x', value)).toBeUndefined()
  })

  it('reports a missing pin if no unpin of its CID came after it', () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    acknowledged(ledger, 'b', 'x', undefined)
    acknowledged(ledger, 'a', 'x', '2')
    expect(ledger.check('x', undefined)).toMatch(/pin 2 .* is missing/)
    // Reading pin 1 is a violation. It may have survived peer b's unpin, but peer a replaced it with pin 2.
    expect(ledger.check('x', '1')).toMatch(/in place of the later pin 2/)
    expect(ledger.check('x', '2')).toBeUndefined()
  })

  it('reports a pin that reappears after being unpinned by a peer that had seen it', () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    acknowledged(ledger, 'a', 'x', undefined)
    expect(ledger.check('x', '1')).toMatch(/although unpinned/)
    expect(ledger.check('x', undefined)).toBeUndefined()
    const elsewhere = new Ledger()
    acknowledged(elsewhere, 'a', 'x', '1')
    expect(read(elsewhere, 'b', 'x', '1')).toBeUndefined()
    acknowledged(elsewhere, 'b', 'x', undefined)
    expect(elsewhere.check('x', '1')).toMatch(/although unpinned/)
  })

  it("orders a peer's pin after everything that the peer has read, even reads of other CIDs", () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    acknowledged(ledger, 'a', 'y', '2')
    read(ledger, 'b', 'y', '2')
    acknowledged(ledger, 'b', 'x', '3')
    expect(ledger.check('x', '1')).toMatch(/in place of the later pin 3/)
    expect(ledger.check('x', '3')).toBeUndefined()
    const apart = new Ledger()
    acknowledged(apart, 'a', 'x', '1')
    acknowledged(apart, 'b', 'x', '2')
    for (const value of ['1', '2']) expect(apart.check('x', value)).toBeUndefined()
  })

  it('accepts an older pin if the newer pin may have been unpinned', () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    read(ledger, 'b', 'x', '1')
    acknowledged(ledger, 'b', 'x', '2')
    ledger.doubt(ledger.begin('c', 'x', undefined))
    for (const value of ['1', '2', undefined]) expect(ledger.check('x', value)).toBeUndefined()
  })

  it('accepts either outcome of an unacknowledged pin, and reports pins that were never requested', () => {
    const ledger = new Ledger()
    ledger.doubt(ledger.begin('a', 'x', '1'))
    for (const value of ['1', undefined]) expect(ledger.check('x', value)).toBeUndefined()
    expect(ledger.check('x', '2')).toMatch(/never asked for/)
    expect(ledger.check('y', '1')).toMatch(/never asked for/)
    expect(() => ledger.begin('b', 'x', '1')).toThrow(/twice/)
  })

  it('ignores an unpin that was refused', () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    ledger.refuse(ledger.begin('b', 'x', undefined))
    expect(ledger.check('x', undefined)).toMatch(/is missing/)
  })

  it('reports a peer that no longer has a pin that it previously listed or acknowledged', () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    expect(read(ledger, 'b', 'x', undefined)).toBeUndefined()
    expect(read(ledger, 'b', 'x', '1')).toBeUndefined()
    expect(read(ledger, 'b', 'x', undefined)).toMatch(/is missing/)
    expect(read(ledger, 'a', 'x', undefined)).toMatch(/is missing/)
  })

  it('allows a read to miss a pin that was acknowledged after the read began', () => {
    const ledger = new Ledger()
    const seen = ledger.startRead('a', 'x')
    acknowledged(ledger, 'a', 'x', '1')
    expect(seen(undefined)).toBeUndefined()
    expect(read(ledger, 'a', 'x', undefined)).toMatch(/is missing/)
  })

  it('tolerates the loss of writes that were not yet durable', () => {
    const ledger = new Ledger()
    for (const [value, mark] of [['1', 1], ['2', 2]] as const) {
      ledger.acknowledge(ledger.begin('a', `cid ${value}`, value), mark)
    }
    ledger.lose('a', 1)
    expect(ledger.check('cid 1', undefined)).toMatch(/is missing/)
    expect(ledger.check('cid 2', undefined)).toBeUndefined()
    expect(read(ledger, 'a', 'cid 2', undefined)).toBeUndefined()
  })

  it('checks a whole pinset', () => {
    const ledger = new Ledger()
    acknowledged(ledger, 'a', 'x', '1')
    acknowledged(ledger, 'a', 'y', '2')
    expect(ledger.checkAll(new Map([['x', '1'], ['y', '2']]))).toEqual([])
    expect(ledger.checkAll(new Map([['x', '1'], ['z', '3']]))).toHaveLength(2)
  })
})
