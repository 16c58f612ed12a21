/**
 * Counts the statuses that members report for one pin. Only copies on reachable servers are durable. A guest never
 * makes a pin look bad.
 */
import type { PinInfoShort } from '../../src/pin/pin-info.ts'
import type { TrackerStatus } from '../../src/pin/status.ts'
import type { Members } from './session/members.ts'
import type { Tone } from './ui/status.tsx'

export interface Tally {
  /** Servers that hold it. */
  readonly durable: number
  /** Tabs that hold it. */
  readonly tabs: number
  readonly busy: number
  readonly failed: number
  /** Servers that are to hold it, and do not answer. */
  readonly away: number
}

export const nothingKnown: Tally = { durable: 0, tabs: 0, busy: 0, failed: 0, away: 0 }

const kinds: Readonly<Partial<Record<TrackerStatus, keyof Tally>>> = {
  pinned: 'durable',
  sharded: 'durable',
  pinning: 'busy',
  pin_queued: 'busy',
  unpinning: 'busy',
  unpin_queued: 'busy',
  pin_error: 'failed',
  unpin_error: 'failed',
  unexpectedly_unpinned: 'failed',
  cluster_error: 'away'
}

/** What one member's status counts as; undefined where it says nothing of the pin. */
export function kindOf (
  status: TrackerStatus,
  member: { readonly isTab: boolean, readonly isSilent: boolean }
): keyof Tally | undefined {
  const kind = kinds[status]
  if (member.isTab) return kind === 'durable' ? 'tabs' : undefined
  return member.isSilent && kind !== undefined ? 'away' : kind
}

type Known = Pick<Members, 'isTab' | 'isSilent' | 'fullCount' | 'silentCount'>

/** How many copies there are to be: -1 stands for all servers. */
export const wantedOf = (wanted: number, members: Pick<Known, 'fullCount'>): number =>
  wanted < 0 ? members.fullCount : wanted

/** Silent servers are not asked, so some are known only by what is missing. */
export function tallyOf (
  statuses: Iterable<readonly [peer: string, info: Pick<PinInfoShort, 'status'>]>,
  wanted: number,
  members: Known
): Tally {
  const tally = { ...nothingKnown }
  let [told, silent] = [0, members.silentCount]
  for (const [peer, { status }] of statuses) {
    const kind = kindOf(status, { isTab: members.isTab(peer), isSilent: members.isSilent(peer) })
    if (kind !== undefined) tally[kind]++
    if (kind !== undefined && kind !== 'tabs') told++
    if (members.isSilent(peer)) silent--
  }
  return { ...tally, away: tally.away + Math.max(0, Math.min(silent, wantedOf(wanted, members) - told)) }
}

/** A colour and a word. */
export function conditionOf ({ durable, tabs, busy, failed, away }: Tally): readonly [Tone, string] {
  if (failed > 0) return ['bad', failed === 1 ? 'error' : `${failed} errors`]
  if (busy > 0) return ['busy', 'in progress']
  if (away > 0) return durable === 0 ? ['bad', 'not reachable'] : ['busy', `${away} not reachable`]
  return durable + tabs > 0 ? ['good', 'pinned'] : ['idle', 'not held']
}
