/** Defines `--every`, and decides which runs of a job get each of the other flags. */
import type { JobKind } from '../../../../src/features/jobs/types.ts'
import type { Job } from '../../../features/jobs/job.ts'
import { type Copies, copiesText } from '../../copies.ts'
import { quoted } from '../../invocation.ts'
import { dashed, type Flag, type Flags, ifGiven, UsageError } from '../command.ts'
import { duration } from '../flags/duration.ts'

const [minInterval, maxInterval] = [60_000, 366 * 86_400_000]
const interval = duration(
  "run now, and let this machine's server repeat the command at this interval, such as 6h, 1d or weekly"
)
const intervalWords = new Map([
  ['hourly', '1h'],
  ['hour', '1h'],
  ['daily', '1d'],
  ['day', '1d'],
  ['weekly', '7d'],
  ['week', '7d']
])

export const everyFlag = ifGiven<number>({
  ...interval,
  read: (given, ...rest) => {
    const ms = Math.round(interval.read(intervalWords.get(given.toLowerCase()) ?? given, ...rest))
    if (ms < minInterval) throw new UsageError('--every must be at least 1m. Give a unit, as in 30m, 6h or 1d')
    if (ms > maxInterval) throw new UsageError('--every must be at most 366d')
    return ms
  }
})

const units = [['d', 86_400_000], ['h', 3_600_000], ['m', 60_000]] as const

/** Formats an interval as `--every` accepts it, such as `36h`. */
export function intervalText (ms: number): string {
  const [unit, size] = units.find(([, each]) => ms % each === 0) ?? ['s', 1000]
  return `${ms / size}${unit}`
}

/**
 * - `always`: every run gets the flag, so its value is saved.
 * - `first`: only the first run gets it.
 * - `never`: no run gets it.
 * - `refused`: it cannot be used with `--every`.
 */
export type FlagRule = 'always' | 'first' | 'never' | 'refused'

const firstOnly = (...keys: readonly string[]) => Object.fromEntries(keys.map((key) => [key, 'first' as const]))

export const flagRules: Readonly<Record<JobKind, Readonly<Record<string, FlagRule>>>> = {
  publish: {
    every: 'never',
    at: 'never',
    name: 'always',
    site: 'always',
    // A shared name accepts no version without it. A later run refuses to share a name that has become private.
    share: 'always',
    exclude: 'always',
    ignoreFile: 'always',
    excludeBase: 'always',
    maxSize: 'always',
    // The name or the folder remembers these. If a job repeated them, it would undo a later change.
    keep: 'first',
    keepFor: 'first',
    keepDaily: 'first',
    keepMonthly: 'first',
    copies: 'first',
    allowHidden: 'first',
    preserveMode: 'first',
    preserveMtime: 'first',
    merge: 'first',
    encryptTo: 'first',
    unexclude: 'first',
    allowPlaintext: 'first',
    allowKeys: 'first',
    // These override a check, which needs a person.
    allowShrink: 'first',
    confirm: 'first',
    changeRecipients: 'first',
    hideNames: 'first',
    visibleNames: 'first',
    full: 'first',
    // A job that waited for an offline machine would delay all others. Missing copies have their own alert.
    wait: 'first',
    waitTimeout: 'first',
    quiet: 'first',
    dryRun: 'refused'
  },
  sync: {
    every: 'never',
    at: 'never',
    name: 'always',
    share: 'always',
    identity: 'always',
    ...firstOnly(
      'keep',
      'keepFor',
      'keepDaily',
      'keepMonthly',
      'copies',
      'allowHidden',
      'preserveMode',
      'preserveMtime',
      'encryptTo',
      'exclude',
      'ignoreFile',
      'excludeBase',
      'unexclude',
      'allowPlaintext',
      'allowKeys',
      'allowShrink',
      'confirm',
      'emptyTrash',
      'visibleNames',
      'wait',
      'waitTimeout'
    ),
    dryRun: 'refused'
  },
  backup: {
    every: 'never',
    at: 'never',
    name: 'always',
    namePrefix: 'always',
    metadata: 'always',
    owner: 'always',
    searchTimeout: 'always',
    verify: 'refused',
    acceptLoss: 'refused',
    snapshot: 'refused'
  }
}

/** Returns the words that give a flag this value. */
function wordsOf (key: string, flag: Flag<unknown>, value: unknown): readonly string[] {
  if (value === flag.initial) return []
  const name = `--${dashed(key)}`
  if (value === true) return [name]
  if (key === 'copies') return [`${name}=${copiesText(value as Copies)}`]
  return [value].flat().map((each) => `${name}=${String(each)}${flag.value === 'duration' ? 'ms' : ''}`)
}

/** Returns the flags of the first run and of the later ones. Throws UsageError for a flag that a job cannot have. */
export function splitFlags (kind: JobKind, flags: Flags, values: Readonly<Record<string, unknown>>) {
  const [first, later]: [string[], string[]] = [[], []]
  for (const [key, flag] of Object.entries(flags)) {
    const [rule = 'refused', words] = [flagRules[kind][key], wordsOf(key, flag, values[key])]
    if (rule === 'refused' && words.length > 0) throw new UsageError(`--every cannot be used with --${dashed(key)}`)
    if (rule === 'always' || rule === 'first') first.push(...words)
    if (rule === 'always') later.push(...words)
  }
  return { first, later }
}

/** Returns the command of a job's later runs, for display. */
export const commandOf = ({ kind, args }: Pick<Job, 'kind' | 'args'>): string => [kind, ...args].map(quoted).join(' ')
