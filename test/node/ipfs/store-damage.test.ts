/** Tests garbage collection, pin status and repair in an embedded store with damaged block files. */
import * as dagCbor from '@ipld/dag-cbor'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { raceSignal } from 'race-signal'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { FileBlocks } from '../../../node/ipfs/files/file-blocks.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { evictUnpinned } from '../../../src/content/ipfs/embedded/evict.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { nodeBlock, putAll, rawBlock, sampleDag } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { blockOf, gitDag, jws, utf8 } from '../../src/model/blocks/codec-blocks.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import type { Dag } from './damaged-peer.ts'
import { DamagedPeer, damageKinds } from './damaged-peer.ts'

async function open (storageMax?: bigint): Promise<DamagedPeer> {
  const peer = new DamagedPeer(storageMax)
  onTestFinished(() => peer.remove())
  return await peer.start()
}

async function parentOf (...children: readonly Dag[]): Promise<Dag> {
  const root = await nodeBlock(children.map((child) => child.root))
  return { root, blocks: [...children.flatMap(({ blocks }) => blocks), root] }
}
const single = (root: Block): Dag => ({ root, blocks: [root] })
const leaf = async (text: string): Promise<Dag> => single(await rawBlock(text))
const gc = async (peer: DamagedPeer): Promise<number> => (await collect(peer.connector.repoGc())).length

describe('garbage collection', () => {
  it.each(damageKinds)('deletes nothing and names the pin if a root is unreadable: %s', async (kind) => {
    const peer = await open()
    const dag = await parentOf(...await Promise.all(Array.from({ length: 100 }, (_, index) => leaf(`leaf ${index}`))))
    await peer.add(dag)
    await peer.start()
    await peer.damage(dag.root, kind)
    const message = `garbage collection deleted nothing because the file ${dag.root.cid} is unreadable`
    await expect(gc(peer)).rejects.toThrow(message)
    await peer.waitForStatus(dag, 'pin_error')
    // After a restart, the blocks of the damaged pin must still be kept, even by automatic garbage collection.
    await peer.start()
    await expect(evictUnpinned(peer.connector, {})).rejects.toThrow(message)
    expect(await peer.damagedBlocks(dag.blocks)).toEqual([dag.root.cid.toString()])

    peer.pinset.delete(dag.root.cid)
    await peer.connector.unpin(dag.root.cid)
    await gc(peer)
    expect(await peer.damagedBlocks(dag.blocks)).toHaveLength(101)
  })

  it.each(damageKinds)('continues if another peer has the unreadable block: %s', async (kind) => {
    const peer = await open()
    const inner = await sampleDag('inner')
    const dag = await parentOf(inner)
    await peer.add(dag)
    await putAll(peer.connector, [await rawBlock('garbage')])
    peer.setRemoteBlocks([inner.root])
    await peer.damage(inner.root, kind)
    expect(await gc(peer)).toBe(1)
    await vi.waitFor(async () => {
      expect(await peer.damagedBlocks(dag.blocks)).toEqual([])
    })
    await peer.waitForStatus(dag, 'pinned')
  })

  it('frees space in a full store even if a damaged root block is refetched and does not fit', async () => {
    const peer = await open(2000n)
    const dag = await sampleDag('full')
    await peer.add(dag)
    await peer.damage(dag.root, 'flipped bit')
    await peer.connector.blockGetLocal(dag.root.cid)
    await peer.waitForStatus(dag, 'pin_error')
    const free = 2000 - Number((await peer.connector.repoStat()).repoSize)
    await putAll(peer.connector, [await rawBlock('x'.repeat(free))])
    peer.setRemoteBlocks([dag.root])
    await peer.start()
    await peer.waitForStatus(dag, 'pinned')
    expect(await peer.damagedBlocks(dag.blocks)).toEqual([])
  })

  it('fails if a pinned block cannot be decoded', async () => {
    const peer = await open()
    const [root, other] = [await blockOf(dagCbor.code, Uint8Array.of(0x82, 1)), await rawBlock('maybe linked')]
    await putAll(peer.connector, [root, other])
    await peer.store.batch([{ type: 'put', key: `pin/${root.cid}`, value: utf8('-1') }])
    await expect(gc(peer)).rejects.toThrow(`the file ${root.cid} is unreadable: failed to decode block ${root.cid}`)
    expect(await peer.damagedBlocks([root, other])).toEqual([])
  })

  it('succeeds if the only missing blocks are raw leaves or direct pins', async () => {
    const peer = await open()
    const [lost, direct] = [await leaf('lost'), await sampleDag('direct')]
    await peer.add(await parentOf(lost))
    await peer.add(direct, 0)
    for (const { root } of [lost, direct]) await peer.damage(root, 'missing')
    expect(await gc(peer)).toBe(direct.blocks.length - 1)
  })

  it('follows the links of a block that is referenced both as raw and as dag-pb', async () => {
    const peer = await open()
    const inner = await sampleDag('twice')
    const asRaw = single({ ...inner.root, cid: CID.createV1(0x55, inner.root.cid.multihash) })
    await peer.add(await parentOf(asRaw, await parentOf(inner)))
    expect(await gc(peer)).toBe(0)
  })
})

describe('a corrupt block', () => {
  async function sharing () {
    const peer = await open()
    const shared = await leaf('shared')
    const dags = [await parentOf(shared), await parentOf(await parentOf(shared, await leaf('deep')))]
    const unrelated = await sampleDag('unrelated')
    for (const dag of [...dags, unrelated]) await peer.add(dag)
    return { peer, shared: shared.root, dags, unrelated }
  }

  it('is reported as corrupt by verify, not as missing', async () => {
    const { peer, shared, dags } = await sharing()
    await peer.damage(shared, 'flipped bit')
    const found = (await peer.verify(false)).flatMap((step) => 'pin' in step ? [step.pin] : [])
    expect(found).toMatchObject(dags.map(() => ({ corrupt: 1, missing: 0 })))
  })

  it.each<[string, (peer: DamagedPeer, cid: CID) => Promise<unknown>]>([
    ['a read', (peer, cid) => peer.connector.blockGet(cid).catch(() => {})],
    ['a request from another peer', (peer, cid) => peer.connector.blockGetLocal(cid)],
    ['verify', (peer) => peer.verify(false)]
  ])('sets pin_error on every pin that contains it when it is detected by %s', async (_, find) => {
    const { peer, shared, dags, unrelated } = await sharing()
    await peer.damage(shared, 'flipped bit')
    await find(peer, shared.cid)
    for (const dag of dags) await peer.waitForStatus(dag, 'pin_error')
    await peer.waitForStatus(unrelated, 'pinned')
    expect(await gc(peer)).toBe(0)

    peer.setRemoteBlocks([shared])
    await peer.start()
    for (const dag of dags) await peer.waitForStatus(dag, 'pinned')
    expect(await peer.damagedBlocks([shared])).toEqual([])
  })

  it.each(['flipped bit', 'I/O error'] as const)(
    'causes a pin_error event and is refetched automatically: %s',
    async (kind) => {
      const { peer, shared } = await sharing()
      peer.setRemoteBlocks([shared])
      await peer.damage(shared, kind)
      expect(await peer.connector.blockGetLocal(shared.cid)).toBeUndefined()
      await vi.waitFor(async () => {
        expect(await peer.damagedBlocks([shared])).toEqual([])
      })
      expect(peer.events).toContainEqual(expect.stringContaining(`pin_error block ${shared.cid} was not found`))
    }
  )

  it('sets pin_error on the affected pins even if a restart interrupted the integrity check', async () => {
    const { peer, shared, dags } = await sharing()
    await peer.damage(shared, 'flipped bit')
    const listing = vi.spyOn(peer.store, 'entries').mockImplementation(() => {
      throw new Error('killed')
    })
    await peer.connector.blockGetLocal(shared.cid)
    await peer.stop()
    listing.mockRestore()
    expect(peer.events).toEqual([])
    await peer.start()
    for (const dag of dags) await peer.waitForStatus(dag, 'pin_error')
  })

  it('sets pin_error on a pin in progress, even if that pin read the block before it became corrupt', async () => {
    const peer = await open()
    const first = await leaf('first')
    const dag = await parentOf(first)
    await putAll(peer.connector, dag.blocks)
    const batch = peer.store.batch.bind(peer.store)
    vi.spyOn(peer.store, 'batch').mockImplementation(async (operations) => {
      if (operations[0]?.key === `pin/${dag.root.cid}` && peer.events.length === 0) {
        await peer.damage(first.root, 'flipped bit')
        await peer.connector.blockGetLocal(first.root.cid)
        await vi.waitFor(async () => {
          expect(await peer.store.get('check/after')).toEqual(utf8('done'))
        }, { interval: 2 })
      }
      await batch(operations)
    })
    await peer.connector.pin(peer.allocate(dag))
    await peer.waitForStatus(dag, 'pin_error')
  })

  it('is replaced when the same content is added again', async () => {
    const { peer, shared } = await sharing()
    await peer.start()
    await peer.damage(shared, 'flipped bit')
    await putAll(peer.connector, [shared])
    expect(await peer.damagedBlocks([shared])).toEqual([])
  })

  it('is no longer requested from other peers once the same content is added again', async () => {
    const [peer, dag, fetching] = [await open(), await sampleDag('added again'), Promise.withResolvers<void>()]
    peer.connector.useMembers({
      fetchNow: async () => undefined,
      fetch: async (_, { signal } = {}) => {
        fetching.resolve()
        return await raceSignal(new Promise<never>(() => {}), signal)
      }
    })
    await peer.add(dag)
    await peer.damage(dag.root, 'flipped bit')
    await peer.connector.blockGetLocal(dag.root.cid)
    await fetching.promise
    await putAll(peer.connector, dag.blocks)
    await peer.waitForStatus(dag, 'pinned')
  })

  it('is also replaced in the key-value store that holds small blocks', async () => {
    const [folder, store] = [await temporaryFolder(), new MemoryStore()]
    const block = await rawBlock('small')
    await store.batch([{ type: 'put', key: `block/${blockKey(block.cid)}`, value: utf8('sm') }])
    const storage = await FileBlocks.open(folder, 100n, silentLogger.forComponent(''), { store })
    expect(await storage.size()).toBe(2n)
    await storage.put(block)
    expect([await storage.get(block.cid), await storage.size()]).toEqual([block.bytes, 5n])
    await storage.close()
  })
})

describe('an unsupported codec', () => {
  it('causes a pin_error that names the codec, keeps the blocks, and does not block garbage collection', async () => {
    const peer = await open()
    const dag = await parentOf(single(await blockOf(0x90, utf8('header'))), await sampleDag('beside'))
    peer.setRemoteBlocks(dag.blocks)
    peer.tracker.track(peer.allocate(dag))
    await peer.waitForStatus(dag, 'pin_error')
    expect((await peer.tracker.status(dag.root.cid)).error).toContain('unsupported codec eth-block (0x90)')
    peer.setRemoteBlocks([])
    await putAll(peer.connector, [await rawBlock('garbage')])
    await peer.start()
    await peer.waitForStatus(dag, 'pin_error')
    expect(await gc(peer)).toBe(1)
    expect(await peer.damagedBlocks(dag.blocks)).toEqual([])
  })

  it('can be pinned directly', async () => {
    const peer = await open()
    const dag = single(await blockOf(0x90, utf8('header')))
    await peer.add(dag, 0)
    await peer.waitForStatus(dag, 'pinned')
  })
})

describe('pins written by versions 0.1.0 and 0.2.0', () => {
  /**
   * Returns a stopped peer whose store contains these DAGs and their pin records, in the format of versions 0.1.0 and
   * 0.2.0.
   */
  async function legacyPeer (dags: readonly Dag[]): Promise<DamagedPeer> {
    const peer = await open()
    for (const dag of dags) await putAll(peer.connector, dag.blocks)
    await peer.stop()
    for (const key of (await collect(peer.store.keys({}))).flat()) await peer.store.batch([{ type: 'del', key }])
    for (const dag of dags) {
      await peer.store.batch([{ type: 'put', key: `pin/${peer.allocate(dag).cid}`, value: utf8('-1') }])
    }
    return peer
  }

  it('are completed if their missing blocks can be fetched, and otherwise get pin_error but keep their blocks', async () => {
    const [git, payload, whole] = [await gitDag('old'), await sampleDag('payload'), await gitDag('whole')]
    const [signed, unknown] = [single(await jws(payload.root.cid.bytes)), single(await blockOf(0xb0, utf8('header')))]
    // Store the root of the git DAG and a few of its descendants, but omit the intermediate blocks between them.
    const partial = { root: git.root, blocks: [git.root, ...git.blocks.slice(0, 3)] }
    const stored = [partial, signed, unknown, whole]
    const peer = await legacyPeer(stored)
    await peer.start()
    await expect(gc(peer)).rejects.toThrow('is unreadable')
    for (const dag of [git, signed, unknown]) await peer.waitForStatus(dag, 'pin_error')
    await peer.waitForStatus(whole, 'pinned')
    expect(await peer.damagedBlocks(stored.flatMap(({ blocks }) => blocks))).toEqual([])

    peer.setRemoteBlocks([...git.blocks, ...payload.blocks])
    await peer.start()
    for (const dag of [git, signed]) await peer.waitForStatus(dag, 'pinned')
    expect(await gc(peer)).toBe(0)
    expect(await peer.damagedBlocks([...git.blocks, ...payload.blocks, unknown.root])).toEqual([])
  })

  it('are each checked for completeness only once, even if the check is interrupted', async () => {
    const dags = await Promise.all(
      Array.from({ length: 40 }, async (_, index) => await parentOf(await leaf(`${index}`)))
    )
    const peer = await legacyPeer(dags)
    const reads = vi.spyOn(FileBlocks.prototype, 'get')
    onTestFinished(() => {
      reads.mockRestore()
    })
    const batch = peer.store.batch.bind(peer.store)
    const stopped = Promise.withResolvers<void>()
    // Interrupt the completeness check by stopping the connector at its first write. That write saves the check's
    // progress after the first group of pins.
    vi.spyOn(peer.store, 'batch').mockImplementationOnce(async (operations) => {
      stopped.resolve(peer.connector.stop())
      await batch(operations)
    })
    await peer.start()
    await stopped.promise
    expect(reads.mock.calls.length).toBeLessThan(40)
    await peer.start()
    await vi.waitFor(async () => {
      expect(await peer.store.get('check/after')).toEqual(utf8('done'))
    })
    await peer.start()
    await peer.stop()
    expect(reads.mock.calls.map(([cid]) => cid.toString()).sort()).toEqual(dags.map(({ root }) => `${root.cid}`).sort())
  })
})

// fast-check prints the seed of a failure. Set DAMAGE_SEED to reproduce the failure, or to try other cases.
it('never deletes an intact pinned block or returns corrupt data, for any order of events', async () => {
  const [shared, git] = [await sampleDag('shared'), await gitDag('property')]
  const list = await blockOf(dagCbor.code, dagCbor.encode([shared.root.cid, git.root.cid]))
  const signed = await jws(list.cid.bytes)
  const dags = [
    shared,
    await parentOf(shared, await sampleDag('own')),
    { root: signed, blocks: [signed, list, ...shared.blocks, ...git.blocks] }
  ]
  const blocks = [...new Map(dags.flatMap((dag) => dag.blocks).map((block) => [`${block.cid}`, block])).values()]
  // Print each block as its CID, so that counterexamples stay readable.
  for (const block of blocks) Object.assign(block, { [fc.toStringMethod]: () => block.cid.toString() })
  const anyBlock = fc.constantFrom(...blocks)
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.tuple(fc.constant('damage' as const), anyBlock, fc.constantFrom(...damageKinds)) },
    { weight: 4, arbitrary: fc.tuple(fc.constantFrom('gc' as const, 'gc', 'verify', 'repair', 'restart')) },
    fc.tuple(fc.constant('read' as const), anyBlock),
    fc.tuple(fc.constant('others have' as const), fc.subarray(blocks))
  )
  const property = fc.property(fc.array(step, { minLength: 4, maxLength: 14, size: 'max' }), async (steps) => {
    const peer = await new DamagedPeer().start()
    const expectBytes = (read: Uint8Array | undefined, { bytes }: Block): void => {
      if (read !== undefined) expect([...read]).toEqual([...bytes])
    }
    try {
      for (const dag of dags) await peer.add(dag)
      // CIDs of the damaged blocks, which are allowed to be missing. A block is removed from this list as soon as it is
      // found intact, because repairs run in the background.
      let damaged: readonly string[] = []
      for (const event of steps) {
        if (event[0] === 'damage') {
          damaged = [...damaged, event[1].cid.toString()]
          // Ignore errors, because a background repair may write the file at the same time.
          await peer.damage(event[1], event[2]).catch(() => {})
        } else if (event[0] === 'read') {
          expectBytes(await peer.connector.blockGetLocal(event[1].cid), event[1])
          expectBytes(await peer.connector.blockGet(event[1].cid).catch(() => undefined), event[1])
        } else if (event[0] === 'others have') peer.setRemoteBlocks(event[1])
        else if (event[0] === 'restart') await peer.start()
        else if (event[0] === 'gc') {
          await gc(peer).catch((error: unknown) => {
            expect(error).toMatchObject({ name: 'UnreadablePinError' })
          })
        } else await peer.verify(event[0] === 'repair')
        const missing = await peer.damagedBlocks(blocks)
        expect(missing.filter((cid) => !damaged.includes(cid)), `deleted by ${event[0]}`).toEqual([])
        damaged = missing
      }
      // Give the other peers only the damaged blocks, which must be enough to repair all pins.
      peer.setRemoteBlocks(blocks.filter(({ cid }) => damaged.includes(cid.toString())))
      await vi.waitFor(async () => {
        await peer.verify(true)
        expect(await peer.damagedBlocks(blocks)).toEqual([])
        for (const { root } of dags) expect((await peer.tracker.status(root.cid)).status).toBe('pinned')
      }, { interval: 2, timeout: 10_000 })
    } finally {
      await peer.remove()
    }
  })
  await fc.assert(property, {
    seed: Number(process.env['DAMAGE_SEED'] ?? 24),
    numRuns: Number(process.env['DAMAGE_RUNS'] ?? 25),
    endOnFailure: true
  })
})
