import { expect, test } from 'vitest'
import { simulate } from '../../chaos/simulation/simulation.ts'

test('the simulation is deterministic for a given seed', async () => {
  const [first, second] = [await simulate(25), await simulate(25)]
  expect(first.trace.length).toBeGreaterThan(50)
  expect(second).toEqual(first)
})
