/** Tests which pinset differences the soak test's ledger counts as failures. */
import { expect, test } from 'vitest'
import { SoakLedger } from './ledger.ts'

const [go, pinswarm] = [{ name: 'go-1', side: 'go' }, { name: 'ours-1', side: 'ours' }] as const
const judge = (
  write: (ledger: SoakLedger) => void,
  ...pins: string[]
): { readonly lost: number, readonly lostByGo: number, readonly unknown: number } => {
  const ledger = new SoakLedger()
  write(ledger)
  const { lost, lostByGo, unknown } = ledger.judge(new Set(pins))
  return { lost: lost.length, lostByGo, unknown: unknown.length }
}

test('requires acknowledged pins to be present and acknowledged unpins to be applied', () => {
  const write = (ledger: SoakLedger): void => {
    ledger.pinned('kept', pinswarm, 1000)
    ledger.pinned('gone', go, 1000)
    ledger.unpinned('gone', pinswarm, 2000)
  }
  expect(judge(write, 'kept')).toEqual({ lost: 0, lostByGo: 0, unknown: 0 })
  expect(judge(write)).toEqual({ lost: 1, lostByGo: 0, unknown: 0 })
  expect(judge(write, 'kept', 'gone')).toEqual({ lost: 1, lostByGo: 0, unknown: 0 })
  expect(judge(write, 'kept', 'other')).toEqual({ lost: 0, lostByGo: 0, unknown: 1 })
})

test('accepts either outcome for a request that got no response', () => {
  const write = (ledger: SoakLedger): void => {
    ledger.pinDoubtful('doubtful')
    ledger.pinned('perhaps', pinswarm, 1000)
    ledger.unpinDoubtful('perhaps')
  }
  for (const pins of [[], ['doubtful'], ['perhaps'], ['doubtful', 'perhaps']]) {
    expect(judge(write, ...pins)).toEqual({ lost: 0, lostByGo: 0, unknown: 0 })
  }
})

test('tolerates lost writes only from a Go peer that was killed right after acknowledging them', () => {
  const write = (ledger: SoakLedger): void => {
    for (const writer of [go, pinswarm]) {
      ledger.pinned(`early ${writer.name}`, writer, 1000)
      ledger.pinned(`late ${writer.name}`, writer, 59_000)
      ledger.killed(writer, 60_000)
      ledger.pinned(`after ${writer.name}`, writer, 61_000)
    }
  }
  expect(judge(write)).toEqual({ lost: 5, lostByGo: 1, unknown: 0 })
})
