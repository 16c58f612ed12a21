/** Follows the account of a customer. An upload token has no event stream, so the account is polled. */
import type { ClusterClient } from '../../../src/api/client.ts'
import type { Account } from '../../../src/api/client/account.ts'
import type { ApiEvent } from '../../../src/api/events.ts'
import { pauseFor } from '../../../src/base/async/signals.ts'
import { type AbortOptions, systemClock } from '../../../src/base/component.ts'
import { subscribeTo } from '../listeners.ts'
import type { CustomerAccount, Session } from './session.ts'

/** The time between two requests, in ms. */
const pollInterval = 10_000

export class AccountWatch implements CustomerAccount {
  readonly token: string
  state: Account
  readonly #listeners = new Set<() => void>()
  /** Aborted once this page has changed a name. */
  #changed = new AbortController()

  constructor (token: string, state: Account) {
    this.token = token
    this.state = state
  }

  readonly onChange = subscribeTo(this.#listeners)

  noteChange (): void {
    this.#changed.abort()
  }

  /** Yields `events:dropped` whenever the names may have changed, which makes the views load them again. */
  async *events (client: ClusterClient, { signal }: AbortOptions): AsyncGenerator<ApiEvent> {
    for (;;) {
      await pauseFor(systemClock, pollInterval, AbortSignal.any([this.#changed.signal, ...signal ? [signal] : []]))
      signal?.throwIfAborted()
      const [before, isChanged] = [this.state, this.#changed.signal.aborted]
      if (document.hidden && !isChanged) continue
      this.#changed = new AbortController()
      this.state = await client.account.get({ signal })
      if (!isChanged && JSON.stringify(this.state) === JSON.stringify(before)) continue
      for (const listener of this.#listeners) listener()
      yield { type: 'events:dropped', data: 0 }
    }
  }
}

/** Returns the name that a title stands for. The names of a customer begin with the prefix of their account. */
export const fullName = ({ account }: Session, title: string): string => (account?.state.prefix ?? '') + title
