/** Runs the jobs that are due and the runs that commands request, one at a time, and keeps the files of their states. */
import { copyFile } from 'node:fs/promises'
import { errorText, type Logger } from '../../../src/base/component.ts'
import type { JobStatus, LocalJobs } from '../../../src/features/jobs/types.ts'
import { attempt, type Outcome } from './attempt.ts'
import { maskedJob, maskText } from './hidden-text.ts'
import { idsOf, type JobFiles, type RunRequest, unknownState } from './job-files.ts'
import type { Launch } from './job.ts'
import { leftOutAfter } from './left-out.ts'
import { RunLog } from './run-log.ts'
import { Schedule, type ScheduleComponents } from './schedule.ts'

// All times are running times, in ms.
/** A run that reports no progress for this long is stopped. */
const stallTimeout = 30 * 60_000
/** The interval at which the definitions are read although no file was added or removed. */
const reloadInterval = 60_000
/** The interval at which the running time is saved. A crash loses at most this much of it. */
const saveInterval = 10 * 60_000

export interface RunnerComponents extends ScheduleComponents {
  readonly files: JobFiles
  readonly launch: Launch
  readonly log: Logger
  /** Raises an alert about a single event. */
  readonly notify?: (text: string) => void
}

interface CurrentRun extends RunRequest {
  /** The ID of the request, unless the schedule has started the run. */
  readonly request: string | undefined
  readonly controller: AbortController
  progressAt: number
  hasStalled: boolean
}

export class JobRunner implements LocalJobs {
  readonly #components: RunnerComponents
  readonly #files: JobFiles
  readonly #schedule: Schedule
  /** The requests in their order of arrival, with the target that each was last reported to wait for. */
  readonly #requests = new Map<string, { readonly behind: string } | 'new' | 'taken'>()
  #current: CurrentRun | undefined
  #ended = Promise.resolve()
  #saved = Promise.resolve()
  #listing = ''
  #loadedAt = 0
  #savedAt = 0

  /** `step` is the interval in ms at which `poll` is called. */
  constructor (components: RunnerComponents, step: number) {
    this.#components = components
    this.#files = components.files
    this.#schedule = new Schedule(components, step)
  }

  list (): readonly JobStatus[] {
    return this.#schedule.list().map(maskedJob)
  }

  /** Reads the jobs, and deletes what an earlier process has left. Nobody may be watching an old request any more. */
  async open (): Promise<void> {
    await this.#try('cleaning up the folder of jobs', async () => {
      const names = await this.#files.names()
      const jobs = idsOf(names, 'job')
      for (const kind of ['request', 'reply', 'output', 'state', 'log'] as const) {
        for (const id of idsOf(names, kind)) if (!jobs.includes(id)) await this.#files.remove(id, kind)
      }
    })
    await this.#load()
    await this.#save()
  }

  /** Starts and stops runs as needed. Does not wait for a run. Calls must not overlap. */
  async poll (): Promise<void> {
    const schedule = this.#schedule
    schedule.advance()
    const names = await this.#files.names().catch(() => [])
    const isStale = names.join() !== this.#listing || schedule.uptime - this.#loadedAt >= reloadInterval
    this.#listing = names.join()
    if (isStale || schedule.next() !== undefined) await this.#load()

    const requests = idsOf(names, 'request')
    for (const id of [...this.#requests.keys()].filter((each) => !requests.includes(each))) {
      this.#requests.delete(id)
      // A command that has given up may not have seen the last reply.
      await this.#try(
        'cleaning up after a request for a job',
        async () => await this.#files.remove(id, 'reply', 'output')
      )
    }
    for (const id of requests) if (!this.#requests.has(id)) this.#requests.set(id, 'new')
    this.#supervise()
    for (const [id, state] of this.#requests) {
      if (state !== 'taken') await this.#try('answering a request for a job', async () => await this.#answer(id, state))
    }

    const job = this.#current === undefined ? schedule.next() : undefined
    if (job !== undefined) this.#start({ job }, undefined)
    else if (schedule.uptime - this.#savedAt >= saveInterval) await this.#save()
  }

  /** Resolves when the current run has ended. */
  async idle (): Promise<void> {
    await this.#ended
  }

  /** Stops the current run, and saves the running time. Call it after the last `poll`. */
  async close (): Promise<void> {
    this.#current?.controller.abort(new Error('the server is stopping'))
    await this.idle()
    this.#schedule.advance()
    await this.#save()
  }

  async #load (): Promise<void> {
    this.#loadedAt = this.#schedule.uptime
    const zones = (): string => this.#schedule.list().map(({ timeZone }) => timeZone).join('')
    const before = zones()
    this.#schedule.update(
      await this.#files.jobs().catch((error: unknown) => {
        // The folder cannot be listed. Its jobs must not vanish, because they would then raise no alert.
        const known = this.#schedule.list()
        return (known.length > 0 ? known : [{ ...unknownState(this.#files.path), id: 'unknown' }])
          .map((each) => ({ ...each, job: undefined, lastError: `cannot read the jobs: ${errorText(error)}` }))
      })
    )
    // `jobs` computes the next run in the server's time zone.
    if (zones() !== before) await this.#save()
  }

  #supervise (): void {
    const run = this.#current
    if (run === undefined || run.controller.signal.aborted) return
    if (run.request !== undefined && !this.#requests.has(run.request)) {
      run.controller.abort(new Error('the run was cancelled'))
    } else if (run.firstArgs === undefined && !this.#schedule.list().some(({ id }) => id === run.job.id)) {
      run.controller.abort(new Error('the job was removed'))
    } else if (this.#schedule.uptime - run.progressAt >= stallTimeout) {
      run.hasStalled = true
      run.controller.abort(new Error(`the run was stopped after ${stallTimeout / 60_000} minutes without progress`))
    }
  }

  async #answer (id: string, state: { readonly behind: string } | 'new'): Promise<void> {
    const behind = this.#current?.job.target
    if (behind !== undefined) {
      if (state !== 'new' && state.behind === behind) return
      this.#requests.set(id, { behind })
      await this.#files.write(id, 'reply', { behind })
      return
    }
    this.#requests.set(id, 'taken')
    try {
      const request = await this.#files.read(id, 'request')
      if (request === undefined) return
      const { firstArgs } = request
      // The job may have been replaced or removed while the request was waiting.
      const saved = this.#schedule.list().find((each) => each.id === request.job.id)
      const job = firstArgs === undefined ? saved?.job : request.job
      if (job === undefined) throw new Error(saved?.lastError ?? 'the job was removed')
      await this.#files.write(id, 'reply', {})
      this.#start({ job, firstArgs }, id)
    } catch (error) {
      new RunLog([this.#files.pathOf(id, 'output')]).add({ stream: 'err', text: `error: ${errorText(error)}` })
      await this.#files.write(id, 'reply', { result: { exitCode: 1, error: errorText(error) } })
    }
  }

  #start (what: RunRequest, request: string | undefined): void {
    const controller = new AbortController()
    const run = this.#current = { ...what, request, controller, progressAt: this.#schedule.uptime, hasStalled: false }
    this.#schedule.begin(run.job.id)
    this.#ended = this.#run(run).finally(() => this.#current = undefined)
  }

  async #run (run: CurrentRun): Promise<void> {
    const { job, firstArgs, request, controller: { signal } } = run
    const files = this.#files
    await this.#save(job.id)
    const result = await attempt(this.#components.launch, {
      job,
      firstArgs,
      signal,
      logs: [
        ...request === undefined ? [] : [files.pathOf(request, 'output')],
        ...firstArgs === undefined ? [files.pathOf(job.id, 'log')] : []
      ],
      onProgress: () => run.progressAt = this.#schedule.uptime,
      onNotice: (text) => this.#components.notify?.(maskText(text, '(hidden)'))
    })
    // Neither a failed first run nor an interruption is a failure of the saved job.
    const counts = result.error === undefined || (firstArgs === undefined && (!signal.aborted || run.hasStalled))
    this.#schedule.end(counts ? result : undefined)
    const { log } = this.#components
    if (result.error === undefined) log.info(`the ${job.kind} job for ${job.target} has succeeded`)
    else log[counts ? 'warn' : 'info'](`the ${job.kind} job for ${job.target} has failed:`, result.error)
    await this.#save(job.id)
    if (request !== undefined) {
      await this.#try('reporting the result of a job', async () => await this.#finish(run, request, result))
    }
  }

  async #finish ({ job, firstArgs }: RunRequest, request: string, result: Outcome): Promise<void> {
    const files = this.#files
    if (!this.#requests.has(request)) {
      await files.remove(request, 'reply', 'output')
      return
    }
    if (firstArgs !== undefined && result.error === undefined) {
      await this.#try('saving the state of a job', async () => {
        const [now, replaced] = [this.#components.clock.now(), this.#schedule.list().find(({ id }) => id === job.id)]
        const success = { lastSuccess: now, uptimeSinceSuccess: 0, isRunning: false }
        const leftOut = leftOutAfter(replaced?.leftOut, result.leftOut, now)
        await files.write(job.id, 'state', { ...job, ...success, leftOut })
        await copyFile(files.pathOf(request, 'output'), files.pathOf(job.id, 'log'))
      })
    }
    await files.write(request, 'reply', { result })
  }

  /** Saves the state of one job, or of all. Writes do not overlap, so that an old state cannot replace a newer one. */
  async #save (id?: string): Promise<void> {
    if (id === undefined) this.#savedAt = this.#schedule.uptime
    await (this.#saved = this.#saved.then(async () => {
      for (const status of this.#schedule.list().filter((each) => (id ?? each.id) === each.id)) {
        await this.#try('saving the state of a job', async () => await this.#files.write(status.id, 'state', status))
      }
    }))
  }

  /** Logs a failure, because jobs must go on while the disk of the configuration folder is full. */
  async #try (name: string, work: () => Promise<void>): Promise<void> {
    await work().catch((error: unknown) => this.#components.log.warn(`${name} failed:`, errorText(error)))
  }
}
