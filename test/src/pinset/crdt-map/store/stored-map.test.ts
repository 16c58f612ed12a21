import * as fc from 'fast-check'
import type { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import type { Store, StoreOperation } from '../../../../../src/base/store/store.ts'
import { cidKey, keyToCid } from '../../../../../src/model/pin/keys.ts'
import { asStored } from '../../../../../src/model/pin/pin-json.ts'
import { encodePin } from '../../../../../src/model/pin/pin-proto.ts'
import type { Pin } from '../../../../../src/model/pin/pin.ts'
import { openOfflineCrdtState } from '../../../../../src/pinset/consensus/crdt/offline.ts'
import { decodeElement, encodeElement } from '../../../../../src/pinset/crdt-map/store/elements.ts'
import { layoutOf } from '../../../../../src/pinset/crdt-map/store/layout.ts'
import type { DeltaBlock } from '../../../../../src/pinset/crdt/block.ts'
import { decodeBlock, encodeBlock } from '../../../../../src/pinset/crdt/block.ts'
import { maxDeltaBytes, maxLinks, maxPriority } from '../../../../../src/pinset/crdt/limits.ts'
import { decodeRecord, encodeRecord, partOf } from '../../../../../src/pinset/records/record.ts'
import { testPin } from '../../../../contract/consensus.ts'
import { collect, testCid } from '../../../../contract/values.ts'
import { seededRandom } from '../../../../doubles/random.ts'
import { hex, Model } from '../../crdt/model.ts'
import { below, honestHistory, keyOf, shuffled, valueOf, wildHistory } from '../../crdt/random-dag.ts'
import { openMap, type PinOperation } from '../pin-map.ts'

const layout = layoutOf('/c')

const put = (pin: Pin): PinOperation => ({
  key: cidKey(pin.cid),
  value: encodePin(pin),
  item: asStored(pin)
})
const putOf = (number: number, name: string, metadata: Record<string, string> = {}): PinOperation =>
  put(testPin(number, { name, metadata }))
const deleteOf = (number: number): PinOperation => ({ key: keyOf(number) })

/** Returns each key's stored value, priority and live element IDs. */
async function stored (store: Store): Promise<Record<string, string>> {
  const state: Record<string, string> = {}
  for (const [name, bytes] of (await collect(store.entries({ gte: '/c/v/', lt: '/c/v0' }))).flat()) {
    const key = name.slice('/c/v'.length)
    const { winner, others } = decodeRecord(bytes)
    const losers = (await collect(store.keys({ gte: layout.elements(key), lt: `${layout.elements(key)}~` }))).flat()
      .map((element) => element.slice(layout.elements(key).length - 1))
    expect(losers.length).toBe(others)
    state[key] = `${winner.priority} ${hex(winner.value)} ${[winner.id, ...losers].sort().join(' ')}`
  }
  return state
}

function modelled (model: Model): Record<string, string> {
  return Object.fromEntries(
    [...model.keys].flatMap(([key, { winner }]) =>
      winner === undefined ? [] : [[key, `${winner.priority} ${hex(winner.value)} ${model.live(key).sort().join(' ')}`]]
    )
  )
}

describe('StoredMap', () => {
  it.each([['honest', honestHistory], ['misbehaving', wildHistory]] as const)(
    'reaches the same state as the in-memory CRDT for %s authors, however blocks are split into merges',
    async (_name, history) => {
      for (let seed = 1; seed <= 25; seed++) {
        const random = seededRandom(seed)
        const blocks = shuffled(random, history(random))
        const model = new Model()
        const store = new MemoryStore()
        const reported = new Map<string, string>()
        let map = await openMap(store, {
          onChange: (key, pin) => {
            if (pin === undefined) reported.delete(keyToCid(key).toString())
            else reported.set(pin.cid.toString(), pin.name)
          }
        })
        for (let at = 0; at < blocks.length;) {
          const group = blocks.slice(at, at += 1 + below(random, 6)).sort((one, other) =>
            one.delta.priority - other.delta.priority
          )
          model.merge(group)
          await map.merge([...group, ...blocks.slice(0, at).filter(() => random() < 0.1)])
          expect(await stored(store), `seed ${seed}`).toEqual(modelled(model))
        }
        const names = (await collect(map.pinset.pins())).map(({ cid, name }) => [cid.toString(), name])
        expect(new Map(names as Array<[string, string]>), `seed ${seed}`).toEqual(reported)
        expect(map.pinset.count(), `seed ${seed}`).toBe(names.length)
        expect([...map.heads.keys()].sort(), `seed ${seed}`).toEqual([...model.heads.keys()].sort())
        expect([map.blocks, map.wanted.size], `seed ${seed}`).toEqual([blocks.length, 0])
        const before = [map.heads, map.pinset.count(), map.blocks]
        map = await openMap(store)
        expect([map.heads, map.pinset.count(), map.blocks], `seed ${seed}`).toEqual(before)
      }
    }
  )

  it('can still write after a block reaches the maximum priority, and other maps merge those writes', async () => {
    const [writer, reader] = [await openMap(), await openMap()]
    const hostile = encodeBlock({ elements: [], tombstones: [], priority: maxPriority }, [])
    await writer.merge([hostile])
    const blocks = [hostile]
    // The names are chosen so that the older value "z" would beat the newer "a" at equal priority.
    for (const operation of [putOf(1, 'z'), putOf(2, 'gone'), putOf(1, 'a'), deleteOf(2)]) {
      const { block } = await writer.commit(() => [operation])
      if (block !== undefined) blocks.push(decodeBlock(block.cid, block.bytes))
    }
    await reader.merge(blocks.toReversed())
    await writer.rebuild()
    for (const map of [writer, reader]) {
      expect((await collect(map.pinset.pins())).map(({ name }) => name)).toEqual(['a'])
      expect([...map.heads.keys()]).toEqual([blocks.at(-1)?.id])
    }
  })

  it.each(['null', '{"heads":[],"pins":1e999,"early":0,"blocks":1}', '{"heads":[],"pins":1,"early":0,"blocks":-1}'])(
    'rebuilds the map if its state record is %s',
    async (text) => {
      const store = new MemoryStore()
      await (await openMap(store)).commit(() => [putOf(1, 'a')])
      await store.batch([{ type: 'put', key: layout.state, value: new TextEncoder().encode(text) }])
      const map = await openMap(store)
      expect([map.pinset.count(), map.blocks, map.heads.size]).toEqual([1, 1, 1])
    }
  )

  it('remembers missing blocks across a restart', async () => {
    const author = new Model()
    const blocks = [1, 2, 3].map((number) => author.commit([[keyOf(number), valueOf(number, 'x')]])) as DeltaBlock[]
    const store = new MemoryStore()
    const map = await openMap(store)
    await map.merge(blocks.slice(2))
    expect([[...map.wanted.keys()], map.dirty, map.pinset.count()]).toEqual([[blocks[1]?.id], true, 1])
    const again = await openMap(store)
    expect([[...again.wanted.values()].map(String), again.dirty]).toEqual([[blocks[1]?.cid.toString()], true])
    await again.merge(blocks.slice(0, 2))
    expect([again.wanted.size, again.dirty, again.pinset.count(), [...again.heads.keys()]]).toEqual([0, false, 3, [
      blocks[2]?.id
    ]])
  })

  it('counts a tombstone for a not yet merged element only once, even if several blocks contain it', async () => {
    const store = new MemoryStore()
    const map = await openMap(store)
    const added = encodeBlock(
      { elements: [{ key: keyOf(1), value: valueOf(1, 'x') }], tombstones: [], priority: 1 },
      []
    )
    const early = async (): Promise<unknown> =>
      (JSON.parse(new TextDecoder().decode(await store.get(layout.state))) as Record<string, unknown>)['early']
    for (const priority of [2, 3]) {
      await map.merge([
        encodeBlock({ elements: [], tombstones: [{ key: keyOf(1), id: added.id }], priority }, [added.cid])
      ])
    }
    expect(await early()).toBe(1)
    await map.merge([added])
    expect([await early(), map.pinset.count()]).toEqual([0, 0])
  })

  it('findMissing() detects a block that was deleted from the store', async () => {
    const author = new Model()
    const blocks = [1, 2, 3].map((number) => author.commit([[keyOf(number), valueOf(number, 'x')]])) as DeltaBlock[]
    const store = new MemoryStore()
    const map = await openMap(store)
    await map.merge(blocks)
    await store.batch([{ type: 'del', key: layout.block(blocks[0]?.id ?? '') }])
    await map.findMissing()
    expect([...map.wanted.keys()]).toEqual([blocks[0]?.id])
  })

  it('leaves its state unchanged when a batch fails', async () => {
    const store = new MemoryStore()
    let broken = false
    const batch = store.batch.bind(store)
    store.batch = async (operations) => {
      if (broken) throw new Error('disk full')
      await batch(operations)
    }
    const changes: unknown[] = []
    const map = await openMap(store, {
      onChange: (key) => {
        changes.push(key)
      }
    })
    await map.commit(() => [putOf(1, 'one')])
    const { heads } = map
    broken = true
    await expect(map.commit(() => [putOf(2, 'two'), deleteOf(1)])).rejects.toThrow('disk full')
    expect([map.heads, map.pinset.count(), map.blocks, changes.length]).toEqual([heads, 1, 1, 1])
    broken = false
    await map.commit(() => [putOf(2, 'two')])
    expect([map.pinset.count(), [...map.heads.values()].map(({ height }) => height)]).toEqual([2, [2]])
  })

  it('fsyncs local commits if configured to, and never fsyncs merges', async () => {
    for (const sync of [true, false]) {
      const store = new MemoryStore()
      const map = await openMap(store, { sync })
      const synced: unknown[] = []
      const batch = store.batch.bind(store)
      store.batch = async (operations, options) => {
        synced.push(options?.sync ?? false)
        await batch(operations)
      }
      await map.commit(() => [putOf(1, 'one')])
      await map.commit(() => [deleteOf(1)])
      await map.merge([
        encodeBlock({ elements: [{ key: keyOf(2), value: valueOf(2, 'two') }], tombstones: [], priority: 1 }, [])
      ])
      expect(synced).toEqual([sync, sync, false])
    }
  })

  it('writes one batch per commit, with one record for each new unnamed pin', async () => {
    const store = new MemoryStore()
    const map = await openMap(store)
    const batches: number[] = []
    const batch = store.batch.bind(store)
    store.batch = async (operations) => {
      batches.push(operations.length)
      await batch(operations)
    }
    await map.commit(() => [putOf(1, ''), putOf(2, ''), putOf(3, '')])
    expect(batches).toEqual([3 + 3]) // The batch has three pin records, the block, its entry in the sorted block index, and the map's state.
  })

  it('splits more than 1 MiB of changes into several deltas', async () => {
    const map = await openMap()
    const operations = Array.from({ length: 30 }, (_, number) => putOf(number, 'x', { long: 'y'.repeat(100_000) }))
    let commits = 0
    while (operations.length > 0) {
      const { done, block } = await map.commit(() => operations)
      expect(done).toBeGreaterThan(0)
      expect(block?.bytes.length).toBeLessThan(maxDeltaBytes + 1000)
      operations.splice(0, done)
      commits++
    }
    expect([commits, map.pinset.count(), map.heads.size]).toEqual([3, 30, 1])
  })

  it('deletes a key with more elements than fit into one delta', async () => {
    const map = await openMap()
    const key = keyOf(1)
    const value = valueOf(1, 'x')
    const blocks = Array.from(
      { length: 6600 },
      (_, index) => encodeBlock({ elements: [{ key, value }], tombstones: [], priority: index + 1 }, [])
    )
    await map.merge(blocks)
    expect((await map.liveIds(key)).length).toBe(6600)
    const partly = await map.commit(() => [deleteOf(1)])
    expect([partly.done, map.pinset.count()]).toEqual([0, 1])
    expect(partly.block?.bytes.length).toBeLessThan(maxDeltaBytes + 600_000)
    expect(await map.commit(() => [deleteOf(1)])).toMatchObject({ done: 1 })
    expect([map.pinset.count(), (await map.liveIds(key)).length]).toEqual([0, 0])
  })

  it('stores but does not list values that are not pins', async () => {
    const map = await openMap()
    const bad = encodeBlock({
      elements: [{ key: keyOf(1), value: Uint8Array.of(0xff) }, { key: '/ABC', value: valueOf(2, 'no cid') }],
      tombstones: [],
      priority: 1
    }, [])
    await map.merge([bad])
    expect([map.pinset.count(), await collect(map.pinset.lines()), await map.pinset.get(testCid(1))])
      .toEqual([0, [], undefined])
    await map.commit(() => [putOf(1, 'good')])
    expect([map.pinset.count(), (await map.pinset.get(testCid(1)))?.name]).toEqual([1, 'good'])
    await map.commit(() => [deleteOf(1)])
    expect([map.pinset.count(), await map.pinset.has(testCid(1))]).toEqual([0, false])
  })

  it('reports the other value, not an unpin, when the winning one of two concurrent values is deleted', async () => {
    const reported: string[] = []
    const map = await openMap(new MemoryStore(), {
      onChange: (_key, pin) => {
        reported.push(pin === undefined ? 'unpinned' : `pinned ${pin.name}`)
      }
    })
    const [one, two] = ['one', 'two'].map((name, index) =>
      encodeBlock({ elements: [{ key: keyOf(1), value: valueOf(1, name) }], tombstones: [], priority: index + 1 }, [])
    ) as [DeltaBlock, DeltaBlock]
    await map.merge([one])
    await map.merge([two])
    await map.merge([
      encodeBlock({ elements: [], tombstones: [{ key: keyOf(1), id: two.id }], priority: 3 }, [two.cid])
    ])
    expect(reported).toEqual(['pinned one', 'pinned two', 'pinned one'])
    await map.merge([
      encodeBlock({
        elements: [{ key: keyOf(2), value: valueOf(2, 'gone at once') }],
        tombstones: [{ key: keyOf(1), id: one.id }],
        priority: 4
      }, [])
    ])
    expect(reported).toEqual(['pinned one', 'pinned two', 'pinned one', 'unpinned', 'pinned gone at once'])
  })

  it('continues when a change hook throws', async () => {
    let reported = 0
    const map = await openMap(new MemoryStore(), {
      onChange: () => {
        reported++
        throw new Error('hook')
      }
    })
    await map.commit(() => [putOf(1, 'one'), putOf(2, 'two')])
    expect([reported, map.pinset.count()]).toEqual([2, 2])
  })

  it('links a new block to at most maxLinks heads, and leaves the others as heads', async () => {
    const map = await openMap()
    await map.merge(
      Array.from(
        { length: maxLinks + 10 },
        (_, index) => encodeBlock({ elements: [], tombstones: [], priority: index + 1 }, [])
      )
    )
    const { block } = await map.commit(() => [putOf(1, 'one')])
    expect([block?.links.length, map.heads.size]).toEqual([maxLinks, 11])
    expect(() => decodeBlock(block?.cid as CID, block?.bytes as Uint8Array)).not.toThrow()
  })
})

describe('the store format', () => {
  const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)
  const json = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value))

  it('rebuilds the data for pin listings if it was written in another format version', async () => {
    const store = new MemoryStore()
    const map = await openMap(store)
    await map.commit(
      () => [putOf(1, 'one'), put({ ...testPin(2, { name: 'two', expireAt: 1_800_000_000_000 }), type: 'meta-pin' })]
    )
    const indexKeys = (await collect(store.keys({ gte: '/c/x/', lt: '/c/x0' }))).flat()
    // Held changes and pending unpins cannot be derived from the values, so they must stay.
    const kept = ['/c/x/h', '/c/x/h/key', '/c/x/u/00000000000000001/key', '/c/x/u/key']
    await store.batch(kept.map((key) => ({ type: 'put', key, value: new Uint8Array(0) })))
    const before = (await collect(store.entries({}))).flat().map(([key, value]) => [key, hex(value)])
    const operations: StoreOperation[] = [
      { type: 'put', key: layout.format, value: json({ store: 1, view: 0 }) },
      { type: 'put', key: '/c/x/old/entry', value: new Uint8Array(0) }
    ]
    for (const [key, value] of (await collect(store.entries({ gte: '/c/v/', lt: '/c/v0' }))).flat()) {
      operations.push({ type: 'put', key, value: encodeRecord({ ...decodeRecord(value), part: undefined }) })
    }
    for (const key of indexKeys) operations.push({ type: 'del', key })
    await store.batch(operations)
    expect(await collect(map.pinset.lines())).toEqual([])
    const again = await openMap(store)
    expect((await collect(store.entries({}))).flat().map(([key, value]) => [key, hex(value)])).toEqual(before)
    expect(again.pinset.count()).toBe(2)
  })

  it("refuses a Go peer's store and a store with a newer format", async () => {
    const refuse = async (key: string, value: Uint8Array): Promise<unknown> => {
      const store = new MemoryStore()
      await store.batch([{ type: 'put', key, value }])
      return await openMap(store).then(() => 'opened', (error: unknown) => error)
    }
    expect(await refuse('/c/crdt_version', Uint8Array.of(2))).toMatchObject({
      name: 'StoreError',
      message: expect.stringContaining('another IPFS Cluster') as unknown
    })
    expect(await refuse(layout.format, json({ store: 99, view: 1 }))).toMatchObject({
      name: 'StoreError',
      message: expect.stringContaining('99') as unknown
    })
  })

  it('finishes clearing a map after an interruption, without touching other namespaces', async () => {
    const store = new MemoryStore()
    const map = await openMap(store)
    await map.commit(() => [putOf(1, 'one'), putOf(2, 'two')])
    await store.batch([
      { type: 'put', key: '/other', value: new Uint8Array(0) },
      { type: 'put', key: layout.format, value: json({ store: 1, view: 1, clearing: true }) },
      { type: 'del', key: layout.state }
    ])
    const again = await openMap(store)
    expect([again.pinset.count(), again.heads.size, await collect(again.pinset.lines())]).toEqual([0, 0, []])
    expect((await collect(store.keys({}))).flat()).toEqual([layout.format, '/other'])
    expect(text(await store.get(layout.format))).toBe('{"store":1,"view":2}')
  })

  it('keeps two namespaces separate', async () => {
    const store = new MemoryStore()
    const [one, two] = [
      await openMap(store, { namespace: '/one' }),
      await openMap(store, { namespace: '/two' })
    ]
    await one.commit(() => [putOf(1, 'one')])
    await two.commit(() => [putOf(2, 'two'), putOf(3, 'three')])
    await one.clear()
    expect([one.pinset.count(), (await collect(two.pinset.pins())).length]).toEqual([0, 2])
  })

  it('round-trips records and elements, and throws only DecodeError for arbitrary bytes', async () => {
    const bytes = fc.uint8Array({ maxLength: 40 })
    const record = fc.record({
      winner: fc.oneof(
        fc.record({ id: fc.constant('/CIQA'), priority: fc.nat(), value: bytes }),
        fc.record({ id: fc.constant('/CIQB'), priority: fc.maxSafeNat(), value: bytes, greatest: bytes })
      ),
      others: fc.nat(100_000),
      part: fc.option(fc.record({ tag: fc.nat(31), bytes }), { nil: undefined })
    })
    await fc.assert(fc.property(record, (value) => {
      const encoded = encodeRecord(value)
      expect(decodeRecord(encoded)).toEqual(value)
      expect(partOf(encoded)).toEqual(value.part?.bytes)
      expect(partOf(encoded, 0)).toBeUndefined()
    }))
    await fc.assert(fc.property(fc.nat(), bytes, (priority, value) => {
      expect(decodeElement('/A', encodeElement({ id: '/A', priority, value }))).toEqual({ id: '/A', priority, value })
    }))
    await fc.assert(fc.property(bytes, (damaged) => {
      try {
        decodeElement('/A', damaged)
      } catch (error) {
        expect(error).toMatchObject({ name: 'DecodeError' })
      }
    }))
    await fc.assert(fc.property(bytes, (damaged) => {
      try {
        decodeRecord(damaged)
      } catch (error) {
        expect(error).toMatchObject({ name: 'DecodeError' })
      }
    }))
  })
})

describe('offline CRDT state', () => {
  async function* pins (count: number): AsyncGenerator<Pin> {
    for (let number = 0; number < count; number++) {
      yield testPin(number, { name: `n${number}`, metadata: { long: 'x'.repeat(1000) } })
    }
  }

  it('imports pins in deltas of about 1 MiB, and exports them as lines', async () => {
    const store = new MemoryStore()
    const offline = await openOfflineCrdtState({ store })
    expect(await offline.importPins(pins(3000))).toBe(3000)
    expect(offline.pinset.count()).toBe(3000)
    const map = await openMap(store)
    expect([map.heads.size, map.pinset.count(), [...map.heads.values()][0]?.height]).toEqual([
      1,
      3000,
      map.blocks
    ])
    expect(map.blocks).toBeGreaterThan(2)
    expect(map.blocks).toBeLessThan(8)
    expect((await collect(offline.pinset.lines())).flat().length).toBe(3000)
    await offline.clear()
    expect([offline.pinset.count(), (await collect(store.keys({}))).flat()]).toEqual([0, [layout.format]])
  })

  it('buffers only enough imported pins to fill the next delta', async () => {
    const readSizes: number[] = []
    class WatchedStore extends MemoryStore {
      override async getMany (...args: Parameters<MemoryStore['getMany']>): ReturnType<MemoryStore['getMany']> {
        readSizes.push(args[0].length)
        return await super.getMany(...args)
      }
    }
    const offline = await openOfflineCrdtState({ store: new WatchedStore() })
    await offline.importPins((async function* () {
      for (let number = 0; number < 30_000; number++) yield testPin(number)
    })())
    expect(offline.pinset.count()).toBe(30_000)
    expect(offline.info().blocks).toBeGreaterThan(2)
    expect(Math.max(...readSizes)).toBeLessThan(1.1 * (readSizes[0] ?? 0))
  })

  it('rejects an imported pin that is too large for a delta, and aborts on the signal', async () => {
    const offline = await openOfflineCrdtState({ store: new MemoryStore() })
    async function* huge (): AsyncGenerator<Pin> {
      yield testPin(1, { metadata: { long: 'x'.repeat(maxDeltaBytes) } })
    }
    await expect(offline.importPins(huge())).rejects.toMatchObject({ name: 'PinRefusedError' })
    const reason = new Error('enough')
    await expect(offline.importPins(pins(3), { signal: AbortSignal.abort(reason) })).rejects.toBe(reason)
    expect(offline.pinset.count()).toBe(0)
  })
})
