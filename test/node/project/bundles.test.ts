/** Checks what goes into the browser bundles. */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { bundleSizes, type Sizes } from '../../bench/browser/size.ts'

let sizes: Sizes
/** The code of each library module, as the bundler receives it from the plugins. */
const libraryCode = new Map<string, string>()

beforeAll(async () => {
  // With vitest's NODE_ENV, Vite makes a development build, which has the source location of every JSX element.
  vi.stubEnv('NODE_ENV', 'production')
  sizes = await bundleSizes([{
    name: 'record',
    transform: { filter: { id: /^\/.*\/node_modules\/.*\.js$/ }, handler: (code, id) => void libraryCode.set(id, code) }
  }])
})
afterAll(() => void vi.unstubAllEnvs())

// These limits detect a large dependency that was added by mistake. If features outgrow them, raise them.
// The dashboard's figure includes the age cipher and the Exif reader, which it loads only when they are needed.
it('the gzipped peer bundle is at most 550 kB, and the dashboard adds at most 290 kB', () => {
  const { peer, dashboard } = sizes
  process.stdout.write(
    `gzipped: peer ${(peer / 1000).toFixed(0)} kB, dashboard ${(dashboard / 1000).toFixed(0)} kB more\n`
  )
  expect(peer).toBeGreaterThan(50_000)
  expect(peer).toBeLessThanOrEqual(550_000)
  expect(dashboard).toBeGreaterThan(10_000)
  expect(dashboard).toBeLessThanOrEqual(290_000)
})

it('no plugin changes the code of a library', async () => {
  const changed: string[] = []
  for (const [path, code] of libraryCode) if (code !== await readFile(path, 'utf8')) changed.push(path)
  expect(libraryCode.size).toBeGreaterThan(500)
  expect(changed).toEqual([])
})
