/** Runs short seeds of the content simulation, with features for which it finds no fault. */
import { expect, it } from 'vitest'
import { simulateContent } from './simulation.ts'

const features = ['direct', 'set', 'remove', 'restart', 'corruption'] as const

it('peers with the embedded store keep and repair their files, and a seed repeats exactly', async () => {
  const outcome = await simulateContent(2, features)
  expect(outcome.failures, outcome.trace.join('\n')).toEqual([])
  expect(outcome.pins).toBeGreaterThan(0)
  expect(await simulateContent(2, features)).toEqual(outcome)
})
