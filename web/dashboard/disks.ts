/** Servers that have no room, or hardly any: pins fail there until somebody acts. Tabs do without, and say so themselves. */
import type { StorageState } from '../../src/cluster/types.ts'
import type { Metric } from '../../src/monitor/metric.ts'
import { formatBytes } from './format.ts'
import type { Member } from './session/members.ts'

export interface FullDisk {
  readonly name: string
  /** Bytes. */
  readonly free: number
}

/** An ordinary file does not fit any more. */
const little = 100e6

/** `own`: of the peer that is asked, which knows more of itself than a metric says. */
export function fullDisks (
  metrics: readonly Metric[],
  members: readonly Member[],
  own?: { readonly id: string, readonly storage: Pick<StorageState, 'repoSize' | 'storageMax'> }
): readonly FullDisk[] {
  const free = new Map(
    metrics.filter(({ value }) => /^\d+$/.test(value)).map(({ peer, value }) => [peer.toString(), Number(value)])
  )
  // A store that was made small is not full because of that.
  const enough = new Map([...free].map(([id]) => [id, little]))
  if (own !== undefined) {
    const { repoSize, storageMax } = own.storage
    free.set(own.id, Math.max(0, Number(storageMax - repoSize)))
    enough.set(own.id, Math.min(little, Number(storageMax) / 20))
  }
  return members.flatMap(({ id, name, isTab, state }) => {
    const room = free.get(id)
    return isTab || state === 'silent' || room === undefined || room >= (enough.get(id) ?? little)
      ? []
      : [{ name: name === '' ? `peer …${id.slice(-8)}` : name, free: room }]
  })
}

/** A sentence for whoever looks at any view, with what helps. */
export function fullText (disks: readonly FullDisk[]): string {
  const [first, ...others] = disks
  if (first === undefined) return ''
  const who = others.length === 0
    ? `${first.name} has`
    : `${first.name} and ${others.length === 1 ? others[0]?.name : `${others.length} more`} have`
  const room = disks.every(({ free }) => free === 0)
    ? 'no room left'
    : others.length === 0
    ? `only ${formatBytes(first.free)} left`
    : 'hardly any room left'
  return `${who} ${room}. New content fails there: unpin what is not needed, or make more room.`
}
