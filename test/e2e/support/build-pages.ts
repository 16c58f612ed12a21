/** Global setup for browser tests: builds the test pages the way an application's bundler would. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { build } from 'vite'
import { browserPlugins } from '../../../node/build/browser-plugins.ts'
import { ensureBuilt } from '../../built.ts'

const root = join(import.meta.dirname, '../../..')

/** Source folders, keyed by the name they are served under. */
const pages = { lab: join(root, 'test/e2e/page') } as const

/** The environment variable that holds the path of the built pages. */
export const pagesVariable = 'PINSWARM_TEST_PAGES'

/** Builds the test pages into `folder`. */
export async function buildInto (folder: string, minify = false): Promise<void> {
  for (const [name, source] of Object.entries(pages)) {
    await build({
      root: source,
      base: './',
      configFile: false,
      logLevel: 'warn',
      plugins: browserPlugins(),
      resolve: { alias: { 'pinswarm/web': join(root, 'web/index.ts') } },
      build: { outDir: join(folder, name), target: 'es2024', minify, emptyOutDir: true, chunkSizeWarningLimit: 5000 }
    })
  }
}

/** Builds the test pages into a temporary folder and returns a function that removes it. */
export default async function buildPages (): Promise<() => Promise<void>> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-pages-'))
  await buildInto(folder)
  ensureBuilt()
  process.env[pagesVariable] = folder
  return async () => {
    await rm(folder, { recursive: true, force: true })
  }
}
