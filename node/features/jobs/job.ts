/** Defines a job, and how a server and the child process of a run communicate. */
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
  /** The arguments after the command, with absolute paths, and without the flags that apply only to the first run. */
  readonly args: readonly string[]
  /** The variables that locate the user's bases and caches. */
  readonly environment: Readonly<Record<string, string>>
}

/** `first` in the run that creates a job, and `repeat` in all others. */
export const runVariable = 'PINSWARM_JOB'
/** The job's interval in ms. */
export const intervalVariable = 'PINSWARM_JOB_INTERVAL'

/**
 * `progress` means that the work has advanced. `stored` makes a publish a success, whatever its exit code. A `notice` is raised
 * as an alert that has no end.
 */
export type JobMessage = 'progress' | 'stored' | { readonly notice: string }

export const isJobMessage = (value: unknown): value is JobMessage =>
  value === 'progress' || value === 'stored'
  || (typeof value === 'object' && value !== null && 'notice' in value && typeof value.notice === 'string')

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
