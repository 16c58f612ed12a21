/** Remembers the jobs of other servers across restarts, and counts how long each has been without a success. */
import { isObject } from '../../base/encoding/object-fields.ts'
import { decodeReports, type JobReport, successKey } from './reports.ts'
import { isSilent } from './silence.ts'

/** Durable JSON records, such as those of the history. */
export interface Records {
  readonly get: (key: string) => unknown
  readonly set: (key: string, value: unknown) => void
}

const recordKey = 'jobs'
/** The number of servers whose jobs are remembered. It keeps the record below the size limit of the history. */
export const maxServers = 1000
/** A crash loses at most this many ms of the counted time. */
const saveInterval = 600_000

export class RemoteJobs {
  readonly #records: Records
  readonly #byServer = new Map<string, readonly JobReport[]>()
  #unsavedTime = 0

  /** `records` must be loaded. */
  constructor (records: Records) {
    this.#records = records
    const stored = records.get(recordKey)
    for (const [id, value] of Object.entries(isObject(stored) ? stored : {})) this.#put(id, decodeReports(value))
  }

  of (id: string): readonly JobReport[] {
    return this.#byServer.get(id) ?? []
  }

  /** Replaces the jobs of a server. A job that has not succeeded again keeps the time that was counted here. */
  replace (id: string, reports: readonly JobReport[]): void {
    const counted = new Map(this.of(id).map((report) => [successKey(report), report.silence]))
    this.#put(
      id,
      reports.map((each) => ({ ...each, silence: Math.max(each.silence, counted.get(successKey(each)) ?? 0) }))
    )
    this.save()
  }

  /** Forgets the jobs of all other servers than these. */
  retain (ids: ReadonlySet<string>): void {
    for (const id of this.#byServer.keys()) if (!ids.has(id)) this.replace(id, [])
  }

  /** Adds `ms` to the silence of every job, except those of the servers in `excused`. */
  pass (ms: number, excused: ReadonlySet<string> = new Set()): void {
    const silentCount = (): number => [...this.#byServer.values()].flat().filter(isSilent).length
    const before = silentCount()
    for (const [id, reports] of this.#byServer) {
      if (!excused.has(id)) this.#put(id, reports.map((report) => ({ ...report, silence: report.silence + ms })))
    }
    this.#unsavedTime += ms
    // A job that has become overdue is saved at once, because a crash would otherwise end its alert.
    if (this.#unsavedTime >= saveInterval || silentCount() > before) this.save()
  }

  save (): void {
    this.#unsavedTime = 0
    this.#records.set(recordKey, this.#byServer.size === 0 ? undefined : Object.fromEntries(this.#byServer))
  }

  #put (id: string, reports: readonly JobReport[]): void {
    if (reports.length === 0) this.#byServer.delete(id)
    else if (this.#byServer.has(id) || this.#byServer.size < maxServers) this.#byServer.set(id, reports)
  }
}
