/** Builds the rows of the peer table from the peer list, each peer's response, the metrics and the connect graph. */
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
  /** The error if the peer failed to respond. Empty if it responded or the request is pending. */
  readonly error: string
  /** Empty until the peer has responded. */
  readonly version: string
  readonly addresses: readonly string[]
  readonly links: readonly string[]
  readonly ipfs: { readonly id: string, readonly error: string } | undefined
  /** Free space in bytes, or undefined if the peer does not publish it. */
  readonly free: number | undefined
  /** Number of queued pins. */
  readonly queue: number | undefined
  /** Unix time in ms of the peer's last ping. */
  readonly seen: number | undefined
}

export interface PeerMetrics {
  readonly freespace: readonly Metric[]
  readonly pinqueue: readonly Metric[]
}

/** Returns the numeric metric values by peer ID, omitting empty or invalid values. */
function numberOf (metrics: readonly Metric[]): ReadonlyMap<string, number> {
  const numbers = metrics.filter(({ value }) => value !== '').map(({ peer, value }) =>
    [peer.toString(), Number(value)] as const
  )
  return new Map(numbers.filter(([, value]) => Number.isFinite(value)))
}

export interface RowsComponents {
  readonly self: string
  readonly members: readonly Member[]
  /** The results received so far, one for each peer that has responded or failed. */
  readonly infos: readonly PeerInfo[]
  readonly metrics: PeerMetrics
  readonly graph: Pick<ConnectGraph, 'clusterLinks'>
}

/** Returns one row per peer, servers first. Has no side effects. */
export function rowsOf ({ self, members, infos, metrics, graph }: RowsComponents): readonly PeerRow[] {
  const infoById = new Map(infos.map((info) => [info.id.toString(), info]))
  const [free, queue] = [numberOf(metrics.freespace), numberOf(metrics.pinqueue)]
  // Also add a row for each peer that returned an error and is not a known member. These appear when the connected peer
  // is isolated, because it then lists the peers that reject its connections.
  const refused = infos.filter(({ id, error }) =>
    error !== '' && !members.some((member) => member.id === id.toString())
  ).map(({ id }): Member => ({ id: id.toString(), name: '', isTab: false, state: 'silent' }))
  return [...members, ...refused].map((member): PeerRow => {
    const { id, name, isTab, state, lastSeen } = member
    const info = infoById.get(id)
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

/**
 * Loads the info of all peers and reports each response as it arrives, so that a hanging peer does not delay the
 * others.
 */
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
