import { defineConfig } from '@playwright/test'
import { availableParallelism } from 'node:os'
import { chromiumOptions, firefoxOptions } from './test/launch-options.ts'
import { filesOf, suitesOf } from './test/runner/suites.ts'

const inFirefox = {
  // Tests with the tag @firefox run in both browsers. ALL_IN_FIREFOX=1 selects the others too.
  grep: process.env['ALL_IN_FIREFOX'] === '1' ? /./ : /@firefox/,
  timeout: 240_000,
  use: { browserName: 'firefox' as const, launchOptions: { ...firefoxOptions } }
}

export default defineConfig({
  testDir: 'test/e2e',
  workers: availableParallelism(),
  projects: suitesOf('playwright').map((suite) => ({
    name: suite.name,
    testMatch: [...filesOf(suite)],
    ...suite.workers !== undefined && { workers: suite.workers },
    ...suite.browser === 'firefox' && inFirefox
  })),
  timeout: 120_000,
  expect: { timeout: 30_000 },
  // Playwright would otherwise compile the bundles that run commands in the test's process.
  build: { external: ['**/dist/chunks/*'] },
  reporter: 'list',
  outputDir: 'test-results/playwright',
  globalSetup: './test/e2e/support/build-pages.ts',
  use: { actionTimeout: 20_000, launchOptions: chromiumOptions }
})
