import { defineConfig } from '@playwright/test'
import { chromiumOptions, firefoxOptions } from './test/launch-options.ts'

const crowds = ['tab-and-tab.spec.ts', 'tab-and-go.spec.ts']

export default defineConfig({
  testDir: 'test/e2e',
  testMatch: '*.spec.ts',
  // Most tests wait for the network or for simulated user input. The tests with many tabs need the whole machine, so
  // `npm test` runs them separately.
  workers: 2,
  projects: [
    { name: 'pages', testIgnore: crowds },
    { name: 'crowds', testMatch: crowds, workers: 1 },
    ...firefoxOptions === undefined ? [] : [{
      name: 'firefox',
      // Tests with the tag @firefox run in both browsers. ALL_IN_FIREFOX=1 selects the others too.
      grep: process.env['ALL_IN_FIREFOX'] === '1' ? /./ : /@firefox/,
      workers: 1,
      timeout: 240_000,
      use: { browserName: 'firefox' as const, launchOptions: firefoxOptions }
    }]
  ],
  timeout: 120_000,
  expect: { timeout: 30_000 },
  reporter: 'list',
  outputDir: 'test-results',
  globalSetup: './test/e2e/support/build-pages.ts',
  use: { actionTimeout: 20_000, launchOptions: chromiumOptions }
})
