/** Tests the Raft simulator with injected bugs, and its build as a web page. */
import { readFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { buildPage, pagePath } from '../../raft/page/build.ts'
import { findBug, plantedBugs } from '../../raft/simulator/planted.ts'

it.each(plantedBugs)('the simulator finds that $name', { timeout: 300_000 }, async (bug) => {
  expect(await findBug(bug, 1000)).toBeDefined()
})

it('docs/raft-simulator.html is built from the current Raft core', async () => {
  expect(await readFile(pagePath, 'utf8') === await buildPage(), 'npm run raft:page writes it anew').toBe(true)
})
