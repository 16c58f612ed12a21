/** JSON codecs for the events of `GET /events`. */
import type { Json, JsonObject } from '../../base/encoding/go/json.ts'
import { asInteger, asObject } from '../../base/encoding/go/json.ts'
import type { PinProgress } from '../../cluster/tracker/tracker.ts'
import type { PinInfo } from '../../model/pin/pin-info.ts'
import { pinFromJson, pinToJson } from '../../model/pin/pin-json.ts'
import { shortToJson } from '../../model/pin/status-text.ts'
import { connectionJson, syncJson } from '../definitions/health.ts'
import { memberJson } from '../definitions/peers.ts'
import type { ApiEvent } from '../events.ts'
import { cidOf, optionalPeerIdOf, peerIdOf, withPeerId } from './ids.ts'
import { alertFromJson, alertToJson } from './metric.ts'
import { pinSummaryFromJson, pinSummaryToJson, shortFromJson } from './status.ts'

const pinInfoToJson = (info: PinInfo): JsonObject => ({
  ...pinSummaryToJson(info),
  peer: info.peer.toString(),
  ...shortToJson(info)
})
const pinInfoFromJson = (value: Json): PinInfo => ({
  ...pinSummaryFromJson(value),
  ...shortFromJson(value, 'status'),
  peer: peerIdOf(asObject(value, 'status')['peer'], 'peer')
})

const progressToJson = ({ cid, blocks, bytes, totalBytes }: PinProgress): JsonObject => ({
  cid: cid.toString(),
  blocks,
  bytes,
  total_bytes: totalBytes
})
function progressFromJson (value: Json): PinProgress {
  const progress = asObject(value, 'progress')
  const optional = (key: string): number | undefined =>
    progress[key] === undefined ? undefined : asInteger(progress[key], key)
  return {
    cid: cidOf(progress['cid'], 'cid'),
    blocks: asInteger(progress['blocks'], 'blocks'),
    bytes: optional('bytes'),
    totalBytes: optional('total_bytes')
  }
}

export function eventDataToJson (event: ApiEvent): Json {
  switch (event.type) {
    case 'pin:added':
      return pinToJson(event.data) as unknown as JsonObject
    case 'status:changed':
      return pinInfoToJson(event.data)
    case 'pin:progressed':
      return progressToJson(event.data)
    case 'alert:raised':
      return alertToJson(event.data)
    case 'member:changed':
      return memberJson.encode({ ...event.data, id: event.data.id.toString() })
    case 'sync:progressed':
      return syncJson.encode(event.data)
    default:
      return event.data
  }
}

/** Decodes an event. Returns undefined for an unknown event type. */
export function eventFromJson (type: string, value: Json): ApiEvent | undefined {
  switch (type) {
    case 'pin:added':
      return { type, data: pinFromJson(value) }
    case 'pin:removed':
      return { type, data: cidOf(value, type).toString() }
    case 'status:changed':
      return { type, data: pinInfoFromJson(value) }
    case 'pin:progressed':
      return { type, data: progressFromJson(value) }
    case 'peer:connected':
    case 'peer:disconnected':
      return { type, data: optionalPeerIdOf(value, type)?.toString() ?? '' }
    case 'alert:raised':
      return { type, data: alertFromJson(value) }
    case 'member:changed':
      return { type, data: withPeerId(memberJson.decode(value, type)) }
    case 'sync:progressed':
      return { type, data: syncJson.decode(value, type) }
    case 'connection:changed':
      return { type, data: connectionJson.decode(value, type) }
    case 'events:dropped':
      return { type, data: asInteger(value, type) }
    default:
      return undefined
  }
}
