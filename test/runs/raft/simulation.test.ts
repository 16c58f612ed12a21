import { expect, it } from 'vitest'
import { runSeed, type Tally } from './simulator/scenario.ts'

it(
  'the Raft core keeps its safety properties and recovers from faults in 300 simulated runs',
  { timeout: 300_000 },
  () => {
    const tallies = Array.from({ length: 300 }, (_, index) => {
      try {
        return runSeed(index + 1)
      } catch (cause) {
        throw new Error(`node test/runs/raft/simulate.ts --from ${index + 1} --seeds 1`, { cause })
      }
    })
    // Check that each kind of event occurred, because a simulation in which nothing happens would also pass the safety
    // checks.
    for (const name of ['commits', 'elections', 'snapshots', 'changes', 'reads'] satisfies Array<keyof Tally>) {
      expect(tallies.reduce((sum, tally) => sum + tally[name], 0), name).toBeGreaterThan(200)
    }
  }
)

it('the simulation is deterministic for a given seed', () => {
  expect(runSeed(7)).toEqual(runSeed(7))
  expect(runSeed(7)).not.toEqual(runSeed(8))
})
