/** Adds up files for the cluster and for each peer. */
import type { Assessment } from '../reconciler/assessment.ts'
import type { Measurement } from '../reconciler/file-sizes.ts'
import { fileStates, type Inventory, type InventoryPeer } from './report.ts'

interface Total {
  files: number
  bytes: number
}

export type PeerTotals = Omit<InventoryPeer, 'id' | 'peername' | 'problem' | 'last_seen'>

export interface Totals
  extends Pick<Inventory, 'files' | 'bytes' | 'unsized' | 'states' | 'single_copy' | 'single_host' | 'safe_copies'>
{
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
}

/** Returns the ID of the computer on which a peer runs, or undefined if it is unknown. */
export type HostOf = (peer: string) => string | undefined

export function totalsOf (files: Iterable<AssessedFile>, hostOf: HostOf): Totals {
  const groups = new Map<Assessment, Total & { stored: number }>()
  let unsized = 0
  for (const { assessment, kind, size, stored } of files) {
    if (kind === 'part' && stored === undefined) continue
    const group = groups.get(assessment) ?? { ...zero(), stored: 0 }
    groups.set(assessment, group)
    group.stored += stored ?? size ?? 0
    if (kind === 'part') continue
    add(group, { files: 1, bytes: size ?? 0 })
    if (size === null) unsized++
  }

  const all = zero()
  const states = Object.fromEntries(fileStates.map((state) => [state, zero()])) as Record<Assessment['state'], Total>
  const peers = new Map<string, ReturnType<typeof newPeer>>()
  const counts = new Set<number>()
  const singleHost = zero()
  const isOneHost = (holders: readonly string[]): boolean => new Set(holders.map((id) => hostOf(id) ?? id)).size === 1
  let singleCopy = 0
  for (const [{ state, copies, holders, missing, soleHolders, locations }, group] of groups) {
    add(all, group)
    add(states[state], group)
    if (state === 'safe' && copies === 1) singleCopy += group.files
    else if (state === 'safe' && group.files > 0) counts.add(copies)
    if (state === 'safe' && copies > 1 && locations.some(isOneHost)) add(singleHost, group)
    for (const id of holders) {
      const peer = peers.get(id) ?? newPeer()
      const reason = missing[id]
      peers.set(id, peer)
      add(peer, group)
      if (soleHolders.includes(id)) add(peer.only_copy, group)
      if (reason !== undefined && (state === 'unavailable' || state === 'at_risk')) add(peer[state], group)
      if (reason === 'fetching') peer.fetching += group.files
      else if (reason === 'error' || reason === 'full') peer.failed += group.files
      else add(peer.held, { files: group.files, bytes: group.stored })
      if (reason === 'full') peer.full += group.files
    }
  }
  const range = counts.size < 2 ? [...counts] : [Math.min(...counts), Math.max(...counts)]
  return { ...all, unsized, states, single_copy: singleCopy, single_host: singleHost, safe_copies: range, peers }
}
