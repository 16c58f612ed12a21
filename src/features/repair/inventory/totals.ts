/** Adds up files for the cluster and for each peer. */
import { type Assessment, isSingleHost, isWaiting } from '../reconciler/assessment.ts'
import type { Measurement } from '../reconciler/file-sizes.ts'
import { fileStates, type Inventory, type InventoryPeer } from './report.ts'

interface Total {
  files: number
  bytes: number
}

export type PeerTotals = Omit<InventoryPeer, 'id' | 'peername' | 'problem' | 'storage_failed' | 'last_seen'>

export interface Totals extends
  Pick<
    Inventory,
    'files' | 'bytes' | 'unsized' | 'states' | 'single_copy' | 'single_host' | 'safe_copies' | 'waiting'
  >
{
  readonly withoutSteadyHolder: Total
  readonly peers: ReadonlyMap<string, PeerTotals>
}

const zero = (): Total => ({ files: 0, bytes: 0 })
const newPeer = () => ({
  ...zero(),
  only_copy: zero(),
  unavailable: zero(),
  at_risk: zero(),
  fetching: 0,
  failed: 0,
  full: 0,
  replaceable: 0,
  held: zero()
})

function add (total: Total, { files, bytes }: Total): void {
  total.files += files
  total.bytes += bytes
}

export interface AssessedFile extends Measurement {
  readonly assessment: Assessment
  /** The bytes that each holder stores. Set only where that differs from `size`: for shards and for their root. */
  readonly stored?: number | undefined
  /** The timestamp of the pin, in Unix ms. */
  readonly time: number | undefined
}

export interface PeerFacts {
  /** For each offline peer, the Unix time in ms after which it cannot have received a file. */
  readonly goneSince: ReadonlyMap<string, number>
  /** Returns the peers that can take another copy. */
  readonly withSpace: () => readonly string[]
}

interface Group extends Total {
  stored: number
  /** The files that are newer than the earliest time in `goneSince`. */
  readonly late: Array<Total & { readonly time: number }>
}

/** Returns, for each offline holder, the total of the files in a group that were added after it had gone. */
function missedBy (holders: readonly string[], { late }: Group, { goneSince }: PeerFacts): ReadonlyMap<string, Total> {
  const gone = holders.filter((id) => goneSince.has(id)).map((id) => ({ id, time: goneSince.get(id) ?? 0 }))
  const [missed, sum] = [new Map<string, Total>(), zero()]
  for (const each of gone.length === 0 ? [] : [...gone, ...late].sort((one, other) => other.time - one.time)) {
    if ('id' in each) missed.set(each.id, { ...sum })
    else add(sum, each)
  }
  return missed
}

export function totalsOf (files: Iterable<AssessedFile>, facts: PeerFacts): Totals {
  const groups = new Map<Assessment, Group>()
  const firstGone = Math.min(...facts.goneSince.values())
  let unsized = 0
  for (const { assessment, kind, size, stored, time = 0 } of files) {
    if (kind === 'part' && stored === undefined) continue
    const group = groups.get(assessment) ?? { ...zero(), stored: 0, late: [] }
    const bytes = stored ?? size ?? 0
    groups.set(assessment, group)
    group.stored += bytes
    if (time > firstGone) group.late.push({ files: Number(kind !== 'part'), bytes, time })
    if (kind === 'part') continue
    add(group, { files: 1, bytes: size ?? 0 })
    if (size === null) unsized++
  }

  const all = zero()
  const states = Object.fromEntries(fileStates.map((state) => [state, zero()])) as Record<Assessment['state'], Total>
  const peers = new Map<string, ReturnType<typeof newPeer>>()
  const counts = new Set<number>()
  const [singleHost, withoutSteadyHolder, waiting] = [zero(), zero(), zero()]
  let withSpace: readonly string[] | undefined
  let singleCopy = 0
  for (const [assessment, group] of groups) {
    const { state, copies, holders, missing, soleHolders } = assessment
    const missed = missedBy(holders, group, facts)
    const isReplaceable = state === 'at_risk' && (withSpace ??= facts.withSpace()).some((id) => !holders.includes(id))
    add(all, group)
    add(states[state], group)
    if (state === 'safe' && copies === 1) singleCopy += group.files
    else if (state === 'safe' && group.files > 0) counts.add(copies)
    if (isSingleHost(assessment)) add(singleHost, group)
    if (isWaiting(assessment)) add(waiting, group)
    if (assessment.lacksSteadyHolder) add(withoutSteadyHolder, group)
    for (const id of holders) {
      const peer = peers.get(id) ?? newPeer()
      const reason = missing[id]
      peers.set(id, peer)
      add(peer, group)
      if (soleHolders.includes(id)) add(peer.only_copy, group)
      if (reason !== undefined && (state === 'unavailable' || state === 'at_risk')) add(peer[state], group)
      if (reason !== undefined && isReplaceable) peer.replaceable += group.files
      const { files: lateFiles, bytes: lateBytes } = missed.get(id) ?? zero()
      if (reason === 'fetching') peer.fetching += group.files
      else if (reason === 'error' || reason === 'full') peer.failed += group.files
      else add(peer.held, { files: group.files - lateFiles, bytes: group.stored - lateBytes })
      if (reason === 'full') peer.full += group.files
    }
  }
  const range = counts.size < 2 ? [...counts] : [Math.min(...counts), Math.max(...counts)]
  return {
    ...all,
    unsized,
    states,
    single_copy: singleCopy,
    single_host: singleHost,
    safe_copies: range,
    ...waiting.files > 0 && { waiting },
    withoutSteadyHolder,
    peers
  }
}
