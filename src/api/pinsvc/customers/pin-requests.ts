/** Keeps the requests of customers whose content is not complete yet, and works through them. */
import { CID } from 'multiformats/cid'
import { backoffTime } from '../../../base/async/backoff.ts'
import { KeyedLock } from '../../../base/async/keyed-lock.ts'
import { abortWith } from '../../../base/async/signals.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeable } from '../../../base/async/wakeable-sleep.ts'
import { type AbortOptions, errorText, monotonicTime, type Startable } from '../../../base/component.ts'
import { formatCount } from '../../../base/encoding/counts.ts'
import { type ErrorCode, errorCodeOf } from '../../../base/error-codes.ts'
import { DecodeError } from '../../../base/errors.ts'
import { prefixRange, type Store } from '../../../base/store/store.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { UnshareableError } from '../../../content/sites/unshareable.ts'
import type { Names, NameVersion } from '../../../content/versions/names.ts'
import { ApiError } from '../../errors.ts'
import type { Progress } from '../status.ts'
import { fetchRequest, type OutsideNetwork, StalledError } from './fetch-request.ts'
import { decodeRequest, encodeRequest, nameOfRequest, type PinRequest } from './request-record.ts'

export interface PinRequestsComponents extends Pick<PeerContext, 'clock' | 'consensus' | 'withdrawals' | 'log'> {
  readonly store: Store
  readonly names: Names
  /** Undefined unless the embedded store is on the public network. */
  readonly outside: OutsideNetwork | undefined
}

const [minute, day] = [60_000, 86_400_000]
/** The time for which a request is tried. One that has failed stays listed for `failedLifetime` after that. */
export const requestLifetime = day
const failedLifetime = 7 * day
/** The limits for the records, and for the attempts that run at once: of one customer, and of all. */
const maxRecords = { owner: 1000, all: 10_000 }
const maxRunning = { owner: 4, all: 32 }
/** Each transfer starts from the root again, and counts against the daily limits. */
const maxTransfers = 3

/** The refusals that a later attempt would get too. Their messages concern only the customer's own content. */
const refusals = new Set<ErrorCode | undefined>([
  'account_suspended',
  'content_denied',
  'forbidden',
  'hidden_file',
  'invalid_request',
  'name_encrypted',
  'name_shared',
  'quota_exceeded'
])

const prefix = '/customers/requests/'
const stalled = 'no node has delivered the content. Keep your node online, and connect it to the delegates'

interface Entry {
  request: PinRequest
  attempts: number
  transfers: number
  /** The monotonic time before which no attempt starts. */
  dueAt: number
  progress: Progress
  running?: { readonly stop: AbortController, readonly ended: Promise<void> } | undefined
}

export class PinRequests implements Startable {
  readonly components: PinRequestsComponents
  /** Changes to the requests of one customer run one at a time. */
  readonly locks = new KeyedLock()
  /** The entries by the name under which they will be stored, oldest first. */
  readonly #entries = new Map<string, Entry>()
  readonly #tasks: TaskGroup
  readonly #idle: Wakeable

  constructor (components: PinRequestsComponents) {
    this.components = components
    this.#tasks = new TaskGroup(components, 'warn')
    this.#idle = new Wakeable(components.clock)
  }

  async start (): Promise<void> {
    const { store, log } = this.components
    for await (const entries of store.entries(prefixRange(prefix))) {
      for (const [key, value] of entries) {
        const request = decodeRequest(new TextDecoder().decode(value))
        if (request === undefined) log.error(`the record of a customer's pin request is damaged: ${key}`)
        else this.#track(request)
      }
    }
    this.#tasks.spawn('fetching the pins of customers', async ({ signal }) => {
      while (!signal.aborted) await this.#idle.sleep(this.#startDue(), signal)
    })
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Returns the requests of a customer that have no version yet. */
  of (owner: string): ReadonlyArray<Readonly<Pick<Entry, 'request' | 'progress'>>> {
    return [...this.#entries.values()].filter(({ request }) => request.owner === owner)
  }

  /** Stores a request durably, in the place of any other one for the same name. */
  async add (request: PinRequest): Promise<void> {
    const name = nameOfRequest(request)
    if (!this.#entries.has(name)) await this.#makeRoom(request.owner)
    await this.#halt(name)
    await this.#save(request)
    this.#track(request)
    this.#idle.wake()
  }

  /** Deletes the request for a name. Its attempt has ended when this resolves, but may have written the version. */
  async cancel (name: string): Promise<void> {
    await this.#halt(name)
    await this.#delete(name)
  }

  async cancelAll (owner: string): Promise<void> {
    for (const { request } of this.of(owner)) await this.cancel(nameOfRequest(request))
  }

  #track (request: PinRequest): void {
    const { failure: details } = request
    const progress: Progress = { status: details === undefined ? 'queued' : 'failed', details }
    this.#entries.set(nameOfRequest(request), { request, attempts: 0, transfers: 0, dueAt: -Infinity, progress })
  }

  async #save (request: PinRequest): Promise<void> {
    const value = new TextEncoder().encode(encodeRequest(request))
    await this.components.store.batch([{ type: 'put', key: prefix + nameOfRequest(request), value }], { sync: true })
  }

  async #delete (name: string): Promise<void> {
    await this.components.store.batch([{ type: 'del', key: prefix + name }], { sync: true })
    this.#entries.delete(name)
  }

  /** Ends the running attempt for a name, and delays the next one until the caller has changed its record. */
  async #halt (name: string): Promise<void> {
    const entry = this.#entries.get(name)
    entry?.running?.stop.abort(new Error('the request was cancelled'))
    await entry?.running?.ended
    if (entry !== undefined) entry.dueAt = monotonicTime(this.components.clock) + minute
  }

  /** Deletes a failed request if a limit is reached. Throws if there is none. */
  async #makeRoom (owner: string): Promise<void> {
    const own = this.of(owner)
    const isOwnFull = own.length >= maxRecords.owner
    if (!isOwnFull && this.#entries.size < maxRecords.all) return
    const failed = (isOwnFull ? own : [...this.#entries.values()]).find(({ request }) => request.failure !== undefined)
    if (failed !== undefined) return await this.#delete(nameOfRequest(failed.request))
    throw new ApiError(
      429,
      isOwnFull
        ? `this account has ${
          formatCount(maxRecords.owner)
        } waiting requests, which is the limit. Wait for them, or remove some`
        : 'this server has too many waiting requests. Try again later'
    )
  }

  /** Starts the attempts that are due, first those of new requests. Returns the time in ms until the next look. */
  #startDue (): number {
    const { clock } = this.components
    const [now, entries] = [monotonicTime(clock), [...this.#entries.values()]]
    const running = entries.filter((entry) => entry.running !== undefined)
    const waiting = entries.filter((entry) => entry.running === undefined && entry.request.failure === undefined)
    for (
      const entry of waiting.filter(({ dueAt }) => dueAt <= now).sort((one, other) => one.attempts - other.attempts)
    ) {
      if (running.length >= maxRunning.all) break
      if (running.filter(({ request }) => request.owner === entry.request.owner).length >= maxRunning.owner) continue
      const stop = new AbortController()
      const unlink = abortWith(stop, this.#tasks.signal)
      const ended = this.#tasks.track(this.#attempt(entry, stop)).finally(() => {
        unlink()
        entry.running = undefined
        this.#idle.wake()
      })
      running.push(Object.assign(entry, { running: { stop, ended } }))
    }
    for (const { request } of entries) {
      if (request.failure === undefined || clock.now() < request.deadline + failedLifetime) continue
      this.#tasks.spawn('deleting a failed pin request', async () =>
        await this.locks.run(request.owner, async () => {
          if (this.#entries.get(nameOfRequest(request))?.request === request) await this.#delete(nameOfRequest(request))
        }))
    }
    return waiting.reduce((soonest, { dueAt }) => dueAt > now ? Math.min(soonest, dueAt - now) : soonest, day)
  }

  /** Never rejects. */
  async #attempt (entry: Entry, abort: { readonly signal: AbortSignal }): Promise<void> {
    const [{ outside, clock, log }, { request }] = [this.components, entry]
    const onTransfer = (): void => {
      entry.transfers++
      entry.progress = { status: 'pinning' }
    }
    try {
      if (outside === undefined) throw new Error('ipfs_connector.helia.network is no longer "public"')
      const { version, missingCopies } = await fetchRequest({ ...this.components, outside }, request, onTransfer, abort)
      if (missingCopies === undefined) await this.#removeReplaced(version, abort)
      await this.#delete(nameOfRequest(request))
    } catch (error) {
      entry.dueAt = monotonicTime(clock) + backoffTime(++entry.attempts, 1000, 10 * minute)
      if (abort.signal.aborted) return
      const isRefused = refusals.has(errorCodeOf(error)) || error instanceof DecodeError
        || error instanceof UnshareableError
      const isInternal = !isRefused && !(error instanceof StalledError)
      // Other errors can name machines and paths.
      if (isInternal) log.warn(`failed to store a pin of the customer ${request.owner}:`, errorText(error))
      const details = isRefused
        ? errorText(error)
        : isInternal
        ? 'the server could not store the content. Its operator finds the cause in the log'
        : stalled
      if (!isRefused && entry.transfers < maxTransfers && clock.now() < request.deadline) {
        entry.progress = { status: 'queued', details }
        return
      }
      entry.request = { ...request, failure: details }
      entry.progress = { status: 'failed', details }
      await this.#save(entry.request).catch((cause: unknown) =>
        log.warn('failed to save a pin request:', errorText(cause))
      )
    }
  }

  /** Frees the quota of a replaced pin at once, because the Pinning Service API cannot remove old versions. */
  async #removeReplaced ({ name, cid }: NameVersion, abort: AbortOptions): Promise<void> {
    const { names, consensus: { log } } = this.components
    const state = await names.get(name, abort)
    for (const old of state?.current.cid === cid ? state.versions : []) {
      if (old.cid !== cid) await log.delete(CID.parse(old.cid), abort)
    }
    await log.settled()
  }
}
