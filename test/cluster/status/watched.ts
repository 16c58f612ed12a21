import { onTestFinished } from 'vitest'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { ReplicationHealth } from '../../../src/cluster/status/replication-health.ts'
import type { Member } from '../test-cluster.ts'

/** Watches the replication of pins on an in-memory peer until the test ends, as a Node.js peer does. */
export async function watched (member: Member): Promise<ReplicationHealth> {
  const peer = member.peer as ClusterPeer
  const { context } = peer
  const health = new ReplicationHealth({
    ...context,
    members: () => peer.members(),
    monotonic: () => context.clock.now()
  })
  await health.start()
  onTestFinished(async () => await health.stop())
  return health
}
