import { type MockInstance, onTestFinished, vi } from 'vitest'
import { Holders } from '../../../../src/cluster/holders/holders.ts'
import { Acceptance } from '../../../../src/cluster/members/acceptance.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { Replication } from '../../../../src/features/repair/replication.ts'
import type { Member } from '../../cluster/test-cluster.ts'

/** Returns the replication service of an in-memory peer. Without repair, starts one, as a Node.js peer does. */
export async function watched (member: Member): Promise<Replication> {
  const peer = member.peer as ClusterPeer<Replication>
  if (peer.replication !== undefined) return peer.replication
  const replication = new Replication({
    ...peer.context,
    holders: new Holders(peer.context),
    acceptance: new Acceptance(peer.context),
    members: () => peer.members(),
    membership: {
      all: () => peer.members(),
      forget: async () => false,
      removedName: () => undefined,
      goneSince: () => new Map(),
      isClockReliable: () => true
    },
    reachability: { left: async () => {} },
    isReady: () => peer.isReady,
    announce: async () => {}
  })
  await replication.start()
  onTestFinished(async () => await replication.stop())
  return replication
}

/** Counts the scans of the pinset. Each one lists the contested pins, which a status listing does not. */
export function spyOnScans ({ peer }: Member): MockInstance {
  const { reconciliation } = peer.consensus.log
  if (reconciliation === undefined) throw new Error('the consensus has no reconciliation')
  return vi.spyOn(reconciliation, 'contested')
}
