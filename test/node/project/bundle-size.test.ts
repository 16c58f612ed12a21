/** Enforces the size budget of the browser bundles. */
import { readFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { scoreCalls } from '../../../node/build/bundle-patches.ts'
import { bundleSizes } from '../../bench/browser/size.ts'

it('the gzipped peer bundle is at most 400 kB, and the dashboard adds at most 150 kB', async () => {
  const { peer, dashboard } = await bundleSizes()
  process.stdout.write(
    `gzipped: peer ${(peer / 1000).toFixed(0)} kB, dashboard ${(dashboard / 1000).toFixed(0)} kB more\n`
  )
  expect(peer).toBeGreaterThan(50_000)
  expect(peer).toBeLessThanOrEqual(400_000)
  expect(dashboard).toBeGreaterThan(10_000)
  expect(dashboard).toBeLessThanOrEqual(150_000)
})

it("the stub that replaces gossipsub's peer scoring has every method that gossipsub calls", async () => {
  const code = await readFile(
    new URL('../../../node_modules/@libp2p/gossipsub/dist/src/gossipsub.js', import.meta.url),
    'utf8'
  )
  const called = new Set(Array.from(code.matchAll(/this\.score\.(\w+)\(/g), ([, name]) => name))
  expect(called.size).toBeGreaterThan(10)
  expect([...called].filter((name = '') => name !== 'score' && !scoreCalls.includes(name))).toEqual([])
})
