import { expect, it } from 'vitest'
import { runSeed } from './simulator/scenario.ts'

const rules = [
  'repair',
  'repair for space',
  'remove draining',
  'remove failed',
  'remove unreachable',
  'trim',
  'fill',
  'move',
  'restore',
  'reappeared',
  'retained',
  'write skipped',
  'two reconcilers'
]
const faults = [
  'crash',
  'reconciler crash',
  'death',
  'partition',
  'delayed gossip',
  'stalled fetches',
  'slow response',
  'lost CRDT block',
  'lost content block',
  'unobtainable content',
  'full disk',
  'refusal',
  'drain',
  'join',
  'add',
  'edit',
  'removal'
]

it('the reconciler keeps its invariants in 300 simulated runs', { timeout: 300_000 }, async () => {
  const seedsWith = new Map<string, number>()
  for (let seed = 1; seed <= 300; seed++) {
    const tally = await runSeed(seed).catch((cause: unknown) => {
      throw new Error(`npm run replication:simulate -- --from ${seed} --seeds 1 --trace`, { cause })
    })
    for (const name of Object.keys(tally)) seedsWith.set(name, (seedsWith.get(name) ?? 0) + 1)
  }
  // Check for activity, because a simulation in which nothing happens would also pass.
  for (const name of [...rules, ...faults]) expect(seedsWith.get(name), name).toBeGreaterThanOrEqual(10)
})

it('the simulation is deterministic for a given seed', async () => {
  expect(await runSeed(7)).toEqual(await runSeed(7))
  expect(await runSeed(7)).not.toEqual(await runSeed(8))
})
