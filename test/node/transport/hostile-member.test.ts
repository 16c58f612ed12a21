/**
 * Checks over real connections that two honest peers keep pinning while a third peer, which has the cluster secret,
 * misbehaves (see docs/security.md).
 */
import { RPC } from '@libp2p/gossipsub/message'
import type { Connection, PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { format } from 'node:util'
import { expect, it, onTestFinished, vi } from 'vitest'
import { type ComponentLogger, systemClock } from '../../../src/base/component.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { informers } from '../../../src/cluster/informer/index.ts'
import type { Peer } from '../../../src/cluster/peer.ts'
import { createAdder } from '../../../src/content/adder/unixfs.ts'
import { createPeer } from '../../../src/create-peer.ts'
import { frameMessage } from '../../../src/network/exchange/bitswap-frames.ts'
import { bitswapExchange } from '../../../src/network/exchange/bitswap.ts'
import { encodeMetric } from '../../../src/network/monitor/metric-codec.ts'
import { metricsTopic } from '../../../src/network/monitor/pubsub-monitor.ts'
import { rpcProtocol } from '../../../src/network/rpc/rpc.ts'
import type { Libp2pTransport, Libp2pTransportOptions } from '../../../src/network/transport/libp2p/libp2p.ts'
import { unreadBytes } from '../../../src/network/transport/libp2p/stream.ts'
import { type CrdtConsensus, createCrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { encodeBroadcast } from '../../../src/pinset/crdt/broadcast.ts'
import { topicOf } from '../../../src/pinset/crdt/topic.ts'
import { testMetric } from '../../contract/values.ts'
import { sleep } from '../../contract/waiting.ts'
import { MemoryConnector } from '../../doubles/memory-connector.ts'
import { newMember } from './network.ts'

const crdtTopic = topicOf('ipfs-cluster')
const settings = { timeout: 20_000, interval: 50 }
let pins = 0
const newCid = async (): Promise<CID> =>
  CID.createV1(0x55, await sha256.digest(new TextEncoder().encode(`pin ${pins++} of ${process.pid}`)))

interface Honest {
  readonly transport: Libp2pTransport
  readonly peer: Peer
  readonly lines: string[]
}

async function honest (name: string, options: Partial<Libp2pTransportOptions>): Promise<Honest> {
  const lines: string[] = []
  const warn = (...values: unknown[]): void => {
    lines.push(format(...values))
  }
  const logger: ComponentLogger = { forComponent: () => ({ debug: () => {}, info: () => {}, warn, error: warn }) }
  const transport = await newMember(options, logger)
  let consensus: CrdtConsensus | undefined
  const exchange = bitswapExchange({
    transport,
    logger,
    blocks: { get: async (cid) => await consensus?.blocks.get(cid) }
  })
  const peer = createPeer(
    {
      transport,
      services: [exchange],
      connector: new MemoryConnector({ id: transport.peerId, fetch: async () => new Uint8Array(1) }),
      informers: [informers.disk()],
      adder: createAdder,
      logger,
      consensus: ({ hooks, monitor }) => {
        consensus = createCrdtConsensus({
          store: new MemoryStore(),
          exchange,
          pubsub: transport.pubsub,
          monitor,
          peerId: transport.peerId,
          hooks,
          clock: systemClock,
          logger,
          onConnect: (listener) => transport.onConnect(listener),
          streams: transport
        })
        return consensus
      }
    },
    { peername: name, connectSwarmsDelay: 0 }
  )
  onTestFinished(() => peer.stop())
  await peer.start()
  return { transport, peer, lines }
}

async function open (options: Partial<Libp2pTransportOptions> = {}) {
  const [one, other] = [await honest('one', options), await honest('other', options)]
  // With the usual limit, this peer could ban its victim first, because of the data that it cannot send yet.
  const evil = await newMember({ streamLimits: { bytesPerPeer: Infinity } })
  onTestFinished(() => evil.stop())
  await evil.start()
  const addressOf = ({ addresses }: Libp2pTransport) => addresses
  for (
    const [from, to] of [[one.transport, other.transport], [evil, one.transport], [evil, other.transport]] as const
  ) {
    const [address] = addressOf(to).call(to)
    if (address === undefined) throw new Error('no address')
    await from.connect(address)
  }
  const knows = (transport: Libp2pTransport, peer: PeerId): boolean =>
    transport.connectedPeers().some((near) => near.equals(peer))
  const isConnected = (): boolean => knows(one.transport, evil.peerId)
  for (const topic of [crdtTopic, metricsTopic]) evil.pubsub.subscribe(topic, () => {})
  const connection = (): Connection => {
    const [found] = evil.node.getConnections(one.transport.peerId)
    if (found === undefined) throw new Error('not connected')
    return found
  }
  /** Checks that pins replicate between the honest peers, and that they are still connected. */
  const expectPinning = async (): Promise<void> => {
    for (const [from, to] of [[one, other], [other, one]] as const) {
      const cid = await newCid()
      await from.peer.pin(cid)
      await vi.waitFor(async () => {
        expect((await to.peer.status(cid, { local: true })).peerMap.get(to.peer.peerId.toString())?.status).toBe(
          'pinned'
        )
      }, settings)
    }
    expect(knows(one.transport, other.transport.peerId)).toBe(true)
  }
  const expectBanned = async (): Promise<void> => {
    await vi.waitFor(() => {
      expect(isConnected()).toBe(false)
    }, settings)
    const warnings = one.lines.filter((line) => line.includes('banned '))
    expect(warnings).toHaveLength(1)
    expect(warnings[0]).toContain(evil.peerId.toString())
    // The banned peer cannot reconnect.
    await evil.connect(one.transport.peerId).catch(() => {})
    await vi.waitFor(() => {
      expect(isConnected()).toBe(false)
    }, settings)
    await expectPinning()
  }
  await expectPinning()
  return { one, other, evil, connection, isConnected, expectPinning, expectBanned }
}

const held = ({ node }: Libp2pTransport, peer: PeerId): number =>
  node.getConnections(peer).flatMap(({ streams }) => streams).reduce(
    (sum, stream) => sum + stream.readBufferLength + stream.writeBufferLength + unreadBytes(stream),
    0
  )

it('limits the open streams of a peer that opens thousands, and keeps pinning', async () => {
  const { one, evil, connection, isConnected, expectPinning } = await open()
  let opened = 0
  for (let round = 0; round < 30 && isConnected(); round++) {
    await Promise.all(Array.from({ length: 100 }, async () => {
      try {
        await connection().newStream(rpcProtocol, { maxOutboundStreams: 100_000, signal: AbortSignal.timeout(5000) })
        opened++
      } catch { /* Ignore the error, because the other peer may refuse the stream. */ }
    }))
    const inbound = one.transport.node.getConnections(evil.peerId).flatMap(({ streams }) => streams).filter((
      { direction }
    ) => direction === 'inbound')
    expect(inbound.length).toBeLessThanOrEqual(2048)
  }
  expect(opened).toBeGreaterThan(500)
  await expectPinning()
})

it('bans a peer that sends too many bytes on unread streams', async () => {
  const { one, evil, connection, isConnected, expectBanned } = await open({ streamLimits: { bytesPerPeer: 8_388_608 } })
  let most = 0
  for (let round = 0; round < 20 && isConnected(); round++) {
    await Promise.all(Array.from({ length: 50 }, async () => {
      try {
        const stream = await connection().newStream(rpcProtocol, {
          maxOutboundStreams: 100_000,
          signal: AbortSignal.timeout(5000)
        })
        // In the first rounds, send incomplete RPC headers to keep the server's handlers busy. The streams of later
        // rounds then stay queued and unread.
        stream.send(
          round < 6 ? concat([Uint8Array.of(0x81, 0xd9, 0xff), new Uint8Array(200)]) : new Uint8Array(200_000)
        )
      } catch { /* Ignore the error, because the other peer may refuse the stream. */ }
    }))
    most = Math.max(most, held(one.transport, evil.peerId))
  }
  await expectBanned()
  expect(most).toBeLessThan(268_435_456)
})

it('bans a peer that publishes malformed broadcasts and forged metrics', async () => {
  const { one, other, evil, isConnected, expectBanned } = await open()
  await vi.waitFor(() => {
    expect(one.peer.metrics('ping').map(({ peer }) => peer.toString())).toContain(other.peer.peerId.toString())
  }, settings)
  for (let number = 0; number < 500 && isConnected(); number++) {
    await evil.pubsub.publish(crdtTopic, Uint8Array.of(1, 2, 3, number))
    await evil.pubsub.publish(
      metricsTopic,
      encodeMetric(testMetric('ping', other.peer.peerId, { valid: false, expire: 1n }))
    )
    await sleep(5)
  }
  await expectBanned()
  expect(one.peer.metrics('ping').map(({ peer }) => peer.toString())).toContain(other.peer.peerId.toString())
})

/** Sends raw gossipsub frames on a new stream. */
async function gossip (
  connection: () => Connection,
  isConnected: () => boolean,
  frames: number,
  message: (number: number) => RPC.Message
): Promise<void> {
  const stream = await connection().newStream('/meshsub/1.2.0', { maxOutboundStreams: 100 })
  for (let number = 0; number < frames && isConnected(); number++) {
    const going = stream.send(frameMessage(RPC.encode({ subscriptions: [], messages: [message(number)] })))
    if (!going) await stream.onDrain({ signal: AbortSignal.timeout(10_000) })
    await sleep(0)
  }
}

it('bans a peer that forwards messages with invalid signatures', async () => {
  const { evil, connection, isConnected, expectBanned } = await open()
  await gossip(connection, isConnected, 2000, (number) => ({
    from: evil.peerId.toMultihash().bytes,
    data: Uint8Array.of(1),
    seqno: new Uint8Array(8).fill(number),
    topic: crdtTopic,
    signature: new Uint8Array(64)
  })).catch(() => {})
  await expectBanned()
})

it(
  'bans a peer that keeps sending 1 MB messages on an unsubscribed topic, and does not cache them',
  async () => {
    const { one, evil, connection, isConnected, expectBanned } = await open()
    const data = new Uint8Array(1_000_000)
    await gossip(connection, isConnected, 1000, (number) => ({
      from: evil.peerId.toMultihash().bytes,
      data,
      seqno: new Uint8Array(8).fill(number),
      topic: 'another topic',
      signature: new Uint8Array(64)
    })).catch(() => {})
    const { mcache } = one.transport.node.services['pubsub'] as unknown as {
      readonly mcache: { readonly msgs: ReadonlyMap<string, { readonly message: RPC.Message }> }
    }
    expect([...mcache.msgs.values()].filter(({ message }) => message.topic === 'another topic')).toEqual([])
    await expectBanned()
  },
  60_000
)

it('keeps pinning while a peer broadcasts thousands of CRDT heads that cannot be fetched', async () => {
  const { evil, isConnected, expectPinning, one } = await open()
  for (let round = 0; round < 50 && isConnected(); round++) {
    const heads = await Promise.all(
      Array.from(
        { length: 200 },
        async (_, index) => CID.createV1(0x70, await sha256.digest(Uint8Array.of(round, index, 7)))
      )
    )
    await evil.pubsub.publish(crdtTopic, encodeBroadcast(heads))
  }
  await expectPinning()
  expect(one.peer.sync().known - one.peer.sync().synced).toBeLessThanOrEqual(2048 + 64)
})

it('closes the excess connections of a peer, and keeps pinning', async () => {
  const { one, evil, expectPinning } = await open()
  const [address] = one.transport.addresses()
  if (address === undefined) throw new Error('no address')
  for (let number = 0; number < 20; number++) await evil.node.dial(address, { force: true }).catch(() => {})
  await vi.waitFor(() => {
    expect(one.transport.node.getConnections(evil.peerId).length).toBeLessThanOrEqual(8)
  }, settings)
  await expectPinning()
})
