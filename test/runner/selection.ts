/** Selects suites and test files by the arguments of `npm test`. */
import { filesOf, type Suite, suites, tiers } from './suites.ts'

export interface Selected {
  readonly suite: Suite
  /** The arguments for vitest or Playwright. */
  readonly args: readonly string[]
}

export const usage = `Usage: npm test -- [--tier=TIER | --suite=NAME,…] [PATH…] [OPTION…]

Without arguments, runs the tier "quick". Each tier includes the tiers before it.

${
  tiers.map((tier) =>
    `  ${tier.padEnd(7)}${suites.filter((suite) => suite.tier === tier).map(({ name }) => name).join(', ')}`
  ).join('\n')
}

PATH selects the test files whose path contains it, in any tier. Each file runs once, in the first suite that has it.
OPTION and all that follows go to vitest or Playwright, for example: -t 'part of a title'.
`

function suitesFor (tier: string | undefined, names: readonly string[] | undefined): readonly Suite[] {
  const unknown = names?.find((name) => !suites.some((suite) => suite.name === name))
  if (unknown !== undefined) throw new Error(`There is no suite "${unknown}". "npm test -- --help" lists the suites.`)
  if (names !== undefined) return suites.filter(({ name }) => names.includes(name))
  const included = tiers.slice(0, tiers.findIndex((name) => name === tier) + 1)
  if (included.length === 0) throw new Error(`There is no tier "${tier}". Use one of: ${tiers.join(', ')}.`)
  return suites.filter((suite) => included.includes(suite.tier))
}

export function select (args: readonly string[]): readonly Selected[] {
  const valueOf = (name: string): string | undefined =>
    args.findLast((arg) => arg.startsWith(`--${name}=`))?.split('=')[1]
  const rest = args.filter((arg) => !/^--(?:tier|suite)=/.test(arg))
  const firstOption = rest.findIndex((arg) => arg.startsWith('-'))
  const options = firstOption === -1 ? [] : rest.splice(firstOption)
  const paths = rest.map((path) => path.replace(/^\.\//, ''))
  const candidates = suitesFor(valueOf('tier') ?? (paths.length > 0 ? 'all' : 'quick'), valueOf('suite')?.split(','))
  if (paths.length === 0) return candidates.map((suite) => ({ suite, args: options }))

  const taken = new Set<string>()
  const selected = candidates.flatMap((suite) => {
    const files = filesOf(suite).filter((file) => !taken.has(file) && paths.some((path) => file.includes(path)))
    for (const file of files) taken.add(file)
    return files.length === 0 ? [] : [{ suite, args: [...files, ...options] }]
  })
  const unmatched = paths.find((path) => ![...taken].some((file) => file.includes(path)))
  if (unmatched !== undefined) throw new Error(`No test file matches "${unmatched}".`)
  return selected
}
