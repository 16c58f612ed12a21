/** Defines a job, and how a server and the child process of a run communicate. */
import { isObject } from '../../../src/base/encoding/object-fields.ts'
import type { JobKind } from '../../../src/features/jobs/types.ts'
import type { OutputLine } from './run-log.ts'

export interface Job {
  readonly id: string
  /** The command. */
  readonly kind: JobKind
  /** The name that is published or synced, or the folder of the backup. */
  readonly target: string
  /** The time between two runs, in ms. */
  readonly interval: number
  /** The local time of the runs, such as `03:00`. The interval is then a number of days. */
  readonly at?: string | undefined
  /** The arguments after the command, with absolute paths, and without the flags that apply only to the first run. */
  readonly args: readonly string[]
  /** The variables that locate the user's bases and caches. */
  readonly environment: Readonly<Record<string, string>>
}

/** `first` in the run that creates a job, and `repeat` in all others. */
export const runVariable = 'PINSWARM_JOB'
/** The job's interval in ms. */
export const intervalVariable = 'PINSWARM_JOB_INTERVAL'

/** The number of left-out files that a run reports and a job remembers, and the length at which a path is cut off. */
export const [maxLeftOut, maxLeftOutPath] = [100, 1000]

/**
 * - `progress` means that the work has advanced.
 * - `stored` makes the run a success, whatever its exit code.
 * - `leftOut` names the files that such a run has not stored. Send it first, so that `stored` never arrives without it.
 * - A `notice` is raised as an alert that has no end.
 */
export type JobMessage = 'progress' | 'stored' | { readonly leftOut: readonly string[] } | { readonly notice: string }

export function isJobMessage (value: unknown): value is JobMessage {
  if (!isObject(value)) return value === 'progress' || value === 'stored'
  const { leftOut, notice } = value
  return 'leftOut' in value
    ? Array.isArray(leftOut) && leftOut.every((path) => typeof path === 'string')
    : typeof notice === 'string'
}

/** Returns the message about these files. Sorting lets every run report the same ones, if there are too many. */
export const leftOutMessage = (paths: Iterable<string>): { readonly leftOut: readonly string[] } => ({
  leftOut: [...paths].sort().slice(0, maxLeftOut)
})

/** The time in ms that a run gets to clean up after it is asked to stop. Its process is then killed. */
export const stopGrace = 20_000

export interface Run {
  readonly job: Job
  /** The arguments of the run that creates the job. Undefined in all other runs. */
  readonly firstArgs?: readonly string[] | undefined
  /** Asks the command to stop. */
  readonly signal: AbortSignal
  readonly onOutput: (line: OutputLine) => void
  readonly onMessage: (message: JobMessage) => void
}

/** Runs the command of a job, and resolves with its exit code. Rejects if it cannot be started, or is killed. */
export type Launch = (run: Run) => Promise<number>
