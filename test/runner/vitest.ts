/** Runs vitest, and reads its report. */
import { join, relative } from 'node:path'
import { missingIn } from '../prerequisites.ts'
import { type CommandOptions, readReport, runCommand } from './command.ts'
import { escapedErrorsFile } from './escaped-errors.ts'
import type { Outcome } from './outcome.ts'
import { root } from './suites.ts'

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

/**
 * Returns the title to list for a skipped test. If a whole suite lacks a prerequisite, returns the suite's title, so
 * that all of its tests are listed as one line.
 */
const skippedTitle = (titles: readonly string[]): string =>
  titles.find((title) => missingIn(title).length > 0) ?? titles.join(': ')

export async function runVitest (
  folder: string,
  args: readonly string[],
  { node = process.execPath, ...options }: CommandOptions & { readonly node?: string | undefined }
): Promise<Outcome> {
  const file = join(folder, 'vitest.json')
  const escapedFile = join(folder, 'escaped.json')
  const exitedWell = await runCommand([
    node,
    join(root, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--reporter=default',
    '--reporter=json',
    `--outputFile.json=${file}`,
    `--reporter=${join(import.meta.dirname, 'escaped-errors.ts')}`,
    ...args
  ], { ...options, env: { ...options.env, [escapedErrorsFile]: escapedFile } })
  const { numPassedTests, numFailedTests, numPendingTests, numTodoTests, success, testResults } = await readReport<
    VitestReport
  >(file)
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
    escaped: await readReport<readonly string[]>(escapedFile),
    success: success && exitedWell
  }
}
