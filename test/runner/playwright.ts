/** Runs Playwright, and reads its report. */
import { join } from 'node:path'
import { type CommandOptions, readReport, runCommand } from './command.ts'
import type { Outcome } from './outcome.ts'
import { root } from './suites.ts'

interface PlaywrightSuite {
  readonly title: string
  readonly suites?: readonly PlaywrightSuite[]
  readonly specs: ReadonlyArray<{ readonly title: string, readonly tests: ReadonlyArray<{ readonly status: Status }> }>
}

interface PlaywrightReport {
  readonly stats: {
    readonly expected: number,
    readonly unexpected: number,
    readonly flaky: number,
    readonly skipped: number
  }
  readonly errors: ReadonlyArray<{ readonly message?: string }>
  readonly suites: readonly PlaywrightSuite[]
}

type Status = 'expected' | 'unexpected' | 'flaky' | 'skipped'

/** Returns `suite: test` for every test that ended with one of these statuses. */
const namesBelow = (suite: PlaywrightSuite, ends: readonly Status[]): readonly string[] => [
  ...suite.specs.filter(({ tests }) => tests.some(({ status }) => ends.includes(status))).map(({ title }) =>
    `${suite.title}: ${title}`
  ),
  ...(suite.suites ?? []).flatMap((below) => namesBelow(below, ends))
]

export async function runPlaywright (
  folder: string,
  args: readonly string[],
  options: CommandOptions
): Promise<Outcome> {
  const file = join(folder, 'playwright.json')
  const exitedWell = await runCommand(
    [process.execPath, join(root, 'node_modules/@playwright/test/cli.js'), 'test', '--reporter=list,json', ...args],
    { ...options, env: { ...options.env, PLAYWRIGHT_JSON_OUTPUT_NAME: file } }
  )
  const { stats, errors, suites } = await readReport<PlaywrightReport>(file)
  return {
    passed: stats.expected,
    failed: stats.unexpected + stats.flaky,
    skipped: stats.skipped,
    skippedNames: suites.flatMap((suite) => namesBelow(suite, ['skipped'])),
    failedNames: suites.flatMap((suite) => namesBelow(suite, ['unexpected', 'flaky'])),
    escaped: errors.map(({ message }) => message ?? 'an error without a message'),
    success: exitedWell && errors.length === 0
  }
}
