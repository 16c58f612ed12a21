import { expect, it } from 'vitest'
import { runArchive } from './simulator/archive-scenario.ts'
import { runNights } from './simulator/nights-scenario.ts'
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
      throw new Error(`node test/runs/repair/simulate.ts --from ${seed} --seeds 1 --trace`, { cause })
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

it.for([false, true])('an archive survives the replacement of a fifth of its peers (rebalance: %s)', {
  timeout: 120_000
}, async (rebalance) => {
  const { lost, refusals, rebalanced, fullness } = await runArchive({ peers: 40, seed: 1, rebalance })
  expect([lost > 0, refusals, rebalanced > 0]).toEqual([true, 0, rebalance])
  // A few small disks stay fuller, because no other peer is far enough below its share for their one large pin.
  if (rebalance) expect((fullness.at(-5) ?? 1) - (fullness[0] ?? 0)).toBeLessThan(0.15)
})

const community = { peers: 30, sleepers: 10, files: 300, uploads: 48, nights: 6, min: 2, seed: 1, knowsSleep: true }

it.for([false, true])('no file is copied again after its first night (rebalance: %s)', {
  timeout: 120_000
}, async (rebalance) => {
  const nights = await runNights({ ...community, rebalance })
  expect(nights[0]?.repaired).toBeGreaterThan(30)
  expect(nights.map(({ repeated }) => repeated)).toEqual([0, 0, 0, 0, 0, 0])
  // The sleepers are known after the first night, so later files are readable at night.
  expect(nights.map(({ unreadableNew }) => unreadableNew).slice(1)).toEqual([0, 0, 0, 0, 0])
  expect(nights.at(-1)?.withoutSteadyHolder).toBe(nights.at(-1)?.unreadable)
  expect(nights.at(-1)?.sleepersShare).toBeGreaterThan(0.2)
})

it('files are copied every night if placement ignores who sleeps', { timeout: 120_000 }, async () => {
  const nights = await runNights({ ...community, nights: 3, rebalance: false, knowsSleep: false })
  expect(nights.at(-1)?.repeated).toBeGreaterThan(30)
})

it('rebalancing converges although a third of the peers sleep', { timeout: 120_000 }, async () => {
  const nights = await runNights({ ...community, uploads: 0, nights: 10, rebalance: true })
  expect(nights[0]?.rebalanced).toBeGreaterThan(0)
  expect(nights.slice(4).map(({ repaired, rebalanced }) => repaired + rebalanced)).toEqual([0, 0, 0, 0, 0, 0])
})
