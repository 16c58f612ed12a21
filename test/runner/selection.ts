/** Selects suites and test files by the arguments of `npm test`. */
import { relative, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { filesOf, root, type Suite, suites, tiers } from './suites.ts'

export interface Selected {
  readonly suite: Suite
  /** The arguments for vitest or Playwright. */
  readonly args: readonly string[]
}

const namesIn = (tier: string): string =>
  suites.filter((suite) => suite.tier === tier).map(({ name }) => name).join(', ')

export const usage = `Usage: npm test -- [OPTION…] [PATH…] [-- ARGUMENT…]

  PATH                 run the test files whose path contains this, each in the first suite that has it
  --tier TIER          run this tier and those before it (default: quick; with a PATH, all)
  --suite NAME,…       run these suites
  --resume             skip the suites that have passed in an earlier run with --resume on the same sources
  -t, --title PATTERN  run the tests whose title matches
  -u, --update         rewrite snapshots and generated files
  ARGUMENT             pass this to vitest or Playwright

The tiers and their suites:
${tiers.map((tier) => `  ${tier.padEnd(7)}${namesIn(tier)}`).join('\n')}
`

const options = {
  tier: { type: 'string' },
  suite: { type: 'string', multiple: true },
  resume: { type: 'boolean' },
  title: { type: 'string', short: 't' },
  update: { type: 'boolean', short: 'u' }
} as const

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

/** Returns the suites that have files with these paths. Each suite gets its files as arguments. */
function withFiles (candidates: readonly Suite[], paths: readonly string[]): readonly Selected[] {
  const taken = new Set<string>()
  const selected = candidates.flatMap((suite) => {
    const files = filesOf(suite).filter((file) => !taken.has(file) && paths.some((path) => file.includes(path)))
    for (const file of files) taken.add(file)
    return files.length === 0 ? [] : [{ suite, args: files }]
  })
  const unmatched = paths.find((path) => ![...taken].some((file) => file.includes(path)))
  if (unmatched === undefined) return selected
  throw new Error(`The selected suites have no file that matches "${unmatched}". See test/runner/suites.ts.`)
}

export interface Selection {
  readonly selected: readonly Selected[]
  /** True if only some tests of each file run. */
  readonly isFiltered: boolean
  readonly isResumed: boolean
}

export function select (args: readonly string[]): Selection {
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const { values, positionals } = parseArgs({ args: args.slice(0, end), options, allowPositionals: true })
  if (values.tier !== undefined && values.suite !== undefined) throw new Error('Use either --tier or --suite.')
  const paths = positionals.map((path) => relative(root, resolve(root, path)))
  const candidates = values.suite === undefined
    ? suitesOfTier(values.tier ?? (paths.length > 0 ? 'all' : 'quick'))
    : suitesNamed(values.suite.flatMap((names) => names.split(',')))
  const chosen = paths.length > 0 ? withFiles(candidates, paths) : candidates.map((suite) => ({ suite, args: [] }))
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
  const selected = chosen.map(({ suite, args: files }) => ({ suite, args: [...files, ...flagsFor(suite)] }))
  const isResumed = values.resume === true
  if (isResumed && selected.some((each) => each.args.length > 0)) {
    throw new Error('--resume runs whole suites. Combine it only with --tier or --suite.')
  }
  return { selected, isFiltered: values.title !== undefined, isResumed }
}
