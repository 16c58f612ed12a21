/** Runs a few seeds of the simulation that `npm run test:chaos` runs in full. */
import { describe, expect, it } from 'vitest'
import { simulate } from './simulation/simulation.ts'

describe('a simulated cluster under faults', () => {
  it.each([1, 3, 5, 7, 20, 30])(
    'seed %i: all peers converge and lose no acknowledged write',
    async (seed) => {
      const { failures, trace, acknowledged } = await simulate(seed)
      expect(failures, trace.join('\n')).toEqual([])
      expect(acknowledged).toBeGreaterThan(0)
    },
    60_000
  )
})
