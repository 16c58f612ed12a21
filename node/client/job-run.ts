/** Tells a command that it runs as a job, and lets it report to its server. */
import type { Environment } from '../../src/config/config.ts'
import type { PublishOptions } from '../../src/content/versions/names.ts'
import { intervalVariable, type JobMessage, runVariable } from '../features/jobs/job.ts'

export interface JobRun {
  /** False if nobody watches the run. */
  readonly isFirst: boolean
  /** The job's interval in ms. */
  readonly interval: number
  readonly report: (message: JobMessage) => void
}

const progressInterval = 1000

/** Returns undefined unless a server has started this process as a job. */
export function jobRunOf (environment: Environment): JobRun | undefined {
  if (environment[runVariable] === undefined) return undefined
  let reportedAt = -Infinity
  return {
    isFirst: environment[runVariable] === 'first',
    interval: Number(environment[intervalVariable]),
    report: (message) => {
      if (message === 'progress' && performance.now() - reportedAt < progressInterval) return
      reportedAt = performance.now()
      // Sending fails if the server has ended, which also aborts the command.
      process.send?.(message, () => {})
    }
  }
}

/** Returns true in a run of a job that nobody watches. */
export const isUnattended = (job: JobRun | undefined): boolean => job?.isFirst === false

/** The `keep-for` that the first run of a job gives to a name that has none, and no daily versions, in ms. */
const defaultKeepFor = 30 * 86_400_000

/** A sync runs often, and must not stop at the limit of versions, so its `keep-for` may always be thinned out. */
export const jobOptions = (job: JobRun | undefined, isSync = false): PublishOptions =>
  job === undefined ? {} : job.isFirst ? { defaultKeepFor, allowThinning: isSync } : { unattended: true }
