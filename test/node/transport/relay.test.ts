/** Tests peers that cannot be dialed, such as browser tabs. They meet through a relay and then connect directly. */
import { multiaddr } from '@multiformats/multiaddr'
import { randomBytes } from 'node:crypto'
import { expect, it, vi } from 'vitest'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { relayHop } from '../../../src/network/transport/relay-reservations.ts'
import type { ByteStream } from '../../../src/network/transport/transport.ts'
import { collect } from '../../contract/values.ts'
import { newHiddenMember, newMember } from './network.ts'
import { start } from './test-members.ts'

const address = (member: Libp2pTransport) => member.addresses()[0] ?? multiaddr('/ip4/127.0.0.1/tcp/1')

/** Connects the undialable peers to the relay and waits until each has a reservation. */
async function meet (relay: Libp2pTransport, ...hidden: Libp2pTransport[]): Promise<void> {
  for (const member of hidden) await member.connect(address(relay))
  for (const member of hidden) {
    await vi.waitFor(() => {
      expect(member.addresses().map(String).some((text) => text.includes('/p2p-circuit/webrtc/'))).toBe(true)
    })
  }
}

const echo = async (to: Libp2pTransport, from: Libp2pTransport): Promise<readonly number[]> => {
  const stream = await from.openStream(to.peerId, '/test/1.0.0', { signal: AbortSignal.timeout(25_000) })
  await stream.write(Uint8Array.of(1, 2, 3))
  await stream.closeWrite()
  const parts: number[] = []
  for await (const part of stream.source) parts.push(...part)
  return parts
}

const serveEcho = async (member: Libp2pTransport): Promise<void> => {
  await member.handle('/test/1.0.0', (stream) => {
    void (async () => {
      for await (const part of stream.source) await stream.write(part)
      await stream.closeWrite()
    })().catch(() => {})
  })
}

it('undialable peers upgrade from a relay to a direct connection, and lose no messages when the relay stops', async () => {
  const relay = await newMember({ listen: [multiaddr('/ip4/127.0.0.1/tcp/0/ws')] })
  const [one, other] = [await newHiddenMember({ seek: 4 }), await newHiddenMember({ seek: 4 })]
  await start(relay, one, other)
  for (const member of [relay, one, other]) member.pubsub.subscribe('topic', () => {})
  await meet(relay, one, other)
  await serveEcho(other)
  // The peers discover each other only through the messages they publish.
  await vi.waitFor(async () => {
    await one.pubsub.publish('topic', Uint8Array.of(0))
    await other.pubsub.publish('topic', Uint8Array.of(0))
    expect([one, other].map((member) => member.connectedPeers().length)).toEqual([2, 2])
  }, { timeout: 40_000, interval: 300 })
  const direct = one.node.getConnections(other.peerId).filter(({ limits }) => limits === undefined)
  expect(direct.map(({ remoteAddr }) => remoteAddr.toString()).every((text) => text.includes('/webrtc'))).toBe(true)
  expect(await echo(other, one)).toEqual([1, 2, 3])

  const received: number[] = []
  other.pubsub.subscribe('after', ({ data }) => received.push(data[0] ?? -1))
  one.pubsub.subscribe('after', () => {})
  await vi.waitFor(async () => {
    await one.pubsub.publish('after', Uint8Array.of(0))
    expect(received.length).toBeGreaterThan(0)
  }, { timeout: 20_000, interval: 200 })
  const sent = Array.from({ length: 100 }, (_, index) => index + 1)
  for (const number of sent) {
    if (number === 50) await relay.stop()
    await one.pubsub.publish('after', Uint8Array.of(number))
  }
  await vi.waitFor(() => {
    expect(received.filter((number) => number > 0).toSorted((a, b) => a - b)).toEqual(sent)
  })
  expect(await echo(other, one)).toEqual([1, 2, 3])
  expect(one.connectedPeers().map(String)).toEqual([other.peerId.toString()])
})

it('uses the relay for streams and counts the peer as connected if no direct connection is possible', async () => {
  const relay = await newMember()
  const [one, other] = [await newHiddenMember(), await newHiddenMember({}, [multiaddr('/p2p-circuit')])]
  await start(relay, one, other)
  await meet(relay, one)
  await other.connect(address(relay))
  await vi.waitFor(() => {
    expect(other.addresses().map(String).some((text) => text.includes('/p2p-circuit/'))).toBe(true)
  })
  // Disabling WebRTC on one side leaves the relay as the only route.
  await other.node.unhandle('/webrtc-signaling/0.0.1')
  await serveEcho(other)
  expect(await echo(other, one)).toEqual([1, 2, 3])
  expect(one.connectedPeers().map(String)).toContain(other.peerId.toString())
  expect(one.node.getConnections(other.peerId).every(({ limits }) => limits !== undefined)).toBe(true)
})

it('a relay stops accepting bytes while their receiver does not read, and delivers them all later', async () => {
  const listen = [multiaddr('/p2p-circuit')]
  const [relay, sender, receiver] = [
    await newMember(),
    await newHiddenMember({}, []),
    await newHiddenMember({}, listen)
  ]
  await start(relay, sender, receiver)
  for (const member of [sender, receiver]) await member.connect(address(relay))
  await vi.waitFor(() => expect(receiver.addresses()).not.toEqual([]))
  // Use a bare circuit, because a libp2p connection inside it would have its own flow control.
  const stop = '/libp2p/circuit/relay/0.2.0/stop'
  const accepted = Promise.withResolvers<ByteStream>()
  await receiver.unhandle(stop)
  await receiver.handle(stop, accepted.resolve)
  const near = await sender.openStream(relay.peerId, relayHop)
  const id = receiver.peerId.toMultihash().bytes
  // These are the protobuf messages CONNECT, with the peer ID, and STATUS, with the code OK.
  const [connect, ok] = [Uint8Array.of(8, 1, 18, id.length + 2, 10, id.length, ...id), Uint8Array.of(8, 1, 32, 100)]
  await near.write(Uint8Array.of(connect.length, ...connect))
  const far = await accepted.promise
  await far.write(Uint8Array.of(ok.length, ...ok))
  await near.source[Symbol.asyncIterator]().next()

  const bytes = randomBytes(12 << 20)
  const writing = near.write(bytes).then(async () => await near.closeWrite())
  const sent = (): number => Number(sender.bandwidth().get(relayHop)?.totalOut)
  await serveEcho(relay)
  // The sender is blocked once it makes no progress during several round trips to the relay.
  for (let before = -1; before < sent();) {
    before = sent()
    for (let round = 0; round < 5; round++) await echo(relay, sender)
  }
  expect(sent()).toBeLessThan(bytes.length)
  const [received] = await Promise.all([collect(far.source), writing])
  expect(Buffer.concat(received).subarray(-bytes.length).equals(bytes)).toBe(true)
})

it('ignores addresses in a relay reservation that contain no host', async () => {
  const [relay, hidden] = [await newMember(), await newHiddenMember({}, [multiaddr('/p2p-circuit')])]
  await start(relay, hidden)
  const server = relay.node.services['relay'] as { makeReservation: (...args: unknown[]) => Promise<object> }
  const makeReservation = server.makeReservation.bind(server)
  const addrs = [multiaddr(`/webrtc/p2p/${relay.peerId.toString()}`).bytes]
  server.makeReservation = async (...args) => ({ ...await makeReservation(...args), addrs })
  await hidden.connect(address(relay))
  await vi.waitFor(() => {
    expect(hidden.addresses().map(String)).toEqual([`${address(relay)}/p2p-circuit/p2p/${hidden.peerId.toString()}`])
  })
})

it('does not query an empty DHT in a loop while it has no relay', async () => {
  const member = await newMember({ listen: [multiaddr('/ip4/127.0.0.1/tcp/0'), multiaddr('/p2p-circuit')] })
  // Make the query throw, so that a query loop would end instead of hanging this test.
  const query = vi.spyOn(member.node.peerRouting, 'getClosestPeers').mockThrow(new Error('queried'))
  const relay = await newMember()
  await start(member, relay)
  await member.connect(address(relay))
  await vi.waitFor(() => {
    expect(member.addresses().join()).toContain('/p2p-circuit')
  })
  expect(query).not.toHaveBeenCalled()
})
