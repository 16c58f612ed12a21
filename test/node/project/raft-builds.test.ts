/** Tests that the Raft simulator detects injected bugs. */
import { expect, it } from 'vitest'
import { findBug, plantedBugs } from '../../runs/raft/simulator/planted.ts'

it.each(plantedBugs)('the simulator detects the injected bug: $name', { timeout: 300_000 }, async (bug) => {
  expect(await findBug(bug, 1000)).toBeDefined()
})
