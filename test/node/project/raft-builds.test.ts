/** Tests that the Raft simulator detects injected bugs, and that its web page build is up to date. */
import { readFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { buildPage, pagePath } from '../../raft/page/build.ts'
import { findBug, plantedBugs } from '../../raft/simulator/planted.ts'

it.each(plantedBugs)('the simulator detects the injected bug: $name', { timeout: 300_000 }, async (bug) => {
  expect(await findBug(bug, 1000)).toBeDefined()
})

it('docs/raft-simulator.html is built from the current Raft core', async () => {
  expect(await readFile(pagePath, 'utf8') === await buildPage(), 'run `npm run raft:page` to rebuild the page').toBe(
    true
  )
})
