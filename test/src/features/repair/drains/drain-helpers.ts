import type { PeerId } from '@libp2p/interface'
import type { ClusterPeer, Peer } from '../../../../../src/cluster/peer.ts'
import type { Drains } from '../../../../../src/features/repair/drains/drains.ts'
import type { Replication } from '../../../../../src/features/repair/replication.ts'
import { collect } from '../../../../contract/values.ts'
import type { MemberOptions } from '../../../cluster/test-cluster.ts'

/** Repair with a scan every 10 s, and a ping every 5 s. */
export const repairing = {
  replicationRepair: true,
  replicationGracePeriod: 120_000,
  monitorPingInterval: 5000
} satisfies MemberOptions

export const heldBy = (...userAllocations: readonly PeerId[]) => ({
  userAllocations,
  replicationFactorMin: userAllocations.length,
  replicationFactorMax: userAllocations.length
})

export function drainsOf ({ peer }: { readonly peer: Peer }): Drains {
  const drains = (peer as ClusterPeer<Replication>).replication?.drains
  if (drains === undefined) throw new Error('the peer has no replication service')
  return drains
}

export const drainingAt = (member: { readonly peer: Peer }): readonly string[] => [...drainsOf(member).draining()]

/** Returns the allocations of all pins. */
export const holdersAt = async ({ peer }: { readonly peer: Peer }): Promise<readonly string[]> =>
  (await collect(peer.pins())).flatMap(({ allocations }) => allocations.map(String))
