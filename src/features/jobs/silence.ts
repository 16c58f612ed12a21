/** Decides when a job is overdue, and describes overdue jobs for alerts. */
import { plural } from '../../base/encoding/counts.ts'
import { printable } from '../../base/encoding/printable.ts'
import { listText } from '../../base/format-list.ts'
import { sentences } from '../../model/problem.ts'
import type { JobReport } from './reports.ts'
import type { JobStatus, LeftOutFile } from './types.ts'

const hour = 3_600_000
const day = 24 * hour
/** The number of jobs that one alert describes, and of the files that it names for each. */
const maxDescribed = 3
const maxErrorLength = 500

const overdueTime = ({ interval }: JobStatus): number => Math.max(2 * interval, hour)

const lacksSuccess = (job: JobStatus): boolean => job.uptimeSinceSuccess >= overdueTime(job)

const overdueFiles = (job: JobStatus): readonly LeftOutFile[] =>
  job.leftOut?.filter(({ uptime }) => uptime >= overdueTime(job)) ?? []

/** Returns true if one of this server's own jobs has not succeeded, or has left out the same file, for too long. */
export const isOverdue = (job: JobStatus): boolean => lacksSuccess(job) || overdueFiles(job).length > 0

/** Returns true if a job of another server is overdue. That server may be a laptop, which is often off for days. */
export const isSilent = ({ interval, silence }: JobReport): boolean => silence >= Math.max(2 * interval, 7 * day)

const durationText = (ms: number): string =>
  ms < 2 * day ? plural(Math.floor(ms / hour), 'hour') : plural(Math.floor(ms / day), 'day')

const subjectOf = (machine: string, { kind, target }: JobStatus): string =>
  `The ${kind === 'backup' ? 'backup to' : `${kind} of`} ${target} on ${machine}`

function leftOutSentences (machine: string, job: JobStatus): string {
  const files = overdueFiles(job)
  const paths = files.slice(0, maxDescribed).map(({ path }) => printable(path))
  const duration = durationText(Math.min(...files.map(({ uptime }) => uptime)))
  return `${subjectOf(machine, job)} has left out ${listText(paths, files.length)} for ${duration}. `
    + `For the cause and the remedy, run "pinswarm jobs log ${job.id}"`
}

function failureSentences (machine: string, job: JobStatus): string {
  const { id, uptimeSinceSuccess, lastError = '', isRunning } = job
  const error = lastError.replaceAll(/\s+/g, ' ').trim().slice(0, maxErrorLength).toWellFormed().replace(/\.$/, '')
  return sentences(
    `${subjectOf(machine, job)} has not succeeded for ${durationText(uptimeSinceSuccess)}.`,
    error !== '' && `The last error was: ${error}.`,
    isRunning && 'It is running now.',
    !isRunning && error === '' && 'It is waiting for another job, or for the pinset to synchronize.',
    `To retry the job, run "pinswarm jobs run ${id}". To remove it, run "pinswarm jobs rm ${id}"`
  )
}

/** Returns the alert's text for this server's own jobs, or undefined if none is overdue. */
export function overdueText (machine: string, jobs: readonly JobStatus[]): string | undefined {
  const overdue = jobs.filter(isOverdue)
  if (overdue.length === 0) return undefined
  const more = overdue.length - maxDescribed
  return [
    ...overdue.slice(0, maxDescribed).map((job) =>
      (lacksSuccess(job) ? failureSentences : leftOutSentences)(machine, job)
    ),
    ...more > 0 ? [`To see ${plural(more, 'more overdue job')}, run "pinswarm jobs"`] : []
  ].join('. ')
}

/** Returns the alert's text for the jobs of another server, or undefined if none is overdue. */
export function silentText (machine: string, reports: readonly JobReport[]): string | undefined {
  const silent = reports.filter(isSilent)
  const [first] = silent
  if (first === undefined) return undefined
  const duration = durationText(Math.min(...silent.map(({ silence }) => silence)))
  const jobs = silent.length === 1 ? `its ${first.kind} job` : `${silent.length} jobs`
  return `${machine} has reported no success of ${jobs} for ${duration}. `
    + 'Check that it is on and connected, and run "pinswarm jobs" there. '
    + 'If it is gone for good, remove it with "pinswarm peers rm"'
}
