import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { LocalBlocks } from '../../../../src/model/blocks/block-exchange.ts'
import { frameMessage, readMessages } from '../../../../src/network/exchange/bitswap-frames.ts'
import type { BitswapMessage, WantEntry } from '../../../../src/network/exchange/bitswap-message.ts'
import {
  bitswapProtocols,
  decodeMessage,
  emptyMessage,
  encodeMessage,
  prefixOf
} from '../../../../src/network/exchange/bitswap-message.ts'
import { BitswapPeer } from '../../../../src/network/exchange/bitswap-peer.ts'
import { BitswapWants } from '../../../../src/network/exchange/bitswap-wants.ts'
import { bitswapExchange } from '../../../../src/network/exchange/bitswap.ts'
import type { ByteStream, Transport } from '../../../../src/network/transport/transport.ts'
import { exchangeContract, newBlock } from '../../../contract/exchange.ts'
import { ManualClock, testCid, testPeer } from '../../../contract/values.ts'
import { createMemoryNetwork, type MemoryNetworkOptions } from '../../../doubles/memory-network.ts'

async function connected (count: number, options: MemoryNetworkOptions = {}) {
  const network = createMemoryNetwork(options)
  const members: Transport[] = []
  for (let index = 0; index < count; index++) {
    const member = network.join(peerIdFromPrivateKey(await generateKeyPair('Ed25519')))
    await member.start()
    members.push(member)
  }
  await network.connectAll()
  return members
}

const open = (options: MemoryNetworkOptions) => async (count: number, blocks: (index: number) => LocalBlocks) =>
  (await connected(count, options)).map((transport, index) => ({
    transport,
    exchange: bitswapExchange(
      { transport, blocks: blocks(index), logger: silentLogger },
      { patience: 100, retryInterval: 300 }
    )
  }))

exchangeContract('bitswap', open({}))
exchangeContract('bitswap with latency and fragmentation', open({ latency: [0, 2], chunkSize: [1, 5000] }))

/** Starts one real bitswap peer, and one scripted peer whose messages the test reads and writes. */
async function withScript (options = {}) {
  const [self, other] = await connected(2) as [Transport, Transport]
  const store = new Map<string, Uint8Array>()
  const exchange = bitswapExchange({
    transport: self,
    blocks: { get: async (cid) => store.get(cid.toString()) },
    logger: silentLogger
  }, options)
  await exchange.start()
  onTestFinished(() => exchange.stop())
  const received: BitswapMessage[] = []
  await other.handle(bitswapProtocols[0], (stream) => {
    void (async () => {
      for await (const bytes of readMessages(stream.source, 1e7)) received.push(decodeMessage(bytes))
    })().catch(() => {})
  })
  const send = async (message: Partial<BitswapMessage>): Promise<ByteStream> => {
    const stream = await other.openStream(self.peerId, bitswapProtocols[0])
    await stream.write(frameMessage(encodeMessage({ ...emptyMessage, ...message })))
    return stream
  }
  return { self, other, store, exchange, received, send }
}

it('answers want-have with a small block itself, HAVE for a large one, and DONT_HAVE only if requested', async () => {
  const { store, received, send } = await withScript()
  const [small, large, missing, silent] = [
    await newBlock('small'),
    await newBlock('large', 5000),
    await newBlock('missing'),
    await newBlock('silent')
  ]
  for (const { cid, bytes } of [small, large]) store.set(cid.toString(), bytes)
  await send({
    wants: [
      { cid: small.cid, want: 'have' },
      { cid: large.cid, want: 'have' },
      { cid: missing.cid, want: 'have', sendDontHave: true },
      { cid: silent.cid, want: 'have' }
    ]
  })
  await vi.waitFor(() => {
    expect(received.length).toBe(1)
  })
  expect(received[0]).toMatchObject({
    blocks: [{ prefix: prefixOf(small.cid), data: small.bytes }],
    haves: [large.cid],
    dontHaves: [missing.cid]
  })
  await send({ wants: [{ cid: large.cid, want: 'block' }] })
  await vi.waitFor(() => {
    expect(received[1]?.blocks[0]?.data).toEqual(large.bytes)
  })
})

it('sends a wanted block once it becomes available, unless the want was cancelled', async () => {
  const { store, received, send, exchange } = await withScript()
  const [late, cancelled, dropped] = [await newBlock('late'), await newBlock('cancelled'), await newBlock('dropped')]
  await send({ wants: [{ cid: dropped.cid, want: 'block' }] })
  await send({
    full: true,
    wants: [late, cancelled].map(({ cid }) => ({ cid, want: 'block' as const, sendDontHave: true }))
  })
  await vi.waitFor(() => {
    expect(received.at(-1)?.dontHaves.length).toBe(2)
  })
  await send({
    wants: [
      { cid: cancelled.cid, want: 'cancel' },
      { cid: (await newBlock('marker')).cid, want: 'block', sendDontHave: true }
    ]
  })
  await vi.waitFor(() => {
    expect(received.at(-1)?.dontHaves.length).toBe(1)
  })
  received.length = 0
  for (const { cid, bytes } of [dropped, cancelled, late]) {
    store.set(cid.toString(), bytes)
    exchange.offer(cid)
  }
  await vi.waitFor(() => {
    expect(received.flatMap(({ blocks }) => blocks).map(({ data }) => data)).toEqual([late.bytes])
  })
})

it('batches wants, limits in-flight requests per peer, and cancels aborted wants', async () => {
  const { exchange, received, other } = await withScript({ inFlight: 10, patience: 60_000, retryInterval: 60_000 })
  const blocks = await Promise.all(Array.from({ length: 30 }, async (_, index) => await newBlock(`wanted ${index}`)))
  const abort = new AbortController()
  const fetching = Promise.allSettled(
    blocks.map(async ({ cid }) => await exchange.fetch(cid, { signal: abort.signal, from: [other.peerId] }))
  )
  await vi.waitFor(() => {
    expect(received.flatMap(({ wants }) => wants).length).toBe(10)
  })
  expect(received.length).toBeLessThanOrEqual(2)
  abort.abort(new Error('given up'))
  await fetching
  const lastWants = (): Map<string, string> =>
    new Map(received.flatMap(({ wants }) => wants).map(({ cid, want }) => [cid.toString(), want]))
  await vi.waitFor(() => {
    expect([...new Set(lastWants().values())]).toEqual(['cancel'])
  })
  expect(lastWants().size).toBeGreaterThanOrEqual(10)
})

it('reuses one stream for many messages, and opens a new one if the remote peer resets it', async () => {
  const { exchange, other } = await withScript({ patience: 60_000, retryInterval: 60_000 })
  const streams: ByteStream[] = []
  const received: string[] = []
  await other.unhandle(bitswapProtocols[0])
  await other.handle(bitswapProtocols[0], (stream) => {
    streams.push(stream)
    void (async () => {
      for await (const bytes of readMessages(stream.source, 1e7)) {
        received.push(...decodeMessage(bytes).wants.map(({ cid, want }) => `${want} ${cid.toString()}`))
      }
    })().catch(() => {})
  })
  const request = async (text: string): Promise<void> => {
    const { cid } = await newBlock(text)
    const abort = new AbortController()
    const fetching = exchange.fetch(cid, { from: [other.peerId], signal: abort.signal })
    await vi.waitFor(() => {
      expect(received).toContain(`block ${cid.toString()}`)
    })
    abort.abort(new Error('given up'))
    await expect(fetching).rejects.toThrow('given up')
    await vi.waitFor(() => {
      expect(received).toContain(`cancel ${cid.toString()}`)
    })
  }
  await request('first')
  await request('second')
  expect(streams.length).toBe(1)
  streams[0]?.abort(new Error('ended'))
  await request('third')
  expect(streams.length).toBe(2)
})

it('ignores a block whose hash does not match the requested CID', async () => {
  const { exchange, received, send } = await withScript({ patience: 60_000, retryInterval: 60_000 })
  const [wanted, forged] = [await newBlock('wanted'), await newBlock('forged')]
  const fetching = exchange.fetch(wanted.cid, { signal: AbortSignal.timeout(10_000) })
  await vi.waitFor(() => {
    expect(received.length).toBeGreaterThan(0)
  })
  await send({
    blocks: [{ prefix: prefixOf(wanted.cid), data: forged.bytes }, { prefix: Uint8Array.of(9), data: wanted.bytes }]
  })
  await send({ blocks: [{ prefix: prefixOf(wanted.cid), data: wanted.bytes }] })
  expect(await fetching).toEqual(wanted.bytes)
})

it('resets streams with malformed, unsolicited or oversized messages, and keeps serving', async () => {
  const { self, other, store, received, send } = await withScript()
  const flood = await send({
    blocks: Array.from({ length: 300 }, (_, index) => ({
      prefix: Uint8Array.of(1, 0x70, 0x12, 0x20),
      data: Uint8Array.of(index & 0xff, index >> 8)
    }))
  })
  await vi.waitFor(() => {
    expect(flood.closed.aborted).toBe(true)
  })
  for (const bytes of [Uint8Array.of(3, 0xff, 0xff, 0xff), Uint8Array.of(0xff, 0xff, 0xff, 0x7f)]) {
    const stream = await other.openStream(self.peerId, bitswapProtocols[0])
    await stream.write(bytes)
    await vi.waitFor(() => {
      expect(stream.closed.aborted).toBe(true)
    })
  }
  const { cid, bytes } = await newBlock('still there')
  store.set(cid.toString(), bytes)
  await send({ wants: [{ cid, want: 'block' }] })
  await vi.waitFor(() => {
    expect(received.at(-1)?.blocks[0]?.data).toEqual(bytes)
  })
})

it('falls back to another peer if one lacks the block, does not respond or disconnects', async () => {
  const [self, refusing, silent, leaving, helpful] = await connected(5) as [
    Transport,
    Transport,
    Transport,
    Transport,
    Transport
  ]
  const { cid, bytes } = await newBlock('with the last one')
  const exchange = bitswapExchange(
    { transport: self, blocks: { get: async () => undefined }, logger: silentLogger },
    { patience: 100, retryInterval: 60_000 }
  )
  const others = [[refusing, undefined], [helpful, bytes]] as const
  const serving = others.map(([transport, block]) =>
    bitswapExchange({ transport, blocks: { get: async () => block }, logger: silentLogger })
  )
  for (const component of [exchange, ...serving]) {
    await component.start()
    onTestFinished(() => component.stop())
  }
  await silent.handle(bitswapProtocols[0], () => {})
  await leaving.handle(bitswapProtocols[0], () => {
    void leaving.stop()
  })
  expect(
    await exchange.fetch(cid, {
      from: [refusing, silent, leaving].map(({ peerId }) => peerId),
      signal: AbortSignal.timeout(10_000)
    })
  ).toEqual(bytes)
})

it('retries a peer that was still starting, once that peer supports bitswap', async () => {
  const [self, starting] = await connected(2) as [Transport, Transport]
  const { cid, bytes } = await newBlock('with the one that starts')
  const exchange = bitswapExchange(
    { transport: self, blocks: { get: async () => undefined }, logger: silentLogger },
    { patience: 50, retryInterval: 100 }
  )
  const serving = bitswapExchange({ transport: starting, blocks: { get: async () => bytes }, logger: silentLogger })
  const opened = vi.spyOn(self, 'openStream')
  await exchange.start()
  onTestFinished(() => exchange.stop())
  const fetching = exchange.fetch(cid, { signal: AbortSignal.timeout(5_000) })
  await vi.waitFor(() => {
    expect(opened.mock.calls.length).toBeGreaterThanOrEqual(bitswapProtocols.length)
  })
  await serving.start()
  onTestFinished(() => serving.stop())
  expect(await fetching).toEqual(bytes)
})

it('extends the write timeout for a large block on a slow link', async () => {
  const clock = new ManualClock()
  let sent = 0
  const stream: Partial<ByteStream> = {
    closed: new AbortController().signal,
    abort: () => {},
    closeWrite: async () => {},
    write: async ({ byteLength }, options) => {
      await clock.sleep(20_000, options)
      sent += byteLength
    }
  }
  const peer = new BitswapPeer(testPeer(2), {
    transport: { openStream: async () => stream as ByteStream },
    blocks: { get: async () => new Uint8Array(2_000_000) },
    log: silentLogger.forComponent('bitswap'),
    clock,
    signal: new AbortController().signal
  })
  peer.receive([{ cid: testCid(1), want: 'block' }], false)
  await clock.advance(20_000)
  await peer.idle()
  peer.close()
  expect(sent).toBeGreaterThan(2_000_000)
})

it('rejects an `onlyNow` fetch once every peer has reported that it lacks the block', async () => {
  const [self, one, other] = await connected(3) as [Transport, Transport, Transport]
  const { cid } = await newBlock('nowhere')
  const exchange = bitswapExchange(
    { transport: self, blocks: { get: async () => undefined }, logger: silentLogger },
    { retryInterval: 60_000 }
  )
  const serving = [one, other].map((transport) =>
    bitswapExchange({ transport, blocks: { get: async () => undefined }, logger: silentLogger })
  )
  for (const component of [exchange, ...serving]) {
    await component.start()
    onTestFinished(() => component.stop())
  }
  await expect(exchange.fetch(cid, { onlyNow: true })).rejects.toMatchObject({ name: 'BlockNotFoundError' })
  const waiting = exchange.fetch(cid, { signal: AbortSignal.timeout(10_000) })
  await expect(exchange.fetch(cid, { onlyNow: true })).rejects.toMatchObject({ name: 'BlockNotFoundError' })
  serving[0]?.offer(cid)
  await exchange.stop()
  await expect(waiting).rejects.toThrow('exchange stopped')
})

it('stops asking an unresponsive peer, even if the caller names it as the source of every block', async () => {
  const [self, silent, helpful] = await connected(3) as [Transport, Transport, Transport]
  const blocks = await Promise.all(Array.from({ length: 40 }, async (_, index) => await newBlock(`block ${index}`)))
  const held = new Map(blocks.map(({ cid, bytes }) => [cid.toString(), bytes]))
  const exchange = bitswapExchange(
    { transport: self, blocks: { get: async () => undefined }, logger: silentLogger },
    { patience: 50, retryInterval: 60_000 }
  )
  const serving = bitswapExchange({
    transport: helpful,
    blocks: { get: async (cid) => held.get(cid.toString()) },
    logger: silentLogger
  })
  for (const component of [exchange, serving]) {
    await component.start()
    onTestFinished(() => component.stop())
  }
  const requested = new Set<string>()
  await silent.handle(bitswapProtocols[0], (stream) => {
    void (async () => {
      for await (const bytes of readMessages(stream.source, 1e7)) {
        for (const { cid, want } of decodeMessage(bytes).wants) if (want === 'block') requested.add(cid.toString())
      }
    })().catch(() => {})
  })
  // Fetch the blocks one at a time, as when following a chain of links. Each fetch names only the unresponsive peer as
  // its source.
  for (const { cid, bytes } of blocks) expect(await exchange.fetch(cid, { from: [silent.peerId] })).toEqual(bytes)
  expect(requested.size).toBeGreaterThan(0)
  expect(requested.size).toBeLessThanOrEqual(5)
})

it('retries on schedule even if the system clock is set back', async () => {
  const clock = new ManualClock()
  const stop = new AbortController()
  const wants = new BitswapWants({
    inFlight: 5,
    patience: 1000,
    retryInterval: 5000,
    clock,
    random: () => 0,
    signal: stop.signal
  })
  const requested: string[] = []
  for (const number of [2, 3]) {
    wants.addPeer({
      peerId: testPeer(number),
      want: ({ cid, want }: WantEntry) => {
        if (want === 'block') requested.push(`${number} ${cid.equals(testCid(1)) ? 'one' : 'other'}`)
      }
    } as unknown as BitswapPeer)
  }
  const from = [testPeer(2)]
  const fetching = [wants.fetch(testCid(1), { from }).catch(() => {})]
  await clock.advance(1500)
  expect(requested).toEqual(['2 one', '3 one'])
  const { now } = clock
  clock.now = () => now() - 3_600_000
  await clock.advance(4000)
  expect(requested.slice(2)).toContain('2 one')
  // The peer that timed out is asked again, because setting the clock back did not extend its backoff.
  await clock.advance(60_000)
  fetching.push(wants.fetch(testCid(2), { from }).catch(() => {}))
  expect(requested.at(-1)).toBe('2 other')
  stop.abort()
  wants.stop()
  await Promise.all(fetching)
})
