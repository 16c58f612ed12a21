import type { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { globalPinInfoToJson } from '../../src/api/json/status.ts'
import { encodeJson } from '../../src/base/encoding/go/json.ts'
import { globalOf } from '../../src/cluster/status/pin-infos.ts'
import type { PinTracker } from '../../src/cluster/tracker/tracker.ts'
import { cidKey } from '../../src/model/pin/keys.ts'
import type { PinInfo } from '../../src/model/pin/pin-info.ts'
import type { PinJson } from '../../src/model/pin/pin-json.ts'
import { encodePinLine, parseLines } from '../../src/model/pin/pin-json.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import { pinWith } from '../../src/model/pin/pin.ts'
import type { PinRange } from '../../src/model/pin/selection.ts'
import { meets } from '../../src/model/pin/selection.ts'
import { globalText } from '../../src/model/pin/status-text.ts'
import { parseStatusFilter } from '../../src/model/pin/status.ts'
import { MemoryConnector } from '../doubles/memory-connector.ts'
import { collect, ManualClock, settle, testCid, testPeer } from './values.ts'

/** An in-memory pinset that tests can modify. */
export class TestPinset {
  readonly #pins = new Map<string, Pin>()
  put (pin: Pin): Pin {
    this.#pins.set(pin.cid.toString(), pin)
    return pin
  }
  delete (cid: CID): void {
    this.#pins.delete(cid.toString())
  }
  async get (cid: CID): Promise<Pin | undefined> {
    return this.#pins.get(cid.toString())
  }
  /** Yields a snapshot of the pins, like a chunk read from a store. */
  async *pins (): AsyncGenerator<Pin> {
    const chunk = [...this.#pins.values()]
    yield* chunk
  }
  async *listed ({ after, ...conditions }: PinRange = {}): AsyncGenerator<readonly PinJson[]> {
    const from = after === undefined ? '' : cidKey(after)
    yield parseLines(
      [...this.#pins.values()].filter((pin) => cidKey(pin.cid) > from && meets(conditions, pin)).map((pin) =>
        encodePinLine(pin, { fromState: true })
      )
    )
  }
}

export interface TrackerSettings {
  readonly pinset: TestPinset
  readonly connector: MemoryConnector
  readonly clock: ManualClock
  readonly maxPinQueueSize?: number | undefined
  readonly concurrentPins?: number | undefined
}

const self = testPeer(1)
const other = testPeer(2)

/**
 * Contract tests for every tracker. `open` must return an unstarted tracker for peer 1. In that tracker, a pin must
 * lose its priority after one day or more than five attempts. `here` contains the pin fields that allocate a pin to
 * peer 1.
 */
export function trackerContract (
  name: string,
  open: (settings: TrackerSettings) => PinTracker,
  here: Partial<Pin> = { replicationFactorMin: -1, replicationFactorMax: -1 }
): void {
  async function setup (
    options: { readonly start?: boolean, readonly maxPinQueueSize?: number, readonly concurrentPins?: number } = {}
  ) {
    const settings = {
      pinset: new TestPinset(),
      connector: new MemoryConnector(),
      clock: new ManualClock(),
      ...options
    }
    const tracker = open(settings)
    if (options.start !== false) await tracker.start()
    onTestFinished(() => tracker.stop())
    const { pinset, clock } = settings
    return {
      ...settings,
      tracker,
      pinHere: (number: number, change: Partial<Pin> = {}): Pin =>
        pinset.put({ ...pinWith(testCid(number)), ...here, timestamp: clock.now(), ...change }),
      pinElsewhere: (number: number): Pin =>
        pinset.put({
          ...pinWith(testCid(number), { replicationFactorMin: 1, replicationFactorMax: 1 }),
          allocations: [other],
          timestamp: clock.now()
        }),
      expectStatus: async (number: number, status: string): Promise<void> => {
        await vi.waitFor(async () => {
          expect((await tracker.status(testCid(number))).status).toBe(status)
        })
      }
    }
  }
  /**
   * Asserts that the pre-serialized listing (`statusTexts`) matches `statusAll`, both in full and filtered by name or
   * CID range.
   */
  const sameTexts = async (tracker: PinTracker, filter = 0): Promise<void> => {
    const texts = (await collect(tracker.statusTexts(filter))).flat()
    for (
      const range of [
        { after: testCid(2) },
        { name: 'one' },
        { namePrefix: 'o', after: testCid(0) }
      ] satisfies PinRange[]
    ) {
      const from = 'after' in range ? cidKey(range.after) : ''
      const part = texts.filter(({ key, summary }) => key > from && meets(range, JSON.parse(`${summary}}`) as PinJson))
      expect((await collect(tracker.statusTexts(filter, range))).flat()).toEqual(part)
    }
    const values = await collect(tracker.statusAll(filter))
    expect(texts.map(({ key }) => key)).toEqual(values.map(({ cid }) => cidKey(cid)))
    expect(texts.map(({ summary, short }) => globalText(summary, [[self.toString(), short]]))).toEqual(
      values.map((info) => encodeJson(globalPinInfoToJson(globalOf(info))))
    )
  }
  const list = async (infos: AsyncIterable<PinInfo>): Promise<readonly string[]> =>
    (await collect(infos)).map((info) => info.status).toSorted()
  const gate = () => Promise.withResolvers<void>()

  describe(`tracker: ${name}`, () => {
    it('pins a CID that is allocated to this peer, and leaves no operation pending', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      const pin = pinHere(1, { name: 'one', metadata: { a: 'b' } })
      tracker.track(pin)
      await expectStatus(1, 'pinned')
      expect(await tracker.status(pin.cid)).toMatchObject({
        peer: self,
        name: 'one',
        metadata: { a: 'b' },
        created: pin.timestamp,
        timestamp: pin.timestamp,
        attemptCount: 0,
        priorityPin: false,
        error: ''
      })
      expect(connector.calls.filter((call) => call.startsWith('pin '))).toHaveLength(1)
      expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
    })

    it('moves pins through pin_queued and pinning, and counts them', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup({ concurrentPins: 1 })
      const held = gate()
      connector.before('pin', () => held.promise)
      tracker.track(pinHere(1))
      tracker.track(pinHere(2))
      await expectStatus(1, 'pinning')
      await expectStatus(2, 'pin_queued')
      expect(tracker.pinQueueSize()).toBe(1)
      expect(tracker.counts()).toEqual({ pinQueued: 1, pinning: 1, pinError: 0 })
      held.resolve()
      await expectStatus(2, 'pinned')
    })

    it('runs up to `concurrentPins` pins concurrently', async () => {
      const { tracker, connector, pinHere } = await setup({ concurrentPins: 3 })
      const held = gate()
      connector.before('pin', () => held.promise)
      for (let number = 1; number <= 8; number++) tracker.track(pinHere(number))
      await vi.waitFor(() => {
        expect(tracker.counts()).toEqual({ pinQueued: 5, pinning: 3, pinError: 0 })
      })
      held.resolve()
      await vi.waitFor(() => {
        expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
      })
    })

    it('unpins a CID that is removed from the pinset', async () => {
      const { tracker, pinset, pinHere, expectStatus } = await setup()
      const pin = pinHere(1)
      tracker.track(pin)
      await expectStatus(1, 'pinned')
      pinset.delete(pin.cid)
      tracker.untrack(pin.cid)
      await expectStatus(1, 'unpinned')
    })

    it('does not unpin a CID that is still in the pinset', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      const pin = pinHere(1)
      tracker.track(pin)
      await expectStatus(1, 'pinned')
      tracker.untrack(pin.cid)
      await expectStatus(1, 'pinned')
      expect(connector.calls.some((call) => call.startsWith('unpin '))).toBe(false)
    })

    it('unpins one CID at a time', async () => {
      const { tracker, connector } = await setup()
      const held = gate()
      connector.before('unpin', () => held.promise)
      for (const number of [1, 2, 3]) tracker.untrack(testCid(number))
      await vi.waitFor(async () => {
        expect(await list(tracker.statusAll(parseStatusFilter('unpinning,queued')))).toEqual([
          'unpin_queued',
          'unpin_queued',
          'unpinning'
        ])
      })
      held.resolve()
      await vi.waitFor(async () => {
        expect(await list(tracker.statusAll(parseStatusFilter('unpinning,queued')))).toEqual([])
      })
    })

    it('unpins a CID that is reallocated to another peer', async () => {
      const { tracker, connector, pinHere, pinElsewhere, expectStatus } = await setup()
      tracker.track(pinHere(1))
      await expectStatus(1, 'pinned')
      tracker.track(pinElsewhere(1))
      await expectStatus(1, 'remote')
      await vi.waitFor(() => {
        expect(connector.calls).toContain(`unpin ${testCid(1)}`)
      })
      await vi.waitFor(async () => {
        expect(await collect(connector.pins())).toEqual([])
      })
    })

    it('does nothing for a meta pin', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      tracker.track(pinHere(1, { type: 'meta-pin' }))
      await expectStatus(1, 'sharded')
      expect(connector.calls.filter((call) => call !== 'pins')).toEqual([])
    })

    it('updates the options of a running pin without restarting it', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      const held = gate()
      connector.before('pin', () => held.promise)
      tracker.track(pinHere(1, { name: 'old' }))
      await expectStatus(1, 'pinning')
      tracker.track(pinHere(1, { name: 'new' }))
      expect(await tracker.status(testCid(1))).toMatchObject({ status: 'pinning', name: 'new', attemptCount: 1 })
      held.resolve()
      await expectStatus(1, 'pinned')
      expect(connector.calls.filter((call) => call.startsWith('pin '))).toHaveLength(1)
    })

    it('pins again if the depth changes while pinning', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      const held = gate()
      connector.before('pin', () => held.promise)
      tracker.track(pinHere(1, { maxDepth: 0, mode: 'direct' }))
      await expectStatus(1, 'pinning')
      tracker.track(pinHere(1))
      held.resolve()
      await expectStatus(1, 'pinned')
    })

    it('cancels a running pin that is removed, and then unpins it', async () => {
      const { tracker, pinset, connector, pinHere, expectStatus } = await setup()
      connector.before('pin', () => new Promise<void>(() => {}))
      tracker.track(pinHere(1))
      await expectStatus(1, 'pinning')
      pinset.delete(testCid(1))
      tracker.untrack(testCid(1))
      await expectStatus(1, 'unpinned')
      expect(connector.calls).toContain(`unpin ${testCid(1)}`)
      expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
    })

    it('waits for a running unpin before pinning the same CID again', async () => {
      const { tracker, pinset, connector, pinHere, expectStatus } = await setup()
      tracker.track(pinHere(1))
      await expectStatus(1, 'pinned')
      const held = Promise.withResolvers<void>()
      connector.before('unpin', () => held.promise)
      pinset.delete(testCid(1))
      tracker.untrack(testCid(1))
      await expectStatus(1, 'unpinning')
      connector.calls.length = 0
      tracker.track(pinHere(1))
      await expectStatus(1, 'pin_queued')
      await settle()
      expect(connector.calls).not.toContain(`pin ${testCid(1)}`)
      held.resolve()
      await expectStatus(1, 'pinned')
      expect(await collect(connector.pins())).toHaveLength(1)
    })

    it('keeps the error message of a failed pin and counts attempts across recoveries', async () => {
      const { tracker, connector, clock, pinHere, expectStatus } = await setup()
      connector.fail('pin', new Error('no such content'))
      tracker.track(pinHere(1))
      await expectStatus(1, 'pin_error')
      expect(await tracker.status(testCid(1))).toMatchObject({
        error: 'no such content',
        attemptCount: 1,
        priorityPin: true
      })
      await clock.advance(1000)
      expect((await tracker.recover(testCid(1))).status).toMatch(/^(pin_queued|pinning)$/)
      await expectStatus(1, 'pin_error')
      expect(await tracker.status(testCid(1))).toMatchObject({ attemptCount: 2, timestamp: clock.now() })
      connector.fail('pin')
      await tracker.recover(testCid(1))
      await expectStatus(1, 'pinned')
    })

    it('removes priority from pins that are old or have failed repeatedly', async () => {
      const { tracker, connector, clock, pinHere, expectStatus } = await setup()
      connector.fail('pin', new Error('no'))
      tracker.track(pinHere(1))
      tracker.track(pinHere(2, { timestamp: clock.now() - 86_400_000 }))
      await expectStatus(2, 'pin_error')
      expect((await tracker.status(testCid(2))).priorityPin).toBe(false)
      for (let attempt = 1; attempt <= 6; attempt++) {
        await vi.waitFor(async () => {
          expect(await tracker.status(testCid(1))).toMatchObject({
            status: 'pin_error',
            attemptCount: attempt,
            priorityPin: true
          })
        })
        await tracker.recover(testCid(1))
      }
      await vi.waitFor(async () => {
        expect(await tracker.status(testCid(1))).toMatchObject({
          status: 'pin_error',
          attemptCount: 7,
          priorityPin: false
        })
      })
    })

    it('processes priority pins first', async () => {
      const { tracker, connector, clock, pinHere, expectStatus } = await setup({ start: false, concurrentPins: 1 })
      tracker.track(pinHere(1, { timestamp: clock.now() - 90_000_000 }))
      tracker.track(pinHere(2))
      await tracker.start()
      await expectStatus(1, 'pinned')
      expect(connector.calls.filter((call) => call.startsWith('pin '))).toEqual([
        `pin ${testCid(2)}`,
        `pin ${testCid(1)}`
      ])
    })

    it('reports pin_error when the queue is full', async () => {
      const { tracker, pinHere, expectStatus } = await setup({ start: false, maxPinQueueSize: 2 })
      for (const number of [1, 2, 3]) tracker.track(pinHere(number))
      await expectStatus(3, 'pin_error')
      expect((await tracker.status(testCid(3))).error).toBe(
        'pin/unpin operation queue is full. Try increasing max_pin_queue_size'
      )
      await expectStatus(2, 'pin_queued')
    })

    it('keeps a failed unpin as unpin_error until `recover` is called for its CID', async () => {
      const { tracker, connector, expectStatus } = await setup()
      connector.fail('unpin', new Error('busy'))
      tracker.untrack(testCid(1))
      await expectStatus(1, 'unpin_error')
      expect(await list(tracker.recoverAll())).toEqual([])
      expect(await list(tracker.statusAll(parseStatusFilter('error')))).toEqual(['unpin_error'])
      connector.fail('unpin')
      await tracker.recover(testCid(1))
      await expectStatus(1, 'unpinned')
    })

    it('detects and recovers a pin that IPFS has lost', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      const pin = pinHere(1)
      tracker.track(pin)
      await expectStatus(1, 'pinned')
      connector.losePin(pin.cid)
      expect(await tracker.status(pin.cid)).toMatchObject({
        status: 'unexpectedly_unpinned',
        error: 'the item should be pinned but it is not',
        timestamp: pin.timestamp
      })
      expect((await collect(tracker.recoverAll())).map((info) => info.cid.toString())).toEqual([pin.cid.toString()])
      await expectStatus(1, 'pinned')
      expect(await list(tracker.recoverAll())).toEqual([])
    })

    it('does not recover remote or unpinned CIDs', async () => {
      const { tracker, pinElsewhere } = await setup()
      pinElsewhere(1)
      expect((await tracker.recover(testCid(1))).status).toBe('remote')
      expect((await tracker.recover(testCid(2))).status).toBe('unpinned')
    })

    it('reports cluster_error and fails listings if IPFS is unreachable', async () => {
      const { tracker, connector, pinHere } = await setup()
      pinHere(1)
      connector.fail('pinStatus', new Error('connection refused'))
      connector.fail('pins', new Error('connection refused'))
      expect(await tracker.status(testCid(1))).toMatchObject({ status: 'cluster_error', error: 'connection refused' })
      await expect(collect(tracker.statusAll(0))).rejects.toThrow('connection refused')
      expect(await list(tracker.statusAll(parseStatusFilter('remote')))).toEqual([])
    })

    it('filters the status listing by each status, and includes direct pins', async () => {
      const { tracker, connector, pinHere, pinElsewhere, expectStatus } = await setup()
      tracker.track(pinHere(1))
      tracker.track(pinHere(2, { maxDepth: 0, mode: 'direct' }))
      await expectStatus(1, 'pinned')
      await expectStatus(2, 'pinned')
      connector.fail('pin', new Error('no'))
      tracker.track(pinHere(3))
      await expectStatus(3, 'pin_error')
      pinElsewhere(4)
      pinHere(5, { type: 'meta-pin' })
      pinHere(6)
      const filtered = async (filter: string): Promise<readonly string[]> =>
        await list(tracker.statusAll(parseStatusFilter(filter)))
      for (const filter of ['', 'pinned', 'error', 'remote,sharded', 'unexpectedly_unpinned', 'pin_error,pinned']) {
        await sameTexts(tracker, parseStatusFilter(filter))
      }
      expect(await list(tracker.statusAll(0))).toEqual([
        'pin_error',
        'pinned',
        'pinned',
        'remote',
        'sharded',
        'unexpectedly_unpinned'
      ])
      expect(await filtered('pinned')).toEqual(['pinned', 'pinned'])
      expect(await filtered('remote,sharded')).toEqual(['remote', 'sharded'])
      expect(await filtered('pin_error')).toEqual(['pin_error'])
      expect(await filtered('error,unexpectedly_unpinned')).toEqual(['pin_error', 'unexpectedly_unpinned'])
      expect(await filtered('pinning')).toEqual([])
    })

    it('reports the status pinned for a pin that completes during a listing', async () => {
      const { tracker, connector, pinHere } = await setup()
      const held = gate()
      connector.before('pin', () => held.promise)
      tracker.track(pinHere(1))
      const listing = tracker.statusAll(0)[Symbol.asyncIterator]()
      pinHere(2)
      connector.before('pins', async () => {
        await vi.waitFor(() => {
          expect(tracker.counts().pinning).toBe(1)
        })
      })
      pinHere(3)
      const first = await listing.next()
      expect(first.value).toMatchObject({ status: 'pinning' })
      tracker.track(pinHere(3))
      held.resolve()
      await vi.waitFor(() => {
        expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
      })
      expect((await listing.next()).value).toMatchObject({ status: 'unexpectedly_unpinned' })
      expect((await listing.next()).value).toMatchObject({ status: 'pinned' })
      expect((await listing.next()).done).toBe(true)
    })

    it('reports pins that IPFS has lost even while another status listing is still open', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      pinHere(1)
      const slow = tracker.statusAll(0)[Symbol.asyncIterator]()
      await slow.next()
      for (const number of [2, 3]) {
        tracker.track(pinHere(number))
        await expectStatus(number, 'pinned')
      }
      connector.losePin(testCid(2))
      const lost = parseStatusFilter('unexpectedly_unpinned')
      expect((await collect(tracker.statusAll(lost))).map(({ cid }) => String(cid))).toEqual(
        [1, 2].map((number) => String(testCid(number)))
      )
      expect(await collect(tracker.recoverAll())).toHaveLength(2)
      await slow.return?.()
    })

    it('emits status changes and throttled progress', async () => {
      const { tracker, connector, clock, pinHere, expectStatus } = await setup()
      const seen: string[] = []
      const unsubscribe = tracker.onChange((info, progress) => {
        seen.push(progress === undefined ? info.status : `${info.status} ${progress.blocks} ${progress.bytes}`)
      })
      connector.before('pin', async (_cid, { onProgress }) => {
        onProgress?.(1, 10)
        onProgress?.(2, 20)
        await clock.advance(1000)
        onProgress?.(3, 30)
        const { now } = clock
        clock.now = () => now() - 3_600_000
        onProgress?.(4, 40)
      })
      tracker.track(pinHere(1))
      await expectStatus(1, 'pinned')
      expect(seen).toEqual(['pin_queued', 'pinning', 'pinning 1 10', 'pinning 3 30', 'pinning 4 40', 'pinned'])
      unsubscribe()
      tracker.track(pinHere(2))
      await expectStatus(2, 'pinned')
      expect(seen).toHaveLength(6)
    })

    it('can be stopped twice while a pin is running', async () => {
      const { tracker, connector, pinHere, expectStatus } = await setup()
      connector.before('pin', () => new Promise<void>(() => {}))
      tracker.track(pinHere(1))
      await expectStatus(1, 'pinning')
      await tracker.stop()
      await tracker.stop()
    })
  })
}
