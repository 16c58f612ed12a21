/**
 * Tests a new peer that fetches the DAG block by block over the real exchange while other peers disconnect, stall or
 * send false responses.
 */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { CID as Cid } from 'multiformats/cid'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Clock } from '../../../../src/base/component.ts'
import { silentLogger, systemClock } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { frameMessage, readMessages } from '../../../../src/network/exchange/bitswap-frames.ts'
import type { BitswapMessage } from '../../../../src/network/exchange/bitswap-message.ts'
import {
  bitswapProtocols,
  decodeMessage,
  emptyMessage,
  encodeMessage
} from '../../../../src/network/exchange/bitswap-message.ts'
import { bitswapExchange } from '../../../../src/network/exchange/bitswap.ts'
import type { Transport } from '../../../../src/network/transport/transport.ts'
import type { CrdtConsensus, CrdtConsensusOptions } from '../../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { createCrdtConsensus } from '../../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { encodeSyncResponse, syncProtocol } from '../../../../src/pinset/crdt-map/bulk/frames.ts'
import type { DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import { encodeBlock } from '../../../../src/pinset/crdt/block.ts'
import { encodeBroadcast } from '../../../../src/pinset/crdt/broadcast.ts'
import { linesOf, testPin } from '../../../contract/consensus.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import type { MemoryNetwork } from '../../../doubles/memory-network.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { below, chain, honestHistory, pick } from '../crdt/random-dag.ts'
import { openLonePeer } from './lone-peer.ts'
import { PinMap } from './pin-map.ts'

const waitFor = async (check: () => void | Promise<void>): Promise<void> => {
  await vi.waitFor(check, { timeout: 25_000, interval: 20 })
}

const lastOf = (blocks: readonly DeltaBlock[]): CID => (blocks.at(-1) as DeltaBlock).cid
const missingCid = (number: number): CID => Cid.createV1(dagPb.code, testCid(number).multihash)

/** A clock that runs ten times as fast as real time. */
const fastClock: Clock = {
  now: () => Date.now() * 10,
  sleep: async (ms, options) => {
    await systemClock.sleep(ms / 10, options)
  }
}

interface Member {
  readonly transport: Transport
  readonly consensus: CrdtConsensus
}

/** Starts a peer that has these blocks, without connecting it. */
async function openMember (
  network: MemoryNetwork,
  number: number,
  blocks: readonly DeltaBlock[],
  options: CrdtConsensusOptions & { readonly clock?: Clock, readonly bulk?: boolean, readonly store?: MemoryStore } = {}
): Promise<Member> {
  const { clock = systemClock, bulk = false, store = new MemoryStore(), ...chosen } = options
  const transport = network.join(testPeer(number))
  const filling = new PinMap({ store, logger: silentLogger.forComponent('crdt') })
  await filling.open()
  await filling.merge(blocks)
  const exchange = bitswapExchange(
    { transport, clock, logger: silentLogger, blocks: { get: async (cid) => await consensus.blocks.get(cid) } },
    { patience: 100, retryInterval: 500 }
  )
  const consensus: CrdtConsensus = createCrdtConsensus(
    {
      store,
      exchange,
      pubsub: transport.pubsub,
      monitor: { latestValid: () => [] },
      peerId: transport.peerId,
      hooks: { pinned: () => {}, unpinned: () => {} },
      clock,
      logger: silentLogger,
      onConnect: (listener) => transport.onConnect(listener),
      streams: bulk ? transport : undefined
    },
    { rebroadcastInterval: 400, ...chosen }
  )
  for (const part of [transport, exchange, consensus]) {
    await part.start()
    onTestFinished(() => part.stop())
  }
  return { transport, consensus }
}

/** Starts a peer with scripted bitswap responses, and records the blocks requested from it. */
async function openScriptedPeer (
  network: MemoryNetwork,
  number: number,
  respond: (message: BitswapMessage) => Partial<BitswapMessage> | undefined
): Promise<{ readonly transport: Transport, readonly requested: Set<string> }> {
  const transport = network.join(testPeer(number))
  const requested = new Set<string>()
  await transport.start()
  onTestFinished(() => transport.stop())
  await transport.handle(bitswapProtocols[0], (stream) => {
    void (async () => {
      for await (const bytes of readMessages(stream.source, 1e7)) {
        const message = decodeMessage(bytes)
        for (const { cid, want } of message.wants) if (want === 'block') requested.add(cid.toString())
        const response = respond(message)
        if (response === undefined) continue
        const back = await transport.openStream(stream.remotePeer, bitswapProtocols[0])
        await back.write(frameMessage(encodeMessage({ ...emptyMessage, ...response })))
        await back.closeWrite()
      }
    })().catch(() => {})
  })
  return { transport, requested }
}

const silent = (): undefined => undefined
const hasAll = ({ wants }: BitswapMessage): Partial<BitswapMessage> | undefined => {
  const haves = wants.filter(({ want }) => want !== 'cancel').map(({ cid }) => cid)
  return haves.length === 0 ? undefined : { haves }
}

describe('a new peer fetching a chain of blocks', () => {
  it.each([['never responds', silent], ['falsely claims to have every block', hasAll]] as const)(
    'gets all blocks even if another peer announces the head and then %s',
    async (_what, respond) => {
      const network = createMemoryNetwork()
      const blocks = chain(300)
      const honest = await openMember(network, 1, blocks)
      const fresh = await openMember(network, 2, [])
      const scripted = await openScriptedPeer(network, 3, respond)
      await network.connectAll()
      await scripted.transport.pubsub.publish(fresh.consensus.topic, encodeBroadcast([lastOf(blocks)]))
      await waitFor(() => {
        expect(fresh.consensus.stats()).toMatchObject({ merged: 300, missing: 0, dirty: false })
      })
      expect(await linesOf(fresh.consensus)).toEqual(await linesOf(honest.consensus))
      expect(scripted.requested.size).toBeLessThan(60)
    },
    30_000
  )

  it('resumes where it stopped when the only other peer disconnects and reconnects', async () => {
    const network = createMemoryNetwork({ latency: 1 })
    const blocks = chain(300)
    const full = await openMember(network, 1, blocks)
    const fresh = await openMember(network, 2, [], { fetching: { maxWaitingBlocks: 40 } })
    await network.connectAll()
    for (const share of [60, 160]) {
      await waitFor(() => {
        expect(fresh.consensus.stats().merged).toBeGreaterThan(share)
      })
      network.disconnect(full.transport.peerId, fresh.transport.peerId)
      const { merged } = fresh.consensus.stats()
      expect(merged).toBeLessThan(300)
      await network.connectAll()
      expect(fresh.consensus.stats().merged).toBeGreaterThanOrEqual(merged)
    }
    await waitFor(() => {
      expect(fresh.consensus.stats()).toMatchObject({ merged: 300, missing: 0, dirty: false })
    })
  })

  it('does not refetch merged blocks after a restart', async () => {
    const store = new MemoryStore()
    const blocks = chain(2000)
    const options = { store, fetching: { maxWaitingBlocks: 200 } }
    const first = await openLonePeer(options)
    first.provide(...blocks.slice(800))
    first.receiveHeads([lastOf(blocks)])
    await waitFor(() => {
      expect(first.fetched).toContain(blocks[799]?.cid.toString())
    })
    await first.consensus.stop()
    const again = await openLonePeer(options)
    expect(again.consensus.progress()).toMatchObject({ dirty: true, known: 2000 })
    again.provide(...blocks)
    await again.clock.advance(60_000)
    await waitFor(() => {
      expect(again.consensus.stats()).toMatchObject({ merged: 2000, missing: 0, dirty: false })
    })
    expect(first.fetched.length + again.fetched.length).toBeLessThanOrEqual(2000 + 2 * 200 + 2)
  })

  it('retries immediately when a peer connects, regardless of the backoff', async () => {
    const peer = await openLonePeer()
    const blocks = chain(10)
    peer.provide(...blocks.slice(5))
    peer.receiveHeads([lastOf(blocks)])
    await peer.clock.advance(3_600_000)
    expect(peer.consensus.stats()).toMatchObject({ merged: 5, missing: 1 })
    while (peer.fetching.now > 0) await peer.clock.advance(500)
    peer.provide(...blocks)
    peer.connectPeer()
    // The clock does not advance, so the retry cannot come from the backoff timer.
    await waitFor(() => {
      expect(peer.consensus.stats()).toMatchObject({ merged: 10, missing: 0 })
    })
  })
})

describe('a peer that announces nonexistent blocks', () => {
  const wide = (first: number, links: number): DeltaBlock =>
    encodeBlock(
      { elements: [], tombstones: [], priority: 2 },
      Array.from({ length: links }, (_, index) => missingCid(first + index))
    )

  it("does not delay other peers' heads, even if fetches of its blocks hang instead of failing", async () => {
    const peer = await openLonePeer()
    const blocks = chain(200)
    const bad = wide(10_000, 5000)
    peer.provide(bad, ...blocks)
    peer.receiveHeads([bad.cid, ...Array.from({ length: 100 }, (_, index) => missingCid(50_000 + index))], testPeer(66))
    await waitFor(() => {
      expect(peer.fetching.now).toBe(50)
    })
    peer.receiveHeads([lastOf(blocks)], testPeer(2))
    // The clock does not advance, so none of the hanging fetches times out.
    await waitFor(() => {
      expect(peer.consensus.log.pinset.count()).toBe(200)
    })
    expect(peer.fetching.most).toBeLessThanOrEqual(100)
  })

  it('cannot delay a valid head by announcing it behind many nonexistent heads', async () => {
    const peer = await openLonePeer()
    const [block] = chain(1)
    peer.provide(block)
    for (let first = 0; first < 1000; first += 100) {
      peer.receiveHeads(Array.from({ length: 100 }, (_, index) => missingCid(first + index)), testPeer(66))
    }
    peer.receiveHeads([block.cid], testPeer(66))
    peer.receiveHeads([block.cid], testPeer(2))
    await waitFor(() => {
      expect(peer.consensus.log.pinset.count()).toBe(1)
    })
  })

  it('does not block syncing when the other peers report that they do not have those blocks', async () => {
    const network = createMemoryNetwork()
    const blocks = chain(50)
    await openMember(network, 1, blocks)
    const fresh = await openMember(network, 2, [])
    await network.connectAll()
    const bad = wide(20_000, 400)
    const liar = await openMember(network, 3, [bad])
    await network.connectAll()
    await waitFor(() => {
      expect(fresh.consensus.stats()).toMatchObject({ merged: 51, height: 50, dirty: true })
    })
    await liar.consensus.log.put(testPin(777))
    await waitFor(async () => {
      expect(await fresh.consensus.log.pinset.has(testCid(777))).toBe(true)
    })
  })
})

describe('a bulk sync sender', () => {
  it.each([['very slowly', 40], ['nothing', undefined]] as const)(
    'that sends %s does not prevent fetching blocks one by one from other peers',
    async (_what, pause) => {
      const network = createMemoryNetwork()
      const blocks = chain(400)
      const fresh = await openMember(network, 1, [], { bulk: true, clock: fastClock })
      const slow = network.join(testPeer(2))
      await slow.start()
      onTestFinished(() => slow.stop())
      let requested = 0
      let sent = 0
      await slow.handle(syncProtocol, (stream) => {
        requested++
        void (async () => {
          if (pause === undefined) return
          await stream.write(encodeSyncResponse({ kind: 'plan', blocks: 1_000_000 }))
          for (const { bytes } of blocks) {
            await systemClock.sleep(pause, { signal: stream.closed })
            await stream.write(encodeSyncResponse({ kind: 'blocks', blocks: [bytes] }))
            sent++
          }
        })().catch(() => {})
      })
      await network.connectAll()
      await waitFor(() => {
        expect(requested).toBe(1)
      })
      // Add a peer that does not support bulk sync. The new peer must fetch all blocks from it individually before the
      // slow sender has finished.
      await openMember(network, 3, blocks)
      await network.connectAll()
      await waitFor(() => {
        expect(fresh.consensus.stats().merged).toBe(400)
      })
      expect(sent).toBeLessThan(400)
    },
    30_000
  )

  it('serves only a few requests per minute from the same peer', async () => {
    const network = createMemoryNetwork()
    const full = await openMember(network, 1, chain(5), { bulk: true })
    const requester = network.join(testPeer(2))
    await requester.start()
    onTestFinished(() => requester.stop())
    await network.connectAll()
    const kinds: Array<number | undefined> = []
    for (let time = 0; time < 15; time++) {
      const stream = await requester.openStream(full.transport.peerId, syncProtocol)
      await stream.write(Uint8Array.of(0, 0, 0, 1, 1))
      await stream.closeWrite()
      let first: number | undefined
      for await (const bytes of stream.source) first ??= bytes[4]
      kinds.push(first)
    }
    expect(kinds).toEqual([...Array.from({ length: 12 }, () => 0), 4, 4, 4])
  })
})

describe('a new peer among peers that disconnect and reconnect', () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])('eventually has the same pinset as the others (seed %i)', async (seed) => {
    const random = seededRandom(seed)
    const network = createMemoryNetwork({ latency: [0, 3], loss: 0.3, duplicate: 0.1, random })
    const history = honestHistory(random, { authors: 3, steps: 150, keys: 40 })
    const whole = await openMember(network, 1, history)
    const part = await openMember(network, 2, history.slice(0, below(random, history.length)), { bulk: random() < 0.5 })
    const fresh = await openMember(network, 3, [], {
      bulk: random() < 0.5,
      fetching: { maxWaitingBlocks: 1 + below(random, 30), retryPause: 100 }
    })
    const scripted = await openScriptedPeer(network, 4, pick(random, [silent, hasAll]))
    const members = [whole.transport, part.transport, fresh.transport, scripted.transport]
    await network.connectAll()
    await scripted.transport.pubsub.publish(fresh.consensus.topic, encodeBroadcast([lastOf(history), missingCid(seed)]))
    for (let cut = 0; cut < 12; cut++) {
      await systemClock.sleep(below(random, 40))
      network.disconnect(pick(random, members).peerId, fresh.transport.peerId)
      if (random() < 0.7) await network.connectAll()
    }
    await network.connectAll()
    await waitFor(async () => {
      for (const { consensus } of [fresh, part]) {
        expect(consensus.stats(), `seed ${seed}`).toMatchObject({ merged: history.length, dirty: false })
        expect(await linesOf(consensus), `seed ${seed}`).toEqual(await linesOf(whole.consensus))
      }
    })
  })
})
