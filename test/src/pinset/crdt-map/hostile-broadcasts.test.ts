/** Tests a trusted peer that sends malformed announcements and requests. The other peers must keep working. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { stopAll } from '../../../../src/base/component.ts'
import { frame } from '../../../../src/base/encoding/frames.ts'
import { syncProtocol } from '../../../../src/pinset/crdt-map/bulk/frames.ts'
import { encodeBroadcast } from '../../../../src/pinset/crdt/broadcast.ts'
import { linesOf, testPin } from '../../../contract/consensus.ts'
import { testPeer } from '../../../contract/values.ts'
import type { CrdtMember } from '../consensus/crdt-peers.ts'
import { openCrdtCluster } from '../consensus/crdt-peers.ts'

async function open () {
  const { members, network } = await openCrdtCluster(3, { bulk: true })
  onTestFinished(() => stopAll(members.flatMap(({ transport, consensus }) => [transport, consensus])))
  const [one, other, evil] = members as readonly [CrdtMember, CrdtMember, CrdtMember]
  const isConnected = (): boolean => one.transport.connectedPeers().some((peer) => peer.equals(evil.transport.peerId))
  const expectPinSyncs = async (number: number): Promise<void> => {
    await one.consensus.log.put(testPin(number))
    await vi.waitFor(async () => {
      expect(await linesOf(other.consensus)).toEqual(await linesOf(one.consensus))
    })
    expect(one.consensus.log.pinset.count()).toBe(number)
  }
  return { one, other, evil, network, isConnected, expectPinSyncs }
}

it('does not forward malformed broadcasts, and disconnects their author', async () => {
  const { one, evil, network, isConnected, expectPinSyncs } = await open()
  await expectPinSyncs(1)
  // This peer validates nothing, and can receive the author's messages only through `one`.
  const observer = network.join(testPeer(4))
  await observer.start()
  onTestFinished(async () => await observer.stop())
  await observer.connect(one.peerId)
  const { topic } = one.consensus
  const forwarded: Uint8Array[] = []
  observer.pubsub.subscribe(topic, ({ data }) => void forwarded.push(data))

  const valid = encodeBroadcast([])
  // Each of these announces a field of 100 bytes, and ends after the first.
  const malformed = Array.from({ length: 30 }, (_, number) => Uint8Array.of(0x0a, 100, number))
  for (const data of [valid, ...malformed]) await evil.transport.pubsub.publish(topic, data)
  await network.settled()
  expect(forwarded).toContainEqual(valid)
  for (const data of malformed) expect(forwarded).not.toContainEqual(data)
  expect(isConnected()).toBe(false)
  await expectPinSyncs(2)
})

it('disconnects a peer that sends malformed sync requests', async () => {
  const { one, evil, isConnected, expectPinSyncs } = await open()
  await expectPinSyncs(1)
  for (let number = 0; number < 20 && isConnected(); number++) {
    const stream = await evil.transport.openStream(one.transport.peerId, syncProtocol)
    await stream.write(frame([new Uint8Array(50).fill(255)]))
    await vi.waitFor(() => {
      expect(stream.closed.aborted).toBe(true)
    })
  }
  expect(isConnected()).toBe(false)
  await expectPinSyncs(2)
})
