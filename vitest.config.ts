import { playwright } from '@vitest/browser-playwright'
import { availableParallelism } from 'node:os'
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { chromiumOptions, firefoxOptions } from './test/launch-options.ts'
import { filesOf, findFiles, longest, suitesOf, type TestSuite } from './test/runner/suites.ts'
import { serverCommands } from './test/server-commands.ts'

/** Timeouts only end tests that hang. They are long, because several test files share two cores and one disk. */
const waitTimeout = 60_000
const stepTimeout = 300_000
const networkTimeout = (15 + Number(process.env['NETWORK_SOAK_MINUTES'] ?? 0)) * 60_000

function project (suite: TestSuite, index: number): TestProjectInlineConfiguration {
  const { name, tier, browser, sharesModules, workers = availableParallelism() } = suite
  const include = [...filesOf(suite)]
  const timeout = include.some((file) => /^test\/(?:network|systems)\//.test(file)) ? networkTimeout : stepTimeout
  const test = {
    name,
    include,
    setupFiles: [...browser === undefined ? ['test/runner/measure-file.ts'] : [], 'test/setup.ts'],
    provide: { waitTimeout },
    // The later tiers poll daemons, whose responses take CPU time.
    expect: { poll: { timeout: waitTimeout, interval: tier === 'quick' || browser !== undefined ? 50 : 200 } },
    testTimeout: timeout,
    hookTimeout: timeout,
    isolate: sharesModules !== true,
    maxWorkers: workers,
    // The network scenarios limit their use of the CPU themselves.
    maxConcurrency: 32,
    sequence: { groupOrder: index }
  }
  if (browser === undefined) return { test }
  return {
    // Discover all dependencies before the first test. A dependency found later would reload the page during a test.
    optimizeDeps: { entries: ['src/**/*.ts', 'web/**/*.{ts,tsx}', 'test/web/**/*.{ts,tsx}', ...include] },
    test: {
      ...test,
      browser: {
        enabled: true,
        headless: true,
        connectTimeout: stepTimeout,
        screenshotFailures: false,
        provider: playwright({ launchOptions: browser === 'firefox' ? { ...firefoxOptions } : chromiumOptions }),
        commands: serverCommands,
        instances: [{ browser }]
      }
    }
  }
}

/** vitest orders files by their times in an earlier run, which a fresh clone does not have. */
class LongestFirst extends BaseSequencer {
  override async sort (files: TestSpecification[]): Promise<TestSpecification[]> {
    const first = longest.flatMap((pattern) => findFiles('vitest', [pattern]))
      .flatMap((path) => files.filter(({ moduleId }) => moduleId.endsWith(path)))
    return [...new Set([...first, ...await super.sort(files)])]
  }
}

export default defineConfig({
  test: { sequence: { sequencer: LongestFirst }, projects: suitesOf('vitest').map(project) }
})
