/** Describes the jobs of a cluster, for the dashboard and for `pinswarm status`. */
import type { JobView } from '../../features/jobs/views.ts'
import { plural } from './format.ts'
import type { Headline } from './headline.ts'

/** Adds the overdue jobs to a headline, which must not look good while there are any. */
export function withJobs (headline: Headline, jobs: readonly JobView[]): Headline {
  const count = jobs.filter(({ overdue }) => overdue).length
  if (count === 0) return headline
  const short = `${plural(count, 'job')} ${count === 1 ? 'is' : 'are'} overdue`
  return headline.tone === 'good'
    ? { ...headline, tone: 'busy', sentence: `${headline.sentence}, but ${short}`, short }
    : { ...headline, notes: [...headline.notes, `${short}.`] }
}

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
