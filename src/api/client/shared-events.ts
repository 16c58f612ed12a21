/**
 * Shares one event stream among all subscriptions of a client, because a browser opens at most six HTTP/1.1 connections
 * to a server. The stream asks only for the events that the subscriptions need. If a new subscription needs more, a
 * wider stream replaces it. A stream is never narrowed, and closes when the last subscription ends.
 */
import { Channel } from '../../base/async/bounded-queue.ts'
import { onAbort, startTimer } from '../../base/async/signals.ts'
import { type AbortOptions, type Clock, systemClock } from '../../base/component.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { ApiError } from '../errors.ts'
import { combined, covers, type EventFilter, matches, parseEventFilter } from '../event-filter.ts'
import { type ApiEvent, eventTypes, maxWaitingEvents, streamComments } from '../events.ts'
import { commentType, type SentEvent } from '../http/sse.ts'
import { eventFromJson } from '../json/events.ts'
import type { JsonClient } from './json-client.ts'
import { eventsQuery, type EventsRequest } from './requests/query.ts'
import { newRequestId } from './requests/request-id.ts'

/** An event, or the notice that a subscription receives every event from now on. */
export type Notice = ApiEvent | { readonly type: 'subscribed' }

interface Subscription {
  readonly filter: EventFilter
  readonly queue: Channel<Notice>
  /** True once a stream covers the filter. */
  isActive: boolean
}

interface Stream {
  readonly id: string
  readonly filter: EventFilter
  readonly abort: AbortController
  /** Resolves when the stream has been read to its end, with true if the server has handed it over to another. */
  handedOver?: Promise<boolean>
}

/**
 * The time in ms after which a silent stream counts as broken. Servers send a comment every 15 seconds, but a peer in a
 * hidden tab does so only once a minute.
 */
const idleTimeout = 70_000

export class SharedEvents {
  readonly #client: JsonClient
  readonly #clock: Clock
  readonly #subscriptions = new Set<Subscription>()
  #current: Stream | undefined
  /** The stream that is being opened, which then replaces the current one. */
  #next: Stream | undefined

  constructor (client: JsonClient, clock = systemClock) {
    this.#client = client
    this.#clock = clock
  }

  /** Yields the selected events until the connection closes. */
  async *events (request: EventsRequest & AbortOptions = {}): AsyncGenerator<ApiEvent> {
    for await (const notices of this.notices(request)) {
      for (const notice of notices) {
        request.signal?.throwIfAborted()
        if (notice.type !== 'subscribed') yield notice
      }
    }
  }

  /** Like `events`, but also reports when the subscription begins, and yields all waiting notices together. */
  async *notices (
    { signal, pinName, ...wanted }: EventsRequest & AbortOptions & { readonly pinName?: string | undefined }
  ): AsyncGenerator<readonly Notice[]> {
    signal?.throwIfAborted()
    const queue = new Channel<Notice>(maxWaitingEvents)
    const query = eventsQuery(wanted)
    if (pinName !== undefined) query.set('pin-name', pinName)
    const subscription = { filter: parseEventFilter(query), queue, isActive: false }
    this.#subscriptions.add(subscription)
    const unlisten = onAbort(signal, (reason) => this.#end([subscription], reason))
    // Wait for the other subscriptions of this tick, so that the first stream covers them too.
    queueMicrotask(() => this.#update())
    try {
      for await (const first of queue) {
        signal?.throwIfAborted()
        yield [first, ...takeAll(queue)]
      }
    } finally {
      unlisten()
      this.#end([subscription])
    }
  }

  /** Opens or closes a stream, if the subscriptions need that. */
  #update (): void {
    const all = [...this.#subscriptions]
    if (all.length === 0) {
      for (const stream of [this.#current, this.#next]) stream?.abort.abort()
      this.#current = this.#next = undefined
      return
    }
    if (this.#next !== undefined) return
    const current = this.#current
    for (const subscription of all) {
      if (subscription.isActive || current === undefined || !covers(current.filter, subscription.filter)) continue
      subscription.isActive = true
      enqueue(subscription, { type: 'subscribed' })
    }
    if (current !== undefined && all.every(({ isActive }) => isActive)) return
    const filter = combined(all.map((each) => each.filter))
    void this.#open(this.#next = { id: newRequestId(), filter, abort: new AbortController() }, all)
  }

  /** Opens a stream for `subscriptions`, and makes it the current one. Never rejects. */
  async #open (stream: Stream, subscriptions: readonly Subscription[]): Promise<void> {
    const previous = this.#current
    const items = this.#read(stream, previous)
    try {
      const { done, value: first } = await items.next()
      if (done === true) throw new ApiError(0, '/events: the response is empty')
      const [kind, sender] = first.type === commentType ? first.data.split(' ') : []
      // The previous stream has the earlier events, so it is read to its end first. pinswarm 0.5.0 cannot hand over a
      // stream, and neither can another server behind the same address. Events may then be missing.
      if (kind !== streamComments.continued) previous?.abort.abort()
      const isComplete = await previous?.handedOver === true && kind === streamComments.continued
      stream.abort.signal.throwIfAborted()
      for (const each of isComplete ? [] : this.#active()) enqueue(each, { type: 'events:dropped', data: 0 })
      this.#deliver(first, sender)
      this.#current = stream
      this.#next = undefined
      stream.handedOver = this.#follow(stream, items, sender)
      this.#update()
    } catch (error) {
      stream.abort.abort()
      await items.return().catch(() => {})
      if (this.#next !== stream) return
      this.#next = undefined
      // The active subscriptions can continue on the previous stream, if that is still open.
      this.#end(subscriptions.filter(({ isActive }) => !isActive || this.#current === undefined), error)
    }
  }

  /** Delivers the events of the current stream. Resolves with true if the server has handed it over. Never rejects. */
  async #follow (stream: Stream, items: AsyncIterable<SentEvent>, sender: string | undefined): Promise<boolean> {
    let isHandedOver = false
    let failure: [] | [unknown] = []
    try {
      for await (const item of items) {
        isHandedOver = item.type === commentType && item.data === streamComments.replaced
        if (isHandedOver || stream.abort.signal.aborted) break
        this.#deliver(item, sender)
      }
    } catch (error) {
      failure = [error]
    }
    const isWanted = !isHandedOver && !stream.abort.signal.aborted
    stream.abort.abort()
    if (this.#current === stream) {
      this.#current = undefined
      this.#end(isWanted ? this.#active() : [], ...failure)
    }
    return isHandedOver
  }

  /** Yields the events and comments of a stream. Throws if the server stays silent. */
  async *#read ({ id, filter, abort }: Stream, previous: Stream | undefined): AsyncGenerator<SentEvent, void> {
    const { types, cids, peers, names = [] } = filter
    // Ask for all types without naming them, because an older server refuses a type that it does not know.
    const named = types.size === eventTypes.length ? [] : [...types]
    const query = eventsQuery({ types: named, cids: cids && [...cids], peers: peers && [...peers] })
    for (const name of names) query.append('pin-name', name)
    query.set('stream', id)
    if (previous !== undefined) query.set('replaces', previous.id)
    const silence = new AbortController()
    const unlisten = onAbort(abort.signal, (reason) => silence.abort(reason))
    const watch = () =>
      startTimer(this.#clock, idleTimeout, () => silence.abort(new ApiError(0, 'the server is silent')))
    let stopTimer = watch()
    try {
      for await (const item of this.#client.eventStream(query, silence)) {
        stopTimer()
        yield item
        stopTimer = watch()
      }
    } finally {
      stopTimer()
      unlisten()
      silence.abort()
    }
  }

  #deliver ({ type, data }: SentEvent, sender: string | undefined): void {
    const event = type === commentType ? undefined : eventFromJson(type, parseJson(data))
    if (event === undefined) return
    for (const each of this.#subscriptions) if (matches(each.filter, event, sender)) enqueue(each, event)
  }

  #active (): readonly Subscription[] {
    return [...this.#subscriptions].filter(({ isActive }) => isActive)
  }

  /** Ends subscriptions. Each yields its waiting notices, and then throws the error if one is given. */
  #end (subscriptions: readonly Subscription[], ...error: [] | [unknown]): void {
    for (const subscription of subscriptions) {
      this.#subscriptions.delete(subscription)
      subscription.queue.end(...error)
    }
    this.#update()
  }
}

function* takeAll (queue: Channel<Notice>): Generator<Notice> {
  for (let notice = queue.takeReady(); notice !== undefined; notice = queue.takeReady()) yield notice
}

/** Never waits for a slow subscription, because that would delay the others. Drops its waiting events instead. */
function enqueue ({ queue }: Subscription, notice: Notice): void {
  if (queue.full) void queue.add({ type: 'events:dropped', data: [...takeAll(queue)].length })
  void queue.add(notice)
}

const shared = new WeakMap<JsonClient, SharedEvents>()

/** Returns the shared event stream of a client. */
export function sharedEventsOf (client: JsonClient): SharedEvents {
  const events = shared.get(client) ?? new SharedEvents(client)
  shared.set(client, events)
  return events
}
