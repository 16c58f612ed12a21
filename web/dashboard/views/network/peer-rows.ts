/** What is known of every member: that it is there, what it answered, its metrics, and the graph. */
import type { ConnectGraph } from '../../../../src/cluster/types.ts'
import type { Metric } from '../../../../src/monitor/metric.ts'
import type { PeerInfo } from '../../../../src/rpc/methods.ts'
import type { Member } from '../../session/members.ts'
import type { Session } from '../../session/session.ts'

export interface PeerRow {
  readonly id: string
  readonly name: string
  readonly isTab: boolean
  readonly isSelf: boolean
  readonly state: Member['state']
  /** Why it does not answer; empty where it does, or has not answered yet. */
  readonly error: string
  /** Empty until it has answered. */
  readonly version: string
  readonly addresses: readonly string[]
  readonly links: readonly string[]
  readonly ipfs: { readonly id: string, readonly error: string } | undefined
  /** Bytes; undefined where it publishes none. */
  readonly free: number | undefined
  /** Pins waiting. */
  readonly queue: number | undefined
  /** Unix ms of its last ping. */
  readonly seen: number | undefined
}

export interface PeerMetrics {
  readonly freespace: readonly Metric[]
  readonly pinqueue: readonly Metric[]
}

/** A metric's value as a number; undefined where there is none. */
function numberOf (metrics: readonly Metric[]): ReadonlyMap<string, number> {
  const numbers = metrics.filter(({ value }) => value !== '').map(({ peer, value }) =>
    [peer.toString(), Number(value)] as const
  )
  return new Map(numbers.filter(([, value]) => Number.isFinite(value)))
}

export interface RowsComponents {
  readonly self: string
  readonly members: readonly Member[]
  /** Those that have answered, or could not. */
  readonly infos: readonly PeerInfo[]
  readonly metrics: PeerMetrics
  readonly graph: Pick<ConnectGraph, 'clusterLinks'>
}

/** A row for each member, servers first. Pure. */
export function rowsOf ({ self, members, infos, metrics, graph }: RowsComponents): readonly PeerRow[] {
  const answers = new Map(infos.map((info) => [info.id.toString(), info]))
  const [free, queue] = [numberOf(metrics.freespace), numberOf(metrics.pinqueue)]
  // A peer that is alone is also told of those that refuse it.
  const refused = infos.filter(({ id, error }) =>
    error !== '' && !members.some((member) => member.id === id.toString())
  ).map(({ id }): Member => ({ id: id.toString(), name: '', isTab: false, state: 'silent' }))
  return [...members, ...refused].map((member): PeerRow => {
    const { id, name, isTab, state, lastSeen } = member
    const info = answers.get(id)
    return {
      id,
      name: info === undefined || info.peerName === '' ? name : info.peerName,
      isTab,
      isSelf: id === self,
      state,
      error: info?.error ?? '',
      version: info?.version ?? '',
      addresses: info?.addresses.map(String) ?? [],
      links: (graph.clusterLinks.get(id) ?? []).map(String).filter((other) => other !== id),
      ipfs: info?.ipfs === undefined ? undefined : { id: info.ipfs.id?.toString() ?? '', error: info.ipfs.error },
      free: free.get(id),
      queue: queue.get(id),
      seen: lastSeen
    }
  }).toSorted((one, other) =>
    Number(one.isTab) - Number(other.isTab) || Number(other.isSelf) - Number(one.isSelf)
    || one.name.localeCompare(other.name) || one.id.localeCompare(other.id)
  )
}

/** What members answer, each as soon as it does: one that hangs holds up nobody. */
export async function loadInfos (
  { client }: Session,
  signal: AbortSignal,
  onInfo: (infos: readonly PeerInfo[]) => void
): Promise<readonly PeerInfo[]> {
  const infos: PeerInfo[] = []
  for await (const info of client.peers({ signal })) {
    infos.push(info)
    onInfo([...infos])
  }
  return infos
}

export async function loadMetrics ({ client }: Session, signal: AbortSignal): Promise<PeerMetrics> {
  const [freespace, pinqueue] = await Promise.all([
    client.metrics('freespace', { signal }),
    client.metrics('pinqueue', { signal })
  ])
  return { freespace, pinqueue }
}
