/** Keeps one event stream open for the whole page and reconnects when it breaks. */
import type { ApiEvent } from '../../../src/api/events.ts'
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { onAbort, pauseFor, withTimeout } from '../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { AbortOptions, Clock } from '../../../src/base/component.ts'
import { errorText, systemClock } from '../../../src/base/component.ts'
import { subscribeTo } from '../listeners.ts'
import type { EventType, Live, LiveState } from './session.ts'

export interface LiveSource {
  readonly events: (options: AbortOptions) => AsyncIterable<ApiEvent>
  /** Resolves if the peer responds. */
  readonly probe: (options: AbortOptions) => Promise<unknown>
  /**
   * How long to wait, in ms, for `probe` to find a connected cluster peer before the page shows that it is offline. If
   * this is set, `probe` is also called whenever the peer's connection changes.
   * @default such changes trigger no probe
   */
  readonly recheckAfter?: number | undefined
  /** Returns true while the peer's first attempt to connect still runs, which extends `recheckAfter`. */
  readonly isConnecting?: (() => boolean) | undefined
}

export interface LiveOptions {
  /** Initial retry delay in ms. It doubles up to 15 s. @default 500 */
  readonly retryAfter?: number | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

class IsolatedError extends Error {
  constructor () {
    super('no other machine is reachable')
  }
}
const noResponse = 'the machine did not respond'

const maxDelay = 15_000
const probeTimeout = 5_000

/** Provides a peer's live events and connection state by reading its event stream. Runs until `stop` is called. */
export class LiveStream implements Live {
  state: LiveState = 'connecting'
  #failure: unknown
  readonly #source: LiveSource
  readonly #clock: Clock
  readonly #firstWait: number
  readonly #tasks = new TaskGroup()
  readonly #states = new Set<() => void>()
  readonly #listeners = new Set<
    { readonly types: readonly EventType[], readonly listener: (event: ApiEvent) => void }
  >()
  #wake = new AbortController()
  #wasInterrupted = false
  #hasEnded = false

  constructor (source: LiveSource, { retryAfter = 500, clock = systemClock }: LiveOptions = {}) {
    this.#source = source
    this.#clock = clock
    this.#firstWait = retryAfter
  }

  /** Opens the stream and keeps it open; resolves after `stop`. */
  async run (): Promise<void> {
    let failures = 0
    while (!this.#tasks.signal.aborted) {
      this.#wake = new AbortController()
      await this.#connect()
      if (this.state === 'live') failures = 0
      if (this.#tasks.signal.aborted) return
      this.#wasInterrupted = true
      this.#set('offline')
      // A peer in this browser still takes files while it is alone, and their events would be lost during a pause.
      if (this.isIsolated) continue
      await pauseFor(
        this.#clock,
        backoffTime(++failures, this.#firstWait, maxDelay),
        AbortSignal.any([this.#tasks.signal, this.#wake.signal])
      )
    }
  }

  /** Retries immediately. If the peer in this page has failed permanently, reloads the page to restart it. */
  readonly retry = (): void => {
    if (this.#hasEnded) location.reload()
    else this.#wake.abort()
  }

  stop (): void {
    this.#tasks.abort()
  }

  get failure (): string | undefined {
    return this.#failure === undefined ? undefined : errorText(this.#failure)
  }

  get isIsolated (): boolean {
    return this.#failure instanceof IsolatedError
  }

  /** Marks the peer as permanently stopped for the given reason. */
  end (reason: string): void {
    this.#hasEnded = true
    this.stop()
    this.#failure = reason
    this.#set('offline')
  }

  readonly onState = subscribeTo(this.#states)

  readonly subscribe = (types: readonly EventType[], listener: (event: ApiEvent) => void): () => void => {
    const entry = { types, listener }
    this.#listeners.add(entry)
    return () => {
      this.#listeners.delete(entry)
    }
  }

  /** Opens the event stream and reads it until it breaks. */
  async #connect (): Promise<void> {
    const broken = new AbortController()
    const signal = AbortSignal.any([this.#tasks.signal, this.#wake.signal, broken.signal])
    const reading = this.#read(signal)
    // The timer below fires if the peer is slow to answer `probe`. With a remote peer, it aborts the connection
    // attempt, which is then retried. With a peer in this browser, it shows the offline state while the attempt keeps
    // waiting for a cluster peer.
    const { recheckAfter, isConnecting } = this.#source
    const onSlowProbe = (): void => {
      if (recheckAfter === undefined) broken.abort(new Error(noResponse))
      else if (isConnecting?.() === true) slowProbe = setTimeout(onSlowProbe, recheckAfter)
      else {
        this.#failure = new IsolatedError()
        this.#set('offline')
      }
    }
    let slowProbe = setTimeout(onSlowProbe, recheckAfter ?? maxDelay)
    try {
      // Treats a successful probe as a sign that the stream is open, because the stream sends nothing until an event
      // occurs.
      await Promise.race([
        this.#source.probe({ signal }),
        reading.then(() => {
          throw new Error('the event stream ended')
        })
      ])
      clearTimeout(slowProbe)
      this.#opened()
      await Promise.race([reading, this.#untilProbeFails(signal)])
      this.#failure = 'the event stream ended'
    } catch (error) {
      if (!this.#hasEnded) this.#failure = error
    } finally {
      clearTimeout(slowProbe)
      broken.abort()
      // Ignore the rejection, because it either comes from `broken.abort()` or is already recorded in `failure`.
      await reading.catch(() => {})
    }
  }

  /**
   * Checks that the peer is still reachable, and rejects once a check fails. A check runs when the network state or
   * page visibility changes, because a network failure does not end the event stream. If the peer runs in this browser,
   * a check also runs when its connection to the cluster changes.
   */
  async #untilProbeFails (signal: AbortSignal): Promise<never> {
    const { recheckAfter, probe } = this.#source
    const { promise, reject } = Promise.withResolvers<never>()
    const check = (): void => {
      withTimeout(this.#clock, recheckAfter ?? probeTimeout, { signal }, probe).catch(() => {
        reject(recheckAfter === undefined ? new Error(noResponse) : new IsolatedError())
      })
    }
    for (const type of ['online', 'offline', 'visibilitychange']) {
      addEventListener(type, check, { signal, capture: true })
    }
    const unsubscribe = recheckAfter === undefined
      ? undefined
      : this.subscribe(['peer:disconnected', 'connection:changed'], check)
    onAbort(signal, (reason) => {
      unsubscribe?.()
      reject(reason)
    })
    return await promise
  }

  async #read (signal: AbortSignal): Promise<void> {
    for await (const event of this.#source.events({ signal })) this.#emit(event)
  }

  #opened (): void {
    this.#failure = undefined
    this.#set('live')
    if (this.#wasInterrupted) this.#emit({ type: 'events:dropped', data: 0 })
    this.#wasInterrupted = false
  }

  #emit (event: ApiEvent): void {
    for (const { types, listener } of this.#listeners) if (types.includes(event.type)) listener(event)
  }

  #set (state: LiveState): void {
    if (this.state === state) return
    this.state = state
    for (const listener of this.#states) listener()
  }
}
