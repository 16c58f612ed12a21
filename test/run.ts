/** The command line of `npm test`. See docs/contributors/development.md. */
import { needBrowser } from './browser.ts'
import { ensureBuilt } from './built.ts'
import { oldestNode } from './oldest-node.ts'
import { has, needs, required } from './prerequisites.ts'
import { runCommand, withReportFolder } from './runner/command.ts'
import { empty, type Outcome, summarize } from './runner/outcome.ts'
import { forgetSuite, PassedSuites } from './runner/passed-suites.ts'
import { runPlaywright } from './runner/playwright.ts'
import { select, type Selected, usage } from './runner/selection.ts'
import { root } from './runner/suites.ts'
import { runVitest } from './runner/vitest.ts'

async function runTests ({ suite, args }: Selected, buffered: boolean): Promise<Outcome> {
  if (suite.runner === 'npm') {
    const success = await runCommand(['npm', 'run', ...suite.script], { buffered, lowPriority: true })
    return success
      ? { ...empty, passed: 1 }
      : { ...empty, failed: 1, failedNames: [`npm run ${suite.script.join(' ')}`], success }
  }
  if (suite.browser === 'firefox' && !has('firefox')) {
    return { ...empty, skipped: 1, skippedNames: [`${suite.name}${needs('firefox')}`] }
  }
  const env = suite.browser === 'chromium' ? { CHROMIUM_PATH: needBrowser({ prefersShell: true }) } : {}
  const run = suite.runner === 'vitest' ? runVitest : runPlaywright
  const options = { env, buffered, node: suite.usesOldestNode === true ? oldestNode() : undefined }
  return await withReportFolder(async (folder) => await run(folder, [`--project=${suite.name}`, ...args], options))
}

/** Runs a suite, and prints how long it took. */
async function runSuite (selected: Selected, passed: PassedSuites | undefined, buffered = false): Promise<Outcome> {
  const { name } = selected.suite
  const start = performance.now()
  process.stdout.write(`== ${name}: started${buffered ? ' in the background' : ''}\n`)
  const outcome = await runTests(selected, buffered)
    .catch((error: unknown) => ({ ...empty, escaped: [`${name}: ${String(error)}`], success: false }))
  const seconds = ((performance.now() - start) / 1000).toFixed(0)
  process.stdout.write(`== ${name}: ${outcome.success ? 'passed' : 'FAILED'} in ${seconds} s\n`)
  if (outcome.success) passed?.record(name, outcome)
  else forgetSuite(root, name)
  return outcome
}

/**
 * Runs the test suites in turn, so that each has all cores. Those that mostly wait start first, in the background. The
 * checks use the CPU time that these leave.
 */
async function runSuites (all: readonly Selected[], passed?: PassedSuites): Promise<readonly Outcome[]> {
  const together = async (list: readonly Selected[]): Promise<Outcome[]> =>
    await Promise.all(list.map(async (selected) => await runSuite(selected, passed, all.length > 1)))
  const waiting = all.filter(({ suite }) => suite.mostlyWaits === true)
  const checks = all.filter(({ suite }) => suite.runner === 'npm')
  const background = together(waiting)
  const outcomes = await together(checks)
  for (const selected of all.filter((each) => !waiting.includes(each) && !checks.includes(each))) {
    if (selected.suite.runsAlone === true) await background
    outcomes.push(await runSuite(selected, passed))
  }
  return [...outcomes, ...await background]
}

/** Runs only the suites that have not yet passed on these sources. The result includes the earlier outcomes. */
async function resumeSuites (all: readonly Selected[]): Promise<readonly Outcome[]> {
  const passed = new PassedSuites(root)
  if (passed.isOutdated) process.stdout.write('The sources or settings have changed, so every suite runs again.\n')
  process.stdout.write('If this run is interrupted, the same command continues it.\n')
  const earlier = all.flatMap(({ suite: { name } }) => {
    const result = passed.get(name)
    if (result !== undefined) {
      process.stdout.write(`== ${name}: skipped, because it passed on the same sources at ${result.endedAt}\n`)
    }
    return result?.outcome ?? []
  })
  const outcomes = await runSuites(all.filter(({ suite }) => passed.get(suite.name) === undefined), passed)
  if (earlier.length > 0) {
    process.stdout.write(
      `The totals include the earlier results of ${earlier.length} of ${all.length} suites. `
        + 'To run all of them again, delete test-results/passed-suites.json.\n'
    )
  }
  return [...earlier, ...outcomes]
}

async function main (args: readonly string[]): Promise<boolean> {
  if (args.includes('--help')) {
    process.stdout.write(usage)
    return true
  }
  // Throws before the first test if a required prerequisite is missing.
  has(...required())
  const { selected, isFiltered, isResumed } = select(args)
  ensureBuilt()
  return summarize(await (isResumed ? resumeSuites(selected) : runSuites(selected)), isFiltered)
}

try {
  process.exitCode = await main(process.argv.slice(2)) ? 0 : 1
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`)
  process.stdout.write('0 passed, 0 failed, 0 skipped\n')
  process.exitCode = 1
}
