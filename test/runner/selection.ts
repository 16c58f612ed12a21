/** Selects suites and test files by the arguments of `npm test`. */
import { relative, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { plural } from '../../src/base/encoding/counts.ts'
import { ChangeScope, changeSince } from './changed.ts'
import { Sources } from './sources.ts'
import { filesOf, root, type Suite, suites, tiers } from './suites.ts'

interface Chosen {
  readonly suite: Suite
  /** The test files to run. @default all files of the suite */
  readonly files?: readonly string[]
}

export interface Selected extends Chosen {
  /** The other arguments for vitest or Playwright. */
  readonly flags: readonly string[]
}

const namesIn = (tier: string): string =>
  suites.filter((suite) => suite.tier === tier).map(({ name }) => name).join(', ')

export const usage = `Usage: npm test -- [OPTION…] [PATH…] [-- ARGUMENT…]

  --changed [BASE]     check types, lint and the published declarations, and run the tests for the changes
                       since the commit BASE (default: the uncommitted changes, or else the last commit)
  PATH                 run the test files whose path contains this, each in the first suite that has it
  --tier TIER          run this tier and those before it (default: quick; with --changed, ci; with a PATH, all)
  --suite NAME,…       run these suites
  --repeat N           run the selected tests N times while every core is busy, and stop after a round that fails
  --resume             skip the suites that have passed in an earlier run with --resume on the same inputs
  -t, --title PATTERN  run the tests whose title matches
  -u, --update         rewrite snapshots and generated files
  ARGUMENT             pass this to vitest or Playwright

The tiers and their suites, in the order in which they start:
${tiers.map((tier) => `  ${tier.padEnd(7)}${namesIn(tier)}`).join('\n')}
`

const resumeNotice =
  `If this run is interrupted, the same command continues it. The totals include the suites that passed
earlier. To run all suites again, delete test-results/passed-suites.json.`

const options = {
  changed: { type: 'boolean' },
  tier: { type: 'string' },
  suite: { type: 'string', multiple: true },
  repeat: { type: 'string' },
  resume: { type: 'boolean' },
  title: { type: 'string', short: 't' },
  update: { type: 'boolean', short: 'u' }
} as const
type Values = ReturnType<typeof parseArgs<{ options: typeof options }>>['values']

const listed = (names: readonly string[], shown = 12): string =>
  names.slice(0, shown).join(', ') + (names.length > shown ? `, and ${names.length - shown} more` : '')

function suitesOfTier (tier: string): readonly Suite[] {
  const included = tiers.slice(0, tiers.findIndex((name) => name === tier) + 1)
  if (included.length === 0) throw new Error(`There is no tier "${tier}". Use one of: ${tiers.join(', ')}.`)
  return suites.filter((suite) => included.includes(suite.tier))
}

function suitesNamed (names: readonly string[]): readonly Suite[] {
  const unknown = names.find((name) => !suites.some((suite) => suite.name === name))
  if (unknown !== undefined) throw new Error(`There is no suite "${unknown}". "npm test -- --help" lists the suites.`)
  return suites.filter(({ name }) => names.includes(name))
}

/** Returns the suites that have files with these paths. */
function withFiles (candidates: readonly Suite[], paths: readonly string[]): readonly Chosen[] {
  const taken = new Set<string>()
  const selected = candidates.flatMap((suite) => {
    const files = filesOf(suite).filter((file) => !taken.has(file) && paths.some((path) => file.includes(path)))
    for (const file of files) taken.add(file)
    return files.length === 0 ? [] : [{ suite, files }]
  })
  const unmatched = paths.find((path) => ![...taken].some((file) => file.includes(path)))
  if (unmatched === undefined) return selected
  throw new Error(`The selected suites have no file that matches "${unmatched}". See test/runner/suites.ts.`)
}

/** Returns the suites and files that these changed files need, and the lines that explain the choice. */
export function withChange (
  candidates: readonly Suite[],
  changed: readonly string[],
  sources = new Sources(root, changed)
): { readonly chosen: readonly Chosen[], readonly explanation: readonly string[] } {
  const scope = new ChangeScope(sources, changed)
  if (scope.unplaced.length > 0) {
    const explanation = [
      `All suites run, because the effect of these files is unknown: ${listed(scope.unplaced)}`,
      'If one of them is not part of the change, remove it or add it to .gitignore.'
    ]
    return { chosen: candidates.map((suite) => ({ suite })), explanation }
  }
  const chosen: Chosen[] = []
  const explanation = ['Selected:']
  const leftOut: string[] = []
  const otherSuites: string[] = []
  const taken = new Set<string>()
  for (const suite of suites) {
    const all = filesOf(suite)
    const reasonForAll = scope.reasonForSuite(suite)
    // A file that is in several suites runs in all of them only if it has changed itself.
    const untaken = all.filter((file) => !taken.has(file) || changed.includes(file))
    const byReason = Map.groupBy(untaken, (file) => scope.reasonForFile(suite, file))
    byReason.delete(undefined)
    const files = [...byReason.values()].flat()
    if (!candidates.includes(suite)) {
      if (reasonForAll !== undefined || files.length > 0) otherSuites.push(suite.name)
      continue
    }
    if (reasonForAll !== undefined) {
      chosen.push({ suite })
      explanation.push(`  ${suite.name}, because ${reasonForAll}`)
    } else if (files.length === 0) leftOut.push(suite.name)
    else {
      chosen.push({ suite, files })
      explanation.push(`  ${suite.name}, ${files.length} of ${plural(all.length, 'file')}`)
      for (const [reason, group] of byReason) explanation.push(`    ${reason}: ${group.join(', ')}`)
    }
    for (const file of files) taken.add(file)
  }
  if (leftOut.length > 0) explanation.push(`Suites that are left out: ${leftOut.join(', ')}`)
  if (otherSuites.length > 0) {
    explanation.push(
      `The change also affects other suites. To test them, run this again with --suite=${otherSuites.join()}`
    )
  }
  return { chosen, explanation }
}

export interface Selection {
  readonly selected: readonly Selected[]
  /** The lines to print before the first test. */
  readonly explanation: readonly string[]
  /** True if only some tests of each file run. */
  readonly isFiltered: boolean
  readonly isResumed: boolean
  /** The value of `--repeat`. */
  readonly rounds: number | undefined
}

function roundsOf ({ repeat, resume }: Values, chosen: readonly Chosen[]): number | undefined {
  if (repeat === undefined) return undefined
  if (!/^[1-9]\d{0,5}$/.test(repeat)) {
    throw new Error(`--repeat takes a number of rounds from 1 to 999999, not "${repeat}". For example: --repeat 10`)
  }
  if (resume === true) throw new Error('Use either --repeat or --resume, which would skip the suites that have passed.')
  if (chosen.every(({ suite }) => suite.lowPriority === true)) {
    throw new Error('--repeat does not repeat checks and long simulations, and nothing else is selected.')
  }
  return Number(repeat)
}

function choose (values: Values, positionals: readonly string[]): ReturnType<typeof withChange> {
  if (values.tier !== undefined && values.suite !== undefined) throw new Error('Use either --tier or --suite.')
  const candidates = (defaultTier: string): readonly Suite[] =>
    values.suite === undefined
      ? suitesOfTier(values.tier ?? defaultTier)
      : suitesNamed(values.suite.flatMap((names) => names.split(',')))
  if (values.changed === true) {
    if (positionals.length > 1) throw new Error('--changed takes one commit, and no path.')
    const { base, files } = changeSince(root, positionals[0])
    if (files.length === 0) throw new Error(`No file differs from ${base}. Give an earlier commit.`)
    const { chosen, explanation } = withChange(candidates('ci'), files)
    if (chosen.length === 0) throw new Error('The change affects no test of the chosen suites.')
    return { chosen, explanation: [`Changed since ${base}: ${listed(files)}`, ...explanation] }
  }
  if (positionals.length === 0) return { chosen: candidates('quick').map((suite) => ({ suite })), explanation: [] }
  const paths = positionals.map((path) => relative(root, resolve(root, path)))
  return { chosen: withFiles(candidates('all'), paths), explanation: [] }
}

export function select (args: readonly string[]): Selection {
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const { values, positionals } = parseArgs({ args: args.slice(0, end), options, allowPositionals: true })
  const flagsFor = ({ runner }: Suite): readonly string[] => {
    const [title, update] = runner === 'playwright'
      ? ['--grep', '--update-snapshots']
      : ['--testNamePattern', '--update']
    return [
      ...values.title === undefined ? [] : [`${title}=${values.title}`],
      ...values.update === true ? [update] : [],
      ...args.slice(end + 1)
    ]
  }
  const { chosen, explanation } = choose(values, positionals)
  const selected = chosen.map((each) => ({ ...each, flags: flagsFor(each.suite) }))
  const rounds = roundsOf(values, chosen)
  const isResumed = values.resume === true
  if (
    isResumed
    && (values.changed === true || selected.some(({ files, flags }) => files !== undefined || flags.length > 0))
  ) {
    throw new Error('--resume runs whole suites. Combine it only with --tier or --suite.')
  }
  return {
    selected,
    explanation: isResumed ? [resumeNotice] : explanation,
    isFiltered: values.title !== undefined,
    isResumed,
    rounds
  }
}
