/** Follows the state of a name through the peer's event stream. */
import { backoffTime } from '../../../base/async/backoff.ts'
import { abortWith, startTimer } from '../../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../base/component.ts'
import { parseJson } from '../../../base/encoding/go/json.ts'
import type { NameState } from '../../../content/versions/names.ts'
import { parseName, versionPrefix } from '../../../content/versions/syntax.ts'
import { isShared } from '../../../model/pin/sharing.ts'
import { ApiError } from '../../errors.ts'
import { encodeSentEvent, type SentEvent, sentEvents } from '../../http/sse.ts'
import { eventFromJson } from '../../json/events.ts'
import type { JsonClient } from '../json-client.ts'
import type { NameCalls } from '../names.ts'

export interface WatchComponents {
  readonly client: JsonClient
  readonly calls: NameCalls
  readonly clock: Clock
  /** Returns true if the peer runs in this program and has stopped, so that reconnecting is pointless. */
  readonly isStopped?: (() => boolean) | undefined
  /** Returns true while the peer is syncing. It then reads names from a server, and emits no events for them. */
  readonly isSyncing?: ((options: AbortOptions) => Promise<boolean>) | undefined
}

/** The time in ms after which a silent event stream is aborted. By then, it has missed three keep-alive messages. */
const idleTimeout = 50_000
/** The interval in ms at which the name is read while the peer is syncing. */
const pollInterval = 1000

/**
 * Yields the bytes of the event stream. Once the subscription is active, a synthetic event is yielded first, which
 * makes the caller read the name's state. The state is thus read only after subscribing, so no change is missed.
 */
async function* subscribe (
  { client, clock, isSyncing }: WatchComponents,
  options: AbortOptions
): AsyncGenerator<Uint8Array> {
  const connection = new AbortController()
  const unlink = abortWith(connection, options.signal)
  const watchdog = () => startTimer(clock, idleTimeout, () => connection.abort(new ApiError(0, 'the server is silent')))
  let stopTimer = watchdog()
  try {
    const { body } = await client.requestBytes('GET', '/events?types=pin:added,pin:removed', connection)
    let mustRead = true
    for await (const chunk of body) {
      stopTimer()
      while (mustRead) {
        mustRead = await isSyncing?.(options) === true
        yield encodeSentEvent({ type: 'events:dropped', data: '0' })
        if (mustRead) await clock.sleep(pollInterval, options)
      }
      yield chunk
      stopTimer = watchdog()
    }
  } finally {
    stopTimer()
    unlink()
    connection.abort()
  }
}

/**
 * Returns true if an event may change the state of the name. Returns false if the event concerns an unrelated pin, or
 * if `state` already reflects it.
 */
function mayChange (name: string, state: NameState | undefined, { type, data }: SentEvent): boolean {
  const event = eventFromJson(type, parseJson(data))
  const find = (cid: string) => state?.versions.find((version) => version.cid === cid)
  if (event?.type === 'pin:removed') return find(event.data) !== undefined
  if (event?.type !== 'pin:added') return true
  const known = find(event.data.cid.toString())
  return event.data.name === versionPrefix + name ? known?.shared !== isShared(event.data) : known !== undefined
}

export async function* watchName (
  components: WatchComponents,
  given: string,
  options: AbortOptions = {}
): AsyncGenerator<NameState | undefined, void> {
  const { calls, clock, isStopped } = components
  const name = parseName(given)
  let state: NameState | undefined
  let hasConnected = false
  for (let failures = 1;; failures++) {
    try {
      let yielded: string | undefined
      for await (const event of sentEvents(subscribe(components, options))) {
        if (!mayChange(name, state, event)) continue
        state = await calls.get(name, options)
        hasConnected = true
        failures = 1
        const text = JSON.stringify(state ?? null)
        if (text !== yielded) yield state
        yielded = text
      }
    } catch (error) {
      // Retry only temporary errors, and only if an earlier connection succeeded. Otherwise a wrong address or a
      // revoked token would be retried forever, and the caller would just see a name that never changes.
      const isTemporary = error instanceof ApiError && (error.code === 0 || error.code >= 500)
      if (!hasConnected || !isTemporary) throw error
    }
    if (isStopped?.() === true) return
    await clock.sleep(backoffTime(failures, 250, 5000), options)
  }
}
