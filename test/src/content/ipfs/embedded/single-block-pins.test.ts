import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { MemoryBlockStorage } from '../../../../../src/content/ipfs/embedded/block-storage.ts'
import { ServerConnector } from '../../../../../src/content/ipfs/space/server-connector.ts'
import type { MemberBlocks } from '../../../../../src/model/blocks/block-sources.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { rawBlock, sampleDag } from '../../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../../contract/tracker.ts'
import { collect, ManualClock } from '../../../../contract/values.ts'
import { untilAborted } from '../../../../contract/waiting.ts'
import { silentNetwork } from '../../../../doubles/silent-network.ts'
import { testTracker } from '../../../cluster/tracker/test-tracker.ts'

function setup (fetchNow: MemberBlocks['fetchNow'], storage = new MemoryBlockStorage()) {
  const clock = new ManualClock()
  const members: MemberBlocks = { fetchNow, fetch: async (_, options) => await untilAborted(options) }
  const store = new MemoryStore()
  const connector = new ServerConnector({
    storage,
    store,
    members,
    clock,
    network: silentNetwork,
    logger: silentLogger
  })
  onTestFinished(async () => await connector.stop())
  return { clock, connector }
}

const from = (blocks: readonly Block[]): MemberBlocks['fetchNow'] => async (cid) =>
  blocks.find((block) => block.cid.equals(cid))?.bytes

it('pins only the single blocks that a peer has', async () => {
  const [single, missing, dag] = [await rawBlock('single'), await rawBlock('missing'), await sampleDag('large')]
  const { connector } = setup(from([single, ...dag.blocks]))
  const pins = [dag.root.cid, single.cid, missing.cid].map((cid) => pinWith(cid))
  expect(await connector.pinSingleBlocks(pins)).toEqual([false, true, false])
  expect(await collect(connector.pins())).toEqual([{ cid: single.cid, status: 'recursive' }])
  expect(await connector.blockGetLocal(single.cid)).toEqual(single.bytes)
})

it('fetches many small roots at once, but limits the bytes of large ones', async () => {
  const blocksOf = async (size: number): Promise<readonly Block[]> =>
    await Promise.all(Array.from({ length: 128 }, (_, at) => rawBlock(`${at}`.padEnd(size))))
  const [first, small, large, more] = await Promise.all([10, 20, 2 ** 18, 2 ** 18 + 1].map(blocksOf))
  const fetchNow = from([first, small, large, more].flatMap((blocks) => blocks ?? []))
  let [running, most] = [0, 0]
  const { connector } = setup(async (cid) => {
    most = Math.max(most, ++running)
    await new Promise((resolve) => setTimeout(resolve))
    running--
    return await fetchNow(cid)
  })
  const pin = async (blocks: readonly Block[] = []): Promise<readonly [pinned: number, atOnce: number]> => {
    most = 0
    return [(await connector.pinSingleBlocks(blocks.map(({ cid }) => pinWith(cid)))).filter(Boolean).length, most]
  }
  await pin(first)
  expect(await pin(small)).toEqual([128, 128])
  // The batch cannot foresee the larger roots, so it keeps only 16 MiB of them.
  expect(await pin(large)).toEqual([64, 128])
  expect(await pin(more)).toEqual([128, 16])
})

it('does not pin a block that does not fit in the store', async () => {
  const block = await rawBlock('too large')
  const { connector, clock } = setup(from([block]), new MemoryBlockStorage(1n))
  const pinning = connector.pinSingleBlocks([pinWith(block.cid)])
  // A full store first waits for removals that may free space.
  await expect.poll(async () => await Promise.race([pinning, clock.advance(1000)])).toEqual([false])
  expect(await collect(connector.pins())).toEqual([])
})

it('gives up on a peer that does not respond', async () => {
  const asked = Promise.withResolvers<void>()
  const { connector, clock } = setup(async (_, options) => {
    asked.resolve()
    return await untilAborted(options)
  })
  const failed = expect(connector.pinSingleBlocks([pinWith((await rawBlock('slow')).cid)])).rejects.toThrow()
  await asked.promise
  await clock.advance(10_000)
  await failed
})

it('lets a tracker fetch more small pins at once than it has workers, and pin the others one by one', async () => {
  const singles = await Promise.all(Array.from({ length: 100 }, (_, index) => rawBlock(`small ${index}`)))
  const dag = await sampleDag('among small pins')
  let [running, most] = [0, 0]
  const { connector, clock } = setup(async (cid) => {
    if (cid.code === singles[0]?.cid.code) most = Math.max(most, ++running)
    await new Promise((resolve) => setTimeout(resolve))
    if (cid.code === singles[0]?.cid.code) running--
    return await from([...singles, ...dag.blocks])(cid)
  })
  const pinset = new TestPinset()
  const tracker = testTracker({ pinset, connector, clock }, { concurrentPins: 1 })
  for (const cid of singles.map(({ cid }) => cid).toSpliced(50, 0, dag.root.cid)) {
    tracker.track(pinset.put(pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1 })))
  }
  await tracker.start()
  await vi.waitFor(() => expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 }))
  expect(await collect(connector.pins())).toHaveLength(101)
  expect(most).toBeGreaterThanOrEqual(16)
})
