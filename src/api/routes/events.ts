/** `GET /events`: streams this peer's events live. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { anySignal, onAbort } from '../../base/async/signals.ts'
import { every } from '../../base/component.ts'
import { decodeCid } from '../../base/encoding/content-name.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import { peerIdOfText } from '../../base/encoding/parse-address.ts'
import type { Cluster, ClusterEvents } from '../../cluster/cluster.ts'
import { healthApi } from '../definitions/health.ts'
import { badRequest, orBadRequest } from '../errors.ts'
import type { ApiEvent } from '../events.ts'
import { eventTypes, isEventType } from '../events.ts'
import { ApiResponse } from '../http/response.ts'
import { encodeComment, encodeSentEvent } from '../http/sse.ts'
import { eventDataToJson } from '../json/events.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

/**
 * Maximum number of events queued for a slow client. On overflow, the queued events are dropped and the client is
 * notified.
 */
const maxWaiting = 10_000
/** Interval between keep-alive messages, in ms. They stop proxies and clients from treating the connection as idle. */
const heartbeat = 15_000

type Listeners = { readonly [K in keyof ClusterEvents]: (event: ClusterEvents[K]) => ApiEvent }
const eventOf: Listeners = {
  'pin:added': ({ detail }) => ({ type: 'pin:added', data: detail }),
  'pin:removed': ({ detail }) => ({ type: 'pin:removed', data: detail.toString() }),
  'status:changed': ({ detail }) => ({ type: 'status:changed', data: detail }),
  'pin:progressed': ({ detail }) => ({ type: 'pin:progressed', data: detail }),
  'peer:connected': ({ detail }) => ({ type: 'peer:connected', data: detail.toString() }),
  'peer:disconnected': ({ detail }) => ({ type: 'peer:disconnected', data: detail.toString() }),
  'alert:raised': ({ detail }) => ({ type: 'alert:raised', data: detail }),
  'member:changed': ({ detail }) => ({ type: 'member:changed', data: detail }),
  'sync:progressed': ({ detail }) => ({ type: 'sync:progressed', data: detail }),
  'connection:changed': ({ detail }) => ({ type: 'connection:changed', data: detail })
}

/** The queue of unread events for one client. */
class Outbox {
  readonly #waiting: ApiEvent[] = []
  #dropped = 0
  #isHeartbeatDue = false
  #wake: () => void = () => {}

  push (event: ApiEvent): void {
    if (this.#waiting.length >= maxWaiting) {
      this.#waiting.length = 0
      this.#dropped += maxWaiting
    }
    this.#waiting.push(event)
    this.#wake()
  }

  beat (): void {
    this.#isHeartbeatDue = true
    this.#wake()
  }

  /** Wakes the `read` loop, so that it can check whether its signal has aborted. */
  wake (): void {
    this.#wake()
  }

  /** Yields the encoded events. Ends as soon as `isAuthorized` returns false, without sending the queued events. */
  async *read (signal: AbortSignal, isAuthorized: () => Promise<boolean>): AsyncGenerator<Uint8Array> {
    yield encodeComment('connected')
    while (!signal.aborted) {
      const events = this.#waiting.splice(0)
      if (this.#dropped > 0) events.unshift({ type: 'events:dropped', data: this.#dropped })
      this.#dropped = 0
      if (events.length > 0 || this.#isHeartbeatDue) {
        if (!await isAuthorized()) return
        for (const event of events) yield encode(event)
        if (events.length > 0) continue
        this.#isHeartbeatDue = false
        yield encodeComment('keep-alive')
        continue
      }
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#wake = resolve
      await promise
    }
  }
}

const encode = (event: ApiEvent): Uint8Array =>
  encodeSentEvent({ type: event.type, data: encodeJson(eventDataToJson(event)) })

interface EventFilter {
  readonly types: ReadonlySet<string>
  /** Send only events about these CIDs. If undefined, all events match, including events that have no CID. */
  readonly cids: ReadonlySet<string> | undefined
  /** Send only events about these peers. If undefined, all events match, including events that have no peer. */
  readonly peers: ReadonlySet<string> | undefined
}

/**
 * Returns the CID and peer that an event refers to. Pinset events have no peer; status and progress events refer to
 * this peer.
 */
function subjectOf (event: ApiEvent, self: PeerId): { readonly cid?: CID | string, readonly peer?: PeerId | string } {
  switch (event.type) {
    case 'pin:added':
      return { cid: event.data.cid }
    case 'pin:removed':
      return { cid: event.data }
    case 'status:changed':
      return event.data
    case 'pin:progressed':
      return { cid: event.data.cid, peer: self }
    case 'sync:progressed':
    case 'connection:changed':
      return { peer: self }
    case 'peer:connected':
    case 'peer:disconnected':
      return { peer: event.data }
    case 'alert:raised':
      return { peer: event.data.peer }
    case 'member:changed':
      return { peer: event.data.id }
    case 'events:dropped':
      return {}
  }
}

const isIn = (set: ReadonlySet<string> | undefined, value: CID | PeerId | string | undefined): boolean =>
  set === undefined || (value !== undefined && set.has(value.toString()))

function listen<K extends keyof ClusterEvents> (
  cluster: Cluster,
  type: K,
  { cids, peers }: EventFilter,
  outbox: Outbox
): () => void {
  const listener = (given: ClusterEvents[K]): void => {
    const event = eventOf[type](given)
    const { cid, peer } = subjectOf(event, cluster.peerId)
    if (isIn(cids, cid) && isIn(peers, peer)) outbox.push(event)
  }
  cluster.addEventListener(type, listener)
  return () => {
    cluster.removeEventListener(type, listener)
  }
}

async function* stream (
  { cluster, clock, request, closing, isStillAuthorized }: RouteContext,
  wanted: EventFilter
): AsyncGenerator<Uint8Array> {
  const signal = anySignal([request.signal, closing])
  const outbox = new Outbox()
  const names = Object.keys(eventOf) as Array<keyof ClusterEvents>
  const removers = names.filter((name) => wanted.types.has(name)).map((name) => listen(cluster, name, wanted, outbox))
  const end = new AbortController()
  const removeAbortListener = onAbort(signal, () => {
    outbox.wake()
  })
  const beating = every(clock, heartbeat, () => {
    outbox.beat()
  }, { signal: end.signal, onError: () => {} })
  try {
    yield* outbox.read(signal, isStillAuthorized)
  } finally {
    removeAbortListener()
    signal.clear()
    for (const stop of removers) stop()
    end.abort()
    await beating
  }
}

function typesOf ({ query }: RouteContext): ReadonlySet<string> {
  const text = query.get('types') ?? ''
  if (text === '') return new Set(eventTypes)
  const types = text.split(',')
  const unknown = types.find((type) => !isEventType(type))
  if (unknown !== undefined) {
    throw badRequest(
      `types: ${JSON.stringify(unknown.slice(0, 64))} is not an event type. Valid types: ${eventTypes.join(', ')}`
    )
  }
  return new Set(types)
}

/** Parses a comma-separated parameter into canonical strings. Returns undefined if it is empty. */
function listed (
  query: URLSearchParams,
  name: string,
  parse: (text: string) => CID | PeerId
): ReadonlySet<string> | undefined {
  const text = query.get(name) ?? ''
  const idOf = (item: string): string =>
    orBadRequest(
      () => parse(item.trim()).toString(),
      (reason) => `${name}: ${JSON.stringify(item.slice(0, 64))}: ${reason}`
    )
  return text === '' ? undefined : new Set(text.split(',').map(idOf))
}

export const eventRoutes: readonly RestRoute[] = [
  handle(healthApi.events, (context) => new ApiResponse({
    status: 200,
    // X-Accel-Buffering stops proxies from buffering the events.
    headers: [['Content-Type', 'text/event-stream'], ['Cache-Control', 'no-cache'], ['X-Accel-Buffering', 'no']],
    body: stream(context, {
      types: typesOf(context),
      cids: listed(context.query, 'cids', decodeCid),
      peers: listed(context.query, 'peers', peerIdOfText)
    })
  }))
]
