/** Describes jobs, which are the publishes, syncs and backups that a server repeats by itself. */

export const jobKinds = ['publish', 'backup', 'sync'] as const
export type JobKind = typeof jobKinds[number]

/** What other trusted servers learn about a job. */
export interface JobSummary {
  readonly kind: JobKind
  /** The time between two runs, in ms. */
  readonly interval: number
  /** As Unix time in ms. A job exists only after its first success. */
  readonly lastSuccess: number
}

/** A file that the successful runs of a job have left out without a break. */
export interface LeftOutFile {
  readonly path: string
  /** The end of the first of these runs, as Unix time in ms. */
  readonly since: number
  /** How long the server has run since then, in ms. */
  readonly uptime: number
}

/** What a server knows about one of its own jobs. */
export interface JobStatus extends JobSummary {
  readonly id: string
  /** The name that is published or synced, or the folder of the backup. */
  readonly target: string
  /** The local time of the runs, such as `03:00`, if the job has one. */
  readonly at?: string | undefined
  /** The server's time zone, if the job has a local time. */
  readonly timeZone?: string | undefined
  /** How long the server has run since the last success, in ms. Sleep and downtime do not count. */
  readonly uptimeSinceSuccess: number
  /** Why the last run failed. Undefined if it succeeded. */
  readonly lastError?: string | undefined
  /** When that run ended, as Unix time in ms. Undefined if the server has restarted since. */
  readonly failedAt?: number | undefined
  /** The earliest time of the next run after a failure. Undefined if the job cannot run. */
  readonly nextTry?: number | undefined
  readonly isRunning: boolean
  /** The files that the last successful run has left out, oldest first. Undefined if there are none. */
  readonly leftOut?: readonly LeftOutFile[] | undefined
}

/** The jobs of one server. */
export interface LocalJobs {
  readonly list: () => readonly JobStatus[]
}
