/** Formats recent events as human-readable log lines. */
import type { ApiEvent } from '../../../../src/api/events.ts'
import type { Member } from '../../../../src/cluster/types.ts'
import type { Alert } from '../../../../src/monitor/metric.ts'
import { problemAlertNames } from '../../../../src/monitor/metric.ts'
import { formatCount, shorten } from '../../format.ts'
import { explainError } from '../../problem.ts'
import type { Tone } from '../../ui/status.tsx'
import { statusLabel } from '../../ui/status.tsx'

export interface LogLine {
  readonly key: number
  /** Unix time in ms, by this browser's clock. */
  readonly time: number
  readonly tone: Tone
  readonly text: string
  /** The CID of the pin that the line refers to. */
  readonly cid?: string | undefined
}

/** Maximum number of lines to keep. The oldest are dropped first. */
export const maxLines = 500

type LineContent = Pick<LogLine, 'tone' | 'text' | 'cid'>

const pinText = (cid: string, name: string): string => name === '' ? shorten(cid) : `“${name}”`

const expiryTexts: Readonly<Record<string, string>> = {
  ping: 'stopped responding',
  freespace: 'stopped reporting its free space',
  pinqueue: 'stopped reporting its pin queue length'
}

type Expired = Pick<Alert, 'name' | 'value'>

/** Returns the display text of an alert about a peer. */
export const alertText = ({ name, value }: Expired, peer: string): string =>
  problemAlertNames.has(name)
    ? `${peer}: ${value}`
    : `${peer} ${expiryTexts[name] ?? `stopped reporting its ${name} metric`}`

/** Reads the peer's name, and whether the peer is a tab, from an expired ping metric. */
function pingOf ({ name, value }: Expired): { readonly name: string, readonly isTab: boolean } {
  try {
    const ping = JSON.parse(name === 'ping' ? value : '{}') as {
      readonly peer_name?: unknown,
      readonly light?: unknown
    }
    return { name: typeof ping.peer_name === 'string' ? ping.peer_name : '', isTab: ping.light === true }
  } catch {
    return { name: '', isTab: false }
  }
}

/**
 * Returns the alerts to display, newest first. Omits alerts about tabs. If a peer's ping has expired, also omits the
 * alerts about its other expired metrics.
 */
export function shownAlerts (
  alerts: readonly Alert[],
  nameOf: (peer: string) => string,
  isTab: (peer: string) => boolean
): ReadonlyArray<Alert & { readonly text: string }> {
  const pings = new Map(
    alerts.filter(({ name }) => name === 'ping').map((alert) => [alert.peer.toString(), pingOf(alert)])
  )
  return alerts.filter(({ peer, name }) => {
    const ping = pings.get(peer.toString())
    return !isTab(peer.toString()) && ping?.isTab !== true
      && (ping === undefined || name === 'ping' || problemAlertNames.has(name))
  }).map((alert) => {
    const id = alert.peer.toString()
    const name = nameOf(id) === '' ? pings.get(id)?.name ?? '' : nameOf(id)
    return { ...alert, text: alertText(alert, name === '' ? `Peer ${shorten(id, 0, 8)}` : name) }
  }).toSorted((one, other) => other.triggeredAt - one.triggeredAt)
}

function memberText ({ kind, state }: Member, name: string): LineContent {
  if (kind === 'tab') {
    return { tone: 'idle', text: state === 'gone' ? `${name} (browser tab) left` : `${name} (browser tab) joined` }
  }
  switch (state) {
    case 'present':
      return { tone: 'good', text: `${name} is online` }
    case 'silent':
      return { tone: 'bad', text: `${name} is not responding, so its copies are unreachable` }
    case 'gone':
      return { tone: 'idle', text: `${name} is no longer in the cluster` }
    case 'awaited':
      return { tone: 'idle', text: `${name} has not sent a ping yet` }
  }
}

/** Returns the log line for an event, or undefined for progress events, which are shown elsewhere. */
export function lineOf (event: ApiEvent, nameOf: (peer: string) => string): LineContent | undefined {
  const peer = (id: string): string => nameOf(id) === '' ? `peer ${shorten(id, 0, 8)}` : nameOf(id)
  switch (event.type) {
    case 'pin:added': {
      const cid = event.data.cid.toString()
      return { tone: 'idle', text: `${pinText(cid, event.data.name)} was added to the pinset`, cid }
    }
    case 'pin:removed':
      return { tone: 'idle', text: `${shorten(event.data)} was removed from the pinset` }
    case 'status:changed': {
      const { cid, name, status, error } = event.data
      const isBad = error !== '' || status === 'pin_error' || status === 'unpin_error'
      return {
        tone: isBad ? 'bad' : status === 'pinned' ? 'good' : 'busy',
        text: `${pinText(cid.toString(), name)}: ${statusLabel(status)}${
          error === '' ? '' : `, ${explainError(error)}`
        }`,
        cid: cid.toString()
      }
    }
    case 'peer:connected':
      return { tone: 'good', text: `${peer(event.data)} connected` }
    case 'peer:disconnected':
      return { tone: 'busy', text: `${peer(event.data)} disconnected` }
    case 'member:changed':
      return memberText(event.data, event.data.name === '' ? peer(event.data.id.toString()) : event.data.name)
    case 'alert:raised':
      return { tone: 'bad', text: alertText(event.data, peer(event.data.peer.toString())) }
    case 'events:dropped':
      return { tone: 'busy', text: `${event.data === 0 ? 'Some' : formatCount(event.data)} events were missed` }
    default:
      return undefined
  }
}

/**
 * A bounded event log. Appending must be cheap, because a sync emits thousands of events, so the display list is built
 * only on demand.
 */
export class EventLog {
  #kept: LogLine[] = []
  #next = 0

  /** The most recent lines, newest first. */
  get lines (): readonly LogLine[] {
    return this.#kept.slice(-maxLines).reverse()
  }

  add (content: LineContent, time: number): void {
    this.#kept.push({ ...content, key: this.#next++, time })
    if (this.#kept.length >= 2 * maxLines) this.#kept = this.#kept.slice(-maxLines)
  }

  clear (): void {
    this.#kept = []
  }
}
