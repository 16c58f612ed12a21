/** Computes the display text of a pin row. */
import type { Tally } from '../../copies.ts'
import { summaryOf, wantedOf } from '../../copies.ts'
import { formatAge, formatBytes, shorten } from '../../format.ts'
import type { PinList } from '../../pin-list/pin-list.ts'
import type { Tone } from '../../ui/status.tsx'

export interface RowText {
  readonly cid: string
  /** The CID, truncated in the middle. */
  readonly shortCid: string
  readonly name: string
  readonly isNamed: boolean
  readonly tone: Tone
  readonly status: string
  readonly copies: string
  readonly tabs: string
  readonly size: string
  readonly age: string
  readonly isSelected: boolean
}

function statusOf (tally: Tally, isQueried: boolean, percent: string): readonly [Tone, string] {
  const [tone, label] = summaryOf(tally)
  if (tone === 'busy' && tally.busy > 0) return [tone, percent === '' ? label : percent]
  return isQueried || tally.failed > 0 ? [tone, label] : ['idle', '…']
}

/** Returns the display text for a table row, with the CID shortened to `letters` characters. */
export function rowText (list: PinList, row: number, letters: number, now: number): RowText {
  const { table, feed, members } = list
  const cid = table.cids[row] ?? ''
  const name = table.names[row] ?? ''
  const tally = table.tally(row)
  const isQueried = ['queried', 'stale'].includes(table.knowledge(row))
  const progress = feed.progress.get(cid)
  const percent = progress?.bytes !== undefined && progress.totalBytes !== undefined && progress.totalBytes > 0
    ? `${Math.min(99, Math.floor(100 * progress.bytes / progress.totalBytes))} %`
    : ''
  const [tone, status] = statusOf(tally, isQueried, percent)
  const all = wantedOf(table.wanted[row] ?? 0, members)
  const size = list.sizes.get(cid)
  return {
    cid,
    shortCid: shorten(cid, letters - 7, 6),
    name: name === '' ? 'unnamed' : name,
    isNamed: name !== '',
    tone,
    status,
    copies: isQueried ? `${tally.durable}/${all}` : `–/${all}`,
    tabs: isQueried && tally.tabs > 0 ? `+${tally.tabs}` : '',
    size: size === undefined ? '' : formatBytes(size),
    age: formatAge(table.created[row], now),
    isSelected: table.isSelected(row)
  }
}
