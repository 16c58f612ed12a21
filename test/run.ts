/** The command line of `npm test`. See docs/contributors/development.md. */
import { forEachConcurrently } from '../src/base/async/concurrently.ts'
import { needBrowser } from './browser.ts'
import { ensureBuilt } from './built.ts'
import { nodeProgram, oldestVersion } from './node-builds.ts'
import { has, needs, required } from './prerequisites.ts'
import { runCommand, withReportFolder } from './runner/command.ts'
import { usesBuild } from './runner/inputs.ts'
import { empty, type Outcome, summarize } from './runner/outcome.ts'
import { PassedSuites } from './runner/passed-suites.ts'
import { runPlaywright } from './runner/playwright.ts'
import { repeat } from './runner/repeat.ts'
import { select, type Selected, usage } from './runner/selection.ts'
import { Sources } from './runner/sources.ts'
import { filesOf, root, stages } from './runner/suites.ts'
import { reportTimes } from './runner/times.ts'
import { runVitest } from './runner/vitest.ts'

const passed = new PassedSuites(root)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

async function runTests ({ suite, files = [], flags }: Selected, prefix: string | undefined): Promise<Outcome> {
  const { lowPriority = false } = suite
  if (suite.runner === 'npm') {
    const success = await runCommand(['npm', 'run', '--silent', ...suite.script], { prefix, lowPriority })
    return success
      ? { ...empty, passed: 1 }
      : { ...empty, failed: 1, failedNames: [`npm run ${suite.script.join(' ')}`], success }
  }
  if (suite.browser === 'firefox' && !has('firefox')) {
    return { ...empty, skipped: 1, skippedNames: [`${suite.name}${needs('firefox')}`] }
  }
  const env = suite.browser === 'chromium' ? { CHROMIUM_PATH: needBrowser({ prefersShell: true }) } : {}
  const run = suite.runner === 'vitest' ? runVitest : runPlaywright
  const node = suite.usesOldestNode === true ? await nodeProgram(oldestVersion) : undefined
  const options = { env, prefix, lowPriority, node }
  return await withReportFolder(async (folder) =>
    await run(folder, [`--project=${suite.name}`, ...files, ...flags], options)
  )
}

/** Runs a suite, and prints how long it took. Unless it is the only one, its name precedes each line of its output. */
async function runSuite (selected: Selected, isOnly: boolean): Promise<Outcome> {
  const { name } = selected.suite
  const start = performance.now()
  print(`== ${name}: started`)
  const outcome = await runTests(selected, isOnly ? undefined : `${name} | `)
    .catch((error: unknown) => ({ ...empty, escaped: [`${name}: ${String(error)}`], success: false }))
  print(`== ${name}: ${outcome.success ? 'passed' : 'FAILED'} in ${((performance.now() - start) / 1000).toFixed(0)} s`)
  if (!outcome.success) passed.forget(selected.suite)
  return outcome
}

/** Runs a suite, unless it has passed on the same inputs. Returns the earlier outcome then. */
async function resumeSuite (selected: Selected, isOnly: boolean): Promise<Outcome> {
  const { suite } = selected
  const [earlier, fingerprint] = [passed.get(suite), passed.fingerprintOf(suite)]
  if (earlier?.fingerprint === fingerprint) {
    print(`== ${suite.name}: not run, because it passed on the same inputs at ${earlier.endedAt}`)
    return earlier.outcome
  }
  if (earlier !== undefined) print(`== ${suite.name}: its inputs or settings have changed since it passed`)
  const outcome = await runSuite(selected, isOnly)
  passed.record(suite, fingerprint, outcome)
  return outcome
}

async function runStages (all: readonly Selected[], run: typeof runSuite): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = []
  const runOne = async (each: Selected): Promise<void> => void outcomes.push(await run(each, all.length === 1))
  for (const { suites, atOnce } of stages) {
    const own = all.filter(({ suite }) => suites.includes(suite))
    await Promise.all([
      ...own.filter(({ suite }) => suite.inBackground === true).map(runOne),
      forEachConcurrently(own.filter(({ suite }) => suite.inBackground !== true), atOnce, runOne)
    ])
  }
  return outcomes
}

async function main (args: readonly string[]): Promise<boolean> {
  if (args.includes('--help')) {
    process.stdout.write(usage)
    return true
  }
  // Throws before the first test if a required prerequisite is missing.
  has(...required())
  const { selected, explanation, isFiltered, isResumed, rounds } = select(args)
  for (const line of explanation) print(line)
  const sources = new Sources(root)
  if (selected.some(({ suite, files = filesOf(suite) }) => usesBuild(sources, suite, files))) ensureBuilt()
  const run = async (some: readonly Selected[]): Promise<readonly Outcome[]> =>
    await runStages(some, isResumed ? resumeSuite : runSuite)
  const outcomes = await (rounds === undefined ? run(selected) : repeat(selected, { rounds, run, print }))
  reportTimes(root, outcomes.flatMap(({ times }) => times), print)
  return summarize(outcomes, isFiltered)
}

try {
  process.exitCode = await main(process.argv.slice(2)) ? 0 : 1
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`)
  print('0 passed, 0 failed, 0 skipped')
  process.exitCode = 1
}
