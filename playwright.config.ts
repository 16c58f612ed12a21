import { defineConfig } from '@playwright/test'

// CHROMIUM_PATH selects the browser. Without it, Playwright uses its own installation.
const executablePath = process.env['CHROMIUM_PATH']

const crowds = ['tab-and-tab.spec.ts', 'tab-and-go.spec.ts']

export default defineConfig({
  testDir: 'test/e2e',
  testMatch: '*.spec.ts',
  // Most tests wait for the network or for simulated user input. The tests with many tabs need the whole machine, so
  // `npm test` runs them separately.
  workers: 2,
  projects: [{ name: 'pages', testIgnore: crowds }, { name: 'crowds', testMatch: crowds, workers: 1 }],
  timeout: 120_000,
  expect: { timeout: 30_000 },
  reporter: 'list',
  outputDir: 'test-results',
  globalSetup: './test/e2e/support/build-pages.ts',
  use: {
    actionTimeout: 20_000,
    launchOptions: {
      ...executablePath === undefined ? {} : { executablePath },
      // In the C locale, Chromium names a download "download" unless its file name is ASCII.
      env: { ...process.env, LC_ALL: 'C.UTF-8' },
      args: [
        '--no-sandbox',
        '--disable-gpu',
        '--disable-quic',
        '--no-first-run',
        '--disable-background-networking',
        '--disable-component-update',
        '--disable-sync'
      ]
    }
  }
})
