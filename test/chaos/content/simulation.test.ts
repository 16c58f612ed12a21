import { expect, it } from 'vitest'
import { expectSeeds } from './seeds.ts'
import { simulateContent } from './simulation.ts'

expectSeeds(1, 12)

it('a seed repeats exactly', async () => {
  const features = ['direct', 'set', 'remove', 'restart', 'corruption'] as const
  const outcome = await simulateContent(2, features)
  expect(outcome.pins).toBeGreaterThan(0)
  expect(await simulateContent(2, features)).toEqual(outcome)
})
