/**
 * Tests peers that have a storage budget. Each peer ranks the pins by a hash of its peer ID and the pin's CID. It
 * stores the pins in that order as long as they fit, and reports all other pins as `remote`.
 */
import type { PeerId } from '@libp2p/interface'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { describe, expect, it, vi } from 'vitest'
import { PriorityQueue } from '../../../../src/base/collections/priority-queue.ts'
import type { Clock } from '../../../../src/base/component.ts'
import { systemClock } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { keepWithin } from '../../../../src/cluster/tracker/budget/budget-keeper.ts'
import { rankFor, Selection } from '../../../../src/cluster/tracker/budget/selection.ts'
import type { Block, IpfsConnector } from '../../../../src/model/blocks/connector.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { trackerStatusBits } from '../../../../src/model/pin/status.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock, testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { testTracker } from './test-tracker.ts'

const self = testPeer(1)
const everywhere = (cid: CID): Pin => ({
  ...pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1 }),
  timestamp: 1
})
const allocated = (cid: CID): Pin => ({
  ...everywhere(cid),
  replicationFactorMin: 1,
  replicationFactorMax: 1,
  allocations: [self]
})

async function blockOf (number: number, size: number): Promise<Block> {
  const bytes = new Uint8Array(size).fill(number % 256)
  new DataView(bytes.buffer).setUint32(0, number)
  return { cid: CID.create(1, raw.code, await sha256.digest(bytes)), bytes }
}

interface Components {
  readonly store: MemoryStore
  readonly pinset: TestPinset
  readonly connector: MemoryConnector
  readonly blocks: readonly Block[]
}

/** Creates blocks that the peer can fetch, and pins each of them on all peers. By default, each block has 100 bytes. */
async function network (count: number, sizeOf = (_number: number): number => 100): Promise<Components> {
  const blocks = await Promise.all(
    Array.from({ length: count }, async (_, number) => await blockOf(number, sizeOf(number)))
  )
  const pinset = new TestPinset()
  for (const { cid } of blocks) pinset.put(everywhere(cid))
  const connector = new MemoryConnector({
    needsBlocks: true,
    fetch: async (cid) => blocks.find((block) => block.cid.equals(cid))?.bytes
  })
  return { store: new MemoryStore(), pinset, connector, blocks }
}

async function open (
  { store, pinset, connector }: Components,
  maxStorage: number,
  { peerId = self, clock = systemClock }: { readonly peerId?: PeerId, readonly clock?: Clock } = {}
) {
  const tracker = testTracker(
    { peerId, pinset, connector, store, clock, identity: () => ({ peerName: 'follower', ipfsAddresses: [] }) },
    { share: keepWithin(maxStorage) }
  )
  await tracker.start()
  const held = async (): Promise<readonly string[]> =>
    (await collect(connector.pins())).map(({ cid }) => cid.toString()).sort()
  const holds = async (cids: readonly CID[]): Promise<void> => {
    await vi.waitFor(async () => {
      expect(await held()).toEqual(cids.map(String).sort())
    })
  }
  return { tracker, held, holds }
}

const first = (blocks: readonly Block[], count: number, peer = self): readonly CID[] => {
  const rank = rankFor(peer)
  return blocks.map(({ cid }) => cid).sort((a, b) => rank(a) - rank(b)).slice(0, count)
}

/**
 * Creates `count` pins and sorts them in the order in which this peer prefers to store them. The most preferred pin is
 * returned as `newest`, and is not added to the pinset.
 */
async function withNewcomer (
  count: number
): Promise<{ readonly parts: Components, readonly newest: CID, readonly others: readonly CID[] }> {
  const parts = await network(count)
  const [newest, ...others] = first(parts.blocks, count)
  if (newest === undefined) throw new Error('expected at least one pin')
  parts.pinset.delete(newest)
  return { parts, newest, others }
}

describe('a peer with a storage budget', () => {
  it('stores the highest-ranked pins that fit, and reports the others as "remote"', async () => {
    const parts = await network(20)
    const { tracker, holds } = await open(parts, 550)
    const kept = first(parts.blocks, 5)
    await holds(kept)
    for (const { cid } of parts.blocks) {
      expect((await tracker.status(cid)).status).toBe(kept.includes(cid) ? 'pinned' : 'remote')
    }
    const listed = await collect(tracker.statusAll(0))
    expect(listed.filter(({ status }) => status === 'pinned')).toHaveLength(5)
    expect(listed.filter(({ status }) => status === 'remote')).toHaveLength(15)
    const texts = (await collect(tracker.statusTexts(0))).flat()
    expect(texts.filter(({ short }) => short.includes('"remote"'))).toHaveLength(15)
    expect(await collect(tracker.recoverAll())).toEqual([])
  })

  it('stores a different subset of the pins than another peer does', async () => {
    const parts = await network(40)
    expect(first(parts.blocks, 10, testPeer(2))).not.toEqual(first(parts.blocks, 10))
    const { holds } = await open(
      {
        ...parts,
        connector: new MemoryConnector({
          needsBlocks: true,
          fetch: async (cid) => parts.blocks.find((block) => block.cid.equals(cid))?.bytes
        })
      },
      1000,
      { peerId: testPeer(2) }
    )
    await holds(first(parts.blocks, 10, testPeer(2)))
  })

  it('may ask the public network for the size of an external pin, but of no other', async () => {
    const components = await network(2)
    const [added, external] = components.blocks.map(({ cid }) => cid) as [CID, CID]
    components.pinset.put({ ...everywhere(external), external: true })
    const blockGet = vi.spyOn(components.connector as IpfsConnector, 'blockGet')
    const { tracker } = await open(components, 1000)
    for await (const pin of components.pinset.pins()) tracker.track(pin)
    await vi.waitFor(() => {
      const asked = blockGet.mock.calls.map(([cid, options]) => [String(cid), options?.external === true] as const)
      expect(new Map(asked)).toEqual(new Map([[String(added), false], [String(external), true]]))
    })
  })

  it('keeps the same pins across a restart, and evicts or fetches pins when the budget changes', async () => {
    const parts = await network(20)
    const before = await open(parts, 1000)
    await before.holds(first(parts.blocks, 10))
    await before.tracker.stop()
    const pinned = parts.connector.calls.filter((call) => call.startsWith('pin ')).length
    const again = await open(parts, 1000)
    await again.holds(first(parts.blocks, 10))
    for (const cid of first(parts.blocks, 10)) expect((await again.tracker.status(cid)).status).toBe('pinned')
    expect(parts.connector.calls.filter((call) => call.startsWith('pin '))).toHaveLength(pinned)
    await again.tracker.stop()
    const smaller = await open(parts, 399)
    await smaller.holds(first(parts.blocks, 3))
    await smaller.tracker.stop()
    await (await open(parts, 1500)).holds(first(parts.blocks, 15))
  })

  it('evicts a pin to make room for a higher-ranked pin, and stores it again when that pin is removed', async () => {
    const { parts, newest, others } = await withNewcomer(20)
    const { tracker, holds } = await open(parts, 500)
    await holds(others.slice(0, 5))
    tracker.track(parts.pinset.put(everywhere(newest)))
    await holds([newest, ...others.slice(0, 4)])
    parts.pinset.delete(newest)
    tracker.untrack(newest)
    await holds(others.slice(0, 5))
  })

  it('restores an evicted pin once the pin that displaced it is removed', async () => {
    const { parts, newest, others } = await withNewcomer(6)
    const { tracker, holds } = await open(parts, 500)
    await holds(others)
    tracker.track(parts.pinset.put(everywhere(newest)))
    await holds([newest, ...others.slice(0, 4)])
    parts.pinset.delete(newest)
    tracker.untrack(newest)
    await holds(others)
  })

  it('stores a pin that is allocated to it, even if the pin arrives among many that do not fit', async () => {
    const parts = await network(60)
    const [kept, ...others] = first(parts.blocks, 60)
    if (kept === undefined) throw new Error('expected at least one pin')
    for (const cid of others) parts.pinset.delete(cid)
    const { tracker, holds } = await open(parts, 199)
    await holds([kept])
    const owed = others.at(-1) ?? kept
    for (const cid of others) tracker.track(parts.pinset.put(cid === owed ? allocated(cid) : everywhere(cid)))
    await holds([owed])
  })

  it('does not let pins with unreachable root blocks delay a new pin', async () => {
    const clock = new ManualClock()
    const parts = await network(60)
    const [newest] = first(parts.blocks, 60) as [CID]
    parts.pinset.delete(newest)
    parts.connector.before('blockGet', async (cid) => {
      if (cid?.equals(newest) !== true) await new Promise<void>(() => {})
    })
    const { tracker, held } = await open(parts, 500, { clock })
    const rootRequests = (): number => parts.connector.calls.filter((call) => call.startsWith('blockGet ')).length
    await vi.waitFor(() => {
      expect(rootRequests()).toBe(8)
    })
    tracker.track(parts.pinset.put(everywhere(newest)))
    // Pending root requests time out after 30 s.
    for (let times = 0; times < 4 && (await held()).length === 0; times++) await clock.advance(30_000)
    expect(await held()).toEqual([newest.toString()])
    expect(rootRequests()).toBeLessThan(40)
  })

  it(
    'retries every pin whose root block was unreachable, even if there are too many to track individually',
    async () => {
      const clock = new ManualClock()
      const count = 5003
      const parts = await network(count, () => 8)
      parts.connector.fail('blockGet', new Error('nobody has it'))
      const { held } = await open(parts, 1_000_000, { clock })
      await vi.waitFor(() => {
        expect(parts.connector.calls.filter((call) => call.startsWith('blockGet '))).toHaveLength(count)
      }, { timeout: 60_000 })
      parts.connector.fail('blockGet')
      for (let hours = 0; hours < 4 && (await held()).length < count; hours++) await clock.advance(3_600_000)
      expect(await held()).toHaveLength(count)
    },
    120_000
  )

  it('does not store a pin that is removed while its size is being read', async () => {
    const parts = await network(2)
    const [gone, kept] = parts.blocks.map(({ cid }) => cid) as [CID, CID]
    const looking = Promise.withResolvers<void>()
    const root = Promise.withResolvers<void>()
    parts.connector.before('blockGet', async (cid) => {
      if (cid?.equals(gone) !== true) return
      looking.resolve()
      await root.promise
    })
    const { tracker, holds } = await open(parts, 500)
    await looking.promise
    parts.pinset.delete(gone)
    tracker.untrack(gone)
    root.resolve()
    await holds([kept])
    await vi.waitFor(() => {
      expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
    })
    await holds([kept])
    expect((await collect(parts.store.keys({}))).flat()).toEqual([`/storage-share/${kept.toString()}`])
  })

  it('prefers pins allocated to it over pins meant for all peers, also after a restart', async () => {
    const parts = await network(20)
    const { tracker, holds } = await open(parts, 500)
    await holds(first(parts.blocks, 5))
    expect(tracker.budgetLeft()).toBe(500)
    const behind = first(parts.blocks, 20).slice(17)
    for (const cid of behind) tracker.track(parts.pinset.put(allocated(cid)))
    await holds([...first(parts.blocks, 2), ...behind])
    expect(tracker.budgetLeft()).toBe(200)
    await tracker.stop()
    const again = await open(parts, 300)
    await again.holds(behind)
    expect(again.tracker.budgetLeft()).toBe(0)
    const [one, ...others] = behind
    if (one === undefined) throw new Error('expected three pins')
    // Change the allocated pin so that it is pinned on all peers. It then no longer takes precedence over the other
    // pins.
    again.tracker.track(parts.pinset.put(everywhere(one)))
    await again.holds([...first(parts.blocks, 1), ...others])
  })

  it('never evicts an allocated pin for another allocated pin', async () => {
    const { parts, newest, others } = await withNewcomer(4)
    for (const cid of others) parts.pinset.put(allocated(cid))
    const { tracker, holds, held } = await open(parts, 350)
    await holds(others)
    tracker.track(parts.pinset.put(allocated(newest)))
    await vi.waitFor(() => {
      expect(tracker.budgetLeft()).toBe(0)
    })
    expect(await held()).toEqual(others.map(String).sort())
  })

  it('reports zero free budget while an allocated pin does not fit', async () => {
    const parts = await network(6)
    for (const { cid } of parts.blocks) parts.pinset.put(allocated(cid))
    const { tracker, holds } = await open(parts, 350)
    const [one, ...others] = first(parts.blocks, 6)
    if (one === undefined) throw new Error('expected six pins')
    await holds([one, ...others.slice(0, 2)])
    await vi.waitFor(() => {
      expect(tracker.budgetLeft()).toBe(0)
    })
    for (const cid of others.slice(1)) {
      parts.pinset.delete(cid)
      tracker.untrack(cid)
    }
    await holds([one, ...others.slice(0, 1)])
    await vi.waitFor(() => {
      expect(tracker.budgetLeft()).toBe(150)
    })
  })

  it('reports pin_error for allocated pins that do not fit, and pins them once space is freed', async () => {
    const parts = await network(60)
    for (const { cid } of parts.blocks) parts.pinset.put(allocated(cid))
    const { tracker, holds } = await open(parts, 250)
    const [one, two, three, four] = first(parts.blocks, 4) as [CID, CID, CID, CID]
    const expectErrors = async (count: number): Promise<void> => {
      await vi.waitFor(async () => {
        expect(await collect(tracker.statusAll(trackerStatusBits.pin_error))).toHaveLength(count)
      })
    }
    await expectErrors(58)
    expect(await tracker.status(three)).toMatchObject({
      status: 'pin_error',
      error: expect.stringContaining('storage budget of 250 bytes') as string
    })
    expect(await collect(tracker.statusAll(trackerStatusBits.remote))).toEqual([])

    // Recovery must not bypass the budget.
    await collect(tracker.recoverAll())
    await expectErrors(58)
    await holds([one, two])

    tracker.track(parts.pinset.put(everywhere(four)))
    expect((await tracker.status(four)).status).toBe('remote')
    parts.pinset.delete(one)
    tracker.untrack(one)
    await holds([two, three])
    await expectErrors(56)
  })

  it('reports an allocated pin as queued until its size is known, and as failed if the root is unreachable', async () => {
    const parts = await network(0)
    const { tracker } = await open(parts, 250)
    tracker.track(parts.pinset.put(allocated(testCid(1))))
    expect((await tracker.status(testCid(1))).status).toBe('pin_queued')
    await vi.waitFor(async () => {
      expect(await collect(tracker.statusAll(0))).toMatchObject([
        { status: 'pin_error', error: expect.stringContaining('root block') as string }
      ])
    })
  })

  it('keeps allocated content and reports pin_error when the budget becomes too small for it', async () => {
    const parts = await network(3)
    const cids = first(parts.blocks, 3)
    for (const cid of cids) parts.pinset.put(allocated(cid))
    const before = await open(parts, 300)
    await before.holds(cids)
    await before.tracker.stop()
    const { tracker, holds } = await open(parts, 200)
    await vi.waitFor(async () => {
      expect((await collect(tracker.statusAll(0))).map(({ status }) => status).toSorted())
        .toEqual(['pin_error', 'pinned', 'pinned'])
    })
    await holds(cids)
  })

  it('unpins previously stored content that does not fit in a newly set budget', async () => {
    const parts = await network(10)
    for (const { cid } of parts.blocks) await parts.connector.pin(everywhere(cid))
    const { holds } = await open(parts, 300)
    await holds(first(parts.blocks, 3))
  })

  it('unpins an incomplete pin that does not fit in the budget', async () => {
    const parts = await network(2)
    const [kept, incomplete] = first(parts.blocks, 2) as [CID, CID]
    Object.assign(parts.connector, {
      pinnedKeys: async function* () {
        yield [[cidKey(incomplete), 'indirect']]
      }
    })
    await (await open(parts, 100)).holds([kept])
    await vi.waitFor(() => {
      expect(parts.connector.calls).toContain(`unpin ${incomplete}`)
    })
  })

  it('stores small pins even if many higher-ranked pins are too large to fit', async () => {
    const parts = await network(200, (number) => number < 60 ? 1000 : 100)
    const ordered = first(parts.blocks, 200)
    const large = new Set(parts.blocks.slice(0, 60).map(({ cid }) => cid))
    const behind = ordered.findIndex((_, index) =>
      ordered.slice(0, index).filter((cid) => large.has(cid)).length === 40
    )
    const small = ordered.slice(behind).filter((cid) => !large.has(cid)).slice(0, 3)
    for (const cid of ordered) if (!large.has(cid) && !small.includes(cid)) parts.pinset.delete(cid)
    const { holds } = await open(parts, 350)
    await holds(small)
  })

  it('never fetches the content of a pin that cannot fit', async () => {
    const parts = await network(3)
    const { tracker } = await open(parts, 99)
    await vi.waitFor(() => {
      expect(parts.connector.calls.filter((call) => call.startsWith('blockGet '))).toHaveLength(3)
    })
    await vi.waitFor(async () => {
      expect((await collect(tracker.statusAll(0))).map(({ status }) => status)).toEqual(['remote', 'remote', 'remote'])
    })
    expect(parts.connector.calls.filter((call) => call.startsWith('pin '))).toEqual([])
  })

  it('aborts a fetch if the content is larger than its root block declares and exceeds the budget', async () => {
    const parts = await network(1)
    const [{ cid } = { cid: testCid(1) }] = parts.blocks
    parts.connector.before('pin', async (_cid, { onProgress, signal }) => {
      onProgress?.(2, 5000)
      expect(signal?.aborted).toBe(true)
    })
    const { tracker, held } = await open(parts, 1000)
    await vi.waitFor(() => {
      expect(parts.connector.calls.some((call) => call.startsWith('pin '))).toBe(true)
    })
    await vi.waitFor(async () => {
      expect((await tracker.status(cid)).status).toBe('remote')
    })
    expect(await held()).toEqual([])
  })

  it('evicts lower-ranked pins when a pin is larger than its root block declares', async () => {
    const parts = await network(3)
    const [kept, last, larger] = first(parts.blocks, 3) as [CID, CID, CID]
    parts.connector.before('pin', async (cid, { onProgress }) => {
      if (cid?.equals(larger) === true) onProgress?.(2, 250)
    })
    parts.pinset.put(allocated(larger))
    const { tracker, holds } = await open(parts, 350)
    await holds([kept, larger])
    expect((await tracker.status(last)).status).toBe('remote')
  })

  it('fetches a pin that was larger than declared again once there is space for it', async () => {
    const parts = await network(3)
    const [kept, gone, larger] = first(parts.blocks, 3) as [CID, CID, CID]
    parts.connector.before('pin', async (cid, { onProgress }) => {
      if (cid?.equals(larger) === true) onProgress?.(2, 250)
    })
    const { tracker, holds } = await open(parts, 360)
    await vi.waitFor(() => {
      expect(parts.connector.calls).toContain(`pin ${larger}`)
    })
    await holds([kept, gone])
    parts.pinset.delete(gone)
    tracker.untrack(gone)
    await holds([kept, larger])
  })
})

describe('Selection', () => {
  it('never exceeds its budget, and reloads the same state from the store', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 1000 }),
        fc.array(
          fc.tuple(
            fc.integer({ min: 1, max: 40 }),
            fc.integer({ min: 0, max: 400 }),
            fc.constantFrom('owe', 'place', 'remove', 'grow')
          ),
          { maxLength: 80 }
        ),
        async (budget, steps) => {
          const store = new MemoryStore()
          const selection = new Selection({ peerId: self, store }, budget)
          for (const [number, size, step] of steps) {
            const cid = testCid(number)
            if (step === 'place') await selection.place(cid, size, number % 3 === 0)
            else if (step === 'owe') {
              await selection.owe(cid, number % 2 === 0)
            } else if (step === 'remove') await selection.remove(cid.toString())
            else if (selection.grows(cid.toString(), size)) await selection.settle(cid.toString())
            expect(selection.used).toBeLessThanOrEqual(budget)
            expect(selection.owed).toBeLessThanOrEqual(selection.used)
          }
          const again = new Selection({ peerId: self, store }, budget)
          expect(await again.load()).toEqual([])
          expect([again.used, again.owed, [...again.keys()].sort()]).toEqual([
            selection.used,
            selection.owed,
            [...selection.keys()].sort()
          ])
        }
      ),
      { numRuns: 50 }
    )
  })

  it('forgets removed pins, and still evicts the least preferred pin first', async () => {
    const selection = new Selection({ peerId: self }, 3)
    const stays = testCid(0)
    await selection.place(stays, 1)
    for (let number = 1; number < 3000; number++) {
      await selection.place(testCid(number), 1)
      await selection.remove(testCid(number).toString())
    }
    expect(selection.remembered).toBeLessThan(1100)
    const others = Array.from({ length: 5 }, (_, number) => testCid(5000 + number))
    for (const cid of others) await selection.place(cid, 1)
    expect([...selection.keys()].sort()).toEqual(
      first([stays, ...others].map((cid) => ({ cid, bytes: new Uint8Array() })), 3).map(String).sort()
    )
  })

  it('ranks the same CIDs independently on different peers', () => {
    const cids = Array.from({ length: 400 }, (_, number) => testCid(number))
    const top = (peer: number): Set<string> => {
      const rank = rankFor(testPeer(peer))
      return new Set(
        cids.map((cid) => ({ key: cid.toString(), rank: rank(cid) })).sort((a, b) => a.rank - b.rank).slice(0, 200).map(
          ({ key }) => key
        )
      )
    }
    const [one, other] = [top(1), top(2)]
    const both = [...one].filter((key) => other.has(key)).length
    expect(both).toBeGreaterThan(70)
    expect(both).toBeLessThan(130)
  })
})

it('PriorityQueue pops entries in descending order of their rank value', async () => {
  await fc.assert(fc.property(fc.array(fc.nat()), (ranks) => {
    const heap = new PriorityQueue()
    for (const rank of ranks) heap.push({ key: String(rank), rank })
    const popped = ranks.map(() => heap.pop()?.rank)
    expect(popped).toEqual(ranks.toSorted((a, b) => b - a))
    expect(heap.pop()).toBeUndefined()
  }))
})
