/** Runs Playwright, and reads its report. */
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { type CommandOptions, readReport, runCommand } from './command.ts'
import type { Outcome } from './outcome.ts'
import { root } from './suites.ts'
import type { FileTime } from './times.ts'

interface PlaywrightTest {
  readonly status: Status
  /** The fixtures of `test/e2e/support` add the seconds of CPU time, with the type `cpu`. */
  readonly annotations: ReadonlyArray<{ readonly type: string, readonly description?: string }>
  readonly results: ReadonlyArray<{ readonly duration: number, readonly error?: { readonly stack?: string } }>
}

interface PlaywrightSuite {
  readonly title: string
  readonly suites?: readonly PlaywrightSuite[]
  readonly specs: ReadonlyArray<{ readonly title: string, readonly tests: readonly PlaywrightTest[] }>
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

/** Returns the start of a test's error and the line that threw it, or nothing if the test has not failed. */
function errorLines ({ results }: PlaywrightTest): readonly string[] {
  const lines = stripVTControlCharacters(results[0]?.error?.stack ?? '').split('\n').filter((line) => line !== '')
  return lines.filter((line, index) => index < 8 || line.trim().startsWith('at '))
}

/** Returns `suite: test`, followed by any error, for every test that ended with one of these statuses. */
const namesBelow = (suite: PlaywrightSuite, ends: readonly Status[]): readonly string[] => [
  ...suite.specs.filter(({ tests }) => tests.some(({ status }) => ends.includes(status))).map(({ title, tests }) =>
    [`${suite.title}: ${title}`, ...tests.flatMap(errorLines)].join('\n  ')
  ),
  ...(suite.suites ?? []).flatMap((below) => namesBelow(below, ends))
]

const testsBelow = ({ specs, suites = [] }: PlaywrightSuite): readonly PlaywrightTest[] => [
  ...specs.flatMap(({ tests }) => tests),
  ...suites.flatMap(testsBelow)
]

/** Returns the time of a top-level suite, whose title is the path of its file. */
function timeOf (suite: PlaywrightSuite): FileTime {
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)
  const tests = testsBelow(suite)
  const cpuTimes = tests.flatMap(({ annotations }) => annotations.filter(({ type }) => type === 'cpu'))
  return {
    file: `test/e2e/${suite.title}`,
    wall: sum(tests.flatMap(({ results }) => results.map(({ duration }) => duration / 1000))),
    cpu: cpuTimes.length === 0 ? undefined : sum(cpuTimes.map(({ description }) => Number(description)))
  }
}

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
    times: suites.map(timeOf),
    success: exitedWell && errors.length === 0
  }
}
