import { onTestFinished } from 'vitest'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { Replication } from '../../../src/cluster/replication/replication.ts'
import type { Member } from '../test-cluster.ts'

/** Returns the replication service of an in-memory peer. Without repair, starts one, as a Node.js peer does. */
export async function watched (member: Member): Promise<Replication> {
  const peer = member.peer as ClusterPeer
  if (peer.replication !== undefined) return peer.replication
  const replication = new Replication({
    ...peer.context,
    members: () => peer.members(),
    membership: { all: () => peer.members(), left: async () => {}, forget: async () => false },
    isReady: () => peer.isReady,
    announce: async () => {}
  })
  await replication.start()
  onTestFinished(async () => await replication.stop())
  return replication
}
