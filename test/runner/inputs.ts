/** Determines which files of the repository a suite depends on. */
import { isCode, isDocument, isProduct, matches, type Sources } from './sources.ts'
import type { Suite } from './suites.ts'

/** The list of suites. A change to it matters only to the suites whose options or files it changes. */
const suiteList = 'test/runner/suites.ts'

export const isTestCode = (file: string): boolean => file.startsWith('test/') && isCode(file)

/** Returns the configuration or the program of a suite, and the files outside of the product that it refers to. */
export function setupOf (sources: Sources, suite: Suite): readonly string[] {
  const usesBrowser = suite.runner !== 'npm' && suite.browser !== undefined
  const isOther = (file: string): boolean =>
    isProduct(file) || file === suiteList || (file === 'test/server-commands.ts' && !usesBrowser)
  const entry = suite.runner === 'npm' ? suite.program : `${suite.runner}.config.ts`
  return [...sources.reachedFrom(entry === undefined ? [] : [entry], isOther)].filter((file) => !isOther(file))
}

/**
 * Returns the files that can affect the result of a suite. A document, or the code of a test, counts only if the suite
 * refers to it. Every other file always counts.
 */
export function inputsOf (sources: Sources, suite: Suite, testFiles: readonly string[]): readonly string[] {
  const declared = [...sources.files].filter((file) => matches(file, suite.alsoReads ?? []))
  const used = new Set([...sources.reachedFrom(testFiles, isProduct), ...declared, ...setupOf(sources, suite)])
  const alwaysCounts = (file: string): boolean =>
    file.startsWith('test/runner/') ? file !== suiteList : !isDocument(file) && !isTestCode(file)
  return [...sources.files].filter((file) => used.has(file) || alwaysCounts(file))
}

/** Returns true if these files of a suite use the built package. */
export function usesBuild (sources: Sources, suite: Suite, testFiles: readonly string[]): boolean {
  if (suite.runner === 'npm') return suite.program !== undefined
  // Tests in a browser start servers through the runner.
  return suite.browser !== undefined || sources.reachedFrom(testFiles, isProduct).has('test/built.ts')
}
