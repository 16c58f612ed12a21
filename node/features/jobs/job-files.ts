/** Defines the files in the folder `jobs`, through which the commands and the server communicate. */
import { open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import type { Json } from '../../../src/base/encoding/go/json.ts'
import * as json from '../../../src/base/encoding/json-codec.ts'
import { jobKinds, type JobStatus } from '../../../src/features/jobs/types.ts'
import { makeFolder } from '../../system/chown.ts'
import { writeDurable } from '../../system/durable-write.ts'
import { codeOf, withHandle } from '../../system/files.ts'
import { type Job, maxLeftOut } from './job.ts'
import { isTimeOfDay, isTimeZone, isWholeDays } from './time-of-day.ts'

/** The server's record of a job. It repeats a part of the definition, to describe a job whose definition is damaged. */
export type JobState = Omit<JobStatus, 'id' | 'at'>

/** Asks the server for a run. A run with `firstArgs` is the first of its job. */
export interface RunRequest {
  readonly job: Job
  readonly firstArgs?: readonly string[] | undefined
}

export interface RunResult {
  readonly exitCode: number
  /** Why the run failed. Undefined if it succeeded, which it can do with an exit code other than 0. */
  readonly error?: string | undefined
}

/** The server's response to a request. It has neither field while the run is in progress. */
export interface RunReply {
  /** The target of the job that has to end first. */
  readonly behind?: string | undefined
  readonly result?: RunResult | undefined
}

interface Contents {
  readonly job: Job
  readonly state: JobState
  readonly request: RunRequest
  readonly reply: RunReply
}

/** A job has the files `job`, `state` and `log`. A request has `request`, `reply` and `output`. */
export type FileKind = keyof Contents | 'log' | 'output'

/** The maximum size of a JSON file, in bytes. */
const maxSize = 1_000_000
/** The longest interval of a job with a time of day, in ms. It keeps the next run within the range of dates. */
const maxDailyInterval = 3660 * 86_400_000
const idPattern = /^[\w-]{1,100}$/

const amount = json.checked(json.integer, (value) => Number.isSafeInteger(value) && value >= 0, 'a time is invalid')
const date = json.checked(amount, (value) => value < Date.UTC(10_000, 0), 'a date is invalid')
const leftOutFile = json.struct({ path: json.text, since: date, uptime: amount })
const description = {
  kind: json.choice(jobKinds),
  target: json.text,
  interval: json.checked(amount, (value) => value > 0, 'the interval is 0')
}
export const jobJson = json.checked(
  json.struct({
    id: json.checked(json.text, (id) => idPattern.test(id), 'the ID is invalid'),
    ...description,
    at: json.optional(json.checked(json.text, isTimeOfDay, 'the time of day is invalid')),
    args: json.listOf(json.text),
    environment: json.mapOf(json.text)
  }),
  ({ at, interval }) => at === undefined || (isWholeDays(interval) && interval <= maxDailyInterval),
  'the interval does not suit a time of day'
)
const codecs: { readonly [Kind in keyof Contents]: json.Codec<Contents[Kind]> } = {
  job: jobJson,
  state: json.struct({
    ...description,
    timeZone: json.optional(json.checked(json.text, isTimeZone, 'the time zone is unknown')),
    lastSuccess: date,
    uptimeSinceSuccess: amount,
    lastError: json.optional(json.text),
    isRunning: json.boolean,
    leftOut: json.optional(
      json.checked(json.listOf(leftOutFile), ({ length }) => length <= maxLeftOut, 'too many files')
    )
  }),
  request: json.struct({ job: jobJson, firstArgs: json.optional(json.listOf(json.text)) }),
  reply: json.struct({
    behind: json.optional(json.text),
    result: json.optional(json.struct({ exitCode: json.integer, error: json.optional(json.text) }))
  })
}

/** Decoding is strict, so that a server never runs a job of which it understands only a part. */
export const decodeFile = <Kind extends keyof Contents>(kind: Kind, text: string): Contents[Kind] =>
  codecs[kind].decode(JSON.parse(text) as Json, kind, true)

/** Returns the IDs of the files of one kind among the given file names. */
export const idsOf = (names: readonly string[], kind: FileKind): string[] =>
  names.filter((name) => name.endsWith(`.${kind}`)).map((name) => name.slice(0, -kind.length - 1))
    .filter((id) => idPattern.test(id))

/** Returns the substitute for a state that is missing or damaged. */
export const unknownState = (target: string): JobState => ({
  kind: 'backup',
  target,
  interval: 3_600_000,
  lastSuccess: 0,
  uptimeSinceSuccess: 0,
  isRunning: false
})

/** A job as it is stored. */
export interface StoredJob extends JobStatus {
  /** Undefined if the definition cannot be read. `lastError` then gives the reason. */
  readonly job: Job | undefined
}

export class JobFiles {
  readonly path: string

  /** `folder` is the configuration folder. */
  constructor (folder: string) {
    this.path = join(folder, 'jobs')
  }

  pathOf (id: string, kind: FileKind): string {
    if (!idPattern.test(id)) throw new Error(`${JSON.stringify(id)} is not the ID of a job`)
    return join(this.path, `${id}.${kind}`)
  }

  /** Returns the sorted names of all files. */
  async names (): Promise<string[]> {
    try {
      return (await readdir(this.path)).sort()
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return []
      throw error
    }
  }

  /** Returns undefined if the file does not exist. Rejects if it is damaged. */
  async read<Kind extends keyof Contents> (id: string, kind: Kind): Promise<Contents[Kind] | undefined> {
    const path = this.pathOf(id, kind)
    try {
      return await withHandle(open(path), async (file) => {
        if ((await file.stat()).size > maxSize) throw new Error('it is too large')
        return decodeFile(kind, await file.readFile('utf8'))
      })
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined
      throw new Error(`cannot read ${path}: ${errorText(error)}`, { cause: error })
    }
  }

  async write<Kind extends keyof Contents> (id: string, kind: Kind, value: Contents[Kind]): Promise<void> {
    await makeFolder(this.path, 0o700)
    await writeDurable(this.pathOf(id, kind), `${JSON.stringify(codecs[kind].encode(value), undefined, 2)}\n`, 0o600)
  }

  async remove (id: string, ...kinds: readonly FileKind[]): Promise<void> {
    for (const kind of kinds) await rm(this.pathOf(id, kind), { force: true })
  }

  /** Reads all jobs. A job without a readable state has the last success 0, and is therefore due. */
  async jobs (): Promise<StoredJob[]> {
    const jobs = await Promise.all(idsOf(await this.names(), 'job').map(async (id) => await this.#job(id)))
    return jobs.filter((each) => each !== undefined)
  }

  async #job (id: string): Promise<StoredJob | undefined> {
    const state: JobState = await this.read(id, 'state').catch(() => undefined)
      ?? unknownState(id)
    try {
      const found = await this.read(id, 'job')
      if (found === undefined) return undefined
      if (found.id !== id) throw new Error(`${this.pathOf(id, 'job')} contains the job ${found.id}`)
      const { kind, target, interval, at } = found
      return { ...state, id, kind, target, interval, at, job: found }
    } catch (error) {
      const lastError = `${errorText(error)}. Remove the job, and repeat its command with --every`
      return { ...state, id, lastError, job: undefined }
    }
  }
}
