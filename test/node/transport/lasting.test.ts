/** Tests that long-running peers recover from failures after startup and from partly broken connections. */
import { multiaddr } from '@multiformats/multiaddr'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import type { PeerNode } from '../../../src/network/transport/libp2p/node.ts'
import { relayReservations } from '../../../src/network/transport/relay-reservations.ts'
import { newHiddenMember, newMember } from './network.ts'
import { start } from './test-members.ts'

const address = (member: Libp2pTransport) => member.addresses()[0] ?? multiaddr('/ip4/127.0.0.1/tcp/1')

/**
 * Subscribes two peers to a topic. The returned function resolves once each peer has received a new message from the
 * other peer.
 */
async function gossiping (...[one, other]: readonly [Libp2pTransport, Libp2pTransport]): Promise<() => Promise<void>> {
  const received = new Map<Libp2pTransport, number>()
  let counter = 0
  for (const member of [one, other]) {
    member.pubsub.subscribe('topic', ({ data }) => {
      received.set(member, data[0] ?? 0)
    })
  }
  return async () => {
    const before = ++counter
    await vi.waitFor(async () => {
      counter++
      for (const member of [one, other]) await member.pubsub.publish('topic', Uint8Array.of(counter))
      for (const member of [one, other]) expect(received.get(member)).toBeGreaterThan(before)
    }, { timeout: 10_000, interval: 100 })
  }
}

it('pubsub recovers if the identify protocol fails on both peers or if the pubsub streams are reset', async () => {
  const [one, other] = [await newMember(), await newMember()]
  for (const { node } of [one, other]) {
    vi.spyOn((node as PeerNode).services.identify, 'identify').mockRejectedValueOnce(new Error('no answer in time'))
  }
  await start(one, other)
  const exchange = await gossiping(one, other)
  await one.connect(address(other))
  await exchange()
  for (const { streams } of one.node.getConnections()) {
    for (const stream of streams) if (stream.protocol.includes('meshsub')) stream.abort(new Error('broken'))
  }
  await exchange()
})

it('reaches a peer at a working address even if an earlier address never responds', async () => {
  const silent = createServer(() => {}).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => {
    silent.close()
  })
  const { port } = silent.address() as { readonly port: number }
  const [one, other] = [
    await newMember({ dialTimeout: 500 }),
    await newMember({ listen: [multiaddr('/ip4/127.0.0.2/tcp/0')] })
  ]
  await start(one, other)
  await one.remember([multiaddr(`/ip4/127.0.0.1/tcp/${port}/p2p/${other.peerId.toString()}`), address(other)])
  await vi.waitFor(async () => {
    await one.connect(other.peerId)
  })
})

it('after a network change, dials an address again even though it had a different secret before', async () => {
  const [one, stranger] = [await newMember(), await newMember({ secret: 'fedcba9876543210'.repeat(4) })]
  await start(one, stranger)
  const target = address(stranger).decapsulate('/p2p')
  await expect(one.connect(target)).rejects.toMatchObject({ name: 'DifferentSecretError' })
  await stranger.stop()
  const member = await newMember({ listen: [target] })
  await start(member)
  one.forgetPauses()
  expect((await one.connect(target)).equals(member.peerId)).toBe(true)
})

it('retries a reservation at a relay that was full', async () => {
  const [relay, hidden] = [
    await newMember(),
    await newHiddenMember({}, [multiaddr('/p2p-circuit')], {
      services: { relayReservations: relayReservations({ interval: 500 }) }
    })
  ]
  await start(relay, hidden)
  const { reservationStore: store } = (relay.node.services as unknown as {
    readonly relay: { readonly reservationStore: { reserve: (...parts: unknown[]) => unknown } }
  }).relay
  const reserve = vi.spyOn(store, 'reserve').mockReturnValue({ status: 'RESERVATION_REFUSED' })
  await hidden.connect(address(relay))
  await vi.waitFor(() => {
    expect(reserve).toHaveBeenCalledTimes(1)
  })
  reserve.mockRestore()
  await vi.waitFor(() => {
    expect(hidden.addresses().map(String).join()).toContain('/p2p-circuit')
  })
})

it('keeps the addresses of a connected peer regardless of their age', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  await one.connect(address(other))
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 30 * 86_400_000 })
  onTestFinished(() => {
    vi.useRealTimers()
  })
  expect((await one.known()).flatMap(({ addresses }) => addresses.map(String))).toContain(address(other).toString())
  expect((await one.addressesOf([other.peerId])).map(String)).toContain(address(other).toString())
})

it.each(['/dns4/localhost/tcp/1', '/dnsaddr/peer.invalid'])(
  "keeps the address %s when the identify protocol overwrites a peer's stored addresses",
  async (name) => {
    const [one, other] = [await newMember(), await newMember()]
    await start(one, other)
    const named = multiaddr(`${name}/p2p/${other.peerId.toString()}`)
    await one.remember([named])
    const identified = once(one.node as unknown as EventTarget, 'peer:identify')
    await other.connect(address(one))
    await identified
    await vi.waitFor(async () => {
      expect((await one.addressesOf([other.peerId])).map(String).toSorted()).toEqual(
        [named, address(other)].map(String)
      )
    })
  }
)

it('forgets a removed peer until it connects again', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  one.forget?.(other.peerId)
  await one.node.peerStore.merge(other.peerId, { multiaddrs: [address(other)] })
  expect(await one.known()).toEqual([])
  await one.connect(address(other))
  expect((await one.known()).map(({ peer }) => peer.toString())).toEqual([other.peerId.toString()])
})
