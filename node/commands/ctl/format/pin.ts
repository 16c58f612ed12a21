/** Formats pins and pin statuses as text. */
import type { Criteria } from '../../../../src/api/overview/triage.ts'
import type { Json, JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asInteger, asList, asObject, asText } from '../../../../src/base/encoding/go/json.ts'
import { copiesText } from '../../copies.ts'
import { maxShown, shortlist } from './shortlist.ts'

const zero = '0001-01-01T00:00:00Z'
const isUnset = (time: string): boolean => time === '' || time === zero || time.startsWith('1970-01-01T00:00:00Z')
/** Returns the date and time of an RFC 3339 timestamp, without converting its time zone. */
const dateTime = (time: string): string => time.slice(0, 19).replace('T', ' ')

export function formatPin (pin: JsonObject, isPlain = false): string {
  const depth = asInteger(pin['max_depth'] ?? -1, 'max_depth')
  const min = asInteger(pin['replication_factor_min'], 'replication_factor_min')
  const max = asInteger(pin['replication_factor_max'], 'replication_factor_max')
  const allocations = asList(pin['allocations'], 'allocations').map((peer) => asText(peer, 'allocations')).toSorted()
  const expiry = asText(pin['expire_at'], 'expire_at')
  const timestamp = asText(pin['timestamp'], 'timestamp')
  if (isPlain) {
    const type = asText(pin['type'], 'type')
    return [
      asText(pin['cid'], 'cid'),
      asText(pin['name'], 'name'),
      type === 'pin' ? depth === 0 ? 'direct' : '' : type,
      `copies: ${copiesText([min, max])}`,
      isUnset(expiry) ? '' : `expires ${dateTime(expiry)}`,
      isUnset(timestamp) ? '' : `added ${dateTime(timestamp)}`,
      min < 0 || allocations.length === 0 ? '' : `on ${allocations.join(' ')}`
    ].filter((cell) => cell !== '').join(' | ') + '\n'
  }
  return [
    asText(pin['cid'], 'cid'),
    asText(pin['name'], 'name'),
    asText(pin['type'], 'type').toUpperCase() + (depth === 0 ? '-DIRECT' : ''),
    min < 0 ? 'Repl. Factor: -1' : `Repl. Factor: ${min}--${max}`,
    `Allocations: [${min < 0 ? 'everywhere' : allocations.join(' ')}]`,
    depth < 0 ? 'Recursive' : depth === 0 ? 'Direct' : `Recursive-${depth}`,
    `Metadata: ${Object.keys(asObject(pin['metadata'] ?? {}, 'metadata')).length === 0 ? 'no' : 'yes'}`,
    `Exp: ${isUnset(expiry) ? '∞' : dateTime(expiry)}`,
    `Added: ${isUnset(timestamp) ? 'unknown' : dateTime(timestamp)}`
  ].join(' | ') + '\n'
}

function formatPeerStatus ([peer, value]: readonly [string, Json | undefined], isPlain: boolean): string {
  const info = asObject(value, `peer_map.${peer}`)
  const name = asText(info['peername'], 'peername')
  const error = asText(info['error'], 'error')
  const status = asText(info['status'], 'status').toUpperCase()
  if (isPlain) {
    const attempts = asInteger(info['attempt_count'], 'attempt_count')
    return `  ${(name || peer).padEnd(20)}  ${status}${attempts > 1 ? ` (attempt ${attempts})` : ''}${
      error && `: ${error}`
    }\n`
  }
  return `    > ${(name === '' ? peer : name).padEnd(20)} : ${status}${error === '' ? '' : `: ${error}`} | ${
    asText(info['timestamp'], 'timestamp')
  } | Attempts: ${asInteger(info['attempt_count'], 'attempt_count')} | Priority: ${info['priority_pin'] === true}\n`
}

const statusCriteria: Criteria<readonly [string, Json | undefined]> = {
  urgent: ['pin_error', 'unexpectedly_unpinned', 'unpin_error', 'cluster_error', 'pinning', 'pin_queued', 'unpinning'],
  stateOf: ([peer, info]) => asText(asObject(info, `peer_map.${peer}`)['status'], 'status')
}

/** With `isBrief`, the machines of a large cluster are counted, and only the holders that matter are listed. */
export function formatStatus (status: JsonObject, isPlain = false, isBrief = isPlain): string {
  const cid = asText(status['cid'], 'cid')
  const name = asText(status['name'], 'name')
  const peers = Object.entries(asObject(status['peer_map'] ?? {}, 'peer_map')).toSorted(([a], [b]) => a < b ? -1 : 1)
  // The few holders of an ordinary file are listed even if they are healthy.
  const holders = peers.filter((peer) => statusCriteria.stateOf(peer) === 'pinned').length
  const urgent = [...statusCriteria.urgent, ...holders <= maxShown ? ['pinned'] : []]
  return `${cid}${name === '' ? '' : ` | ${name}`}:\n${
    shortlist(
      peers,
      isBrief,
      { ...statusCriteria, urgent, command: `pinswarm status --all ${cid}` },
      (shown) => shown.map((peer) => formatPeerStatus(peer, isPlain)).join('')
    )
  }`
}
