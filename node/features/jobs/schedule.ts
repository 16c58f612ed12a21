/**
 * Decides when jobs run, and measures the server's running time. "Schedule" in docs/reference/job-rules.md has the
 * rules. All times are in ms.
 */
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { type Clock, monotonicTime } from '../../../src/base/component.ts'
import type { Outcome } from './attempt.ts'
import type { StoredJob } from './job-files.ts'
import type { Job } from './job.ts'
import { aged, leftOutAfter } from './left-out.ts'
import { nextTimeOfDay, systemTimeZone } from './time-of-day.ts'

const [minute, hour] = [60_000, 3_600_000]
/** A call of `advance` that is this late means that the machine has slept, or that its clock was set forward. */
const wakeThreshold = 30_000
/** The shortest wait after a wake-up. Until its dead connections time out, a server believes that it is in sync. */
const wakeDelay = minute
/** The longest wait for the pinset after a start or a wake-up. */
const maxSyncWait = 10 * minute
/** More than the time by which daylight saving lengthens a day. */
const longDayMargin = 3 * hour

/** Returns the time at which a job that has succeeded is due again by the clock. */
export const dueTime = (
  { lastSuccess, interval, at, timeZone }: Pick<StoredJob, 'lastSuccess' | 'interval' | 'at' | 'timeZone'>
): number =>
  at === undefined ? lastSuccess + interval : nextTimeOfDay(lastSuccess, interval, at, timeZone ?? systemTimeZone())

export interface ScheduleComponents {
  readonly clock: Pick<Clock, 'now' | 'monotonic'>
  /** Returns true if the server is ready, and its pinset is current. */
  readonly isCurrent: () => boolean
  /** @default systemTimeZone */
  readonly timeZone?: (() => string) | undefined
}

/** The times of an entry are running times. */
interface Entry {
  stored: StoredJob
  lastSuccess: number
  succeededAt: number
  endedAt: number
  lastError: string | undefined
  failures: number
  /** The end of the last run as Unix time in ms, if it failed since the start. */
  failedAt?: number | undefined
  /** Their running times are those at the last success. */
  leftOut: StoredJob['leftOut']
}

/** Returns the running time at which a job that has failed is due again. */
const retryTime = ({ stored: { interval }, endedAt, failures }: Entry): number =>
  failures === 0 ? 0 : endedAt + backoffTime(failures, minute, Math.min(interval, hour))

export class Schedule {
  readonly #components: ScheduleComponents
  readonly #step: number
  readonly #entries = new Map<string, Entry>()
  #previous: { readonly wall: number, readonly monotonic: number }
  #uptime = 0
  /** The earliest and the latest end of the wait after a start or a wake-up. Undefined once it has ended. */
  #wait: readonly [number, number] | undefined = [0, maxSyncWait]
  #running: string | undefined
  /** The jobs that were due when the current round began, and have not run since. */
  #round = new Set<string>()

  /** `step` is the interval at which `advance` is called. */
  constructor (components: ScheduleComponents, step: number) {
    this.#components = components
    this.#step = step
    this.#previous = this.#time()
  }

  /** The running time since the start. */
  get uptime (): number {
    return this.#uptime
  }

  /** Adds the time since the last call. It is counted in steps, because only Linux stops its monotonic clock in sleep. */
  advance (): void {
    const [previous, now] = [this.#previous, this.#time()]
    this.#previous = now
    const elapsed = Math.max(now.monotonic - previous.monotonic, 0)
    const hasWoken = Math.max(elapsed, now.wall - previous.wall) > this.#step + wakeThreshold
    this.#uptime += hasWoken ? Math.min(elapsed, this.#step) : elapsed
    // An unfinished wait continues, or a laptop that is away and used only briefly would never run its jobs.
    if (hasWoken) this.#wait = [this.#uptime + wakeDelay, this.#wait?.[1] ?? this.#uptime + maxSyncWait]
    if (this.#wait === undefined || this.#uptime < this.#wait[0]) return
    if (this.#uptime >= this.#wait[1] || this.#components.isCurrent()) this.#wait = undefined
  }

  /** Replaces the definitions, and reads the time zone again. The stored state counts only for a job that is not known yet. */
  update (jobs: readonly StoredJob[]): void {
    for (const id of this.#entries.keys()) if (!jobs.some((job) => job.id === id)) this.#entries.delete(id)
    const { timeZone = systemTimeZone } = this.#components
    for (const job of jobs) {
      const stored = { ...job, timeZone: job.at === undefined ? undefined : timeZone() }
      const { id, lastSuccess, uptimeSinceSuccess, lastError } = stored
      const entry = this.#entries.get(id) ?? {
        stored,
        lastSuccess,
        succeededAt: this.#uptime - uptimeSinceSuccess,
        endedAt: 0,
        lastError,
        failures: 0,
        leftOut: aged(stored.leftOut, -uptimeSinceSuccess)
      }
      this.#entries.set(id, { ...entry, stored, ...stored.job === undefined && { lastError } })
    }
  }

  list (): StoredJob[] {
    return Array.from(this.#entries.values(), (entry) => {
      const { stored, lastSuccess, succeededAt, lastError, failedAt, leftOut } = entry
      const nextTry = this.#components.clock.now() + Math.max(0, Math.round(retryTime(entry) - this.#uptime))
      return {
        ...stored,
        lastSuccess,
        uptimeSinceSuccess: Math.round(this.#uptime - succeededAt),
        lastError,
        ...lastError !== undefined && stored.job !== undefined && { failedAt, nextTry },
        isRunning: stored.id === this.#running,
        leftOut: aged(leftOut, this.#uptime - succeededAt)
      }
    })
  }

  /** Returns the job to run now. Jobs run in rounds, so that one that is always due cannot starve the others. */
  next (): Job | undefined {
    if (this.#running !== undefined || this.#wait !== undefined) return undefined
    const due = [...this.#entries.values()].flatMap((entry) => this.#isDue(entry) ? entry.stored.job ?? [] : [])
    if (!due.some(({ id }) => this.#round.has(id))) this.#round = new Set(due.map(({ id }) => id))
    const round = due.filter(({ id }) => this.#round.has(id))
    // The backups then include the new versions.
    return round.find(({ kind }) => kind !== 'backup') ?? round[0]
  }

  begin (id: string): void {
    this.#running = id
    this.#round.delete(id)
  }

  /** Ends the current run. Without an outcome, the job stays as it was. */
  end (outcome?: Omit<Outcome, 'exitCode'>): void {
    const entry = this.#entries.get(this.#running ?? '')
    this.#running = undefined
    if (entry === undefined || outcome === undefined) return
    entry.endedAt = this.#uptime
    entry.lastError = outcome.error
    entry.failedAt = outcome.error === undefined ? undefined : this.#components.clock.now()
    entry.failures = outcome.error === undefined ? 0 : entry.failures + 1
    if (outcome.error !== undefined) return
    entry.lastSuccess = this.#components.clock.now()
    const before = aged(entry.leftOut, this.#uptime - entry.succeededAt)
    entry.leftOut = leftOutAfter(before, outcome.leftOut, entry.lastSuccess)
    entry.succeededAt = this.#uptime
  }

  #isDue (entry: Entry): boolean {
    const { stored, lastSuccess, succeededAt, lastError } = entry
    const { interval, at } = stored
    if (lastError !== undefined) return this.#uptime >= retryTime(entry)
    const [now, sinceByUptime] = [this.#components.clock.now(), this.#uptime - succeededAt]
    // A success in the future means that the clock was set back. The next run records a time that is valid again.
    if (now < lastSuccess) return sinceByUptime >= Math.min(interval, hour)
    return now >= dueTime({ ...stored, lastSuccess })
      || sinceByUptime >= interval + (at === undefined ? 0 : longDayMargin)
  }

  #time (): { readonly wall: number, readonly monotonic: number } {
    const { clock } = this.#components
    return { wall: clock.now(), monotonic: monotonicTime(clock) }
  }
}
