/** Runs one seed of the suite that `npm run test:chaos -- --only processes` runs in full. */
import { expect, test } from 'vitest'
import { runProcesses } from './process-run.ts'

test('peer processes converge under faults and lose no acknowledged write', async () => {
  const { failures, trace, acknowledged } = await runProcesses(9)
  expect(failures, trace.join('\n')).toEqual([])
  expect(acknowledged).toBeGreaterThan(0)
})
