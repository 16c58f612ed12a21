/**
 * Runs the chaos test with real processes for a single seed. `npm run test:chaos -- --only processes` runs more seeds.
 */
import { expect, test } from 'vitest'
import { runProcesses } from './process-run.ts'

test('peer processes converge under faults and lose no acknowledged write', async () => {
  const { failures, trace, acknowledged } = await runProcesses(9)
  expect(failures, trace.join('\n')).toEqual([])
  expect(acknowledged).toBeGreaterThan(0)
})
