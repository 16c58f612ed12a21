/** `PACK_SEEDS=FIRST-LAST` selects other seeds for the random runs. */
import { expect, it } from 'vitest'
import { runSeed } from './simulator/random-run.ts'
import { flipEveryBit } from './simulator/scenarios.ts'
import { sweep, sweeps } from './simulator/sweep.ts'

const [first = 1, last = first] = (process.env['PACK_SEEDS'] ?? '1-150').split('-').map(Number)
const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index)

it.for(Object.entries(sweeps))('survives every fault at every system call of %s', async ([, script]) => {
  expect(await sweep(script)).toBeGreaterThan(50)
})

it.for([false, true])(
  'never serves a flipped bit, and loses at most one block to it (index deleted: %s)',
  async (losesIndex) => {
    await flipEveryBit(losesIndex)
  }
)

it.for(seeds)('keeps its promises under random operations and faults (seed %i)', async (seed) => {
  await runSeed(seed)
})

it('repeats a seed exactly', async () => {
  expect(await runSeed(43)).toEqual(await runSeed(43))
})
