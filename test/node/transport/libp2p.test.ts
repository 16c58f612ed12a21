import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Connection, PeerDiscoveryEvents } from '@libp2p/interface'
import { TypedEventEmitter } from '@libp2p/interface'
import { noise } from '@libp2p/noise'
import { preSharedKey } from '@libp2p/pnet'
import { tcp } from '@libp2p/tcp'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { nodeTransports } from '../../../node/transport/node-transports.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { newMember, secret, webSocketListen } from './network.ts'
import { collectingLogger, start } from './test-members.ts'

const otherSecret = 'fedcba9876543210'.repeat(4)

const address = (member: Libp2pTransport) => member.addresses()[0] ?? multiaddr('/ip4/127.0.0.1/tcp/1')

it('interoperates with a node that uses @libp2p/pnet', async () => {
  const library = await createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    connectionProtector: preSharedKey({ psk: new TextEncoder().encode(`/key/swarm/psk/1.0.0/\n/base16/\n${secret}\n`) })
  })
  onTestFinished(() => library.stop())
  const peer = await newMember()
  await start(peer)
  const got = Promise.withResolvers<string>()
  await library.handle('/test/1.0.0', (stream) => {
    stream.addEventListener('message', ({ data }) => {
      got.resolve(new TextDecoder().decode(data.subarray()))
    })
  })
  const [there] = library.getMultiaddrs()
  if (there === undefined) throw new Error('no address')
  const stream = await peer.openStream(await peer.connect(there), '/test/1.0.0')
  await stream.write(new TextEncoder().encode('through the same keystream'))
  expect(await got.promise).toBe('through the same keystream')
  const inbound = await newMember()
  await start(inbound)
  await library.dial(address(inbound))
  await vi.waitFor(() => {
    expect(inbound.connectedPeers().map(String)).toEqual([library.peerId.toString()])
  })
})

it('can open a second ping stream while the first is unfinished, as the connection monitor does', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one)
  await start(other)
  const peer = await one.connect(address(other))
  await one.openStream(peer, '/ipfs/ping/1.0.0')
  await expect(one.openStream(peer, '/ipfs/ping/1.0.0')).resolves.toBeDefined()
})

it.each([['TCP', {}], ['WebSocket', { listen: webSocketListen }]])(
  'refuses a peer with a different secret over %s, logs this once on each side, and delays redials',
  async (_, options) => {
    const [here, there] = [collectingLogger(), collectingLogger()]
    const one = await newMember({ ...options, secret: otherSecret }, here.logger)
    const other = await newMember(options, there.logger)
    await start(one, other)
    // The first dial ends with the refusal, and not with a timeout. The later ones fail without dialing.
    for (
      const cause of [expect.objectContaining({ message: expect.stringContaining('secret') }), undefined, undefined]
    ) {
      const error = await one.connect(address(other)).catch((reason: unknown) => reason) as Error
      expect([error.name, error.cause]).toEqual(['DifferentSecretError', cause])
    }
    expect(await one.refusals?.()).toEqual([])
    await one.remember(other.addresses())
    await expect(one.connect(other.peerId)).rejects.toMatchObject({ name: 'DialError' })
    expect((await one.refusals?.())?.map(String)).toEqual([other.peerId.toString()])
    expect([one.connectedPeers(), other.connectedPeers()]).toEqual([[], []])
    expect(here.lines).toEqual([
      expect.stringContaining(
        `connection to ${address(other).decapsulate('/p2p').toString()} refused: different cluster secret? `
      )
    ])
    await vi.waitFor(() => {
      expect(there.lines).toEqual([
        expect.stringMatching(/^connection from \/ip4\/127\.0\.0\.1\/tcp\/\d+\S* refused: /)
      ])
    })
    for (const line of [...here.lines, ...there.lines]) {
      expect(line).toMatch(/different cluster secret\? .* pinswarm join$/)
    }
  }
)

it('refuses connections between a private and an open swarm in both directions', async () => {
  const [closed, open] = [await newMember({ dialTimeout: 1500 }), await newMember({ secret: '', dialTimeout: 1500 })]
  await start(closed, open)
  await expect(closed.connect(address(open))).rejects.toThrow()
  await expect(open.connect(address(closed))).rejects.toThrow()
  expect([closed.connectedPeers(), open.connectedPeers()]).toEqual([[], []])
})

it('reports the configuration key of a malformed secret without revealing the secret', async () => {
  const failure = await newMember({ secret: `${secret}00` }).catch((error: unknown) => error)
  expect(failure).toMatchObject({ name: 'InvalidConfigError', key: 'cluster.secret' })
  expect(String(failure)).not.toContain(secret)
})

it('reports the address and configuration key if the port is in use', async () => {
  const server = createServer()
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve)
  })
  onTestFinished(() =>
    new Promise<void>((resolve) => {
      server.close(() => {
        resolve()
      })
    })
  )
  const taken = server.address()
  if (taken === null || typeof taken === 'string') throw new Error('no port')
  const where = `/ip4/127.0.0.1/tcp/${taken.port}`
  const member = await newMember({ listen: [multiaddr(where)] })
  const failure = await member.start().catch((error: unknown) => error)
  expect(failure).toMatchObject({ name: 'InvalidConfigError', key: 'cluster.listen_multiaddress' })
  expect(String(failure)).toContain(where)
  expect(String(failure)).toContain('the port is already in use')
})

it('skips QUIC listen addresses, and honors the announce and noAnnounce options', async () => {
  const member = await newMember({
    listen: [
      '/ip4/127.0.0.1/udp/0/quic',
      '/ip4/127.0.0.1/udp/0/quic-v1',
      '/ip4/127.0.0.1/tcp/0',
      '/ip4/127.0.0.1/tcp/0/ws'
    ].map((text) => multiaddr(text))
  })
  const announcing = await newMember({
    announce: ['/dns4/cluster.example/tcp/443/wss', '/ip4/10.1.2.3/tcp/9096', '/ip4/9.9.9.9/tcp/1'].map((text) =>
      multiaddr(text)
    ),
    noAnnounce: [multiaddr('/ip4/10.0.0.0/ipcidr/8'), multiaddr('/ip4/9.9.9.9/tcp/1')]
  })
  await start(member, announcing)
  expect(member.addresses().length).toBe(2)
  expect(announcing.addresses().map(String)).toEqual([
    `/dns4/cluster.example/tcp/443/wss/p2p/${announcing.peerId.toString()}`
  ])
})

it("finds a peer's address through the cluster's DHT", async () => {
  const [hub, one, other] = [await newMember(), await newMember(), await newMember()]
  await start(hub, one, other)
  // Protect the peer first, so that the address book has an entry for it that contains no addresses.
  one.protect(other.peerId)
  await one.connect(address(hub))
  await other.connect(address(hub))
  await vi.waitFor(async () => {
    expect((await one.connect(other.peerId, { signal: AbortSignal.timeout(3000) })).equals(other.peerId)).toBe(true)
  }, { timeout: 20_000, interval: 200 })
})

it('reports its agent version, and tags protected peers', async () => {
  const [one, other] = [await newMember({ agentVersion: 'pinswarm/9.9.9' }), await newMember()]
  await start(one, other)
  other.protect(one.peerId)
  await one.connect(address(other))
  await vi.waitFor(async () => {
    const peer = await other.node.peerStore.get(one.peerId)
    expect(new TextDecoder().decode(peer.metadata.get('AgentVersion'))).toBe('pinswarm/9.9.9')
    expect([...peer.tags.keys()]).toEqual(expect.arrayContaining(['keep-alive-pinswarm', 'pinswarm-protected']))
    expect((await other.known()).map(({ peer }) => peer.toString())).toEqual([one.peerId.toString()])
  })
})

it('automatically reconnects to a protected peer', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  one.protect(other.peerId)
  await one.connect(address(other))
  await vi.waitFor(async () => {
    expect((await one.node.peerStore.get(other.peerId)).tags.has('keep-alive-pinswarm')).toBe(true)
  })
  await other.node.hangUp(one.peerId)
  const connects: string[] = []
  one.onConnect((peer) => connects.push(peer.toString()))
  await vi.waitFor(() => {
    expect(one.connectedPeers().length).toBe(1)
  })
})

it('reports new topic subscribers, and rate-limits a peer that keeps resubscribing', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  await one.connect(address(other))
  const received: string[] = []
  const stop = one.onHearer('topic', (peer) => {
    received.push(peer.toString())
  })
  let unsubscribe = other.pubsub.subscribe('topic', () => {})
  await vi.waitFor(() => {
    expect(received).toContain(other.peerId.toString())
  })
  const atOnce: string[] = []
  one.onHearer('topic', (peer) => {
    atOnce.push(peer.toString())
  })()
  expect(atOnce).toEqual([other.peerId.toString()])
  for (let time = 0; time < 20; time++) {
    unsubscribe()
    unsubscribe = other.pubsub.subscribe('topic', () => {})
  }
  // Publish a marker message. Once it arrives, all earlier subscription changes have arrived too.
  const delivered = Promise.withResolvers<void>()
  one.pubsub.subscribe('topic', () => {
    delivered.resolve()
  })
  await vi.waitFor(async () => {
    await other.pubsub.publish('topic', new Uint8Array(1))
    await Promise.race([delivered.promise, Promise.reject(new Error('not delivered yet'))])
  })
  stop()
  expect(received).toHaveLength(8)
})

/**
 * Subscribes both peers to a topic. The returned function publishes a number from both peers and waits until each has
 * received it.
 */
function subscribed (...members: readonly [Libp2pTransport, Libp2pTransport]): (number: number) => Promise<void> {
  const received: string[] = []
  for (const [index, { pubsub }] of members.entries()) {
    pubsub.subscribe('topic', ({ data }) => {
      received.push(`${index} ${data[0]}`)
    })
  }
  return async (number) => {
    await vi.waitFor(async () => {
      for (const { pubsub } of members) await pubsub.publish('topic', Uint8Array.of(number))
      expect(received).toEqual(expect.arrayContaining([`0 ${number}`, `1 ${number}`]))
    })
  }
}

it('pubsub recovers if the first connection is aborted just as its gossip stream opens', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  const expectDelivery = subscribed(one, other)
  const negotiated = Promise.withResolvers<Connection>()
  const aborted = Promise.withResolvers<void>()
  other.node.addEventListener('connection:open', ({ detail: first }) => {
    const newStream = first.newStream.bind(first)
    // libp2p writes to its peer store before it returns a negotiated stream. The connection can close in that time.
    first.newStream = async (...args) => {
      const stream = await newStream(...args)
      if (!stream.protocol.startsWith('/meshsub/')) return stream
      // A heartbeat can open a second gossip stream, so this can run twice.
      negotiated.resolve(first)
      await aborted.promise
      return stream
    }
  }, { once: true })
  await one.connect(address(other))
  const first = await negotiated.promise
  await one.node.dial(address(other), { force: true })
  await vi.waitFor(() => expect(other.node.getConnections()).toHaveLength(2))
  first.abort(new Error('a duplicate connection'))
  await vi.waitFor(() => expect(one.node.getConnections()).toHaveLength(1))
  aborted.resolve()
  await expectDelivery(1)
})

it('pubsub recovers if a late disconnect event makes a connected peer forget the subscriptions', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  const expectDelivery = subscribed(one, other)
  await one.connect(address(other))
  await expectDelivery(1)
  // libp2p reads its peer store before it reports a disconnect. The peer can reconnect in that time.
  const gossip = other.node.services['pubsub'] as { onPeerDisconnected: (peer: unknown) => void }
  gossip.onPeerDisconnected(one.peerId)
  await expectDelivery(2)
})

it('pubsub continues over the newer of two connections when the older one closes', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  // Record the time of the last identify event, so that the test can wait until these events stop. Each event makes
  // gossipsub reopen missing streams, which would hide the failure that this test looks for.
  let identifiedAt = 0
  for (const { node } of [one, other]) {
    node.addEventListener('peer:identify', () => {
      identifiedAt = performance.now()
    })
  }
  const expectDelivery = subscribed(one, other)
  await one.connect(address(other))
  await expectDelivery(1)
  const [older] = one.node.getConnections(other.peerId)
  await one.node.dial(address(other), { force: true })
  await vi.waitFor(() => {
    expect(performance.now() - identifiedAt).toBeGreaterThan(1_500)
  })
  await expectDelivery(2)
  await older?.close()
  await vi.waitFor(() => {
    expect(other.node.getConnections(one.peerId)).toHaveLength(1)
  })
  await expectDelivery(3)
})

it('pubsub keeps working for a peer after it sends an oversized frame', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  const expectDelivery = subscribed(one, other)
  await one.connect(address(other))
  await expectDelivery(1)
  const [connection] = one.node.getConnections(other.peerId)
  await one.pubsub.publish('topic', new Uint8Array(1_100_000).fill(2))
  await expectDelivery(3)
  expect(one.node.getConnections(other.peerId)).toEqual([connection])
})

it('opens streams on the newer of two connections when the older one has stalled', async () => {
  const [one, other] = [await newMember(), await newMember()]
  await start(one, other)
  await other.handle('/echo', (stream) => {
    void stream.write(Uint8Array.of(7))
  })
  const port = Number(address(other).getComponents().find(({ name }) => name === 'tcp')?.value)
  const sockets: Socket[] = []
  const wire = createServer((near) => {
    const far = connect(port, '127.0.0.1')
    sockets.push(near, far)
    near.pipe(far).pipe(near)
    for (const socket of [near, far]) socket.on('error', () => {})
  }).listen(0, '127.0.0.1')
  onTestFinished(() => {
    wire.close()
    for (const socket of sockets) socket.destroy()
  })
  await once(wire, 'listening')
  await one.connect(
    multiaddr(`/ip4/127.0.0.1/tcp/${(wire.address() as AddressInfo).port}/p2p/${other.peerId.toString()}`)
  )
  for (const socket of sockets) socket.unpipe().pause()
  await one.node.dial(address(other), { force: true })
  const stream = await one.openStream(other.peerId, '/echo', { signal: AbortSignal.timeout(5_000) })
  for await (const bytes of stream.source) {
    expect([...bytes]).toEqual([7])
    break
  }
})

it('closes old, unprotected connections when their number exceeds the high watermark', async () => {
  const hub = await newMember({ highWater: 4, lowWater: 2, gracePeriod: 0 })
  const others = await Promise.all(Array.from({ length: 5 }, async () => await newMember()))
  await start(hub, ...others)
  const [first] = others
  if (first === undefined) throw new Error('no member')
  hub.protect(first.peerId)
  for (const other of others) await other.connect(address(hub))
  await vi.waitFor(() => {
    expect(hub.connectedPeers().length).toBe(2)
  })
  expect(hub.connectedPeers().map(String)).toContain(first.peerId.toString())
})

it('dials peers found by peer discovery', async () => {
  const found = new TypedEventEmitter<PeerDiscoveryEvents>()
  const listen = [multiaddr('/ip4/127.0.0.1/tcp/0')]
  const one = await createLibp2pTransport(
    {
      ...nodeTransports({ listen, secret }),
      peerDiscovery: [() => found],
      privateKey: await generateKeyPair('Ed25519'),
      logger: silentLogger
    },
    { listen, secret }
  )
  const other = await newMember()
  await start(one, other)
  found.dispatchEvent(
    new CustomEvent('peer', {
      detail: { id: other.peerId, multiaddrs: other.node.getMultiaddrs().map((there) => there.decapsulate('/p2p')) }
    })
  )
  await vi.waitFor(() => {
    expect(one.connectedPeers().map(String)).toEqual([other.peerId.toString()])
  })
})

it('reaches a peer through a relay, counts it as connected, and upgrades to a direct connection', async () => {
  const [relay, caller] = [await newMember(), await newMember()]
  await start(relay, caller)
  const hidden = await newMember({ listen: [address(relay).encapsulate('/p2p-circuit')] })
  await start(hidden)
  await hidden.handle('/test/1.0.0', () => {})
  const through = await vi.waitFor(() => {
    const [there] = hidden.addresses()
    if (there === undefined) throw new Error('no relay reservation yet')
    return there
  })
  expect(through.toString()).toContain('/p2p-circuit/')
  expect((await caller.connect(through, { signal: AbortSignal.timeout(10_000) })).equals(hidden.peerId)).toBe(true)
  const stream = await caller.openStream(hidden.peerId, '/test/1.0.0', { signal: AbortSignal.timeout(10_000) })
  stream.abort(new Error('seen'))
  expect(caller.connectedPeers().map(String)).toContain(hidden.peerId.toString())
  // Wait until the relayed connection is replaced by a direct one, which has no time or data limits. The direct
  // connection uses either WebRTC or a TCP dial from the peer behind the relay.
  await vi.waitFor(() => {
    expect(caller.node.getConnections(hidden.peerId).some(({ limits }) => limits === undefined)).toBe(true)
  })
})
