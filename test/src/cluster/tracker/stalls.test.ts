/** Tests that pins without progress do not hold up other pins. */
import type { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { replacing } from '../../../../src/base/collections/override-methods.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { keepWithin } from '../../../../src/cluster/tracker/budget/budget-keeper.ts'
import type { StatelessTrackerOptions } from '../../../../src/cluster/tracker/stateless.ts'
import { MemoryBlockStorage } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { HeliaConnector } from '../../../../src/content/ipfs/embedded/helia.ts'
import type { IpfsConnector, PinProgressOptions } from '../../../../src/model/blocks/connector.ts'
import { PinTimeoutError } from '../../../../src/model/blocks/errors.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { each, rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock, testCid } from '../../../contract/values.ts'
import { untilAborted } from '../../../contract/waiting.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { silentNetwork } from '../../../doubles/silent-network.ts'
import { testTracker } from './test-tracker.ts'

const minute = 60_000
const pinTimeout = 2 * minute

async function open (connector: IpfsConnector, clock = new ManualClock(), options?: StatelessTrackerOptions) {
  const pinset = new TestPinset()
  const tracker = testTracker({ pinset, connector, clock }, options)
  await tracker.start()
  const track = (cid: CID, timestamp = clock.now()): void => {
    tracker.track(pinset.put({ ...pinWith(cid, { replicationFactorMin: -1, replicationFactorMax: -1 }), timestamp }))
  }
  const flood = (count: number, first = 1000): void => {
    for (let number = first; number < first + count; number++) track(testCid(number))
  }
  return { clock, tracker, track, flood, status: async (cid: CID) => (await tracker.status(cid)).status }
}

/** Opens a tracker whose pins time out, except those in `sources`. With `hasRoots`, each gets one block first. */
async function openWithSources (hasRoots = false) {
  const clock = new ManualClock()
  const connector = new MemoryConnector()
  const sources = new Map<string, (options: PinProgressOptions) => Promise<void>>()
  const requests = { open: 0, most: 0 }
  connector.before('pin', async (cid = testCid(0), options) => {
    requests.most = Math.max(requests.most, ++requests.open)
    try {
      const source = sources.get(cid.toString())
      if (source !== undefined) return await source(options)
      if (hasRoots) options.onProgress?.(1)
      await clock.sleep(pinTimeout, options)
      throw new PinTimeoutError(cid, pinTimeout)
    } finally {
      requests.open--
    }
  })
  /** Provides a pin as `blocks` blocks, `gap` ms apart. */
  const provide = (cid: CID, blocks = 1, gap = 0, report: 'onProgress' | 'onBytes' = 'onProgress'): void => {
    sources.set(cid.toString(), async (options) => {
      for (let block = 1; block <= blocks; block++) {
        if (block > 1) await clock.sleep(gap, options)
        options[report]?.(block)
      }
    })
  }
  const attempts = (cid: CID): number => connector.calls.filter((call) => call === `pin ${cid.toString()}`).length
  return { ...await open(connector, clock), requests, provide, attempts }
}

describe('behind unobtainable pins', () => {
  const cid = testCid(1)

  it.each([[300, false], [5000, false], [300, true]])(
    'a new pin and an old pin that is re-allocated start within seconds (%d pins, with roots: %s)',
    async (count, hasRoots) => {
      const { clock, track, flood, provide, status, requests } = await openWithSources(hasRoots)
      flood(count)
      await clock.advance(1000)
      for (const [wanted, timestamp] of [[cid, clock.now()], [testCid(2), 1]] as const) {
        provide(wanted)
        track(wanted, timestamp)
      }
      await clock.advance(6000)
      expect([await status(cid), await status(testCid(2))]).toEqual(['pinned', 'pinned'])
      await clock.advance(30_000)
      expect(requests.most).toBe(hasRoots ? 50 : 30)
    }
  )

  it('a pin in the middle of the queue is tried long before the others time out', async () => {
    const { clock, track, flood, provide, status } = await openWithSources()
    provide(cid)
    flood(150)
    track(cid)
    flood(150, 2000)
    await clock.advance(100_000)
    expect(await status(cid)).toBe('pinned')
  })

  it('every pin fails after one full timeout, or completes if a provider has appeared', async () => {
    const { clock, tracker, flood, provide, status, attempts } = await openWithSources()
    flood(300)
    await clock.advance(100_000)
    const late = testCid(1100)
    expect([await status(late), attempts(late)]).toEqual(['pin_queued', 1])
    provide(late)
    await clock.advance(22 * minute)
    expect(await status(late)).toBe('pinned')
    expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 299 })
    expect(await tracker.status(testCid(1101))).toMatchObject({
      error: expect.stringContaining('no progress for 120 s') as string,
      attemptCount: 1
    })
    expect([attempts(testCid(1101)), clock.waiting]).toEqual([2, 0])
  })

  it('a deferred pin is tried at once when it is added again', async () => {
    const { clock, track, flood, provide, status } = await openWithSources()
    flood(100)
    await clock.advance(minute)
    const deferred = testCid(1050)
    expect(await status(deferred)).toBe('pin_queued')
    provide(deferred)
    track(deferred)
    await clock.advance(4000)
    expect(await status(deferred)).toBe('pinned')
  })

  it.each(['onProgress', 'onBytes'] as const)('a slow transfer is never interrupted (%s)', async (report) => {
    const { clock, track, flood, provide, status, attempts } = await openWithSources()
    flood(600)
    await clock.advance(10_000)
    provide(cid, 3, 50_000, report)
    track(cid)
    await clock.advance(110_000)
    expect([await status(cid), attempts(cid)]).toEqual(['pinned', 1])
  })

  it('the embedded store pins new content', async () => {
    const connector = new HeliaConnector({
      storage: new MemoryBlockStorage(),
      store: new MemoryStore(),
      network: silentNetwork,
      logger: silentLogger
    })
    const { clock, tracker, track, flood, status } = await open(connector)
    const block = await rawBlock('obtainable')
    await collect(connector.blockPutStream(each([block])))
    flood(300)
    await clock.advance(20_000)
    track(block.cid)
    await clock.advance(4000)
    await expect.poll(async () => await status(block.cid)).toBe('pinned')
    expect(tracker.counts().pinError).toBe(0)
  })

  it('a peer with a storage budget waits for one root timeout at most', async () => {
    const block = await rawBlock('obtainable')
    const connector = new MemoryConnector({ fetch: async (_cid, options) => await untilAborted(options) })
    connector.addBlock(block)
    const { clock, track, flood, status } = await open(connector, undefined, { share: keepWithin(1000) })
    await clock.advance(2000)
    flood(300)
    await clock.advance(2000)
    track(block.cid)
    await clock.advance(31_000)
    expect(await status(block.cid)).toBe('pinned')
  })
})

it('starts no further pins while as many transfers as workers make slow progress', async () => {
  const { clock, flood, provide, requests } = await openWithSources()
  for (let number = 1000; number < 1300; number++) provide(testCid(number), 100, 3500)
  flood(300)
  await clock.advance(minute)
  expect(requests.most).toBeLessThanOrEqual(20)
})

it('stopping the tracker waits for the pins that continue without a worker', async () => {
  let running = 0
  const clock = new ManualClock()
  const connector = replacing<IpfsConnector>(new MemoryConnector(), {
    pin: async (_pin, options) => {
      running++
      await untilAborted(options).catch(async () => await clock.sleep(10))
      running--
    }
  })
  const { tracker, flood } = await open(connector, clock)
  flood(5)
  await clock.advance(5000)
  const stopped = tracker.stop().then(() => running)
  await clock.advance(10)
  expect(await stopped).toBe(0)
})
