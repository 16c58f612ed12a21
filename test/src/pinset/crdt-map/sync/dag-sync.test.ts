import * as dagPb from '@ipld/dag-pb'
import { sha256 } from '@noble/hashes/sha2.js'
import { CID } from 'multiformats/cid'
import { create as createDigest } from 'multiformats/hashes/digest'
import { describe, expect, it, vi } from 'vitest'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { DeltaBlock } from '../../../../../src/pinset/crdt/block.ts'
import { encodeBlock } from '../../../../../src/pinset/crdt/block.ts'
import { namesOf, testPin } from '../../../../contract/consensus.ts'
import { settle, testCid, testPeer } from '../../../../contract/values.ts'
import { chain, keyOf, valueOf } from '../../crdt/random-dag.ts'
import { type LonePeer, openLonePeer } from '../lone-peer.ts'

const last = (blocks: readonly DeltaBlock[]): CID => (blocks.at(-1) as DeltaBlock).cid
const bogus = (number: number): CID => CID.createV1(dagPb.code, testCid(number).multihash)
const synced = async (peer: LonePeer, pins: number): Promise<void> => {
  await vi.waitFor(() => {
    expect([peer.consensus.log.pinset.count(), peer.consensus.stats().missing]).toEqual([pins, 0])
  })
}

describe('fetching announced heads', () => {
  it('fetches all ancestors of an announced head, and adopts that head', async () => {
    const peer = await openLonePeer()
    const blocks = chain(10)
    peer.provide(...blocks)
    peer.receiveHeads([last(blocks)])
    await synced(peer, 10)
    expect(peer.consensus.stats()).toMatchObject({ height: 10, dirty: false, merged: 10, missing: 0 })
    expect(peer.consensus.stats().heads.map(({ cid }) => cid.toString())).toEqual([last(blocks).toString()])
    expect(new Set(peer.fetched).size).toBe(peer.fetched.length)
    peer.receiveHeads([last(blocks), blocks[0].cid])
    await settle()
    expect(peer.fetched.length).toBe(10)
  })

  it('does not let an unavailable head delay another one', async () => {
    const peer = await openLonePeer()
    const [first] = chain(1)
    peer.provide(first)
    peer.receiveHeads([bogus(1), bogus(2)])
    peer.receiveHeads([first.cid])
    await vi.waitFor(() => {
      expect(peer.consensus.log.pinset.count()).toBe(1)
    })
    expect(peer.consensus.stats().missing).toBe(2)
    await peer.clock.advance(60_000)
    expect(peer.consensus.stats()).toMatchObject({ missing: 0, dirty: false })
    expect(peer.fetched.filter((cid) => cid === bogus(1).toString())).toHaveLength(3)
    await peer.clock.advance(7_200_000)
    expect(peer.fetched.length).toBe(7) // The peer does not fetch the missing head again until it is announced again.
    peer.receiveHeads([bogus(1)])
    await settle()
    expect(peer.fetched.length).toBe(8)
  })

  it('retries a fetch on time even if the clock is set back', async () => {
    const peer = await openLonePeer()
    const [first, second] = chain(2)
    peer.provide(second as DeltaBlock)
    peer.receiveHeads([(second as DeltaBlock).cid])
    await vi.waitFor(() => {
      expect(peer.fetched).toContain(first.cid.toString())
    })
    const { now } = peer.clock
    peer.clock.now = () => now() - 3_600_000
    peer.provide(first)
    await peer.clock.advance(12_000)
    expect(peer.consensus.stats()).toMatchObject({ merged: 2, missing: 0 })
  })

  it('still fetches from other peers when one peer announces many nonexistent heads', async () => {
    const peer = await openLonePeer()
    const blocks = chain(3)
    peer.provide(...blocks)
    for (let message = 0; message < 20; message++) {
      peer.receiveHeads(Array.from({ length: 100 }, (_, index) => bogus(message * 100 + index)), testPeer(66))
    }
    peer.receiveHeads([last(blocks)], testPeer(2))
    await vi.waitFor(() => {
      expect(peer.consensus.log.pinset.count()).toBe(3)
    })
    expect(peer.fetching.most).toBeLessThanOrEqual(50)
    expect(peer.consensus.stats().missing).toBeLessThanOrEqual(2048)
  })

  it("fetches a peer's newest head even if the peer announces heads faster than blocks arrive", async () => {
    const peer = await openLonePeer()
    const blocks = chain(2500)
    peer.provide(...blocks)
    for (const { cid } of blocks) peer.receiveHeads([cid])
    await vi.waitFor(() => {
      expect(peer.consensus.log.pinset.count()).toBe(2500)
    })
    expect(peer.consensus.stats()).toMatchObject({ missing: 0, height: 2500 })
  })

  it('merges the newest blocks first when many are missing, with bounded memory', async () => {
    const peer = await openLonePeer({ fetching: { maxWaitingBlocks: 50 } })
    const blocks = chain(1200)
    peer.provide(...blocks)
    peer.receiveHeads([last(blocks)])
    await synced(peer, 1200)
    expect(peer.consensus.stats()).toMatchObject({ height: 1200, merged: 1200, dirty: false })
    expect(peer.consensus.stats().heads).toHaveLength(1)
    expect(peer.hookCalls[0]).toBe('pinned n1200') // The newest block (the head) is merged first, so that local writes build on it.
  })

  it('fetches wide histories in parallel, up to the concurrency limit', async () => {
    const peer = await openLonePeer()
    const first = chain(1)[0]
    const wide = Array.from(
      { length: 300 },
      (_, index) =>
        encodeBlock({
          elements: [{ key: keyOf(1000 + index), value: valueOf(1000 + index, 'wide') }],
          tombstones: [],
          priority: 2
        }, [first.cid])
    )
    const head = encodeBlock({ elements: [], tombstones: [], priority: 3 }, wide.map(({ cid }) => cid))
    peer.provide(first, head, ...wide)
    peer.receiveHeads([head.cid])
    await synced(peer, 301)
    expect(peer.fetching.most).toBe(50)
    expect(peer.consensus.stats().heads.map(({ cid }) => cid.toString())).toEqual([head.cid.toString()])
  })

  it('merges the available blocks when an ancestor is missing, and fetches the rest later', async () => {
    const peer = await openLonePeer()
    await peer.consensus.log.put(testPin(500))
    const blocks = chain(5)
    peer.provide(...blocks.filter((_, index) => index !== 2))
    peer.receiveHeads([last(blocks)])
    await vi.waitFor(() => {
      expect(peer.fetched).toContain(blocks[2]?.cid.toString())
    })
    expect(peer.consensus.log.pinset.count()).toBe(1)
    await peer.clock.advance(11_000)
    await vi.waitFor(() => {
      expect(peer.consensus.log.pinset.count()).toBe(3)
    })
    expect(peer.consensus.stats()).toMatchObject({ dirty: true, missing: 1 })
    await peer.clock.advance(60_000)
    peer.provide(...blocks)
    await peer.clock.advance(600_000)
    await synced(peer, 6)
    expect(peer.consensus.stats()).toMatchObject({ dirty: false, missing: 0 })
    expect(peer.consensus.stats().heads).toHaveLength(2)
  })

  it('resumes fetching missing blocks after a restart, without a new announcement', async () => {
    const store = new MemoryStore()
    const peer = await openLonePeer({ store })
    const blocks = chain(40)
    peer.provide(...blocks.slice(20))
    peer.receiveHeads([last(blocks)])
    await vi.waitFor(() => {
      expect(peer.fetched).toContain(blocks[19]?.cid.toString())
    })
    await peer.clock.advance(11_000)
    await vi.waitFor(() => {
      expect(peer.consensus.log.pinset.count()).toBe(20)
    })
    await peer.consensus.stop()
    const again = await openLonePeer({ store })
    expect(again.consensus.stats()).toMatchObject({ dirty: true, missing: 1, merged: 20 })
    again.provide(...blocks)
    await again.clock.advance(600_000)
    await synced(again, 40)
    expect(again.fetched.length).toBeLessThanOrEqual(21)
  })

  it('ignores messages and blocks that are malformed', async () => {
    const peer = await openLonePeer()
    const bytes = dagPb.encode({ Data: Uint8Array.of(0xff, 0xff), Links: [] })
    const cid = CID.createV1(dagPb.code, createDigest(0x12, sha256(bytes)))
    peer.network.set(cid.toString(), bytes)
    expect(peer.receiveBytes(Uint8Array.of(1, 2, 3))).toBe(false)
    peer.receiveHeads([cid, testCid(1)])
    await vi.waitFor(() => {
      expect(peer.fetched).toContain(cid.toString())
    })
    await peer.clock.advance(60_000)
    expect(peer.fetched.filter((other) => other === cid.toString())).toHaveLength(1)
    expect(peer.consensus.stats()).toMatchObject({ missing: 0, merged: 0, dirty: false })
  })

  it('accepts heads only from trusted signers', async () => {
    const peer = await openLonePeer({ trustedPeers: [testPeer(2)] })
    const [one] = chain(1)
    const [two] = chain(1, 2)
    peer.provide(one, two)
    expect(peer.receiveHeads([one.cid], testPeer(3))).toBe(false)
    expect(peer.receiveHeads([two.cid], testPeer(2))).toBe(true)
    await synced(peer, 1)
    expect(await namesOf(peer.consensus)).toEqual(['n2'])
    peer.consensus.trust.trust(testPeer(3))
    await synced(peer, 2)
  })

  it("a new peer links its own writes to an announced head even before that head's ancestors arrive", async () => {
    const peer = await openLonePeer()
    const blocks = chain(5)
    peer.provide(...blocks.slice(4))
    peer.receiveHeads([last(blocks)])
    await vi.waitFor(() => {
      expect(peer.consensus.stats().height).toBe(5)
    })
    await peer.consensus.log.put(testPin(50))
    expect(peer.consensus.stats()).toMatchObject({ height: 6, dirty: true })
    expect(peer.consensus.stats().heads).toHaveLength(1)
  })

  it('scans the DAG for missing blocks when marked dirty', async () => {
    const store = new MemoryStore()
    const peer = await openLonePeer({ store, repairInterval: 1000 })
    const blocks = chain(6)
    peer.provide(...blocks)
    peer.receiveHeads([last(blocks)])
    await synced(peer, 6)
    const lost = blocks[1] as DeltaBlock
    await store.batch([{ type: 'del', key: `/c/b${lost.id}` }])
    await peer.clock.advance(5000)
    expect([peer.consensus.stats().dirty, peer.fetched.length]).toEqual([false, 6])
    await peer.consensus.setDirty(true)
    expect(peer.consensus.stats().dirty).toBe(true)
    await peer.clock.advance(1001)
    await vi.waitFor(() => {
      expect(peer.consensus.stats()).toMatchObject({ dirty: false, missing: 0 })
    })
    expect(await peer.consensus.blocks.get(lost.cid)).toEqual(lost.bytes)
    expect(peer.consensus.log.pinset.count()).toBe(6)
  })
})

describe('broadcasting heads', () => {
  it('rebroadcasts a head after a jittered interval, unless a peer announced it during that interval', async () => {
    let random = 0
    const peer = await openLonePeer({ random: () => random, rebroadcastInterval: 60_000 })
    await peer.consensus.log.put(testPin(1))
    const [head] = peer.sent[0] ?? []
    expect(peer.sent).toEqual([[head]])
    random = 1
    await peer.clock.advance(42_001) // The first interval (60 s minus 30 % jitter) ends. The peer does not rebroadcast, because it has just announced the head.
    expect(peer.sent).toHaveLength(1)
    await peer.clock.advance(77_000) // The second interval lasts 78 s (60 s plus 30 % jitter), so it has not ended yet.
    expect(peer.sent).toHaveLength(1)
    await peer.clock.advance(1001)
    expect(peer.sent).toEqual([[head], [head]])
    random = 0.5
    peer.receiveHeads([CID.parse(head ?? '')])
    await peer.clock.advance(78_001) // The peer does not rebroadcast, because another peer announced the head during this interval.
    expect(peer.sent).toHaveLength(2)
    await peer.clock.advance(60_001)
    expect(peer.sent).toHaveLength(3)
  })

  it('rebroadcasts nothing if it has no heads, and combines several heads into one message', async () => {
    const store = new MemoryStore()
    const peer = await openLonePeer({ store, rebroadcastInterval: 1000 })
    await peer.clock.advance(10_000)
    expect(peer.sent).toEqual([])
    const [one] = chain(1)
    const [two] = chain(1, 2)
    peer.provide(one, two)
    peer.receiveHeads([one.cid, two.cid])
    await synced(peer, 2)
    await peer.consensus.stop()
    const again = await openLonePeer({ store, rebroadcastInterval: 1000 })
    await again.clock.advance(1500)
    expect(again.sent.map((heads) => heads.toSorted())).toEqual([[one.cid, two.cid].map(String).toSorted()])
  })

  it('announces only the newest head after a quick series of writes', async () => {
    const peer = await openLonePeer({ rebroadcastInterval: 3_600_000 })
    for (let number = 1; number < 6; number++) await peer.consensus.log.put(testPin(number))
    expect(peer.sent).toHaveLength(1)
    await peer.clock.advance(50)
    expect(peer.sent.slice(1)).toEqual([peer.consensus.stats().heads.map(({ cid }) => cid.toString())])
    await peer.clock.advance(10_000)
    expect(peer.sent).toHaveLength(2)
  })

  it('announces the newest head on stop', async () => {
    const peer = await openLonePeer({ rebroadcastInterval: 3_600_000 })
    await peer.consensus.log.put(testPin(1))
    await peer.consensus.log.put(testPin(2))
    const heads = peer.consensus.stats().heads.map(({ cid }) => cid.toString())
    await peer.consensus.stop()
    expect(peer.sent.slice(1)).toEqual([heads])
  })

  it('re-announces its heads after a burst of pins, but not after single pins', async () => {
    const peer = await openLonePeer({ rebroadcastInterval: 3_600_000 })
    await peer.consensus.log.put(testPin(1))
    await peer.clock.advance(60_000)
    expect(peer.sent).toHaveLength(1)
    for (let number = 2; number < 22; number++) {
      await peer.consensus.log.put(testPin(number))
      await peer.clock.advance(50)
    }
    expect(peer.sent).toHaveLength(21)
    const head = peer.sent.at(-1)
    for (let i = 0; i < 30; i++) await peer.clock.advance(2000)
    expect(peer.sent.slice(21)).toEqual([head, head, head])
    await peer.consensus.log.put(testPin(22))
    for (let i = 0; i < 30; i++) await peer.clock.advance(2000)
    expect(peer.sent).toHaveLength(25)
  })

  it('re-announces its heads after a burst even if the clock is set back', async () => {
    const peer = await openLonePeer({ rebroadcastInterval: 36_000_000 })
    for (let number = 1; number < 20; number++) {
      await peer.consensus.log.put(testPin(number))
      await peer.clock.advance(50)
    }
    const { now } = peer.clock
    peer.clock.now = () => now() - 3_600_000
    for (let i = 0; i < 30; i++) await peer.clock.advance(2000)
    expect(peer.sent.slice(19)).toHaveLength(3)
  })

  it('repeats an announcement if a peer connected just before it and may have missed it', async () => {
    const peer = await openLonePeer({ rebroadcastInterval: 3_600_000 })
    await peer.consensus.log.put(testPin(1))
    peer.connectPeer()
    await peer.clock.advance(900)
    peer.connectPeer()
    await peer.clock.advance(900)
    expect(peer.sent).toHaveLength(2)
    await peer.clock.advance(5000)
    expect(peer.sent).toHaveLength(3)
  })

  it('announces heads again for a peer that connects while an announcement is being published', async () => {
    let time = 0
    const peer = await openLonePeer({
      rebroadcastInterval: 3_600_000,
      onPublish: async () => {
        await peer.clock.sleep(time)
      }
    })
    const pinning = peer.consensus.log.put(testPin(1))
    await peer.clock.advance(0)
    await pinning
    time = 3_000
    peer.connectPeer()
    await peer.clock.advance(1500)
    peer.connectPeer()
    await peer.clock.advance(20_000)
    expect(peer.sent).toHaveLength(3)
  })

  it('announces its heads only once when several peers connect together, and never after stopping', async () => {
    const peer = await openLonePeer({ rebroadcastInterval: 3_600_000 })
    peer.connectPeer()
    await peer.clock.advance(2000)
    expect(peer.sent).toEqual([])
    await peer.consensus.log.put(testPin(1))
    const [head] = peer.sent[0] ?? []
    for (let i = 0; i < 5; i++) peer.connectPeer()
    await peer.clock.advance(2000)
    expect(peer.sent).toEqual([[head], [head]])
    peer.connectPeer()
    await peer.consensus.stop()
    await peer.clock.advance(2000)
    expect(peer.sent).toHaveLength(2)
  })
})
