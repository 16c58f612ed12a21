/** Enforces the size budget of the browser bundles. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { bundleSizes } from '../../bench/browser/size.ts'

it('the gzipped peer bundle is at most 400 kB, and the dashboard adds at most 150 kB', async () => {
  // With vitest's NODE_ENV, Vite makes a development build, which has the source location of every JSX element.
  vi.stubEnv('NODE_ENV', 'production')
  onTestFinished(() => void vi.unstubAllEnvs())
  const { peer, dashboard } = await bundleSizes()
  process.stdout.write(
    `gzipped: peer ${(peer / 1000).toFixed(0)} kB, dashboard ${(dashboard / 1000).toFixed(0)} kB more\n`
  )
  expect(peer).toBeGreaterThan(50_000)
  expect(peer).toBeLessThanOrEqual(400_000)
  expect(dashboard).toBeGreaterThan(10_000)
  expect(dashboard).toBeLessThanOrEqual(150_000)
})
