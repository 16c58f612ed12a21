/** Describes the jobs of a cluster, for the dashboard and for `pinswarm status`. */
import { moment, type TimeFormat } from '../../features/alerts/machines.ts'
import type { JobView } from '../../features/jobs/views.ts'
import { type Problem, sentences } from '../../model/problem.ts'
import { plural } from './format.ts'
import { type Headline, withCaveat } from './headline.ts'

const hasFailed = ({ local }: JobView): boolean => local?.error !== undefined

/** Adds the overdue jobs to a headline, or else the failed ones. */
export function withJobs (headline: Headline, jobs: readonly JobView[]): Headline {
  const [overdue, failed] = [jobs.filter((job) => job.overdue).length, jobs.filter(hasFailed).length]
  if (overdue > 0) return withCaveat(headline, `${plural(overdue, 'job')} ${overdue === 1 ? 'is' : 'are'} overdue`)
  return failed === 0
    ? headline
    : withCaveat(headline, `${plural(failed, 'job')} ${failed === 1 ? 'has' : 'have'} failed`)
}

/** Describes each job of the contacted server whose last run has failed. */
export const failedJobs = (jobs: readonly JobView[], formatTime: TimeFormat = moment): readonly Problem[] =>
  jobs.filter(hasFailed).map((job) => {
    const { error = '', running, failed_at: failedAt, next_try: nextTry } = job.local ?? {}
    return {
      title: `The ${jobTitle(job)} has failed${failedAt === undefined ? '' : ` (${formatTime(failedAt)})`}`,
      advice: sentences(
        `Cause: ${error.replace(/\.$/, '')}.`,
        running === true ? 'It is running again now.' : nextTry !== undefined && `Next try: ${formatTime(nextTry)}.`
      )
    }
  })

/** Sorts the overdue jobs first, so that a shortened list includes them. */
export const overdueFirst = (jobs: readonly JobView[]): readonly JobView[] =>
  jobs.toSorted((one, other) => Number(other.overdue) - Number(one.overdue))

/** Returns a phrase such as `backup to /mnt/disk`. The targets of other servers are unknown. */
export const jobTitle = ({ kind, local }: JobView): string =>
  local === undefined ? kind : `${kind} ${kind === 'backup' ? 'to' : 'of'} ${local.target}`

const units = [[86_400, 'd'], [3_600, 'h'], [60, 'min']] as const

/** Formats an interval without rounding, such as `36 h` or `1 d at 03:00`. */
export function intervalText ({ interval_seconds: seconds, local }: JobView): string {
  const [size, unit] = units.find(([each]) => seconds % each === 0) ?? [1, 's']
  return `${seconds / size} ${unit}${local?.at === undefined ? '' : ` at ${local.at}`}`
}

/** Returns `not overdue` rather than `ok` for a job of another server, because its failures are unknown. */
export function jobState ({ overdue, local }: JobView): 'overdue' | 'not overdue' | 'running' | 'failed' | 'ok' {
  if (overdue) return 'overdue'
  if (local === undefined) return 'not overdue'
  return local.running ? 'running' : local.error === undefined ? 'ok' : 'failed'
}
