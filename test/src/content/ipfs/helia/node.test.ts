import { unixfs } from '@helia/unixfs'
import * as fc from 'fast-check'
import { Key } from 'interface-datastore'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { create } from 'multiformats/hashes/digest'
import { expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { prefixRange } from '../../../../../src/base/store/store.ts'
import { putProtection } from '../../../../../src/content/ipfs/embedded/app-records.ts'
import { MemoryBlockStorage } from '../../../../../src/content/ipfs/embedded/block-storage.ts'
import { HeliaConnector } from '../../../../../src/content/ipfs/embedded/helia.ts'
import { createStoreNode } from '../../../../../src/content/ipfs/helia/node.ts'
import { maxBlockSize } from '../../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { hashNamed } from '../../../../../src/model/blocks/hashes.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { bytesOf, drain, heliaContract, textOf } from '../../../../contract/helia.ts'
import { nodeBlock, putAll, rawBlock } from '../../../../contract/ipfs-connector.ts'
import { collect, ManualClock } from '../../../../contract/values.ts'
import { untilAborted } from '../../../../contract/waiting.ts'
import { silentNetwork } from '../../../../doubles/silent-network.ts'

/** Opens a store whose cluster peers hold the `remote` blocks. */
async function open (
  { remote = [], storage = new MemoryBlockStorage(), store = new MemoryStore(), clock = new ManualClock() }: {
    remote?: readonly Block[],
    storage?: MemoryBlockStorage,
    store?: MemoryStore,
    clock?: ManualClock
  } = {}
) {
  const members = {
    fetchNow: async (wanted: CID) => remote.find(({ cid }) => cid.equals(wanted))?.bytes,
    fetch: async (_: CID, options?: Parameters<typeof untilAborted>[0]) => await untilAborted(options)
  }
  const connector = new HeliaConnector({ storage, store, clock, members, network: silentNetwork, logger: silentLogger })
  onTestFinished(async () => await connector.stop())
  const helia = await createStoreNode(connector.backend).start()
  /** Collects garbage after the protection of all writes has ended. */
  const gcLater = async (): Promise<void> => {
    await clock.advance(putProtection)
    await helia.gc()
  }
  const stored = async (...blocks: readonly Block[]): Promise<boolean[]> =>
    await Promise.all(blocks.map(async ({ cid }) => await storage.has(cid)))
  return { connector, helia, clock, storage, store, gcLater, stored }
}

heliaContract('blocks in memory', async () => (await open()).helia)

it('keeps a shared block after pin A, pin B, unpin A, pin A, unpin B and garbage collection', async () => {
  const { helia, gcLater, stored } = await open()
  const [shared, onlyB] = [await rawBlock('shared'), await rawBlock('only B')]
  const [a, b] = [await nodeBlock([shared]), await nodeBlock([shared, onlyB])]
  await drain(helia.blockstore.putMany([shared, onlyB, a, b]))
  const { pins } = helia
  for (const step of [pins.add(a.cid), pins.add(b.cid), pins.rm(a.cid), pins.add(a.cid), pins.rm(b.cid)]) {
    await drain(step)
  }
  await gcLater()
  expect(await stored(a, shared, b, onlyB)).toEqual([true, true, false, false])
})

it("refuses to delete a block of the cluster's pin", async () => {
  const { connector, helia, gcLater, stored } = await open()
  const leaf = await rawBlock('leaf')
  const root = await nodeBlock([leaf])
  await putAll(connector, [leaf, root])
  await connector.pin(pinWith(root.cid))
  await gcLater()
  await expect(helia.blockstore.delete(leaf.cid)).rejects.toMatchObject({ name: 'BlockPinnedError' })
  await expect(drain(helia.blockstore.deleteMany([leaf.cid]))).rejects.toMatchObject({ name: 'BlockPinnedError' })
  expect(await stored(root, leaf)).toEqual([true, true])
})

it("lets neither the tracker nor the application remove the other's pin", async () => {
  const { connector, helia, gcLater, stored } = await open()
  const [ofApp, ofCluster] = [await rawBlock('app'), await rawBlock('cluster')]
  await drain(helia.blockstore.putMany([ofApp, ofCluster]))
  for (const { cid } of [ofApp, ofCluster]) {
    await drain(helia.pins.add(cid))
    await connector.pin(pinWith(cid))
  }
  await connector.unpin(ofApp.cid)
  await drain(helia.pins.rm(ofCluster.cid))
  await expect(drain(helia.pins.rm(ofCluster.cid))).rejects.toMatchObject({ name: 'NotFoundError' })
  await gcLater()
  await drain(connector.repoGc())
  expect(await stored(ofApp, ofCluster)).toEqual([true, true])
  expect((await collect(connector.pins())).map(({ cid }) => cid)).toEqual([ofCluster.cid])
})

it('protects a put for ten minutes, across a restart, and renews the protection with a duplicate put', async () => {
  const { helia, clock, storage, store, stored } = await open()
  const [once, twice, inMany] = [await rawBlock('once'), await rawBlock('twice'), await rawBlock('in many')]
  await drain(helia.blockstore.putMany([once, twice, inMany]))
  await clock.advance(putProtection - 1)
  const restarted = await open({ clock, storage, store })
  await drain(restarted.connector.repoGc())
  expect(await stored(once, twice, inMany)).toEqual([true, true, true])

  await helia.blockstore.put(twice.cid, twice.bytes)
  expect(
    await collect((async function* () {
      yield* helia.blockstore.putMany([inMany])
    })())
  ).toEqual([inMany.cid])
  await clock.advance(1)
  const removed: unknown[] = []
  await helia.gc({ onProgress: ({ detail }) => removed.push(detail) })
  expect(removed).toEqual([once.cid])
  expect(await stored(once, twice, inMany)).toEqual([false, true, true])
})

it('removes the records of expired protections', async () => {
  const { helia, clock, store } = await open()
  const { cid, bytes } = await rawBlock('again')
  for (let round = 0; round < 3; round++) {
    await helia.blockstore.put(cid, bytes)
    await clock.advance(putProtection)
  }
  expect((await collect(store.keys(prefixRange('helia/put/')))).flat()).toHaveLength(1)
})

it('keeps a block that is put again while garbage collection is running', async () => {
  const { connector, helia, clock, stored } = await open()
  const [first, second] = [await rawBlock('first'), await rawBlock('second')]
  await drain(helia.blockstore.putMany([first, second]))
  await clock.advance(putProtection)
  const collecting = connector.repoGc()
  await collecting.next()
  await helia.blockstore.put(second.cid, second.bytes)
  await drain(collecting)
  expect(await stored(first, second)).toEqual([false, true])
})

it.for(['/locals/filesroot', '/my/own/root'])('keeps the MFS tree at %s, even if part of it is absent', async (key) => {
  const { helia, gcLater, stored } = await open()
  const fs = unixfs(helia)
  const old = await fs.addFile({ path: 'old.txt', content: new TextEncoder().encode('old') })
  const folder = await fs.addFile({ path: 'new.txt', content: new TextEncoder().encode('new') })
  const root = await nodeBlock([{ cid: folder, bytes: new Uint8Array() }, await nodeBlock([await rawBlock('absent')])])
  await helia.blockstore.put(root.cid, root.bytes)
  await helia.datastore.put(new Key(key), root.cid.bytes)
  await gcLater()
  expect(await stored(root)).toEqual([true])
  expect(await textOf(fs.cat(folder, { path: 'new.txt', offline: true }))).toBe('new')
  expect(await helia.blockstore.has(old)).toBe(false)
})

it('keeps the blocks of a pin whose record is damaged', async () => {
  const leaf = await rawBlock('leaf')
  const root = await nodeBlock([leaf])
  const { helia, store, gcLater, stored } = await open()
  await drain(helia.blockstore.putMany([leaf, root]))
  const damage = fc.oneof(fc.uint8Array(), fc.json().map((text) => new TextEncoder().encode(text)))
  await fc.assert(
    fc.property(damage, async (value) => {
      await store.batch([{ type: 'put', key: `helia/pin/${root.cid}`, value }])
      await store.batch([{ type: 'put', key: 'helia/data//any', value }])
      await gcLater()
      expect(await stored(root, leaf)).toEqual([true, true])
    }),
    { seed: 1, numRuns: 25 }
  )
})

it('rejects a block that is too large to replicate', async () => {
  const { cid, bytes } = await rawBlock('x'.repeat(maxBlockSize + 1))
  await expect((await open()).helia.blockstore.put(cid, bytes)).rejects.toThrow('split it into smaller blocks')
})

it('stores the verified bytes, even if the application changes its buffer during the put', async () => {
  const { cid, bytes } = await rawBlock('verified')
  const buffer = bytes.slice()
  class Storage extends MemoryBlockStorage {
    override async put (block: Block): Promise<void> {
      buffer.fill(0)
      await super.put(block)
    }
  }
  const { helia, storage } = await open({ storage: new Storage() })
  await helia.blockstore.put(cid, buffer)
  expect(await storage.get(cid)).toEqual(bytes)
})

it('reads and pins content that only a cluster peer has, with any hash function', async () => {
  const bytes = new TextEncoder().encode('blake3')
  const digest = create(0x1e, await hashNamed('blake3')?.digest(bytes, 64) as Uint8Array)
  const leaf = { cid: CID.createV1(raw.code, digest), bytes }
  const root = await nodeBlock([leaf])
  const { helia, gcLater, stored } = await open({ remote: [root, leaf] })
  expect(await textOf(helia.blockstore.get(leaf.cid))).toBe('blake3')
  expect(await stored(leaf)).toEqual([true])
  await drain(helia.pins.add(root.cid))
  await gcLater()
  expect(await stored(root, leaf)).toEqual([true, true])
})

it('reads remote content when the store is full, and rejects a write', async () => {
  const block = await rawBlock('larger than the store')
  const { helia, stored } = await open({ remote: [block], storage: new MemoryBlockStorage(4n) })
  expect(await bytesOf(helia.blockstore.get(block.cid))).toEqual(block.bytes)
  expect(await stored(block)).toEqual([false])
  await expect(helia.blockstore.put(block.cid, block.bytes)).rejects.toMatchObject({ name: 'StorageFullError' })
})

it('collects garbage to make space for a write', async () => {
  const [cached, written] = [await rawBlock('cached'), await rawBlock('mine')]
  const { helia, stored } = await open({ remote: [cached], storage: new MemoryBlockStorage(8n) })
  await drain(helia.blockstore.get(cached.cid))
  await helia.blockstore.put(written.cid, written.bytes)
  expect(await stored(cached, written)).toEqual([false, true])
})

it('caches a block from a broker that the application adds', async () => {
  const block = await rawBlock('from elsewhere')
  const { helia, stored } = await open()
  helia.addBlockBroker({ name: 'own', retrieve: async () => block.bytes })
  expect(await textOf(helia.blockstore.get(block.cid))).toBe('from elsewhere')
  expect(await stored(block)).toEqual([true])
})

it('ends pending reads when a session closes or the store stops', async () => {
  const { connector, helia } = await open()
  const { cid } = await rawBlock('absent')
  const session = helia.blockstore.createSession(cid)
  const reads = Promise.allSettled([drain(session.get(cid)), drain(helia.blockstore.get(cid))])
  session.close()
  await connector.stop()
  expect((await reads).map(({ status }) => status)).toEqual(['rejected', 'rejected'])
  await expect(helia.blockstore.has(cid)).rejects.toThrow('the IPFS node has stopped')
})
