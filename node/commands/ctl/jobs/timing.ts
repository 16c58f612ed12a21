/** Defines `--at`, and combines it with `--every`. */
import type { Job } from '../../../features/jobs/job.ts'
import { isTimeOfDay, isWholeDays } from '../../../features/jobs/time-of-day.ts'
import { type Flag, optional, UsageError, type Values } from '../command.ts'
import { everyFlag, intervalText } from './flags.ts'

const atFlag: Flag<string | undefined> = {
  ...optional('time', 'like --every 1d, but repeat at this local time, such as 03:00; --every can give more days'),
  read: (given) => {
    const time = given.padStart(5, '0')
    if (isTimeOfDay(time)) return time
    throw new UsageError('--at must be a time from 00:00 to 23:59, as in: --at 03:00')
  }
}

/** The flags that turn a command into a job. */
export const timingFlags = { every: everyFlag, at: atFlag } as const
export type TimingFlags = Values<typeof timingFlags>

type Timing = Pick<Job, 'interval' | 'at'>

export const createsJob = ({ every, at }: TimingFlags): boolean => every !== undefined || at !== undefined

export function timingOf ({ every: interval = 86_400_000, at }: TimingFlags): Timing {
  if (at === undefined || isWholeDays(interval)) return { interval, at }
  throw new UsageError('--at needs an interval of whole days. Leave out --every, or give one such as 1d or 7d')
}

/** Returns a phrase such as `1d at 03:00`. */
export const timingText = ({ interval, at }: Timing): string =>
  intervalText(interval) + (at === undefined ? '' : ` at ${at}`)
