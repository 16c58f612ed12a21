import { expect, it } from 'vitest'
import { findBug, plantedBugs } from '../../runs/repair/simulator/planted.ts'

it.for(plantedBugs)('the replication simulator detects that $name', async (bug) => {
  expect(await findBug(bug, 300)).toBeDefined()
})
