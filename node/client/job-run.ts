/** Tells a command that it runs as a job, and lets it report to its server. */
import type { Environment } from '../../src/config/config.ts'
import type { NameCipher } from '../../src/content/encryption/hidden-names.ts'
import type { PublishOptions } from '../../src/content/versions/names.ts'
import { hideText } from '../features/jobs/hidden-text.ts'
import { intervalVariable, type JobMessage, runVariable } from '../features/jobs/job.ts'

export interface JobRun {
  /** False if nobody watches the run. */
  readonly isFirst: boolean
  /** The job's interval in ms. */
  readonly interval: number
  readonly report: (message: JobMessage) => void
  /** Makes all later output, and the paths in reports, reach the server only in encrypted form. */
  readonly hideWith: (cipher: NameCipher) => void
  /** Encrypts a text that may contain file names, if `hideWith` was called. */
  readonly hidden: (text: string) => string
}

const progressInterval = 1000

/** Returns undefined unless a server has started this process as a job. */
export function jobRunOf (environment: Environment): JobRun | undefined {
  if (environment[runVariable] === undefined) return undefined
  let reportedAt = -Infinity
  let cipher: NameCipher | undefined
  const hidden = (text: string): string => cipher === undefined ? text : hideText(cipher, text)
  return {
    hidden,
    hideWith: (given) => void (cipher = given),
    isFirst: environment[runVariable] === 'first',
    interval: Number(environment[intervalVariable]),
    report: (message) => {
      if (message === 'progress' && performance.now() - reportedAt < progressInterval) return
      reportedAt = performance.now()
      // Sending fails if the server has ended, which also aborts the command.
      process.send?.(
        typeof message === 'object' && 'leftOut' in message ? { leftOut: message.leftOut.map(hidden) } : message,
        () => {}
      )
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
