/**
 * Tests the background search for pins that have lost blocks. The tests simulate the loss by deleting blocks directly
 * from the storage.
 */
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { statelessTracker } from '../../../../../src/cluster/tracker/stateless.ts'
import { MemoryBlockStorage } from '../../../../../src/content/ipfs/embedded/block-storage.ts'
import { HeliaConnector } from '../../../../../src/content/ipfs/embedded/helia.ts'
import { lostPinSearch } from '../../../../../src/content/ipfs/embedded/pins/lost-pins.ts'
import { peerConnector } from '../../../../../src/content/ipfs/peer-connector.ts'
import type { MemberBlocks } from '../../../../../src/model/blocks/block-sources.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import type { Pin } from '../../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { putAll, rawBlock, sampleDag } from '../../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../../contract/tracker.ts'
import { collect, ManualClock, settle, testPeer } from '../../../../contract/values.ts'
import { silentNetwork as network } from '../../../../doubles/silent-network.ts'
import { withoutCluster } from '../../../../doubles/without-cluster.ts'

const self = testPeer(1)

async function setup (members?: MemberBlocks) {
  const [storage, store, clock, pinset] = [
    new MemoryBlockStorage(),
    new MemoryStore(),
    new ManualClock(),
    new TestPinset()
  ]
  const connector = new HeliaConnector({ storage, store, network, members, logger: silentLogger }, { pinTimeout: 200 })
  const tracker = statelessTracker(
    {
      ...withoutCluster,
      peerId: self,
      pinset,
      connector: peerConnector(connector),
      clock,
      identity: () => ({ peerName: '', ipfsAddresses: [] })
    },
    { light: { keepEverywhere: true } }
  )
  onTestFinished(async () => {
    await tracker.stop()
    await connector.stop()
  })
  const hold = async (blocks: readonly Block[], pin: Pin): Promise<void> => {
    pinset.put(pin)
    await putAll(connector, blocks)
    await connector.pin(pin)
  }
  const search = (options = {}) => {
    const one = lostPinSearch(
      {
        storage,
        store,
        clock,
        logger: silentLogger,
        onLost: (cid) => tracker.recover(cid)
      },
      { delay: 0, ...options }
    )
    onTestFinished(() => one.stop())
    return one
  }
  const status = async (cid: CID): Promise<string> => (await tracker.status(cid)).status
  return { storage, store, clock, pinset, connector, tracker, hold, search, status }
}

const everywhere = { replicationFactorMin: -1, replicationFactorMax: -1 }
const allocated = (cid: CID): Pin => ({
  ...pinWith(cid, { replicationFactorMin: 1, replicationFactorMax: 1 }),
  allocations: [self]
})
const runThrough = async (search: ReturnType<typeof lostPinSearch>, clock: ManualClock): Promise<number> => {
  await search.start()
  const done = search.done()
  let ended = false
  void done.finally(() => {
    ended = true
  })
  await vi.waitFor(async () => {
    await clock.advance(1000)
    expect(ended).toBe(true)
  }, { interval: 1 })
  return await done
}

it('finds no lost pins if all blocks are present', async () => {
  const { hold, search, clock, status } = await setup()
  const [one, other] = [await sampleDag('one'), await sampleDag('other')]
  await hold(one.blocks, pinWith(one.root.cid, everywhere))
  await hold(other.blocks, allocated(other.root.cid))
  expect(await runThrough(search(), clock)).toBe(0)
  expect([await status(one.root.cid), await status(other.root.cid)]).toEqual(['pinned', 'pinned'])
})

it('corrects the status of pins whose root block is missing', async () => {
  const { hold, search, clock, status, storage, tracker, connector } = await setup()
  const [one, other, kept] = [await sampleDag('one'), await sampleDag('other'), await sampleDag('kept')]
  await hold(one.blocks, pinWith(one.root.cid, everywhere))
  await hold(other.blocks, allocated(other.root.cid))
  await hold(kept.blocks, allocated(kept.root.cid))
  for (const { root } of [one, other]) await storage.delete(root.cid)
  // The loss is not detected yet, because the status comes from the pin records.
  expect([await status(one.root.cid), await status(other.root.cid)]).toEqual(['pinned', 'pinned'])
  expect(await runThrough(search(), clock)).toBe(2)
  expect([await status(one.root.cid), await status(other.root.cid), await status(kept.root.cid)]).toEqual([
    'remote',
    'pin_queued',
    'pinned'
  ])
  await tracker.start()
  await vi.waitFor(async () => {
    expect(await status(other.root.cid)).toBe('pin_error')
  })
  expect(await status(one.root.cid)).toBe('remote')
  const complete = (await collect(connector.pins())).filter(({ status }) => status === 'recursive')
  expect(complete.map(({ cid }) => cid.toString())).toEqual([kept.root.cid.toString()])
  // The pin record is kept, so that garbage collection does not remove the pin's remaining blocks.
  expect(await connector.pinStatus(pinWith(one.root.cid))).toBe('indirect')
})

it('detects a missing leaf block and refetches the pin', async () => {
  const dag = await sampleDag('deep')
  const all = async (cid: CID): Promise<Uint8Array | undefined> =>
    dag.blocks.find((block) => block.cid.equals(cid))?.bytes
  const { hold, search, clock, status, storage, tracker } = await setup({
    fetchNow: all,
    fetch: async (cid) => await all(cid) ?? new Uint8Array()
  })
  await hold(dag.blocks, pinWith(dag.root.cid, everywhere))
  const leaf = dag.blocks.find(({ cid }) => !cid.equals(dag.root.cid)) ?? dag.root
  await storage.delete(leaf.cid)
  expect(await runThrough(search(), clock)).toBe(1)
  await tracker.start()
  await vi.waitFor(async () => {
    expect(await status(dag.root.cid)).toBe('pinned')
  })
  expect(await storage.has(leaf.cid)).toBe(true)
})

it('does not report direct pins or identity CIDs as lost', async () => {
  const { hold, search, clock, storage } = await setup()
  const dag = await sampleDag('direct')
  await hold(dag.blocks, { ...pinWith(dag.root.cid, { ...everywhere, mode: 'direct' }) })
  for (const { cid } of dag.blocks) if (!cid.equals(dag.root.cid)) await storage.delete(cid)
  await hold([], pinWith(CID.createV1(0x55, identity.digest(new TextEncoder().encode('in itself'))), everywhere))
  expect(await runThrough(search(), clock)).toBe(0)
})

it('keeps a pin that the pinset lacks, which may be the only copy', async () => {
  const { hold, search, clock, pinset, connector } = await setup()
  const block = await rawBlock('orphan')
  await hold([block], pinWith(block.cid, everywhere))
  pinset.delete(block.cid)
  expect(await runThrough(search(), clock)).toBe(0)
  await collect(connector.repoGc({ force: true }))
  expect(await connector.blockGetLocal(block.cid)).toEqual(block.bytes)
})

it('reads at the configured rate and resumes where it was stopped', async () => {
  const { hold, search, clock, storage } = await setup()
  const blocks = await Promise.all(Array.from({ length: 6 }, (_, number) => rawBlock(`${number} `.repeat(500))))
  for (const block of blocks) await hold([block], pinWith(block.cid, everywhere))
  const read: string[] = []
  const get = storage.get.bind(storage)
  storage.get = async (cid) => {
    read.push(cid.toString())
    return await get(cid)
  }
  const first = search({ rate: 1000 }) // This rate allows the search to read one block per second.
  await first.start()
  await vi.waitFor(async () => {
    await clock.advance(0)
    expect(read.length).toBe(1)
  })
  await settle(5)
  await clock.advance(999)
  await settle(5)
  expect(read.length).toBe(1)
  for (const count of [2, 3]) {
    await clock.advance(1)
    await vi.waitFor(() => {
      expect(read.length).toBe(count)
    })
    await settle(5)
    await clock.advance(999)
  }
  await first.stop()
  await runThrough(search(), clock)
  expect(read).toEqual(blocks.map(({ cid }) => cid.toString()).sort())
  await runThrough(search(), clock)
  expect(read.length).toBe(12) // After a search has finished, the next one reads all blocks again.
})

it('stop() returns immediately if the search is still in its start delay or was never started', async () => {
  const { hold, search } = await setup()
  const block = await rawBlock('here')
  await hold([block], pinWith(block.cid, everywhere))
  await search().stop()
  const waiting = search({ delay: 1000 })
  await waiting.start()
  await waiting.stop()
  expect(await waiting.done()).toBe(0)
})

it('does not delay the search when the clock is set back', async () => {
  const { hold, search, clock, storage } = await setup()
  const [one, other] = [await sampleDag('one'), await sampleDag('other')]
  for (const { root, blocks } of [one, other]) await hold(blocks, pinWith(root.cid, everywhere))
  const get = storage.get.bind(storage)
  const { now } = clock
  storage.get = async (cid) => {
    clock.now = () => now() - 86_400_000
    return await get(cid)
  }
  const searching = search()
  await searching.start()
  await settle(20)
  await clock.advance(60_000)
  expect(await Promise.race([searching.done(), settle(20).then(() => 'waits')])).toBe(0)
})

it('keeps checking other pins if `onLost` fails', async () => {
  const { hold, clock, storage, store, status } = await setup()
  const dags = [await sampleDag('one'), await sampleDag('other')]
  for (const { root, blocks } of dags) {
    await hold(blocks, pinWith(root.cid, everywhere))
    await storage.delete(blocks[0]?.cid ?? root.cid)
  }
  const searching = lostPinSearch(
    {
      storage,
      store,
      clock,
      logger: silentLogger,
      onLost: async () => {
        throw new Error('the pinset cannot be read')
      }
    },
    { delay: 0 }
  )
  expect(await runThrough(searching, clock)).toBe(2)
  for (const { root } of dags) expect(await status(root.cid)).toBe('remote')
})
