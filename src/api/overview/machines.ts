/** Combines what the member list, the inventory and the storage reports say about each machine. */
import { machineName } from '../../cluster/members/machine-name.ts'
import { storageUseOf } from '../../config/settings/storage-use.ts'
import type { StorageUse } from '../../config/settings/types.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import { isFull, type MachineState } from '../../features/alerts/machines.ts'
import type { Inventory, InventoryPeer } from '../../features/repair/inventory/report.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'
import type { Identifier } from '../../model/pin/pin.ts'
import { absentOf } from './absence.ts'
import { formatBytes } from './format.ts'

/** A server's storage in bytes. If the server refuses to report it, only `free` is known, from its metric. */
export interface Space {
  /** The space available for new files. It includes the space that emptying the bin of removed content would free. */
  readonly free: number
  readonly use?: StorageUse | undefined
}

export const spaceOf = (stat: RepoStat): Space => ({ free: Number(freeSpaceOf(stat)), use: storageUseOf(stat) })

/**
 * Returns the space of each peer, by peer ID. Uses a peer's entry in `stats` if there is one, because it is more
 * detailed, and otherwise the peer's `freespace` metric.
 */
export function spacesOf (
  metrics: ReadonlyArray<{ readonly peer: Identifier, readonly value: string }>,
  stats: Iterable<readonly [peer: string, stat: RepoStat]> = []
): ReadonlyMap<string, Space> {
  const spaces = new Map<string, Space>()
  for (const { peer, value } of metrics) if (/^\d+$/.test(value)) spaces.set(peer.toString(), { free: Number(value) })
  for (const [id, stat] of stats) spaces.set(id, spaceOf(stat))
  return spaces
}

export interface Member {
  readonly id: string
  readonly name: string
  readonly isTab: boolean
  readonly state: 'present' | 'awaited' | 'silent'
  readonly lastSeen?: number | undefined
  readonly portable?: boolean | undefined
}

export interface Machine extends MachineState {
  readonly id: string
  readonly isTab: boolean
  readonly isSelf: boolean
  /** False for a peer that is no longer in the cluster, but is still allocated files. */
  readonly isMember: boolean
  /** True for a portable server that is absent within its quiet week. Its state is then `offline`. */
  readonly isAway?: boolean
  readonly portable?: boolean
  readonly space: Space | undefined
  /** Undefined without an inventory, or if the machine should hold no files. */
  readonly holdings: InventoryPeer | undefined
}

export interface MachineSources {
  readonly self: string
  readonly members: readonly Member[]
  readonly inventory: Inventory | undefined
  readonly spaces: ReadonlyMap<string, Space>
}

/** Describes the total space of the servers that are online. */
export function totalSpaceText (machines: readonly Machine[]): string {
  const online = machines.filter(({ isTab, state }) => !isTab && state === 'online')
  const stored = online.reduce((sum, { holdings }) => sum + ((holdings?.held ?? holdings)?.bytes ?? 0), 0)
  const free = online.reduce((sum, { space }) => sum + (space?.free ?? 0), 0)
  return `The online machines store ${formatBytes(stored)}, and have ${formatBytes(free)} free.`
}

/** Returns the bytes that the running servers use, or undefined if one of them has not reported its storage. */
export function usedSpaceOf (machines: readonly Machine[]): number | undefined {
  const running = machines.filter(({ isTab, state }) => !isTab && (state === 'online' || state === 'unresponsive'))
  const used = running.flatMap(({ space }) => space?.use?.used ?? [])
  return used.length === 0 || used.length < running.length ? undefined : used.reduce((sum, bytes) => sum + bytes)
}

const needsAttention = (machine: Machine): boolean =>
  (machine.state === 'offline' && machine.isAway !== true) || machine.state === 'unresponsive' || isFull(machine)

function stateOf ({ state }: Member, holdings: InventoryPeer | undefined): Machine['state'] {
  if (state === 'silent' || (state === 'awaited' && holdings?.problem === 'offline')) return 'offline'
  if (state === 'awaited') return 'awaited'
  return holdings?.problem === 'unresponsive' ? 'unresponsive' : 'online'
}

/** Lists the machines, those with a problem first and tabs last. A removed peer is listed while files depend on it. */
export function machinesOf ({ self, members, inventory, spaces }: MachineSources): readonly Machine[] {
  const holders = new Map(inventory?.peers.map((peer) => [peer.id, peer]))
  const known = new Set(members.map(({ id }) => id))
  const away = new Set(absentOf(inventory, 'away').map(({ id }) => id))
  const unlisted = [...holders.values()].filter(({ id, problem }) => !known.has(id) && problem === 'offline')
    .map(({ id }): Member => ({ id, name: '', isTab: false, state: 'silent' }))
  return [...members, ...unlisted].map((member): Machine => {
    const { id, name, isTab, lastSeen } = member
    const holdings = holders.get(id)
    const lastPing = typeof holdings?.last_seen === 'string' ? Date.parse(holdings.last_seen) : undefined
    return {
      id,
      name: machineName(id, name === '' ? holdings?.peername ?? '' : name),
      isTab,
      isSelf: id === self,
      // A tab's `members` omits servers that have been offline since it joined. The inventory comes from a server, which
      // records the last ping of every current member.
      isMember: known.has(id) || lastPing !== undefined,
      state: away.has(id) ? 'offline' : stateOf(member, holdings),
      ...away.has(id) && { isAway: true },
      ...member.portable === true && { portable: true },
      lastSeen: lastPing ?? lastSeen,
      space: isTab ? undefined : spaces.get(id),
      holdings
    }
  }).toSorted((one, other) =>
    Number(one.isTab) - Number(other.isTab) || Number(needsAttention(other)) - Number(needsAttention(one))
    || Number(other.isSelf) - Number(one.isSelf) || one.name.localeCompare(other.name) || one.id.localeCompare(other.id)
  )
}
