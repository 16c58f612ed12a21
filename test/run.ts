/**
 * npm test [-- arguments]: runs the vitest projects in Node and in browsers, the browser tab tests with Playwright,
 * and then the network suite. Arguments select tests: names that end in `.spec.ts` go to Playwright, and all other
 * arguments go to vitest.
 *
 * If TEST_REQUIRES is set, a test may be skipped only for a missing prerequisite that TEST_REQUIRES does not list; any
 * other skip fails the run. The last line gives the totals: `N passed, N failed, N skipped`. The exit code is 0 only if
 * no test failed and at least one passed.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { needBrowser } from './browser.ts'
import { escapedErrorsFile } from './escaped-errors.ts'
import { has, missingIn, needs, remedy, required } from './prerequisites.ts'

interface Outcome {
  readonly passed: number
  readonly failed: number
  readonly skipped: number
  /** Names of the skipped tests, such as suites whose prerequisite is missing. */
  readonly skippedNames: readonly string[]
  /**
   * Failed tests and their errors. They are repeated at the end, because a log may keep only the tail of the output.
   */
  readonly failedNames: readonly string[]
  /** Errors outside of any test, such as a file that failed to load or an unhandled rejection. */
  readonly escaped: readonly string[]
  /** Whether the runner itself reported success. */
  readonly success: boolean
}

interface VitestReport {
  readonly numPassedTests: number
  readonly numFailedTests: number
  readonly numPendingTests: number
  readonly numTodoTests: number
  readonly success: boolean
  readonly testResults: ReadonlyArray<
    {
      readonly name: string,
      readonly assertionResults: ReadonlyArray<
        {
          readonly status: string,
          readonly ancestorTitles: readonly string[],
          readonly title: string,
          readonly failureMessages: readonly string[]
        }
      >
    }
  >
}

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

const root = join(import.meta.dirname, '..')

/** Runs a program from node_modules. Returns its exit code and the JSON that it wrote to `file`. */
async function report (
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  file: string
): Promise<{ readonly code: number | null, readonly json: unknown }> {
  // Remove any report that an earlier step wrote to this file.
  await rm(file, { force: true })
  const child = spawn(process.execPath, args, { cwd: root, env, stdio: 'inherit' })
  const [code] = await once(child, 'exit') as [number | null]
  return { code, json: JSON.parse(await readFile(file, 'utf8')) as unknown }
}

/**
 * Returns the title to list for a skipped test. If a whole suite lacks a prerequisite, returns the suite's title, so
 * that all of its tests are listed as one line.
 */
const skippedTitle = (titles: readonly string[]): string =>
  titles.find((title) => missingIn(title).length > 0) ?? titles.join(': ')

async function runVitest (folder: string, env: NodeJS.ProcessEnv, args: readonly string[]): Promise<Outcome> {
  const file = join(folder, 'vitest.json')
  const escapedFile = join(folder, 'escaped.json')
  const { code, json } = await report(
    [
      join(root, 'node_modules/vitest/vitest.mjs'),
      'run',
      '--reporter=default',
      '--reporter=json',
      `--outputFile.json=${file}`,
      `--reporter=${join(root, 'test/escaped-errors.ts')}`,
      ...args
    ],
    { ...env, [escapedErrorsFile]: escapedFile },
    file
  )
  const { numPassedTests, numFailedTests, numPendingTests, numTodoTests, success, testResults } = json as VitestReport
  const skipped = testResults.flatMap(({ name, assertionResults }) =>
    assertionResults.filter(({ status }) => status !== 'passed' && status !== 'failed').map((
      { ancestorTitles, title }
    ) => `${relative(root, name)}: ${skippedTitle([...ancestorTitles, title])}`)
  )
  const failed = testResults.flatMap(({ name, assertionResults }) =>
    assertionResults.filter(({ status }) => status === 'failed').map((
      { ancestorTitles, title, failureMessages: [reason = ''] }
    ) => [[relative(root, name), ...ancestorTitles, title].join(': '), ...reason.split('\n', 8)].join('\n  '))
  )
  return {
    passed: numPassedTests,
    failed: numFailedTests,
    skipped: numPendingTests + numTodoTests,
    skippedNames: skipped,
    failedNames: failed,
    escaped: JSON.parse(await readFile(escapedFile, 'utf8')) as readonly string[],
    success: success && code === 0
  }
}

type Status = 'expected' | 'unexpected' | 'flaky' | 'skipped'

/** Returns `suite: test` for every test that ended with one of these statuses. */
const namesBelow = (suite: PlaywrightSuite, ends: readonly Status[]): readonly string[] => [
  ...suite.specs.filter(({ tests }) => tests.some(({ status }) => ends.includes(status))).map(({ title }) =>
    `${suite.title}: ${title}`
  ),
  ...(suite.suites ?? []).flatMap((below) => namesBelow(below, ends))
]

async function runPlaywright (folder: string, env: NodeJS.ProcessEnv, args: readonly string[]): Promise<Outcome> {
  const file = join(folder, 'playwright.json')
  const { code, json } = await report(
    [join(root, 'node_modules/@playwright/test/cli.js'), 'test', '--reporter=list,json', ...args],
    { ...env, PLAYWRIGHT_JSON_OUTPUT_NAME: file },
    file
  )
  const { stats, errors, suites } = json as PlaywrightReport
  return {
    passed: stats.expected,
    failed: stats.unexpected + stats.flaky,
    skipped: stats.skipped,
    skippedNames: suites.flatMap((suite) => namesBelow(suite, ['skipped'])),
    failedNames: suites.flatMap((suite) => namesBelow(suite, ['unexpected', 'flaky'])),
    escaped: errors.map(({ message }) => message ?? 'an error without a message'),
    success: code === 0 && errors.length === 0
  }
}

/** Reports the Firefox projects as one skipped test. Without Firefox, the runners' configurations omit them. */
const withoutFirefox = (): Outcome => ({
  passed: 0,
  failed: 0,
  skipped: 1,
  skippedNames: [`all tests in Firefox${needs('firefox')}`],
  failedNames: [],
  escaped: [],
  success: true
})

/** Runs all vitest and Playwright projects in turn, or only the tests that `args` select. */
async function runSteps (folder: string, env: NodeJS.ProcessEnv, args: readonly string[]): Promise<Outcome[]> {
  if (args.length === 0) {
    return [
      await runVitest(folder, env, ['--project=!network']),
      await runPlaywright(folder, env, ['--project=pages', ...has('firefox') ? ['--project=firefox'] : []]),
      await runPlaywright(folder, env, ['--project=crowds']),
      await runVitest(folder, env, ['--project=network', '--passWithNoTests']),
      ...has('firefox') ? [] : [withoutFirefox()]
    ]
  }
  const specs = args.filter((arg) => arg.endsWith('.spec.ts'))
  const others = args.filter((arg) => !specs.includes(arg))
  return [
    ...others.length > 0 ? [await runVitest(folder, env, others)] : [],
    ...specs.length > 0 ? [await runPlaywright(folder, env, specs)] : []
  ]
}

/** Prints the skipped tests and what to install for them. Returns false if TEST_REQUIRES forbids one of the skips. */
function reportSkips (skippedNames: readonly string[]): boolean {
  const names = [...new Set(skippedNames)]
  const forbidden = required().length === 0 ? [] : names.filter((name) => missingIn(name).length === 0)
  const lines = [
    ...names.map((name) => `skipped: ${name}`),
    ...[...new Set(names.flatMap(missingIn))].map((name) => `to run the tests that need ${remedy(name)}`),
    ...forbidden.map((name) => `failed: ${name}\n  TEST_REQUIRES forbids this skip. Provide what the test needs.`)
  ]
  for (const line of lines) process.stdout.write(`${line}\n`)
  return forbidden.length === 0
}

async function main (): Promise<number> {
  // Throws before the first test if a required prerequisite is missing.
  has(...required())
  const env = { ...process.env, CHROMIUM_PATH: needBrowser({ prefersShell: true }) }
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-test-'))
  const args = process.argv.slice(2)
  try {
    const outcomes = await runSteps(folder, env, args)
    const sum = (of: (outcome: Outcome) => number): number =>
      outcomes.reduce((total, outcome) => total + of(outcome), 0)
    const [passed, failed, skipped] = [
      sum((outcome) => outcome.passed),
      sum((outcome) => outcome.failed),
      sum((outcome) => outcome.skipped)
    ]
    // Ignore skipped tests if a test name pattern is given, because vitest reports all non-matching tests as skipped.
    const isFiltered = args.some((arg) => /^(?:-t|--testNamePattern)(?:=|$)/.test(arg))
    const skipsAllowed = reportSkips(isFiltered ? [] : outcomes.flatMap(({ skippedNames }) => skippedNames))
    for (const name of outcomes.flatMap(({ failedNames }) => failedNames)) process.stdout.write(`failed: ${name}\n`)
    for (const error of outcomes.flatMap(({ escaped }) => escaped)) {
      process.stdout.write(`outside of a test: ${error}\n`)
    }
    process.stdout.write(`${passed} passed, ${failed} failed, ${skipped} skipped\n`)
    const succeeded = outcomes.every(({ success }) => success)
    if (failed === 0 && !succeeded) {
      process.stderr.write('No test failed, but a test runner reported an error: see "outside of a test" above.\n')
    }
    return succeeded && skipsAllowed && failed === 0 && passed > 0 ? 0 : 1
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

try {
  process.exitCode = await main()
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`)
  process.stdout.write('0 passed, 0 failed, 0 skipped\n')
  process.exitCode = 1
}
