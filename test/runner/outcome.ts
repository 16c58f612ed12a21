/** The result of a suite, and the summary of a run. */
import { missingIn, remedy, required } from '../prerequisites.ts'
import type { FileTime } from './times.ts'

export interface Outcome {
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
  readonly times: readonly FileTime[]
  /** Whether the runner itself reported success. */
  readonly success: boolean
}

export const empty: Outcome = {
  passed: 0,
  failed: 0,
  skipped: 0,
  skippedNames: [],
  failedNames: [],
  escaped: [],
  times: [],
  success: true
}

export const hasFailed = ({ success, failed }: Outcome): boolean => !success || failed > 0

/** Returns the tests that were skipped although no prerequisite is missing. TEST_REQUIRES forbids these skips. */
export const forbiddenSkips = (names: readonly string[]): readonly string[] =>
  required().length === 0 ? [] : names.filter((name) => missingIn(name).length === 0)

/** Prints the skipped tests and what to install for them. Returns false if TEST_REQUIRES forbids one of the skips. */
function reportSkips (skippedNames: readonly string[]): boolean {
  const names = [...new Set(skippedNames)]
  const forbidden = forbiddenSkips(names)
  const lines = [
    ...names.map((name) => `skipped: ${name}`),
    ...[...new Set(names.flatMap(missingIn))].map((name) => `to run the tests that need ${remedy(name)}`),
    ...forbidden.map((name) => `failed: ${name}\n  TEST_REQUIRES forbids this skip. Provide what the test needs.`)
  ]
  for (const line of lines) process.stdout.write(`${line}\n`)
  return forbidden.length === 0
}

/**
 * Prints the skipped and the failed tests, and then the totals. Returns true if the run has passed. With `isFiltered`,
 * skipped tests are ignored, because vitest reports the tests that a name pattern does not match as skipped.
 */
export function summarize (outcomes: readonly Outcome[], isFiltered: boolean): boolean {
  const sum = (key: 'passed' | 'failed' | 'skipped'): number =>
    outcomes.reduce((total, outcome) => total + outcome[key], 0)
  const skipsAllowed = reportSkips(isFiltered ? [] : outcomes.flatMap(({ skippedNames }) => skippedNames))
  for (const name of outcomes.flatMap(({ failedNames }) => failedNames)) process.stdout.write(`failed: ${name}\n`)
  for (const error of outcomes.flatMap(({ escaped }) => escaped)) process.stdout.write(`outside of a test: ${error}\n`)
  const succeeded = outcomes.every(({ success }) => success)
  if (sum('failed') === 0 && !succeeded) {
    process.stdout.write('No test failed, but a test runner reported an error: see "outside of a test" above.\n')
  }
  if (succeeded && sum('passed') === 0) process.stdout.write('No test ran.\n')
  process.stdout.write(`${sum('passed')} passed, ${sum('failed')} failed, ${sum('skipped')} skipped\n`)
  return succeeded && skipsAllowed && sum('failed') === 0 && sum('passed') > 0
}
