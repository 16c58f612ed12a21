/**
 * Makes concurrent updates of the same published name take turns. With backoff alone, a client can starve: the client
 * whose update succeeded starts its next update first, and never notices that other clients are waiting.
 */
import { backoffTime } from '../../base/async/backoff.ts'
import { KeyedLock } from '../../base/async/keyed-lock.ts'
import { startTimer } from '../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../base/component.ts'
import { replaces, stateOf } from '../../content/versions/history.ts'
import { HeadsChangedError, type NameState, type NameVersion } from '../../content/versions/names.ts'

/**
 * How long the turn stays reserved for a client to retry, in ms, after its update was refused because the name's heads
 * had changed. This is the time after the first refusal. It doubles with each attempt.
 */
const firstReservation = 2000
/** The longest time for which one update can delay other updates of the same name, in ms. */
const longestTurn = 20_000
/** From this attempt on, an update ignores the versions that other servers publish during its turn. See `asOf`. */
const isolatedFrom = 5

/** Filters the state of a published name, and returns the part that a publish takes into account. */
export type View = (state: NameState | undefined) => NameState | undefined

export interface Attempt extends AbortOptions {
  readonly name: string
  readonly request: string
  readonly attempt?: number | undefined
}

interface Reservation {
  /** The heads of the name that were sent to the client when its last attempt was refused. */
  readonly heads: readonly NameVersion[]
  readonly endTurn: () => void
  readonly stopTimer: () => void
}

const everything: View = (state) => state

/**
 * Returns a view that hides the versions that other servers published after `heads`. Turns apply only on this server,
 * so other servers could otherwise change the heads before every attempt and make it fail. The update does not replace
 * the hidden versions: they become conflicts, as if they had arrived just after the update.
 */
const asOf = (heads: readonly NameVersion[], self: string): View => (state) =>
  stateOf(
    state?.versions.filter((version) =>
      version.author === self || heads.some((head) => head.cid === version.cid || replaces(head, version))
    ) ?? []
  )

export class UpdateTurns {
  readonly #clock: Clock
  readonly #self: string
  readonly #locks = new KeyedLock()
  readonly #reserved = new Map<string, Reservation>()

  constructor (clock: Clock, self: string) {
    this.#clock = clock
    this.#self = self
  }

  /**
   * Runs `publish` when it is the request's turn. If `publish` throws HeadsChangedError, the request keeps the turn for
   * its next attempt. A request without `attempt` runs without waiting for a turn.
   */
  async run<T> ({ name, request, attempt, signal }: Attempt, publish: (view: View) => Promise<T>): Promise<T> {
    if (attempt === undefined) return await publish(everything)
    const key = `${request}/${name}`
    const reservation = this.#take(key)
    const endTurn = reservation?.endTurn ?? await this.#awaitTurn(name, signal)
    try {
      const result = await publish(
        reservation !== undefined && attempt >= isolatedFrom ? asOf(reservation.heads, this.#self) : everything
      )
      endTurn()
      return result
    } catch (error) {
      if (error instanceof HeadsChangedError) {
        const expire = (): void => this.#take(key)?.endTurn()
        expire()
        const stopTimer = startTimer(this.#clock, backoffTime(attempt, firstReservation, longestTurn), expire)
        this.#reserved.set(key, { heads: error.heads, endTurn, stopTimer })
      } else endTurn()
      throw error
    }
  }

  #take (key: string): Reservation | undefined {
    const reservation = this.#reserved.get(key)
    this.#reserved.delete(key)
    reservation?.stopTimer()
    return reservation
  }

  /** Waits for a turn to update the name, and returns a function that ends the turn. */
  async #awaitTurn (name: string, signal: AbortSignal | undefined): Promise<() => void> {
    const release = await this.#locks.acquire(name, signal)
    const stopTimer = startTimer(this.#clock, longestTurn, release)
    return () => {
      stopTimer()
      release()
    }
  }
}
