/**
 * Sends alerts and their resolutions to a webhook, at least once and in order. The history is the queue: only the ID
 * of the last delivered entry is stored.
 */
import { backoffTime } from '../../base/async/backoff.ts'
import type { AbortOptions, Logger } from '../../base/component.ts'
import { errorText, every, timeSince } from '../../base/component.ts'
import { printable } from '../../base/encoding/printable.ts'
import { deliver, type DeliveryComponents } from './delivery.ts'
import type { History } from './history.ts'
import type { HistoryEntry, HistoryKind, WebhookState } from './types.ts'
import { webhookBody } from './webhook-formats.ts'

export interface WebhookComponents extends DeliveryComponents {
  readonly history: History
  /** Returns the current URL, or an empty string. The URL is a secret. */
  readonly url: () => string
  readonly sender: () => { readonly id: string, readonly peername: string }
  readonly log: Logger
}

type WebhookEvent = Pick<HistoryEntry, 'id' | 'time' | 'text' | 'alert' | 'peer' | 'count'> & {
  readonly status: keyof typeof labels
}

const labels = { firing: 'ALERT', resolved: 'RESOLVED', notice: 'NOTICE', test: 'TEST' }
const statuses: Partial<Record<HistoryKind, WebhookEvent['status']>> = {
  'alert:raised': 'firing',
  'alert:resolved': 'resolved',
  'notice:raised': 'notice'
}

const cursorKey = 'webhook'
const pollInterval = 1_000
const firstDelay = 5_000
const longestDelay = 900_000
/** The number of events that `text` spells out. Chat services truncate or reject long messages. */
const maxLines = 10

export class Webhook {
  readonly #components: WebhookComponents
  #failed: { readonly url: string, readonly at: number, readonly count: number, readonly error: string } | undefined

  constructor (components: WebhookComponents) {
    this.#components = components
  }

  state (): WebhookState {
    const url = this.#components.url()
    return url === ''
      ? { pending: 0 }
      : { pending: this.#pending().length, error: this.#failed?.url === url ? this.#failed.error : undefined }
  }

  /** Runs until the signal aborts. */
  async run (signal: AbortSignal): Promise<void> {
    const { history, clock, log } = this.#components
    // If the store has lost the newest entries, their IDs are used again.
    const lastId = history.entries()[0]?.id ?? 0
    if (this.#cursor() > lastId) history.set(cursorKey, lastId)
    await every(clock, pollInterval, async (options) => await this.#deliver(options), {
      signal,
      onError: (error) => {
        log[this.#failed?.count === 1 ? 'warn' : 'debug'](
          'failed to send alerts to the webhook, and will try again:',
          errorText(error)
        )
      }
    })
  }

  /** Sends a test message. Rejects with the reason if it is not accepted. */
  async test (options: AbortOptions = {}): Promise<void> {
    const url = this.#components.url()
    const time = new Date(this.#components.clock.now()).toISOString()
    try {
      await this.#send(url, [{ id: 0, time, status: 'test', text: 'Alerts of this machine arrive here' }], options)
    } catch (error) {
      // `state` reports the failure, but it does not delay the next alert.
      if (options.signal?.aborted !== true) this.#failed = { url, at: -Infinity, count: 0, error: errorText(error) }
      throw error
    }
    this.#failed = undefined
  }

  #cursor (): number {
    const stored = this.#components.history.get(cursorKey)
    return typeof stored === 'number' ? stored : 0
  }

  /** Returns the events that are not delivered yet, oldest first. */
  #pending (): readonly WebhookEvent[] {
    const { history } = this.#components
    const cursor = this.#cursor()
    return history.entries().flatMap(({ id, time, kind, text, alert, peer, count }) => {
      const status = statuses[kind]
      return status === undefined || id <= cursor ? [] : [{ id, time, status, alert, peer, count, text }]
    }).reverse()
  }

  async #deliver (options: AbortOptions): Promise<void> {
    const { history, clock } = this.#components
    const url = this.#components.url()
    const failed = this.#failed?.url === url ? this.#failed : undefined
    if (failed !== undefined && timeSince(clock, failed.at) < backoffTime(failed.count, firstDelay, longestDelay)) {
      return
    }
    const events = this.#pending()
    const last = events.at(-1)
    if (last === undefined) return
    try {
      // Without a URL, the events are skipped, so that a webhook that is set later receives no old ones.
      if (url !== '') await this.#send(url, events, options)
    } catch (error) {
      this.#failed = { url, at: clock.now(), count: (failed?.count ?? 0) + 1, error: errorText(error) }
      throw error
    }
    this.#failed = undefined
    history.set(cursorKey, last.id)
  }

  /** Rejects with an error that contains no part of the URL. */
  async #send (address: string, events: readonly WebhookEvent[], options: AbortOptions): Promise<void> {
    const source = this.#components.sender()
    const lines = events.slice(-maxLines).map(({ status, text }) => `${labels[status]}: ${text}`)
    const omitted = events.length > maxLines ? [`${events.length - maxLines} earlier events are in the history`] : []
    const message = {
      lines: [...omitted, ...lines, `Reported by the pinswarm machine ${source.peername}`].map(printable),
      isUrgent: events.some(({ status }) => status === 'firing' || status === 'test'),
      details: { source, events }
    }
    const { type, body } = webhookBody(new URL(address), message)
    const request = { method: 'POST', headers: { 'Content-Type': type }, body } as const
    await deliver(this.#components, 'the webhook', address, request, options)
  }
}
