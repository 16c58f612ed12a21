/**
 * Builds pin status JSON directly as strings, which is fast enough for lists of millions of pins. The pin's fields come
 * from its stored JSON line, and each peer's status is appended without creating intermediate objects.
 */
import { stringifyGo } from '../../base/encoding/go/json.ts'
import { formatGoTime } from '../../base/encoding/go/time.ts'
import type { PinInfoShort, PinSummary } from './pin-info.ts'
import { metadataToJson, type PinJson } from './pin-json.ts'

/** The status of one pin on one peer, as JSON fragments. */
export interface StatusText {
  /** The pin's key (`cidKey`), which determines the list order. */
  readonly key: string
  /** The pin's summary fields as a JSON object without its closing brace. */
  readonly summary: string
  /** The JSON object of one entry in `peer_map`. */
  readonly short: string
  /**
   * True if the peer could not report a status. When the statuses of several peers are merged, the pin's fields are
   * preferably taken from a peer without this error.
   */
  readonly isError?: boolean | undefined
}

const unclosed = (text: string): string => text.slice(0, -1)
const isEmpty = (object: Readonly<Record<string, string>>): boolean => {
  for (const _key in object) return false
  return true
}

/** These two avoid `stringifyGo` for the most common values, because each call has a high fixed cost. */
const quoted = (text: string): string => /^[\w .-]*$/.test(text) ? `"${text}"` : stringifyGo(text)
const listText = (list: readonly string[] | null): string => list?.length ? stringifyGo(list) : '[]'

/** Builds a pin's summary fragment from its stored JSON. `now` (Unix ms) is used if the pin has no timestamp. */
export function summaryOfLine ({ cid, name, allocations, origins, timestamp, metadata }: PinJson, now: number): string {
  const created = timestamp === unset ? formatGoTime(now) : timestamp
  return `{"cid":"${cid}","name":${quoted(name)},"allocations":${listText(allocations)},"origins":${
    listText(origins)
  },"created":"${created}","metadata":${metadata === null || isEmpty(metadata) ? null : stringifyGo(metadata)}`
}

const unset = formatGoTime(undefined)

export function summaryText ({ cid, name, allocations, origins, created, metadata }: PinSummary): string {
  return unclosed(stringifyGo({
    cid: cid.toString(),
    name,
    allocations: allocations.map(String),
    origins: origins.map(String),
    created: formatGoTime(created),
    metadata: isEmpty(metadata) ? null : metadataToJson(metadata)
  }))
}

/**
 * Converts one peer's status to an entry of `peer_map`, with the fields in output order. Undefined fields are omitted
 * from the JSON.
 */
export const shortToJson = (info: PinInfoShort) => ({
  peername: info.peerName,
  // Omit an unknown ID, because the Go decoder rejects an empty string.
  ipfs_peer_id: info.ipfsId?.toString(),
  ipfs_peer_addresses: info.ipfsAddresses.length === 0 ? undefined : info.ipfsAddresses.map(String),
  status: info.status,
  timestamp: formatGoTime(info.timestamp),
  error: info.error,
  error_code: info.errorCode,
  attempt_count: info.attemptCount,
  priority_pin: info.priorityPin
})

export const shortText = (info: PinInfoShort): string => stringifyGo(shortToJson(info))

/**
 * Builds one peer's `peer_map` entries for many pins. The entries differ only in status, error and timestamp, so the
 * peer's own fields are serialized once.
 */
export class ShortTexts {
  readonly #before: string

  /** @param self the peer's own fields, which are the same in every entry */
  constructor (self: Pick<PinInfoShort, 'peerName' | 'ipfsId' | 'ipfsAddresses'>) {
    const text = shortText({ ...self, status: 'pinned', timestamp: 0, error: '', attemptCount: 0, priorityPin: false })
    this.#before = text.slice(0, text.lastIndexOf('"status":"pinned"') + '"status":"'.length)
  }

  /**
   * Builds the `peer_map` entry for a pin that has no pending operation. `timestamp` is copied from the pin's stored
   * JSON.
   */
  settled (status: string, timestamp: string, error: string): string {
    return `${this.#before}${status}","timestamp":"${timestamp}","error":${
      quoted(error)
    },"attempt_count":0,"priority_pin":false}`
  }
}

/** Builds the GlobalPinInfo JSON of a pin from its summary and each peer's entry, sorted by peer ID. */
export function globalText (summary: string, shorts: ReadonlyArray<readonly [peer: string, short: string]>): string {
  const sorted = shorts.length < 2 ? shorts : shorts.toSorted(([a], [b]) => a < b ? -1 : a > b ? 1 : 0)
  return `${summary},"peer_map":{${sorted.map(([peer, short]) => `"${peer}":${short}`).join(',')}}}`
}
