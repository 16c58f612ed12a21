/** Tests the RPC server with two callers: an honest one, and a malicious one that has the cluster secret. */
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Channel } from '../../../../src/base/async/bounded-queue.ts'
import { silentLogger, stopAll } from '../../../../src/base/component.ts'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import { encode } from '../../../../src/base/encoding/msgpack/msgpack.ts'
import type { PinInfo } from '../../../../src/model/pin/pin-info.ts'
import { createRpcClient } from '../../../../src/network/rpc/client.ts'
import { callHeader } from '../../../../src/network/rpc/method-schemas.ts'
import type { NodeWithMeta, RpcMethodName } from '../../../../src/network/rpc/methods.ts'
import type { RpcHandlers } from '../../../../src/network/rpc/rpc.ts'
import { rpcProtocol } from '../../../../src/network/rpc/rpc.ts'
import { type RpcServerOptions, serveRpc } from '../../../../src/network/rpc/server.ts'
import { nodeWithMeta } from '../../../../src/network/rpc/types.ts'
import type { ByteStream } from '../../../../src/network/transport/transport.ts'
import { collect, ManualClock, settle, testCid, testPeer } from '../../../contract/values.ts'
import { untilAborted } from '../../../contract/waiting.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'

const peerOf = async (seed: number) =>
  peerIdFromPrivateKey(await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(seed)))

async function open (handlers: RpcHandlers, { limits, maxInboundStreams }: RpcServerOptions = {}) {
  const clock = new ManualClock()
  const network = createMemoryNetwork({ clock })
  const [self, evil, honest] = [
    network.join(await peerOf(1)),
    network.join(await peerOf(2)),
    network.join(await peerOf(3))
  ]
  const members = [self, evil, honest]
  for (const member of members) await member.start()
  await network.connectAll()
  const stop = await serveRpc(
    {
      transport: self,
      handlers: { 'Cluster.Version': async () => '1', ...handlers },
      trust: { isTrusted: () => true },
      logger: silentLogger,
      clock
    },
    { limits, maxInboundStreams }
  )
  onTestFinished(async () => {
    await stop()
    await stopAll(members)
  })
  const call = async (method: RpcMethodName, argument: Uint8Array = Uint8Array.of(0x80)): Promise<ByteStream> => {
    const stream = await evil.openStream(self.peerId, rpcProtocol)
    await stream.write(concat([callHeader(method), argument]))
    return stream
  }
  const honestCall = async (): Promise<string> =>
    await createRpcClient({ transport: honest, local: {} }).call(self.peerId, 'Cluster.Version', {})
  const isConnected = (): boolean => self.connectedPeers().some((peer) => peer.equals(evil.peerId))
  return { clock, self, evil, call, honestCall, isConnected }
}

it("limits a caller's running and queued calls, and disconnects a caller that keeps exceeding the limits", async () => {
  let [running, most] = [0, 0]
  const { call, honestCall, isConnected } = await open(
    {
      'Cluster.ID': async (_, context) => {
        most = Math.max(most, ++running)
        return await untilAborted(context).finally(() => {
          running--
        })
      }
    },
    { limits: { running: 10, waiting: 20 }, maxInboundStreams: 100_000 }
  )
  for (let number = 0; number < 30; number++) await call('Cluster.ID')
  await vi.waitFor(() => {
    expect(running).toBe(10)
  })
  expect(await honestCall()).toBe('1')
  expect(isConnected()).toBe(true)
  for (let number = 0; number < 25 && isConnected(); number++) await call('Cluster.ID').catch(() => {})
  await vi.waitFor(() => {
    expect(isConnected()).toBe(false)
  })
  await vi.waitFor(() => {
    expect(running).toBe(0)
  })
  expect(most).toBe(10)
  expect(await honestCall()).toBe('1')
})

it('runs queued calls in order, and skips a call that was aborted', async () => {
  const completed: string[] = []
  const gate = Promise.withResolvers<void>()
  const { call, evil, self } = await open(
    {
      'Cluster.Version': async () => {
        await gate.promise
        completed.push('turn')
        return '1'
      }
    },
    { limits: { running: 1 } }
  )
  const client = createRpcClient({ transport: evil, local: {} })
  const first = client.call(self.peerId, 'Cluster.Version', {})
  const aborted = await call('Cluster.Version')
  const last = client.call(self.peerId, 'Cluster.Version', {})
  aborted.abort(new Error('changed my mind'))
  gate.resolve()
  expect(await Promise.all([first, last])).toEqual(['1', '1'])
  expect(completed).toHaveLength(2)
})

it('limits the concurrent listings of one caller', async () => {
  let listing = 0
  const { call, honestCall, isConnected } = await open(
    {
      'PinTracker.StatusAll': async function* (_, context) {
        listing++
        await untilAborted(context)
        yield* []
      }
    },
    { limits: { heavy: 2 } }
  )
  for (let number = 0; number < 50; number++) await call('PinTracker.StatusAll', Uint8Array.of(0))
  await vi.waitFor(() => {
    expect(listing).toBe(2)
  })
  expect(await honestCall()).toBe('1')
  expect(listing).toBe(2)
  expect(isConnected()).toBe(true)
})

it("a listing that the caller does not read does not block that caller's next listing", async () => {
  const info: PinInfo = {
    cid: testCid(1),
    name: 'x'.repeat(10_000),
    peer: testPeer(1),
    allocations: [],
    origins: [],
    created: 0,
    metadata: {},
    peerName: '',
    ipfsAddresses: [],
    status: 'pinned',
    timestamp: 0,
    error: '',
    attemptCount: 0,
    priorityPin: false,
    ipfsId: undefined
  }
  let [listing, yielded] = [0, 0]
  const { call, clock, evil, self } = await open(
    {
      'PinTracker.StatusAll': async function* () {
        listing++
        for (let count = 0; count < 100; count++) {
          yielded++
          yield info
        }
      }
    },
    { limits: { heavy: 1 } }
  )
  const unread = await call('PinTracker.StatusAll', Uint8Array.of(0))
  await vi.waitFor(() => {
    expect(yielded).toBeGreaterThan(20)
  })
  const next = collect(
    createRpcClient({ transport: evil, local: {}, clock }).stream(self.peerId, 'PinTracker.StatusAll', [0])
  )
  await settle(20)
  expect(listing).toBe(1)
  await clock.advance(10_000)
  expect(await next).toHaveLength(100)
  // The unread listing is still delivered in full.
  let length = 0
  for await (const part of unread.source) length += part.length
  expect(length).toBeGreaterThan(1_000_000)
})

it('a stalled block upload does not block the same caller’s next call', async () => {
  const blocks = new Channel<NodeWithMeta>(10)
  const received: string[] = []
  const { clock, evil, self } = await open(
    {
      'IPFSConnector.BlockStream': async function* (sent) {
        for await (const { cid } of sent) received.push(cid.toString())
        yield* []
      }
    },
    { limits: { running: 1 } }
  )
  const client = createRpcClient({ transport: evil, local: {}, clock })
  const upload = collect(client.stream(self.peerId, 'IPFSConnector.BlockStream', blocks))
  await blocks.push({ cid: testCid(1), bytes: Uint8Array.of(1), cumulativeSize: 1n })
  await vi.waitFor(() => {
    expect(received).toHaveLength(1)
  })
  const version = client.call(self.peerId, 'Cluster.Version', {})
  await settle(20)
  await clock.advance(10_000)
  expect(await version).toBe('1')
  await blocks.push({ cid: testCid(2), bytes: Uint8Array.of(2), cumulativeSize: 1n })
  blocks.end()
  await upload
  expect(received).toHaveLength(2)
})

it('disconnects a caller whose unfinished arguments take up too many bytes', async () => {
  const { call, honestCall, isConnected } = await open(
    {
      'IPFSConnector.BlockStream': async function* (blocks) {
        for await (const block of blocks) expect(block).toBeDefined()
        yield* []
      }
    },
    { limits: { bytes: 1_000_000 } }
  )
  // An incomplete argument that is one byte shorter than its declared length.
  const almost = concat([Uint8Array.of(0x81, 0xa1, 0x64, 0xdb, 0, 1, 0, 0), new Uint8Array(65_535)])
  const streams: ByteStream[] = []
  for (let number = 0; number < 200 && isConnected(); number++) {
    await call('IPFSConnector.BlockStream', almost).then((stream) => {
      streams.push(stream)
    }, () => {})
  }
  await vi.waitFor(() => {
    expect(isConnected()).toBe(false)
  })
  // The caller must not be disconnected before it has sent 15 incomplete arguments, because that many fit within the
  // limit.
  expect(streams.length).toBeGreaterThanOrEqual(15)
  expect(await honestCall()).toBe('1')
})

it.each([
  [
    'a header',
    async (evil: Awaited<ReturnType<typeof open>>['evil'], self: Awaited<ReturnType<typeof open>>['self']) => {
      const stream = await evil.openStream(self.peerId, rpcProtocol)
      await stream.write(callHeader('Cluster.Version').subarray(0, 5))
      return stream
    }
  ],
  [
    'an argument',
    async (evil: Awaited<ReturnType<typeof open>>['evil'], self: Awaited<ReturnType<typeof open>>['self']) => {
      const stream = await evil.openStream(self.peerId, rpcProtocol)
      await stream.write(concat([callHeader('IPFSConnector.BlockStream'), Uint8Array.of(0x81, 0xa1)]))
      return stream
    }
  ]
])('resets the stream if the rest of %s does not arrive within a minute', async (_, begin) => {
  const { clock, evil, self, honestCall } = await open({
    'IPFSConnector.BlockStream': async function* (blocks) {
      for await (const block of blocks) expect(block).toBeDefined()
      yield* []
    }
  })
  const stream = await begin(evil, self)
  await vi.waitFor(() => {
    expect(clock.waiting).toBeGreaterThan(0)
  })
  expect(stream.closed.aborted).toBe(false)
  await clock.advance(60_000)
  await vi.waitFor(() => {
    expect(stream.closed.aborted).toBe(true)
  })
  expect(await honestCall()).toBe('1')
})

it.each<[string, RpcMethodName, Uint8Array]>([
  [
    'a block',
    'IPFSConnector.BlockStream',
    encode(nodeWithMeta, { cid: testCid(1), bytes: new Uint8Array(5), cumulativeSize: 5n })
  ],
  ['a call', 'Cluster.Version', Uint8Array.of(0x80)]
])('accepts %s that arrives over several minutes, as long as bytes keep arriving', async (_, method, argument) => {
  let taken = 0
  const { clock, evil, self } = await open({
    'IPFSConnector.BlockStream': async function* (blocks) {
      for await (const block of blocks) taken += block.bytes.length
      yield* []
    },
    'Cluster.Version': async () => {
      taken += 5
      return '1'
    }
  })
  const stream = await evil.openStream(self.peerId, rpcProtocol)
  for (const byte of concat([callHeader(method), argument])) {
    await stream.write(Uint8Array.of(byte))
    await clock.advance(50_000)
  }
  await stream.closeWrite()
  await vi.waitFor(() => {
    expect(taken).toBe(5)
  })
})

it('disconnects a caller that repeatedly sends malformed arguments', async () => {
  const { call, honestCall, isConnected } = await open({
    'Cluster.PeerAdd': async () => {
      throw new Error('called')
    }
  })
  let calls = 0
  while (calls < 100 && isConnected()) {
    calls++
    await call('Cluster.PeerAdd', Uint8Array.of(0xc1)).then(async (stream) => {
      for await (const part of stream.source) expect(part).toBeDefined()
    }, () => {}).catch(() => {})
  }
  expect(calls).toBe(20)
  expect(isConnected()).toBe(false)
  expect(await honestCall()).toBe('1')
})

it('limits the argument size to 4096 bytes for methods with small arguments', async () => {
  const { call } = await open({
    'Cluster.PeerAdd': async () => {
      throw new Error('called')
    }
  })
  const stream = await call('Cluster.PeerAdd', concat([Uint8Array.of(0xda, 0x20, 0), new Uint8Array(100)]))
  let response = ''
  for await (const part of stream.source) response += new TextDecoder().decode(part)
  expect(response).toContain('value exceeds 4096 bytes')
})

it('does not penalize a caller for calls that are refused', async () => {
  const { call, isConnected } = await open({})
  for (let number = 0; number < 200; number++) await call('Cluster.RepoGCLocal')
  expect(isConnected()).toBe(true)
})

it('times out a call if the peer sends nothing for five minutes', async () => {
  const { clock, self, evil } = await open({})
  await evil.handle(rpcProtocol, () => {})
  const client = createRpcClient({ transport: self, local: {}, clock })
  const listing = (async () => {
    for await (const info of client.stream(evil.peerId, 'PinTracker.StatusAll', [0])) expect(info).toBeUndefined()
  })()
  const outcome = expect(listing).rejects.toThrow('no progress')
  await vi.waitFor(() => {
    expect(clock.waiting).toBeGreaterThan(0)
  })
  await clock.advance(300_000)
  await outcome
})

it('times out an upload if the peer reads nothing for five minutes', async () => {
  const { clock, self, evil } = await open({})
  await evil.handle(rpcProtocol, () => {})
  const client = createRpcClient({ transport: self, local: {}, clock })
  const block = { cid: testCid(1), bytes: new Uint8Array(1024 * 1024), cumulativeSize: 1n }
  const upload = (async () => {
    for await (const reply of client.stream(evil.peerId, 'IPFSConnector.BlockStream', [block])) {
      expect(reply).toBeUndefined()
    }
  })()
  const outcome = expect(upload).rejects.toThrow('no progress')
  await vi.waitFor(() => {
    expect(clock.waiting).toBeGreaterThan(0)
  })
  await clock.advance(300_000)
  await outcome
})

it('does not time out waiting for a reply while blocks are still being uploaded', async () => {
  const received: string[] = []
  const { clock, self, evil } = await open({
    'IPFSConnector.BlockStream': async function* (blocks) {
      for await (const { cid } of blocks) received.push(cid.toString())
      yield* []
    }
  })
  const blocks = new Channel<NodeWithMeta>(10)
  const client = createRpcClient({ transport: evil, local: {}, clock })
  const upload = (async () => {
    for await (const reply of client.stream(self.peerId, 'IPFSConnector.BlockStream', blocks)) {
      expect(reply).toBeUndefined()
    }
  })()
  const outcome = expect(upload).resolves.toBeUndefined()
  for (const number of [1, 2]) {
    await blocks.push({ cid: testCid(number), bytes: Uint8Array.of(number), cumulativeSize: 1n })
    await vi.waitFor(() => {
      expect(received).toHaveLength(number)
    })
    await clock.advance(300_000)
  }
  blocks.end()
  await outcome
})
