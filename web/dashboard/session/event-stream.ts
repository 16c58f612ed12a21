/** Keeps one stream of events open for the whole page, and opens it again when it breaks. */
import type { ApiEvent } from '../../../src/api/events.ts'
import { backoffTime } from '../../../src/async/backoff.ts'
import { onAbort, pauseFor, withTimeout } from '../../../src/async/signals.ts'
import type { AbortOptions, Clock } from '../../../src/component.ts'
import { errorText, systemClock } from '../../../src/component.ts'
import type { EventType, Live, LiveState } from './session.ts'

export interface LiveSource {
  readonly events: (options: AbortOptions) => AsyncIterable<ApiEvent>
  /** Resolves when the peer answers at all. */
  readonly probe: (options: AbortOptions) => Promise<unknown>
  /**
   * How long `probe` may wait for a member, in ms, before the page counts as offline. It is called again after a member
   * has left.
   * @default not asked
   */
  readonly recheckAfter?: number | undefined
}

export interface LiveOptions {
  /** First wait before trying again, in ms; it doubles up to 15 s. @default 500 */
  readonly retryAfter?: number | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/** Why a peer without any member counts as offline. */
export const noMember = 'no member is in reach'
const noAnswer = 'no answer'

const longestWait = 15_000
const answersWithin = 5_000

/** A `Live` over a client's event stream; runs until `stop`. */
export class LiveStream implements Live {
  state: LiveState = 'connecting'
  failure: string | undefined
  readonly #source: LiveSource
  readonly #clock: Clock
  readonly #firstWait: number
  readonly #abort = new AbortController()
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
    while (!this.#abort.signal.aborted) {
      this.#wake = new AbortController()
      await this.#once()
      if (this.state === 'live') failures = 0
      if (this.#abort.signal.aborted) return
      this.#wasInterrupted = true
      this.#set('offline')
      await pauseFor(
        this.#clock,
        backoffTime(++failures, this.#firstWait, longestWait),
        AbortSignal.any([this.#abort.signal, this.#wake.signal])
      )
    }
  }

  /** Tries again now; a peer that ended in this page starts with the page. */
  readonly retry = (): void => {
    if (this.#hasEnded) location.reload()
    else this.#wake.abort()
  }

  stop (): void {
    this.#abort.abort()
  }

  /** The peer is gone for good, for this reason. */
  end (reason: string): void {
    this.#hasEnded = true
    this.stop()
    this.failure = reason
    this.#set('offline')
  }

  readonly onState = (listener: () => void): () => void => {
    this.#states.add(listener)
    return () => {
      this.#states.delete(listener)
    }
  }

  readonly subscribe = (types: readonly EventType[], listener: (event: ApiEvent) => void): () => void => {
    const entry = { types, listener }
    this.#listeners.add(entry)
    return () => {
      this.#listeners.delete(entry)
    }
  }

  /** One stream, from its start to its break. */
  async #once (): Promise<void> {
    const broken = new AbortController()
    const signal = AbortSignal.any([this.#abort.signal, this.#wake.signal, broken.signal])
    const reading = this.#read(signal)
    // Where a member is waited for, it may be for ever; who does not answer is asked anew.
    const { recheckAfter } = this.#source
    const alone = setTimeout(() => {
      if (recheckAfter === undefined) return broken.abort(new Error(noAnswer))
      this.failure = noMember
      this.#set('offline')
    }, recheckAfter ?? longestWait)
    try {
      // The stream says nothing until something happens: that the peer answers tells that it is open.
      await Promise.race([
        this.#source.probe({ signal }),
        reading.then(() => {
          throw new Error('the stream of events ended')
        })
      ])
      clearTimeout(alone)
      this.#opened()
      await Promise.race([reading, this.#lost(signal)])
      this.failure = 'the stream of events ended'
    } catch (error) {
      if (!this.#hasEnded) this.failure = errorText(error)
    } finally {
      clearTimeout(alone)
      broken.abort()
      await reading.catch(() => {})
    }
  }

  /**
   * Rejects once the peer stops answering. This is needed because a broken network ends no stream, and a member that
   * leaves may have been the last.
   */
  async #lost (signal: AbortSignal): Promise<never> {
    const { recheckAfter, probe } = this.#source
    const { promise, reject } = Promise.withResolvers<never>()
    const check = (): void => {
      withTimeout(this.#clock, recheckAfter ?? answersWithin, { signal }, probe).catch(() => {
        reject(new Error(recheckAfter === undefined ? noAnswer : noMember))
      })
    }
    for (const type of ['online', 'offline', 'visibilitychange']) {
      addEventListener(type, check, { signal, capture: true })
    }
    const unsubscribe = recheckAfter === undefined ? undefined : this.subscribe(['peer:disconnected'], check)
    onAbort(signal, (reason) => {
      unsubscribe?.()
      reject(reason)
    })
    return await promise
  }

  async #read (signal: AbortSignal): Promise<void> {
    for await (const event of this.#source.events({ signal })) this.#tell(event)
  }

  #opened (): void {
    this.failure = undefined
    this.#set('live')
    if (this.#wasInterrupted) this.#tell({ type: 'events:dropped', data: 0 })
    this.#wasInterrupted = false
  }

  #tell (event: ApiEvent): void {
    for (const { types, listener } of this.#listeners) if (types.includes(event.type)) listener(event)
  }

  #set (state: LiveState): void {
    if (this.state === state) return
    this.state = state
    for (const listener of this.#states) listener()
  }
}
