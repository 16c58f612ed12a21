/**
 * Requests a URL regularly while the files are safe. A monitoring service raises an alarm when the requests stop, which
 * also works when the whole cluster is down.
 */
import type { AbortOptions, Logger } from '../../base/component.ts'
import { errorText, every, monotonicTime } from '../../base/component.ts'
import { deliver, type DeliveryComponents } from './delivery.ts'
import type { HeartbeatState } from './types.ts'

export interface HeartbeatComponents extends DeliveryComponents {
  /** Returns the current URL, or an empty string. The URL is a secret. */
  readonly heartbeatUrl: () => string
  /** Returns why the files are not known to be safe, or undefined if they are. It is called up to once a second. */
  readonly whyNotSafe: () => string | undefined
  readonly log: Logger
}

/**
 * By default, Uptime Kuma expects a request every 60 s, so one may fail. Healthchecks accepts five per minute.
 */
const interval = 20_000
/** A withheld request is sent at the first poll that permits it, so a brief synchronization hardly delays it. */
const pollInterval = 1_000
/** The number of polls for which a request must be withheld before that is logged. Every start takes about 60. */
const quietPolls = 90
const receiver = 'the heartbeat URL'
/** Explains the responses of Healthchecks. An unknown response is not shown, because it could contain the URL. */
const refusals = new Map([
  ['OK (not found)', 'names a check that does not exist'],
  ['OK (rate limited)', 'receives too many requests, and has ignored this one. Give each server its own check']
])
const otherRefusal = 'has ignored the request. Open the URL in a browser to see why'

export class Heartbeat {
  readonly #components: HeartbeatComponents
  /** The URL to which the other fields refer. */
  #url = ''
  #state: HeartbeatState = {}
  #dueAt = -Infinity
  #withheldPolls = 0

  constructor (components: HeartbeatComponents) {
    this.#components = components
  }

  state (): HeartbeatState {
    return this.#url === this.#components.heartbeatUrl() ? this.#state : {}
  }

  /** Runs until the signal aborts. */
  async run (signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#components
    await every(clock, pollInterval, async (options) => await this.#poll(options), {
      signal,
      onError: (error) => {
        log[this.#state.error === undefined ? 'warn' : 'debug']('failed to send the heartbeat:', errorText(error))
        this.#state = { ...this.#state, error: errorText(error) }
      }
    })
  }

  async #poll (options: AbortOptions): Promise<void> {
    const { heartbeatUrl, whyNotSafe, clock, log } = this.#components
    const url = heartbeatUrl()
    if (url !== this.#url) [this.#url, this.#state, this.#dueAt, this.#withheldPolls] = [url, {}, -Infinity, 0]
    if (url === '' || monotonicTime(clock) < this.#dueAt) return
    const withheld = whyNotSafe()
    this.#state = { ...this.#state, withheld }
    this.#withheldPolls = withheld === undefined ? 0 : this.#withheldPolls + 1
    if (this.#withheldPolls === quietPolls) log.warn('the heartbeat is withheld, because', withheld)
    if (withheld !== undefined) return
    this.#dueAt = monotonicTime(clock) + interval
    // Older releases of Uptime Kuma accept only GET.
    const text = await deliver(this.#components, receiver, url, { method: 'GET' }, options)
    // Healthchecks responds with status 200 even if it ignores the request, and gives the reason in parentheses.
    const body = text.trim()
    if (body.startsWith('OK (')) throw new Error(`${receiver} ${refusals.get(body) ?? otherRefusal}`)
    this.#state = { last_sent: new Date(clock.now()).toISOString() }
  }
}
