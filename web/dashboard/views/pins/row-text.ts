/** Computes the display text of a pin row. */
import type { FileState, MissingReason } from '../../../../src/api/client.ts'
import { isShort, missingReasons } from '../../../../src/features/repair/inventory/report.ts'
import { recipientsHashOf } from '../../encryption/keyring.ts'
import { formatBytes, formatDay, nameTitle, plural, shorten } from '../../format.ts'
import type { Health } from '../../pin-list/health.ts'
import type { PinList } from '../../pin-list/pin-list.ts'
import type { Tone } from '../../ui/status.tsx'
import type { RowType } from './type-icons.ts'

export interface RowText {
  readonly cid: string
  readonly href: string
  /** The CID, truncated in the middle. */
  readonly shortCid: string
  /** The name, or else the start and the end of the CID. */
  readonly name: string
  readonly isNamed: boolean
  readonly type: RowType
  /** How the file is shared, or that it is encrypted. */
  readonly sharing: string
  /** For a name, the number of its conflicts or, if it has none, the number of its versions. */
  readonly history: string
  readonly hasConflicts: boolean
  readonly tone: Tone
  readonly status: string
  /** Why copies are missing. */
  readonly reason: string
  readonly copies: string
  readonly size: string
  readonly added: string
  readonly isSelected: boolean
}

const labels: Readonly<Record<FileState, readonly [Tone, string]>> = {
  unavailable: ['bad', 'No copy'],
  at_risk: ['busy', 'At risk'],
  unknown: ['idle', 'Unknown'],
  pending: ['idle', 'Copying'],
  safe: ['good', 'Safe']
}

/** As on the overview, a file with one copy is not called safe, even if that is its minimum. */
export function labelOf ({ state, copies, waiting, localOnly }: Health): readonly [Tone, string] {
  if (localOnly !== undefined) return localOnly.refusal === undefined ? ['busy', 'Waiting'] : ['bad', 'Not stored']
  // A customer does not learn whether there is more than one copy.
  if (state === 'safe' && Number.isNaN(copies)) return ['good', 'Stored']
  return state === 'safe' && copies === 1
    ? ['idle', 'One copy']
    : waiting === true
    ? ['idle', 'Waiting']
    : labels[state]
}

const reasonTexts: Readonly<Record<MissingReason, (peers: string) => string>> = {
  offline: (peers) => `${peers} offline`,
  unresponsive: (peers) => `${peers} not responding`,
  full: (peers) => `${peers} full`,
  error: (peers) => `error on ${peers}`,
  unverified: (peers) => `${peers} not checked`,
  fetching: (peers) => `copying to ${peers}`
}

/** Describes the most serious reason for missing copies. */
function reasonOf ({ state, missing, waiting, localOnly }: Health, { members, account }: PinList): string {
  if (localOnly !== undefined) return 'only in this browser'
  if (account !== undefined) return ''
  const reason = missingReasons.find((each) => Object.values(missing).includes(each))
  if (reason === undefined) return isShort({ state }) ? 'too few machines' : ''
  const [peer = '', ...others] = Object.keys(missing).filter((id) => missing[id] === reason)
  const peers = others.length > 0 ? `${others.length + 1} machines` : members.nameOf(peer) || shorten(peer, 0, 6)
  return waiting === true ? `${peers} away` : reasonTexts[reason](peers)
}

/** Formats the reachable copies and the expected ones, such as `2/3`. The column fits only one large number. */
function copiesOf ({ state, copies, minimum, missing }: Health): string {
  const expected = Math.max(minimum, copies + Object.keys(missing).length)
  return `${state === 'unknown' ? '?' : copies}${expected < 100 ? `/${expected}` : ''}`
}

export function rowText (list: PinList, row: number, now: number): RowText {
  const { table } = list
  const cid = table.cids[row] ?? ''
  const named = table.nameAt(row)
  const conflicts = named?.conflicts.length ?? 0
  const name = named?.name ?? table.names[row] ?? ''
  const health = list.healthOf(row)
  const type = list.typeOf(row)
  const size = list.sizeOf(row)
  const [tone, status] = health === undefined ? ['idle', 'Checking…'] as const : labelOf(health)
  const { bytes = 0, totalBytes = 0 } = health?.state === 'pending' ? list.progress.get(cid) ?? {} : {}
  return {
    cid,
    href: list.hrefAt(row),
    shortCid: shorten(named?.current.content ?? cid, 4, 6),
    name: name === '' ? shorten(cid, 12, 8) : nameTitle(list, name),
    isNamed: name !== '',
    type: type === 'folder' && named !== undefined ? 'editable' : type,
    sharing: named?.current.shared === true && list.links.siteOf(name)?.isServed === false
      ? 'Not served'
      : list.sharingOf(row) || ((recipientsHashOf(named) ?? table.markAt(row)) === undefined ? '' : 'Encrypted'),
    history: named === undefined
      ? ''
      : conflicts > 0
      ? plural(conflicts, 'conflict')
      : list.account === undefined
      ? plural(named.versions.length, 'version')
      : '',
    hasConflicts: conflicts > 0,
    tone,
    status: totalBytes > 0 ? `${status} ${Math.min(99, Math.floor(100 * bytes / totalBytes))} %` : status,
    reason: health === undefined
      ? ''
      : `${list.inventory.degraded.has(cid) ? 'older version: ' : ''}${reasonOf(health, list)}`,
    copies: health === undefined || list.account !== undefined ? '' : copiesOf(health),
    size: size === undefined ? '–' : formatBytes(size),
    added: formatDay(table.created[row], now),
    isSelected: table.isSelected(row)
  }
}
