/** The server-sent events of `GET /events`: live updates on pins, peers, sync and alerts. */
import type { PinProgress } from '../cluster/tracker/tracker.ts'
import type { ConnectionState, Member, SyncState } from '../cluster/types.ts'
import type { PinInfo } from '../model/pin/pin-info.ts'
import type { Pin } from '../model/pin/pin.ts'
import type { Alert } from '../network/monitor/metric.ts'

/**
 * One server-sent event. `type` is its `event:` field and `data` is its decoded JSON. Where `data` is just a CID or a
 * peer ID, it is a string.
 */
export type ApiEvent =
  | { readonly type: 'pin:added', readonly data: Pin }
  | { readonly type: 'pin:removed', readonly data: string }
  | { readonly type: 'status:changed', readonly data: PinInfo }
  | { readonly type: 'pin:progressed', readonly data: PinProgress }
  | { readonly type: 'peer:connected' | 'peer:disconnected', readonly data: string }
  | { readonly type: 'alert:raised', readonly data: Alert }
  | { readonly type: 'member:changed', readonly data: Member }
  | { readonly type: 'sync:progressed', readonly data: SyncState }
  | { readonly type: 'connection:changed', readonly data: ConnectionState }
  /** Events were dropped because the client reads too slowly. The client should reload the state. */
  | { readonly type: 'events:dropped', readonly data: number }

export const eventTypes = [
  'pin:added',
  'pin:removed',
  'status:changed',
  'pin:progressed',
  'peer:connected',
  'peer:disconnected',
  'alert:raised',
  'member:changed',
  'sync:progressed',
  'connection:changed',
  'events:dropped'
] as const satisfies ReadonlyArray<ApiEvent['type']>

export const isEventType = (text: string): text is ApiEvent['type'] => eventTypes.some((type) => type === text)

/** The number of events that wait for a slow reader. On overflow, they are replaced by `events:dropped`. */
export const maxWaitingEvents = 10_000

/** The comments with which a stream begins and ends. The first comment also has a space and the ID of the peer. */
export const streamComments = {
  /** Begins a new stream. */
  connected: 'connected',
  /** Begins a stream that has every event after the last one of the stream that it replaces. */
  continued: 'continued',
  /** Ends a stream that another has replaced. */
  replaced: 'replaced'
} as const
