/** Formats metrics, alerts, bandwidth, sync progress and garbage collection reports as text. */
import type { GcPart } from '../../../../src/api/json/repo-gc.ts'
import type { Json, JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asBigInt, asBoolean, asInteger, asNumber, asObject, asText } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { problemAlertNames } from '../../../../src/network/monitor/metric.ts'
import { humanBytes, humanTime } from './humanize.ts'
import { table } from './table.ts'

const expiryOf = (metric: JsonObject): number => Number(asBigInt(metric['expire'], 'expire') / 1_000_000n)

export const formatMetric = (now: number) => (value: Json): string => {
  const metric = asObject(value, 'metric')
  const name = asText(metric['name'], 'name')
  const shown = name === 'freespace'
    ? humanBytes(asBigInt(metric['weight'], 'weight'))
    : asText(metric['value'], 'value')
  return `${asText(metric['peer'], 'peer')} | ${name}: ${shown} | Expires in: ${humanTime(expiryOf(metric), now)}\n`
}

export const formatAlert = (now: number, isPlain = false) => (value: Json): string => {
  const alert = asObject(value, 'alert')
  const name = asText(alert['name'], 'name')
  const what = problemAlertNames.has(name)
    ? asText(alert['value'], 'value')
    : isPlain && name === 'ping'
    ? 'stopped responding'
    : `${name}. Expired at: ${humanTime(expiryOf(alert), now)}`
  return `${asText(alert['peer'], 'peer')}: ${what}. Triggered at: ${
    humanTime(Date.parse(asText(alert['triggered_at'], 'triggered_at')), now)
  }\n`
}

export function formatBandwidth (bandwidth: JsonObject, isPlain = false): string {
  const protocols = Object.entries(bandwidth).toSorted(([a], [b]) => a < b ? -1 : 1)
  if (isPlain) {
    const rows = protocols.map(([protocol, value]) => [
      protocol,
      ...['total_in', 'total_out', 'rate_in', 'rate_out'].map((key) =>
        humanBytes(Math.round(asNumber(asObject(value, protocol)[key], key)))
      )
    ])
    return [...table(['PROTOCOL', 'IN', 'OUT', 'IN/S', 'OUT/S'], rows)].join('')
  }
  return protocols.map(([protocol, value]) => {
    const each = asObject(value, protocol)
    const total = (name: string): string => humanBytes(asBigInt(each[name], name)).padStart(7)
    const rate = (name: string): string => asNumber(each[name], name).toFixed(2)
    return `${protocol.padStart(25)}: In: ${total('total_in')}. Out: ${total('total_out')}. RateIn: ${
      rate('rate_in')
    }B/s. RateOut: ${rate('rate_out')}B/s\n`
  }).join('')
}

export function formatSync (sync: JsonObject, isPlain = false): string {
  const count = (name: string): number => asInteger(sync[name], name)
  const [synced, known] = [count('synced'), count('known')]
  // Round down, so that 100 % is only shown when nothing is missing.
  const percent = known === 0 ? 100 : Math.floor(synced / known * 1000) / 10
  const isSyncing = sync['syncing'] === true
  const activity = synced < known ? 'receiving changes' : 'waiting for the other servers to report their changes'
  return `synced ${synced} of ${known} (${percent.toFixed(1)} %) | ${isPlain ? 'files' : 'pins'}: ${count('pins')}\n`
    + `heads: ${count('heads')} | height: ${count('height')} | queue: ${count('queue')} | wanted: ${
      count('wanted')
    } | dirty: ${asBoolean(sync['dirty'], 'dirty') ? 'yes' : 'no'}\n`
    + `pin_queued: ${count('pin_queued')} | pinning: ${count('pinning')} | pin_error: ${count('pin_error')}\n`
    + (isPlain && isSyncing ? `This machine is ${activity}. Edits and removals may wait for that.\n` : '')
    + (isPlain && count('wanted') > 0 && !isSyncing
      ? 'Changes are missing. Start the machine that made them. If it will not return, run "health sync --give-up".\n'
      : '')
    + (sync['lost_changes'] === true
      ? 'The pinset has lost changes. For the remedy, see "health replication".\n'
      : '')
}

const gcLine = (key: JsonObject): string => {
  const failed = asText(key['error'], 'error')
  return `    - ${failed === '' ? asText(key['key'], 'key') : `ERROR: ${printable(failed)}`}\n`
}

/**
 * Formats a garbage collection report: each peer's name, followed by the CIDs that it removed. A peer's error is
 * printed next to its name, or below the CIDs if the error arrived after them.
 */
export async function* formatRepoGc (parts: AsyncIterable<GcPart>): AsyncGenerator<string> {
  const heading = ({ peer, peername }: GcPart, error = ''): string =>
    `${printable(peername === '' ? peer : peername).padEnd(15)}${
      error === '' ? '' : ` | ERROR: ${printable(error)}`
    }\n  > CIDs:\n`
  let peer = ''
  let unnamed: GcPart | undefined
  for await (const part of parts) {
    if (part.peer !== peer) {
      if (unnamed !== undefined) yield heading(unnamed)
      peer = part.peer
      unnamed = part
    }
    if (unnamed !== undefined && (part.keys.length > 0 || part.error !== '')) {
      yield heading(part, part.error)
      unnamed = undefined
    } else if (part.error !== '') yield `    - ERROR: ${printable(part.error)}\n`
    if (part.keys.length > 0) yield part.keys.map(gcLine).join('')
  }
  if (unnamed !== undefined) yield heading(unnamed)
}
