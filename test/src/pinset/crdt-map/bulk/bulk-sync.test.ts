import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger, stopAll } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { ByteStream } from '../../../../../src/network/transport/transport.ts'
import type { SyncStreams } from '../../../../../src/pinset/crdt-map/bulk/bulk-sync.ts'
import { BulkSync } from '../../../../../src/pinset/crdt-map/bulk/bulk-sync.ts'
import type { SyncResponse } from '../../../../../src/pinset/crdt-map/bulk/frames.ts'
import { encodeSyncResponse, syncProtocol } from '../../../../../src/pinset/crdt-map/bulk/frames.ts'
import type { DeltaBlock } from '../../../../../src/pinset/crdt/block.ts'
import { encodeBlock } from '../../../../../src/pinset/crdt/block.ts'
import { linesOf, testPin } from '../../../../contract/consensus.ts'
import { ManualClock, testCid, testPeer } from '../../../../contract/values.ts'
import { seededRandom } from '../../../../doubles/random.ts'
import type { CrdtCluster, CrdtClusterOptions, CrdtMember } from '../../consensus/crdt-peers.ts'
import { openCrdtCluster } from '../../consensus/crdt-peers.ts'
import { below, chain, honestHistory, keyOf, valueOf } from '../../crdt/random-dag.ts'
import { PinMap } from '../pin-map.ts'

const waitFor = async (check: () => void): Promise<void> => {
  await vi.waitFor(check, { timeout: 15_000 })
}

/** Returns a store that contains these blocks. */
async function storeOf (blocks: readonly DeltaBlock[]): Promise<MemoryStore> {
  const store = new MemoryStore()
  const map = new PinMap({ store, logger: silentLogger.forComponent('crdt') })
  await map.open()
  await map.merge(blocks)
  return store
}

/** Starts one peer per list of blocks, without connecting them. */
async function openMembers (
  contents: ReadonlyArray<readonly DeltaBlock[]>,
  options: CrdtClusterOptions = {}
): Promise<CrdtCluster> {
  const stores = await Promise.all(contents.map(storeOf))
  const cluster = await openCrdtCluster(contents.length, {
    bulk: true,
    idle: true,
    store: () => stores.shift() ?? new MemoryStore(),
    ...options
  })
  onTestFinished(() => stopAll(cluster.members.flatMap(({ transport, consensus }) => [transport, consensus])))
  for (const { transport, consensus } of cluster.members) {
    await transport.start()
    await consensus.start()
  }
  return cluster
}

const countStreams = (member: CrdtMember): { opened: number } => {
  const streams = { opened: 0 }
  const open = member.transport.openStream.bind(member.transport)
  member.transport.openStream = async (peer, protocol, options) => {
    if (protocol === syncProtocol) streams.opened++
    return await open(peer, protocol, options)
  }
  return streams
}
const state = async ({ consensus }: CrdtMember): Promise<unknown> => ({
  lines: await linesOf(consensus),
  heads: consensus.stats().heads.map(({ cid }) => cid.toString()),
  merged: consensus.stats().merged,
  dirty: consensus.stats().dirty
})

describe('bulk sync', () => {
  it('retries a failed peer on time even if the clock is set back', async () => {
    const clock = new ManualClock()
    const map = new PinMap({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
    const streams = {
      connectedPeers: () => [testPeer(2)],
      openStream: async () => {
        throw new Error('reset')
      }
    } as unknown as SyncStreams
    const bulk = new BulkSync({
      map,
      streams,
      clock,
      isTrusted: () => true,
      logger: silentLogger.forComponent('crdt')
    })
    expect(await bulk.run([])).toBe(false)
    expect(bulk.candidates()).toEqual([])
    const { now } = clock
    clock.now = () => now() - 3_600_000
    await clock.advance(30_000)
    expect(bulk.candidates()).toEqual([testPeer(2)])
  })

  it('waits for a large frame on a slow link, but times out if data arrives too slowly or stops', async () => {
    const large = encodeSyncResponse({ kind: 'blocks', blocks: [new Uint8Array(400_000)] })
    const sends = async (chunk: number, pause: number): Promise<number> => {
      const clock = new ManualClock()
      const map = new PinMap({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
      let sent = 0
      const aborted = Promise.withResolvers<never>()
      aborted.promise.catch(() => {})
      const stream = {
        remotePeer: testPeer(2),
        write: async () => {},
        closeWrite: async () => {},
        abort: (error: Error) => {
          aborted.reject(error)
        },
        source: (async function* () {
          while (sent < large.length) {
            await Promise.race([clock.sleep(pause), aborted.promise])
            const part = large.subarray(sent, sent + chunk)
            sent += part.length
            yield part
          }
        })()
      } as unknown as ByteStream
      const streams = {
        connectedPeers: () => [testPeer(2)],
        openStream: async () => stream,
        penalize: () => {}
      } as unknown as SyncStreams
      const bulk = new BulkSync({
        map,
        streams,
        clock,
        isTrusted: () => true,
        logger: silentLogger.forComponent('crdt')
      })
      const run = bulk.run([])
      await clock.advance(60_000)
      await run
      return sent
    }
    // At 20 KiB/s the frame takes 20 s, and is received completely.
    expect(await sends(20_480, 1000)).toBe(large.length)
    // The transfer is aborted if the rate is only 10 KiB/s, or if no data arrives for 11 s.
    expect(await sends(10_240, 1000)).toBeLessThan(large.length)
    expect(await sends(200_000, 11_000)).toBe(0)
  })

  it('sends a new peer all blocks in one stream, and reports the expected total', async () => {
    const blocks = chain(3000, 0)
    const { members: [full, fresh], network } = await openMembers([blocks, []], {
      consensus: { bulk: { groupBlocks: 500 } }
    }) as { members: readonly [CrdtMember, CrdtMember], network: CrdtCluster['network'] } & CrdtCluster
    const streams = countStreams(fresh)
    const seen: Array<{ synced: number, known: number }> = []
    fresh.consensus.onProgress(() => {
      seen.push(fresh.consensus.progress())
    })
    await network.connectAll()
    await waitFor(() => {
      expect(fresh.consensus.stats()).toMatchObject({ merged: 3000, missing: 0, dirty: false })
    })
    expect(await state(fresh)).toEqual(await state(full))
    expect(streams.opened).toBe(1)
    const [atHead, ...rest] = seen
    // The head is merged first, so that local writes build on it.
    expect(atHead).toMatchObject({ synced: 1, height: 3000 })
    expect(rest.slice(0, -1).every(({ known }) => known >= 3000 && known <= 3001)).toBe(true)
    expect(rest.length).toBeGreaterThan(4)
    expect(seen.map(({ synced }) => synced)).toEqual(
      seen.map(({ synced }) => synced).toSorted((one, other) => one - other)
    )
    await waitFor(() => expect(fresh.hookCalls).toHaveLength(3000))
    await fresh.consensus.log.put(testPin(9000))
    expect(fresh.consensus.stats()).toMatchObject({ height: 3001 })
  })

  it.each([1, 2, 3, 4, 5, 6, 7, 8])(
    'converges despite different histories and interrupted streams (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      const blocks = honestHistory(random, { authors: 4, steps: 500, keys: 60 })
      const shared = blocks.slice(0, below(random, 200))
      const cluster = await openMembers([blocks, shared], {
        network: { random, chunkSize: [50, 2000], latency: [0, 1] },
        consensus: { bulk: { groupBlocks: 20, answerTimeout: 2000, refusalTime: 50 } }
      })
      const [full, behind] = cluster.members as readonly [CrdtMember, CrdtMember]
      for (let cut = 0; cut < 6; cut++) {
        await cluster.network.connectAll()
        await new Promise((resolve) => setTimeout(resolve, below(random, 30)))
        cluster.network.disconnect(full.peerId, behind.peerId)
        if (random() < 0.3) await behind.restart()
      }
      await cluster.network.connectAll()
      await full.consensus.log.put(testPin(9999)) // This write makes the peer broadcast its heads.
      await waitFor(() => {
        expect(behind.consensus.stats()).toMatchObject({
          merged: full.consensus.stats().merged,
          missing: 0,
          dirty: false
        })
      })
      expect(await state(behind)).toEqual(await state(full))
    },
    30_000
  )

  it('resumes with the missing blocks after a disconnect and a restart', async () => {
    const blocks = chain(2000, 0)
    const cluster = await openMembers([blocks, []], {
      network: { window: 20_000 },
      consensus: { bulk: { groupBlocks: 100 } }
    })
    const [full, fresh] = cluster.members as readonly [CrdtMember, CrdtMember]
    const cut = fresh.consensus.onProgress(() => {
      if (fresh.consensus.stats().merged > 700) cluster.network.disconnect(full.peerId, fresh.peerId)
    })
    await cluster.network.connectAll()
    await waitFor(() => {
      expect(fresh.transport.connectedPeers()).toEqual([])
    })
    cut()
    await fresh.restart()
    const before = fresh.consensus.stats()
    expect(before.merged).toBeGreaterThan(700)
    expect(before.merged).toBeLessThan(2000)
    expect(before.dirty).toBe(true)
    const planned: number[] = []
    fresh.consensus.onProgress(() => {
      planned.push(fresh.consensus.progress().known)
    })
    await cluster.network.connectAll()
    await waitFor(() => {
      expect(fresh.consensus.stats()).toMatchObject({ merged: 2000, missing: 0, dirty: false })
    })
    expect(await state(fresh)).toEqual(await state(full))
    expect(planned[0]).toBeLessThanOrEqual(2000 + 100) // At most 100 blocks may be sent a second time.
  })

  it('is not used if only a few blocks are missing', async () => {
    const blocks = chain(20, 0)
    const cluster = await openMembers([blocks, blocks.slice(0, 5)])
    const [full, behind] = cluster.members as readonly [CrdtMember, CrdtMember]
    const streams = countStreams(behind)
    await cluster.network.connectAll()
    await full.consensus.log.put(testPin(500))
    await waitFor(() => {
      expect(behind.consensus.stats()).toMatchObject({ merged: 21, missing: 0 })
    })
    expect(streams.opened).toBe(0)
  })

  it('starts when another peer announces a head that is far ahead of the local heads', async () => {
    const blocks = chain(400, 0)
    const cluster = await openMembers([blocks, blocks.slice(0, 5)])
    const [full, behind] = cluster.members as readonly [CrdtMember, CrdtMember]
    const streams = countStreams(behind)
    await cluster.network.connectAll()
    await full.consensus.log.put(testPin(500))
    await waitFor(() => {
      expect(behind.consensus.stats()).toMatchObject({ merged: 401, missing: 0, dirty: false })
    })
    expect(streams.opened).toBe(1)
  })

  it('does not sync from untrusted peers', async () => {
    const cluster = await openMembers([chain(200, 0), []], { consensus: { trustedPeers: [testPeer(7)] } })
    const [, fresh] = cluster.members as readonly [CrdtMember, CrdtMember]
    const streams = countStreams(fresh)
    await cluster.network.connectAll()
    await fresh.consensus.log.put(testPin(1))
    expect([streams.opened, fresh.consensus.stats().merged]).toEqual([0, 1])
    fresh.consensus.trust.trust(testPeer(1))
    cluster.network.disconnect(testPeer(1), testPeer(2))
    await fresh.restart()
    expect(streams.opened).toBe(0)
  })

  it('is refused by a sender that is missing blocks itself', async () => {
    const blocks = chain(300, 0)
    const cluster = await openMembers([blocks.slice(100), [], blocks])
    const [part, fresh, full] = cluster.members as readonly [CrdtMember, CrdtMember, CrdtMember]
    cluster.network.partition([part.peerId, fresh.peerId], [full.peerId])
    const streams = countStreams(fresh)
    await cluster.network.connectAll()
    await waitFor(() => {
      expect(streams.opened).toBe(1)
    })
    expect(fresh.consensus.stats().merged).toBe(0)
    cluster.network.heal()
    await cluster.network.connectAll()
    await waitFor(() => {
      expect(fresh.consensus.stats()).toMatchObject({ merged: 300, missing: 0 })
    })
  })
})

describe('bulk sync with a misbehaving sender', () => {
  const far = chain(6000, 0)
  /** Returns an orphan block that no other block links to. */
  const stray = (number: number): DeltaBlock =>
    encodeBlock({
      elements: [{ key: keyOf(100_000 + number), value: valueOf(100_000 + number, 'stray') }],
      tombstones: [],
      priority: 1
    }, [])
  const frames = (...responses: readonly SyncResponse[]) => async (stream: ByteStream): Promise<void> => {
    for (const response of responses) await stream.write(encodeSyncResponse(response))
  }
  const head = far[299] as DeltaBlock
  const bytesOf = (blocks: readonly DeltaBlock[]): Uint8Array[] => blocks.map(({ bytes }) => bytes)
  const hostileSenders: ReadonlyArray<readonly [what: string, respond: (stream: ByteStream) => Promise<void>]> = [
    ['unframed bytes', async (stream) => {
      await stream.write(new Uint8Array(1000).fill(255))
    }],
    ['a frame with an invalid body', async (stream) => {
      await stream.write(Uint8Array.of(0, 0, 0, 3, 9, 9, 9))
    }],
    ['no response', async () => {}],
    ['invalid blocks', frames({ kind: 'plan', blocks: 5 }, { kind: 'blocks', blocks: [Uint8Array.of(1, 2, 3)] })],
    ['blocks without a plan frame', frames({ kind: 'blocks', blocks: bytesOf(far.slice(0, 3)) })],
    ['more blocks than announced', frames({ kind: 'plan', blocks: 1 }, { kind: 'blocks', blocks: bytesOf(far) })],
    [
      'blocks out of order',
      frames({ kind: 'plan', blocks: 3 }, { kind: 'blocks', blocks: bytesOf(far.slice(0, 3).toReversed()) })
    ],
    [
      'heads without their ancestors',
      frames({ kind: 'plan', blocks: 3 }, { kind: 'heads', blocks: [head.bytes] }, { kind: 'end' })
    ],
    ['only an end frame', frames({ kind: 'end' })],
    [
      'blocks with dangling links',
      frames(
        { kind: 'plan', blocks: 300 },
        {
          kind: 'blocks',
          blocks: bytesOf(
            Array.from({ length: 300 }).reduce<DeltaBlock[]>((blocks, _, index) => {
              const nowhere = stray(50_000 + index).cid
              const last = blocks.at(-1)
              return [
                ...blocks,
                encodeBlock({
                  elements: [{ key: keyOf(200_000 + index), value: valueOf(200_000 + index, 'stray') }],
                  tombstones: [],
                  priority: index + 1
                }, last === undefined ? [nowhere] : [nowhere, last.cid])
              ]
            }, [])
          )
        },
        { kind: 'end' }
      )
    ],
    [
      'a head with too many links',
      frames(
        { kind: 'plan', blocks: 1 },
        {
          kind: 'heads',
          blocks: bytesOf(
            [0, 1].map((number) =>
              encodeBlock(
                { elements: [], tombstones: [], priority: 9 },
                Array.from({ length: 5000 }, (_, index) => testCid(number * 5000 + index))
              )
            )
          )
        }
      )
    ],
    ['an endless stream of orphan blocks', async (stream) => {
      await stream.write(encodeSyncResponse({ kind: 'plan', blocks: 0xffff_ffff }))
      for (let number = 0; !stream.closed.aborted; number += 100) {
        await stream.write(
          encodeSyncResponse({
            kind: 'blocks',
            blocks: Array.from({ length: 100 }, (_, index) => stray(number + index).bytes)
          })
        )
      }
    }]
  ]

  it.each(hostileSenders)('drops a peer that sends %s, and syncs from another', async (_what, respond) => {
    const honest = far.slice(0, 300)
    // Use a timeout that is long enough for the honest peer on a busy machine, because this test never retries a peer
    // that timed out.
    const cluster = await openMembers([[], [], honest], {
      consensus: { bulk: { groupBlocks: 200, answerTimeout: 2000, refusalTime: 60_000 } }
    })
    const [hostile, fresh, full] = cluster.members as readonly [CrdtMember, CrdtMember, CrdtMember]
    await hostile.consensus.stop()
    const closed: AbortSignal[] = []
    await hostile.transport.handle(syncProtocol, (stream) => {
      closed.push(stream.closed)
      void respond(stream).catch(() => {})
    })
    const streams = countStreams(fresh)
    cluster.network.partition([hostile.peerId, fresh.peerId], [full.peerId])
    await cluster.network.connectAll()
    await waitFor(() => {
      expect(closed.map(({ aborted }) => aborted)).toEqual([true])
    })
    cluster.network.heal()
    await cluster.network.connectAll()
    await waitFor(() => {
      expect(fresh.consensus.stats()).toMatchObject({
        merged: expect.toSatisfy((merged: number) => merged >= 300),
        missing: 0
      })
    })
    for (const block of honest) expect(await fresh.consensus.blocks.get(block.cid)).toBeDefined()
    expect(fresh.hookCalls.filter((line) => line.endsWith('stray'))).toEqual([])
    expect(closed).toHaveLength(1) // The misbehaving peer must not be contacted again.
    expect(streams.opened).toBeLessThanOrEqual(3)
  })
})
