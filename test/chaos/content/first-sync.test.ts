import { expect, it } from 'vitest'
import { simulateFirstSync } from './first-sync.ts'

/** Fifteen consecutive seeds cover each role with each source. */
const [first = 1, last = 15] = process.env['SYNC_SEEDS']?.split('-').map(Number) ?? []

it.for(Array.from({ length: last - first + 1 }, (_, index) => first + index))(
  'a syncing peer harms no pin, and does not relive the history (seed %i)',
  async (seed) => {
    const { failures, trace } = await simulateFirstSync(seed)
    expect(failures, trace).toEqual([])
  }
)
