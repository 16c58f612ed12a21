/** Tests that a pin that is waiting for free space resumes as soon as space is freed. */
import type { CID } from 'multiformats/cid'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { SpaceReclaimer } from '../../../../src/cluster/tracker/space-reclaimer.ts'
import type { StatelessTrackerOptions } from '../../../../src/cluster/tracker/stateless.ts'
import { MemoryBlockStorage } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { HeliaConnector } from '../../../../src/content/ipfs/embedded/helia.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { nodeBlock, rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock, settle, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { silentNetwork } from '../../../doubles/silent-network.ts'
import { testTracker } from './test-tracker.ts'

function setup () {
  const [connector, clock] = [new MemoryConnector(), new ManualClock()]
  const reclaimer = new SpaceReclaimer({ connector, clock, log: silentLogger.forComponent('test') })
  const stop = new AbortController()
  onTestFinished(() => {
    stop.abort()
  })
  const isReady = async (): Promise<boolean> =>
    await Promise.race([reclaimer.ready().then(() => true), settle(5).then(() => false)])
  return {
    connector,
    clock,
    isReady,
    reclaimer,
    full: () => {
      reclaimer.full(stop.signal)
    }
  }
}

it('resumes without a delay if an unpin frees space during garbage collection', async () => {
  const { connector, isReady, reclaimer, full } = setup()
  const removing = Promise.withResolvers<void>()
  connector.before('repoGc', () => removing.promise)
  full()
  reclaimer.freed()
  expect(await isReady()).toBe(false)
  removing.resolve()
  expect(await isReady()).toBe(true)
})

it('delays the retry if garbage collection fails', async () => {
  const { clock, connector, isReady, full } = setup()
  connector.fail('repoGc', new Error('input/output error'))
  full()
  expect(await isReady()).toBe(false)
  await clock.advance(60_000)
  expect(await isReady()).toBe(true)
})

const everywhere = ({ cid }: Block): Pin => pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1 })

/** Creates a tracker with an embedded IPFS of `storageMax` bytes, which can fetch these blocks from other peers. */
async function embedded (blocks: readonly Block[], storageMax: bigint, options?: StatelessTrackerOptions) {
  const fetch = async (cid: CID): Promise<Uint8Array> => {
    await settle(1)
    return blocks.find((block) => block.cid.equals(cid))?.bytes ?? new Uint8Array()
  }
  const connector = new HeliaConnector({
    storage: new MemoryBlockStorage(storageMax),
    store: new MemoryStore(),
    logger: silentLogger,
    members: { fetch, fetchNow: fetch },
    network: {
      ...silentNetwork,
      id: async () => ({ id: testPeer(2), addresses: [], error: '' }),
      fetch
    }
  })
  const [pinset, clock] = [new TestPinset(), new ManualClock()]
  const tracker = testTracker(
    { pinset, connector, clock, identity: () => ({ peerName: 'tab', ipfsAddresses: [] }) },
    options
  )
  await tracker.start()
  const track = (pin: Pin): void => {
    tracker.track(pinset.put(pin))
  }
  const untrack = ({ cid }: Pin): void => {
    pinset.delete(cid)
    tracker.untrack(cid)
  }
  return { connector, clock, tracker, track, untrack }
}

/** Creates two 600-byte pins and an embedded IPFS node with space for only one of them, and pins the first. */
async function fullStore (options?: StatelessTrackerOptions) {
  const blocks = await Promise.all(['one', 'two'].map(async (text) => await rawBlock(text.repeat(200))))
  const { connector, tracker, track, untrack } = await embedded(blocks, 1000n, options)
  const [one, other] = blocks.map(everywhere) as [Pin, Pin]
  const has = async ({ cid }: Pin, status: string): Promise<void> => {
    await vi.waitFor(async () => {
      expect((await tracker.status(cid)).status).toBe(status)
    })
  }
  track(one)
  await has(one, 'pinned')
  return { connector, one, other, has, track, untrack }
}

it('a light peer fetches a pin that did not fit as soon as another pin is removed', async () => {
  const { connector, one, other, has, track, untrack } = await fullStore({ light: { keepEverywhere: true } })
  const collected = vi.spyOn(connector, 'repoGc')
  track(other)
  await vi.waitFor(() => {
    expect(collected).toHaveBeenCalled()
  })
  await settle(5)
  untrack(one)
  await has(other, 'pinned')
})

it('a peer that is not a light peer reuses the space of unpinned content for a new pin', async () => {
  const { one, other, has, track, untrack } = await fullStore()
  untrack(one)
  await has(one, 'unpinned')
  track(other)
  await has(other, 'pinned')
})

it('fetches one pin at a time if concurrent fetches filled the store, so that some pins can complete', async () => {
  const leaves = await Promise.all(
    [1, 2, 3, 4, 5].map(async (pin) =>
      await Promise.all(Array.from({ length: 40 }, async (_, leaf) => await rawBlock(`${pin} ${leaf}`.padEnd(500))))
    )
  )
  const roots = await Promise.all(leaves.map(async (below) => await nodeBlock(below)))
  const { clock, tracker, track } = await embedded([...roots, ...leaves.flat()], 50_000n)
  for (const root of roots) track(everywhere(root))
  const pinned = async (): Promise<number> =>
    (await collect(tracker.statusAll(0))).filter(({ status }) => status === 'pinned').length
  for (let minute = 0; minute < 5 && await pinned() < 2; minute++) {
    await settle(200)
    await clock.advance(60_000)
  }
  expect(await pinned()).toBe(2)
})
