/** Tests gossip between real libp2p nodes that use the mesh of a large cluster. `MESH_PEERS` sets their number. */
import { expect, it, vi } from 'vitest'
import { shuffled } from '../../../src/base/collections/shuffle.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { seededRandom } from '../../doubles/random.ts'
import { newMember } from './network.ts'
import { start } from './test-members.ts'

const count = Number(process.env['MESH_PEERS'] ?? 18)
const topic = 'topic'

const meshOf = ({ node }: Libp2pTransport): string[] =>
  (node.services['pubsub'] as { getMeshPeers: (topic: string) => string[] }).getMeshPeers(topic)

/** Returns the meshes that are too large, or have too few links that the other end has accepted. */
function unsettledMeshes (members: readonly Libp2pTransport[]): string[][] {
  const meshes = new Map(members.map((member) => [member.peerId.toString(), meshOf(member)]))
  return [...meshes]
    .filter(([self, mesh]) => mesh.length > 8 || mesh.filter((peer) => meshes.get(peer)?.includes(self)).length < 3)
    .map(([, mesh]) => mesh)
}

it('delivers every message with at most 8 neighbors in each mesh, if half of the members accept connections', async () => {
  const random = seededRandom(1)
  const members = await Promise.all(Array.from({ length: count }, async (_, index) => {
    // All members share one thread, so the work of the others can delay a dial by seconds.
    const options = {
      dialTimeout: 60_000,
      pubsub: { heartbeatInterval: 25 * count },
      ...index < count / 2 && { listen: [] }
    }
    const member = await newMember(options, silentLogger, { dht: false })
    member.adaptTo?.({ size: 2000, isLarge: true, isHub: false, mainHubs: [] })
    const received = new Set<string>([member.peerId.toString()])
    member.pubsub.subscribe(topic, ({ from }) => received.add(from.toString()))
    return { member, received }
  }))
  await start(...members.map(({ member }) => member))
  const addresses = members.flatMap(({ member }) => member.addresses().slice(0, 1))
  // The members that do not listen connect first. Otherwise, the others could fill all meshes among themselves.
  for (const { member } of members) {
    const others = addresses.filter((address) => !address.toString().endsWith(member.peerId.toString()))
    for (const address of shuffled(others, random).slice(0, 24)) await member.connect(address)
  }
  await vi.waitFor(() => expect(unsettledMeshes(members.map(({ member }) => member))).toEqual([]))
  for (const { member } of members) await member.pubsub.publish(topic, Uint8Array.of(1))
  await vi.waitFor(() => expect(members.map(({ received }) => received.size)).toEqual(members.map(() => count)))
})
