/** Lets a name with daily versions reach the limit of versions under faults. */
import { expect, it, vi } from 'vitest'
import { simulateContent } from './simulation.ts'

// A run is too short for real days, and for 1,000 versions.
vi.mock('../../../src/content/versions/history.ts', async (original) => ({
  ...await original<object>(),
  day: 2 * 60_000,
  maxVersions: 12
}))

// Each of these seeds fails if thinning ignores the daily versions, the links, or the copies of the holders.
it.for([6, 8])('thins out a name, and keeps the versions that must stay (seed %i)', async (seed) => {
  const { failures, trace } = await simulateContent(seed, ['daily', 'gc', 'crash', 'partition', 'clock'])
  const events = trace.join('\n')
  expect(failures, events).toEqual([])
  for (const event of ['thinning removed', 'retention removed', 'link to']) expect(events).toContain(event)
})
