/**
 * Finds servers that have so little free space that pins will fail. Browser peers are excluded, because they report
 * their own storage.
 */
import type { StorageState } from '../../src/cluster/types.ts'
import type { Metric } from '../../src/monitor/metric.ts'
import { formatBytes } from './format.ts'
import type { Member } from './session/members.ts'

export interface FullDisk {
  readonly name: string
  /** Free space in bytes. */
  readonly free: number
}

/** A server with fewer free bytes than this counts as full, because a typical file no longer fits. */
const minFree = 100e6

/**
 * Returns the servers that are full. `own` is the storage state of the peer that the dashboard is connected to. It is
 * more detailed than that peer's free space metric.
 */
export function fullDisks (
  metrics: readonly Metric[],
  members: readonly Member[],
  own?: { readonly id: string, readonly storage: Pick<StorageState, 'repoSize' | 'storageMax'> }
): readonly FullDisk[] {
  const free = new Map(
    metrics.filter(({ value }) => /^\d+$/.test(value)).map(({ peer, value }) => [peer.toString(), Number(value)])
  )
  // The free space threshold per peer. It is lowered if the connected peer has a small storage limit, so that an empty
  // store does not count as full.
  const thresholds = new Map([...free].map(([id]) => [id, minFree]))
  if (own !== undefined) {
    const { repoSize, storageMax } = own.storage
    free.set(own.id, Math.max(0, Number(storageMax - repoSize)))
    thresholds.set(own.id, Math.min(minFree, Number(storageMax) / 20))
  }
  return members.flatMap(({ id, name, isTab, state }) => {
    const space = free.get(id)
    return isTab || state === 'silent' || space === undefined || space >= (thresholds.get(id) ?? minFree)
      ? []
      : [{ name: name === '' ? `peer …${id.slice(-8)}` : name, free: space }]
  })
}

/** Returns the full-disk warning shown in every view, including the remedy. */
export function fullText (disks: readonly FullDisk[]): string {
  const [first, ...others] = disks
  if (first === undefined) return ''
  const subject = others.length === 0
    ? `${first.name} has`
    : `${first.name} and ${others.length === 1 ? others[0]?.name : `${others.length} more`} have`
  const space = disks.every(({ free }) => free === 0)
    ? 'no free space'
    : others.length === 0
    ? `only ${formatBytes(first.free)} of free space`
    : 'almost no free space'
  return `${subject} ${space}, so new pins will fail there. Unpin unneeded content or add storage.`
}
