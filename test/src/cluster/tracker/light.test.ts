/**
 * Tests the pin tracker of a light peer (a peer in a browser tab). A light peer stores content that is pinned on all
 * peers only as long as it has space. It reports the status `remote` for the content that does not fit.
 */
import type { PeerId } from '@libp2p/interface'
import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import { FreshPins } from '../../../../src/cluster/tracker/fresh-pins.ts'
import type { LightOptions } from '../../../../src/cluster/tracker/light/light-keeper.ts'
import { RetryLater } from '../../../../src/cluster/tracker/retry-later.ts'
import type { StatelessTrackerComponents } from '../../../../src/cluster/tracker/stateless.ts'
import { statelessTracker } from '../../../../src/cluster/tracker/stateless.ts'
import type { PinTracker } from '../../../../src/cluster/tracker/tracker.ts'
import { peerConnector } from '../../../../src/content/ipfs/peer-connector.ts'
import { StorageFullError } from '../../../../src/model/blocks/errors.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { parseStatusFilter } from '../../../../src/model/pin/status.ts'
import { nodeBlock, rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, ManualClock, settle, testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { withoutCluster } from '../../../doubles/without-cluster.ts'
import { testTracker } from './test-tracker.ts'

const self = testPeer(1)
const everywhere = (number: number, change: Partial<Pin> = {}): Pin => ({
  ...pinWith(testCid(number), { replicationFactorMin: -1, replicationFactorMax: -1 }),
  timestamp: 1,
  ...change
})
const allocated = (number: number, peer = self): Pin =>
  everywhere(number, { replicationFactorMin: 1, replicationFactorMax: 1, allocations: [peer] })
const full = new StorageFullError(900n, 1000n)

async function setup (
  light: Partial<LightOptions> = {},
  prepare?: (parts: { readonly pinset: TestPinset, readonly connector: MemoryConnector }) => void | Promise<void>,
  transport?: StatelessTrackerComponents['transport']
) {
  const [pinset, connector, clock] = [new TestPinset(), new MemoryConnector(), new ManualClock()]
  await prepare?.({ pinset, connector })
  const tracker = testTracker(
    { peerId: self, pinset, connector, clock, transport, identity: () => ({ peerName: 'tab', ipfsAddresses: [] }) },
    { light: { keepEverywhere: true, ...light } }
  )
  await tracker.start()
  return {
    pinset,
    connector,
    clock,
    tracker,
    track: (pin: Pin): Pin => {
      pinset.put(pin)
      tracker.track(pin)
      return pin
    },
    untrack: (pin: Pin): void => {
      pinset.delete(pin.cid)
      tracker.untrack(pin.cid)
    },
    has: async (number: number, status: string): Promise<void> => {
      await vi.waitFor(async () => {
        expect((await tracker.status(testCid(number))).status).toBe(status)
      })
    },
    pinCalls: (): number => connector.calls.filter((call) => call.startsWith('pin ')).length
  }
}

const statuses = async (tracker: PinTracker, filter = ''): Promise<readonly string[]> =>
  (await collect(tracker.statusAll(parseStatusFilter(filter)))).map(({ status }) => status)

describe('a light peer with content that is pinned on all peers', () => {
  it('reports "remote" until the content is stored, and then "pinned"', async () => {
    const { tracker, connector, track, has, pinCalls } = await setup()
    const held = Promise.withResolvers<void>()
    connector.before('pin', () => held.promise)
    const reported: string[] = []
    tracker.onChange(({ status }) => {
      reported.push(status)
    })
    track(everywhere(1))
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(1)
    })
    expect((await tracker.status(testCid(1))).status).toBe('remote')
    expect([
      await statuses(tracker),
      await statuses(tracker, 'remote'),
      await statuses(tracker, 'pinned'),
      await statuses(tracker, 'pinning,queued')
    ]).toEqual([['remote'], ['remote'], [], []])
    expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
    held.resolve()
    await has(1, 'pinned')
    expect([await statuses(tracker), await statuses(tracker, 'remote'), await statuses(tracker, 'pinned')]).toEqual([
      ['pinned'],
      [],
      ['pinned']
    ])
    expect(reported).toEqual(['pinned'])
  })

  it('reports "remote" instead of an error if the fetch fails, and retries later or on recovery', async () => {
    const { tracker, connector, clock, track, has, pinCalls } = await setup()
    connector.fail('pin', new Error('block was not found'))
    track(everywhere(1))
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(1)
    })
    await settle(5)
    expect(await statuses(tracker)).toEqual(['remote'])
    expect(await statuses(tracker, 'error,unexpectedly_unpinned')).toEqual([])
    expect(await collect(tracker.recoverAll())).toEqual([])
    expect((await tracker.recover(testCid(1))).status).toBe('remote')
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(2)
    })
    await settle(5)
    await clock.advance(3_600_000)
    await vi.waitFor(() => {
      expect(pinCalls()).toBeGreaterThan(2)
    })
    connector.fail('pin')
    await settle(5)
    await clock.advance(3_600_000)
    await has(1, 'pinned')
  })

  it('calls the "pace" option before each block is fetched', async () => {
    const pace = vi.fn(async () => {})
    const { connector, track, has } = await setup({ pace })
    connector.before('pin', async (_cid, options) => {
      for (let block = 0; block < 3; block++) await options.pace?.({})
    })
    track(everywhere(1))
    await has(1, 'pinned')
    expect(pace).toHaveBeenCalledTimes(3)
  })

  it('completes as many pins as fit, even with concurrent fetches', async () => {
    const roots = await Promise.all(
      [1, 2, 3, 4, 5].map(async (pin) =>
        await nodeBlock(
          await Promise.all([1, 2, 3, 4].map(async (leaf) => await rawBlock(`${pin} ${leaf}`.padEnd(1000))))
        )
      )
    )
    let [stored, fetched] = [0, 0]
    const max = 10_000
    const { connector, tracker, track } = await setup({
      room: async () => max - stored,
      pace: async () => {
        if (stored >= max) throw full
      }
    })
    // Simulate concurrent block-by-block fetches. The blocks of a failed fetch are removed.
    connector.before('pin', async (cid, options) => {
      const root = roots.find((block) => cid?.equals(block.cid))
      if (root === undefined) throw new Error('not a root')
      let bytes = 0
      const fetch = async (size: number): Promise<void> => {
        await options.pace?.({})
        await settle(1)
        stored += size
        fetched += size
        options.onProgress?.(1, bytes += size)
      }
      try {
        await fetch(root.bytes.length)
        connector.addBlock(root)
        for (let leaf = 0; leaf < 4; leaf++) await fetch(1000)
      } catch (error) {
        stored -= bytes
        throw error
      }
    })
    for (const { cid } of roots) track({ ...everywhere(1), cid })
    await vi.waitFor(async () => {
      expect((await statuses(tracker)).toSorted()).toEqual(['pinned', 'pinned', 'remote', 'remote', 'remote'])
    })
    await vi.waitFor(() => {
      expect(connector.calls.filter((call) => call.startsWith('pin ')).length).toBeGreaterThanOrEqual(5)
    })
    expect(fetched).toBeLessThan(max)
  })

  it('retries a fetch that failed slowly when its delay ends, even if nothing else happens', async () => {
    const { connector, clock, track, has, pinCalls } = await setup()
    connector.before('pin', async () => {
      await clock.sleep(5000)
      throw new Error('block was not found')
    })
    track(everywhere(1))
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(1)
    })
    await settle(20)
    await clock.advance(5000)
    connector.before('pin', async () => {})
    await clock.advance(60_000)
    await has(1, 'pinned')
  })

  it('fetches a pin even if the machine slept while the peer was checking for local content', async () => {
    const { connector, clock, track, has } = await setup()
    connector.before('blockGet', async () => {
      await clock.sleep(28_800_000)
    })
    track(everywhere(1))
    await vi.waitFor(() => {
      expect(connector.calls).toContain(`blockGet ${testCid(1)}`)
    })
    connector.before('blockGet')
    await clock.advance(28_800_000)
    await has(1, 'pinned')
    track(everywhere(2))
    await clock.advance(60_000)
    await has(2, 'pinned')
  })

  it('emits progress at most four times per second, even if the clock is set back', async () => {
    const { tracker, connector, clock, track, has } = await setup()
    const reported: Array<number | undefined> = []
    tracker.onChange((_info, progress) => {
      reported.push(progress?.blocks)
    })
    connector.before('pin', async (_cid, { onProgress }) => {
      for (const blocks of [1, 2]) onProgress?.(blocks)
      const { now } = clock
      clock.now = () => now() - 3_600_000
      for (const blocks of [3, 4]) onProgress?.(blocks)
    })
    track(everywhere(1))
    await has(1, 'pinned')
    expect(reported).toEqual([1, 3, undefined])
  })

  it('retries on schedule even if the clock is set back', async () => {
    const { connector, clock, track, has, pinCalls } = await setup()
    connector.fail('pin', new Error('block was not found'))
    track(everywhere(1))
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(1)
    })
    await settle(5)
    connector.fail('pin')
    const { now } = clock
    clock.now = () => now() - 86_400_000
    await clock.advance(60_000)
    await has(1, 'pinned')
  })

  it('retries immediately when the peer reconnects after a long time without connections', async () => {
    let connect = (): void => {}
    const transport = {
      connectedPeers: () => [testPeer(2)],
      onConnect: (listener: (peer: PeerId) => void) => {
        connect = () => {
          listener(testPeer(2))
        }
        return () => {}
      }
    }
    const { connector, clock, track, has, pinCalls } = await setup({}, undefined, transport)
    connector.fail('pin', new Error('block was not found'))
    track(everywhere(1))
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(1)
    })
    await settle(5)
    await clock.advance(36_000_000)
    await vi.waitFor(() => {
      expect(pinCalls()).toBeGreaterThan(10)
    })
    await settle(5)
    connector.fail('pin')
    connect()
    await has(1, 'pinned')
  })

  it('retries a minute after the pinset or IPFS could not be read', async () => {
    const { connector, clock, pinset, track, has } = await setup({}, (parts) => {
      parts.pinset.put(everywhere(1))
      parts.connector.fail('pins', new Error('the transaction was aborted'))
    })
    await vi.waitFor(() => {
      expect(connector.calls).toContain('pins')
    })
    connector.fail('pins')
    await settle(5)
    await clock.advance(60_000)
    await has(1, 'pinned')
    const get = pinset.get.bind(pinset)
    const failed = Promise.withResolvers<void>()
    pinset.get = async () => {
      failed.resolve()
      throw new Error('the transaction was aborted')
    }
    track(everywhere(2))
    await failed.promise
    pinset.get = get
    await settle(5)
    await clock.advance(60_000)
    await has(2, 'pinned')
  })

  it('uses the latest pin mode if it changes during the fetch', async () => {
    const { connector, track, pinCalls } = await setup()
    const late = Promise.withResolvers<void>()
    connector.before('pin', () => late.promise)
    track(everywhere(1, { maxDepth: 0 }))
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(1)
    })
    track(everywhere(1))
    await settle(5)
    late.resolve()
    await vi.waitFor(async () => {
      expect(await collect(connector.pins())).toEqual([{ cid: testCid(1), status: 'recursive' }])
    })
  })

  it('moves on to other pins when a fetch receives no blocks', async () => {
    const { connector, track, has } = await setup({ concurrency: 1, patience: 20 })
    connector.before('pin', async (cid) => {
      if (cid?.equals(testCid(1)) === true) await new Promise<void>(() => {})
    })
    track(everywhere(1))
    track(everywhere(2))
    await has(2, 'pinned')
    await has(1, 'remote')
  })

  it('pins content that is already stored locally without waiting for other fetches', async () => {
    const { connector, track, has } = await setup({ concurrency: 1 })
    const block = await rawBlock('added in this tab')
    connector.addBlock(block)
    connector.before('pin', async (cid) => {
      if (cid?.equals(block.cid) !== true) await new Promise<void>(() => {})
    })
    for (let number = 1; number <= 30; number++) track(everywhere(number))
    track({ ...everywhere(0), cid: block.cid })
    for (let number = 31; number <= 35; number++) track(everywhere(number))
    await vi.waitFor(async () => {
      expect((await collect(connector.pins())).map(({ cid }) => cid.toString())).toEqual([block.cid.toString()])
    })
    await has(1, 'remote')
  })

  it('reports "remote" if requests to the store fail', async () => {
    const { tracker, connector, track } = await setup()
    connector.fail('pin', new Error('no store'))
    connector.fail('pinStatus', new Error('no store'))
    track(everywhere(1))
    expect((await tracker.status(testCid(1))).status).toBe('remote')
  })

  it('pauses fetching while the block store is full, and resumes when space is freed', async () => {
    const { connector, track, untrack, has, pinCalls } = await setup({ concurrency: 1 })
    const kept = track(everywhere(1))
    await has(1, 'pinned')
    await settle(5)
    const before = pinCalls()
    connector.fail('pin', full)
    track(everywhere(2))
    await vi.waitFor(() => {
      expect(connector.calls).toContain('repoGc')
    })
    await settle(5)
    track(everywhere(3))
    await settle(5)
    expect(pinCalls()).toBe(before + 1)
    await has(3, 'remote')
    connector.fail('pin')
    untrack(kept)
    await has(1, 'unpinned')
    await has(3, 'pinned')
    await has(2, 'pinned')
  })

  it('collects garbage when the store is full, and doubles the pause between further collections', async () => {
    const { connector, clock, track } = await setup({ concurrency: 1, fullPause: 1000 })
    connector.fail('pin', full)
    for (let number = 1; number <= 50; number++) track(everywhere(number))
    const collections = (): number => connector.calls.filter((call) => call === 'repoGc').length
    await vi.waitFor(() => {
      expect(collections()).toBe(1)
    })
    for (
      const [pause, total] of [
        [1000, 2],
        [2000, 3],
        [4000, 4],
        [8000, 5],
        [16_000, 6],
        [32_000, 7],
        [64_000, 8],
        [128_000, 9],
        [128_000, 10]
      ] as const
    ) {
      await settle(5)
      await clock.advance(pause - 1)
      await settle(5)
      expect(collections()).toBe(total - 1)
      await clock.advance(1)
      await vi.waitFor(() => {
        expect(collections()).toBe(total)
      })
    }
  })

  it('unpins a CID that leaves the pinset during a fetch', async () => {
    const { connector, track, untrack, has, pinCalls } = await setup()
    const late = Promise.withResolvers<void>()
    connector.before('pin', () => late.promise)
    const pin = track(everywhere(1))
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(1)
    })
    untrack(pin)
    late.resolve()
    await has(1, 'unpinned')
    await vi.waitFor(() => {
      expect(connector.calls).toContain(`unpin ${pin.cid}`)
    })
    await settle(5)
    expect(await collect(connector.pins())).toEqual([])
  })

  it('handles a pin that switches between being pinned on all peers and being allocated to some peers', async () => {
    const { connector, track, has } = await setup()
    track(allocated(1))
    await has(1, 'pinned')
    track(everywhere(1))
    await has(1, 'pinned')
    track(allocated(1, testPeer(2)))
    await has(1, 'remote')
    await vi.waitFor(async () => {
      expect(await collect(connector.pins())).toEqual([])
    })
    track(everywhere(1))
    await has(1, 'pinned')
    track(everywhere(1, { type: 'meta-pin' }))
    await has(1, 'sharded')
  })

  it('fetches all missing pins at startup with limited concurrency', async () => {
    const { tracker, connector, pinset, pinCalls } = await setup(
      { concurrency: 3 },
      async ({ pinset: before, connector: ipfs }) => {
        for (let number = 1; number <= 5000; number++) before.put(everywhere(number))
        await ipfs.pin(everywhere(7))
        ipfs.calls.length = 0
      }
    )
    const held = Promise.withResolvers<void>()
    connector.before('pin', () => held.promise)
    await vi.waitFor(() => {
      expect(pinCalls()).toBe(3)
    })
    for (let number = 5001; number <= 12_000; number++) tracker.track(pinset.put(everywhere(number)))
    await settle(5)
    expect([pinCalls(), tracker.pinQueueSize()]).toEqual([3, 0])
    expect((await statuses(tracker, 'remote')).length).toBe(11_999)
    held.resolve()
    await vi.waitFor(async () => {
      expect((await statuses(tracker, 'pinned')).length).toBe(12_000)
    }, { timeout: 20_000, interval: 200 })
    // Allow some extra pin calls, because the tracker may try a pin twice if the pin arrives during the initial scan of
    // the pinset.
    expect(pinCalls()).toBeLessThan(12_100)
  })
})

it('a light peer skips a pin that was removed while others were being fetched', async () => {
  const { connector, untrack, pinCalls } = await setup({ concurrency: 1 }, ({ pinset }) => {
    for (const number of [1, 2, 3]) pinset.put(everywhere(number))
  })
  const held = Promise.withResolvers<void>()
  connector.before('pin', () => held.promise)
  await vi.waitFor(() => {
    expect(pinCalls()).toBe(1)
  })
  untrack(everywhere(2))
  held.resolve()
  await vi.waitFor(async () => {
    expect(await collect(connector.pins())).toHaveLength(2)
  })
  await settle(5)
  expect((await collect(connector.pins())).map(({ cid }) => cid)).toEqual([testCid(1), testCid(3)])
})

describe('with keepEverywhere off', () => {
  it('does not store content that is pinned everywhere, and unpins such content that it stored earlier', async () => {
    const { tracker, connector, track, has, pinCalls } = await setup(
      { keepEverywhere: false },
      async ({ pinset, connector: ipfs }) => {
        for (const pin of [everywhere(1), allocated(2)]) {
          pinset.put(pin)
          await ipfs.pin(pin)
        }
        ipfs.calls.length = 0
      }
    )
    await has(1, 'remote')
    await has(2, 'pinned')
    track(everywhere(3))
    track(allocated(4))
    await has(4, 'pinned')
    expect((await tracker.recover(testCid(3))).status).toBe('remote')
    await settle(5)
    expect([pinCalls(), await statuses(tracker)]).toEqual([1, ['remote', 'pinned', 'remote', 'pinned']])
    expect((await collect(connector.pins())).length).toBe(2)
  })
})

describe('pins allocated to a light peer', () => {
  it('reports pin_error with the reason if the store is full', async () => {
    const { tracker, connector, track, has } = await setup()
    connector.fail('pin', full)
    track(allocated(1))
    await has(1, 'pin_error')
    expect(await tracker.status(testCid(1))).toMatchObject({
      error: 'the IPFS store is full: 900 of 1000 bytes used'
    })
    await vi.waitFor(() => {
      expect(connector.calls).toContain('repoGc')
    })
    connector.fail('pin')
    expect((await collect(tracker.recoverAll())).length).toBe(1)
    await has(1, 'pinned')
  })

  it('reports unexpectedly_unpinned if IPFS loses the pin', async () => {
    const { connector, track, has } = await setup()
    track(allocated(1))
    await has(1, 'pinned')
    connector.losePin(testCid(1))
    await has(1, 'unexpectedly_unpinned')
  })
})

it('a light peer starts no new pin if it is stopped while reading the pinset', async () => {
  const block = await rawBlock('here')
  const pin = { ...everywhere(1), cid: block.cid }
  const { connector, pinset, track, tracker } = await setup()
  connector.addBlock(block)
  let didPin = false
  connector.before('pin', async (_, { signal }) => {
    didPin = signal?.aborted !== true
  })
  const get = pinset.get.bind(pinset)
  let stopping: Promise<void> | undefined
  pinset.get = async (cid) => {
    stopping ??= tracker.stop()
    return await get(cid)
  }
  track(pin)
  await vi.waitFor(() => {
    expect(stopping).toBeDefined()
  })
  await stopping
  expect(didPin).toBe(false)
})

describe('FreshPins', () => {
  it('returns unique CIDs newest first, and evicts the oldest', () => {
    const fresh = new FreshPins(3)
    expect([1, 2, 1, 3].map((number) => fresh.add(testCid(number)))).toEqual([true, true, true, true])
    expect(fresh.add(testCid(4))).toBe(false)
    fresh.delete(testCid(3).toString())
    expect([fresh.size, fresh.take(), fresh.size]).toEqual([2, [testCid(4), testCid(1)], 0])
  })
})

describe('RetryLater', () => {
  it('doubles the retry delay after each failure up to a limit, and tracks a limited number of pins', () => {
    const clock = new ManualClock(0)
    const later = new RetryLater(clock, 3)
    expect(later.wait()).toBeUndefined()
    const waits = Array.from({ length: 9 }, () => {
      later.add(everywhere(1))
      return later.wait()
    })
    expect(waits).toEqual([60_000, 120_000, 240_000, 480_000, 960_000, 1_920_000, 3_600_000, 3_600_000, 3_600_000])
    for (const number of [2, 3]) later.add(everywhere(number))
    expect(later.overflowed).toBe(false)
    later.add(everywhere(4))
    expect([later.overflowed, later.has(testCid(4).toString()), later.has(testCid(3).toString())]).toEqual([
      true,
      false,
      true
    ])
  })

  it('returns a pin only once when its retry is due, and schedules another retry if the pin fails again', async () => {
    const clock = new ManualClock(0)
    const later = new RetryLater(clock)
    later.add(everywhere(1))
    await clock.advance(59_999)
    expect(later.due()).toEqual([])
    await clock.advance(1)
    expect(later.due().map(({ cid }) => cid)).toEqual([testCid(1)])
    expect(later.due()).toEqual([])
    later.add(everywhere(1))
    expect(later.wait()).toBe(120_000)
    later.delete(testCid(1).toString())
    expect(later.wait()).toBeUndefined()
  })

  it('retries pins that did not fit as soon as space is freed', () => {
    const later = new RetryLater(new ManualClock(0))
    later.add(everywhere(1))
    later.spaceFreed()
    expect(later.wait()).toBe(60_000)
    const waits = Array.from({ length: 3 }, () => {
      later.add(everywhere(2), true)
      later.spaceFreed()
      later.delete(testCid(1).toString())
      return later.wait()
    })
    expect(waits).toEqual([0, 60_000, 120_000])
  })
})

it(
  'a light peer converges after random events, and reports no errors for content pinned on all peers',
  async () => {
    const step = fc.record({
      kind: fc.constantFrom(
        'everywhere',
        'allocated',
        'elsewhere',
        'unpin',
        'lose',
        'break',
        'repair',
        'full',
        'recover',
        'wait'
      ),
      number: fc.integer({ min: 1, max: 4 })
    })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
        const [pinset, connector, clock] = [new TestPinset(), new MemoryConnector(), new ManualClock()]
        const tracker = statelessTracker(
          {
            ...withoutCluster,
            peerId: self,
            pinset,
            connector: peerConnector(connector),
            clock,
            identity: () => ({ peerName: '', ipfsAddresses: [] })
          },
          { concurrentPins: 2, light: { keepEverywhere: true } }
        )
        const wanted = new Set<string>()
        const track = (pin: Pin): void => {
          pinset.put(pin)
          tracker.track(pin)
          if (pin.allocations[0]?.equals(testPeer(2)) === true) wanted.delete(pin.cid.toString())
          else wanted.add(pin.cid.toString())
        }
        await tracker.start()
        for (const { kind, number } of steps) {
          const cid = testCid(number)
          switch (kind) {
            case 'everywhere':
              track(everywhere(number))
              break
            case 'allocated':
              track(allocated(number))
              break
            case 'elsewhere':
              track(allocated(number, testPeer(2)))
              break
            case 'unpin':
              wanted.delete(cid.toString())
              pinset.delete(cid)
              tracker.untrack(cid)
              break
            case 'lose':
              connector.losePin(cid)
              break
            case 'break':
              connector.fail('pin', new Error('broken'))
              break
            case 'full':
              connector.fail('pin', full)
              break
            case 'repair':
              connector.fail('pin')
              break
            case 'recover':
              await tracker.recover(cid)
              break
            default:
              await settle(2)
          }
          for (const info of await collect(tracker.statusAll(0))) {
            const pin = await pinset.get(info.cid)
            if (pin?.replicationFactorMin === -1) {
              expect(['pinned', 'remote', 'unpinning', 'unpin_queued']).toContain(info.status)
            }
          }
        }
        connector.fail('pin')
        await vi.waitFor(async () => {
          await collect(tracker.recoverAll())
          for (const key of wanted) {
            for (const { cid, status } of await collect(tracker.statusAll(parseStatusFilter('remote')))) {
              if (cid.toString() === key && status === 'remote') await tracker.recover(cid)
            }
          }
          await clock.advance(600_000)
          expect((await collect(connector.pins())).map(({ cid }) => cid.toString()).sort()).toEqual([...wanted].sort())
        }, { interval: 1 })
        await tracker.stop()
      }),
      { numRuns: 100 }
    )
  },
  30_000
)
