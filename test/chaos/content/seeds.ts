import { expect, it } from 'vitest'
import { simulateContent } from './simulation.ts'

/** Declares a test for each seed from `first` to `last`. */
export function expectSeeds (first: number, last: number): void {
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index)
  it.for(seeds)('the cluster keeps and repairs its files (seed %i)', async (seed) => {
    const { failures, trace } = await simulateContent(seed)
    expect(failures, trace.join('\n')).toEqual([])
  })
}
