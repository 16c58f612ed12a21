/**
 * Tests that the kubo connector never loses an existing pin when a request is aborted or fails. Uses a mock that
 * handles pins as kubo does.
 */
import { multiaddr } from '@multiformats/multiaddr'
import { describe, expect, it, vi } from 'vitest'
import type { Clock } from '../../../../../src/base/component.ts'
import { silentLogger } from '../../../../../src/base/component.ts'
import { newMeasures } from '../../../../../src/base/observations/measures.ts'
import type { KuboPost } from '../../../../../src/content/ipfs/kubo/http.ts'
import type { KuboOptions } from '../../../../../src/content/ipfs/kubo/kubo.ts'
import { KuboConnector } from '../../../../../src/content/ipfs/kubo/kubo.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { TestPinset } from '../../../../contract/tracker.ts'
import { ManualClock, testCid } from '../../../../contract/values.ts'
import type { KuboResponse, Walk } from '../../../../kubo/pins.ts'
import { errorResponse, KuboPins, okResponse } from '../../../../kubo/pins.ts'
import { testTracker } from '../../../cluster/tracker/test-tracker.ts'

const node = multiaddr('/ip4/127.0.0.1/tcp/5001')
const utf8 = new TextEncoder()
const [one, two, three] = [testCid(1), testCid(2), testCid(3)]

/** A DAG walk that never finishes, and rejects when the client disconnects. */
const never: Walk = async (signal) => {
  const { promise, reject } = Promise.withResolvers<never>()
  signal.addEventListener('abort', () => {
    reject(new Error('context canceled'))
  }, { once: true })
  await promise
}

/** Creates a connector to the mock kubo. The `respond` option can override the mock's response to a call. */
function setup (
  { respond, clock, ...options }: KuboOptions & {
    readonly respond?: (call: string) => KuboResponse | undefined,
    readonly clock?: Clock
  } = {}
) {
  const state: { walk: Walk } = { walk: async () => {} }
  const kubo = new KuboPins(async (signal) => {
    await state.walk(signal)
  })
  const requested: string[] = []
  const post: KuboPost = async (url, { signal }) => {
    const { pathname, searchParams } = new URL(url)
    const call = pathname.replace('/api/v0/', '')
    if (call.startsWith('pin/')) {
      requested.push(
        `${call} ${
          searchParams.getAll('arg').map((cid) => [one, two, three].findIndex((each) => each.toString() === cid) + 1)
            .join(' ')
        }`
      )
    }
    const aborted = Promise.withResolvers<never>()
    signal.addEventListener('abort', () => {
      aborted.reject(signal.reason as Error)
    }, { once: true })
    const { status, lines } =
      await Promise.race([aborted.promise, respond?.(call) ?? kubo.handle(call, searchParams, signal)])
        ?? errorResponse(`no ${call}`)
    return {
      status,
      body: (async function* () {
        for (const line of lines) yield utf8.encode(line)
      })()
    }
  }
  const measures = newMeasures()
  return {
    state,
    kubo,
    requested,
    measures,
    connector: new KuboConnector(node, { logger: silentLogger, measures, clock }, { post, ...options })
  }
}

it('does not re-add pins that kubo already has, individually or in a batch', async () => {
  const { state, kubo, requested, connector } = setup({ pinTimeout: 50 })
  await connector.pin(pinWith(one))
  await connector.pin(pinWith(two, { mode: 'direct' }))
  state.walk = never
  requested.length = 0
  await connector.pin(pinWith(one, { name: 'another' }))
  await connector.pin(pinWith(two, { mode: 'direct' }))
  await connector.pinLocal([one])
  expect(requested).toEqual(['pin/ls 1', 'pin/ls 2', 'pin/ls 1'])
  expect([kubo.has(one.toString()), kubo.has(two.toString())]).toEqual([true, true])
})

it('does not re-add pins to kubo when many of them are renamed at once', async () => {
  const { state, kubo, connector } = setup({ pinTimeout: 50 })
  const [pinset, clock] = [new TestPinset(), new ManualClock()]
  const tracker = testTracker({ pinset, connector, clock })
  const trackAll = async (name: string): Promise<void> => {
    for (let number = 1; number <= 200; number++) {
      tracker.track(
        pinset.put({
          ...pinWith(testCid(number), { name, replicationFactorMin: -1, replicationFactorMax: -1 }),
          timestamp: clock.now()
        })
      )
    }
    await vi.waitFor(() => {
      expect(tracker.counts()).toEqual({ pinQueued: 0, pinning: 0, pinError: 0 })
    }, 10_000)
  }
  await tracker.start()
  await trackAll('before')
  expect(kubo.size).toBe(200)
  state.walk = never
  await trackAll('after')
  expect(kubo.size).toBe(200)
})

it('changes a direct pin to a recursive pin, but refuses to change a recursive pin to a direct pin', async () => {
  const { kubo, connector } = setup()
  await connector.pin(pinWith(one, { mode: 'direct' }))
  await connector.pin(pinWith(one))
  expect(await connector.pinStatus(pinWith(one))).toBe('recursive')
  await expect(connector.pin(pinWith(one, { mode: 'direct' }))).rejects.toThrow('already pinned recursively')
  expect(kubo.size).toBe(1)
})

it('sends no pin/add if the pin/ls check fails', async () => {
  let failure: KuboResponse = errorResponse('datastore closed')
  const { requested, connector } = setup({ respond: (call) => call === 'pin/ls' ? failure : undefined })
  for (failure of [errorResponse('datastore closed'), { status: 200, lines: [] }]) {
    await expect(connector.pin(pinWith(one))).rejects.toThrow()
    await expect(connector.pinLocal([one, two])).rejects.toThrow()
  }
  expect(requested.filter((path) => !path.startsWith('pin/ls'))).toEqual([])
})

it('sends pin/ls for queued pins without waiting for kubo to finish the first pin', async () => {
  const { state, requested, connector } = setup()
  const pinset = new TestPinset()
  const tracker = testTracker({ pinset, connector })
  state.walk = never
  for (let number = 1; number <= 10; number++) {
    tracker.track(pinset.put(pinWith(testCid(number), { replicationFactorMin: -1, replicationFactorMax: -1 })))
  }
  await tracker.start()
  await vi.waitFor(() => {
    expect(requested.filter((call) => call.startsWith('pin/ls'))).toHaveLength(10)
  }, 10_000)
  expect(tracker.counts().pinning).toBe(10)
})

it('checks a whole batch with one pin/ls if kubo already had every pin of the previous batch', async () => {
  const { requested, measures, connector } = setup()
  await connector.pinLocal([one, two])
  await connector.pinLocal([one, two])
  requested.length = 0
  await connector.pinLocal([one, two])
  expect(requested).toEqual(['pin/ls 1 2'])
  await connector.pinLocal([one, three, two])
  expect(requested.slice(1)).toEqual(['pin/ls 1 3 2', 'pin/ls 1', 'pin/ls 3', 'pin/ls 2', 'pin/add 3'])
  expect(measures).toMatchObject({ ipfsPins: 3, pinRequests: 3 })
})

it('counts each pin once in the metrics, including the pins of a batch that failed partway', async () => {
  const { state, measures, connector } = setup()
  await connector.pinLocal([one])
  let walks = 0
  state.walk = async () => {
    if (++walks === 2) throw new Error('block was not found locally')
  }
  await expect(connector.pinLocal([one, two, three])).rejects.toThrow('block was not found locally')
  for (const cid of [one, two, three]) await connector.pin(pinWith(cid))
  expect(measures).toMatchObject({ ipfsPins: 3, pinRequests: 3, pinErrors: 0 })
  for (const cid of [one, two, three]) await connector.unpin(cid)
  expect(measures.ipfsPins).toBe(0)
})

describe('pinning with `pinUpdate`', () => {
  const after = pinWith(two, { pinUpdate: one })

  it('uses pin/update and keeps the old pin', async () => {
    const { kubo, requested, measures, connector } = setup()
    await connector.pin(pinWith(one))
    await connector.pin(after)
    await connector.pin(after)
    expect(requested).toEqual(['pin/ls 1', 'pin/add 1', 'pin/ls 2', 'pin/ls 1', 'pin/update 1 2', 'pin/ls 2'])
    expect([kubo.size, measures.ipfsPins]).toEqual([2, 2])
  })

  it('falls back to pin/add if the old CID is not pinned', async () => {
    const { requested, connector } = setup()
    await connector.pin(after)
    expect(requested).toEqual(['pin/ls 2', 'pin/ls 1', 'pin/ls 2', 'pin/add 2'])
  })

  it('does not re-add a CID that another client pinned in the meantime', async () => {
    const { kubo, requested, connector } = setup({
      respond: (call) => {
        if (call !== 'pin/update') return undefined
        void kubo.handle('pin/add', new URLSearchParams({ arg: two.toString() }), new AbortController().signal)
        return errorResponse("'to' cid was already recursively pinned")
      }
    })
    await connector.pin(pinWith(one))
    await connector.pin(after)
    expect(requested).not.toContain('pin/add 2')
    expect(await connector.pinStatus(after)).toBe('recursive')
  })

  it('waits for pin/update as long as blocks arrive, and falls back to pin/add when they stop', async () => {
    const clock = new ManualClock()
    let received = 1
    const { state, requested, connector } = setup({
      clock,
      requestTimeout: 200,
      respond: (call) =>
        call === 'bitswap/stat' ? okResponse({ BlocksReceived: received, Wantlist: [{ '/': 'x' }] }) : undefined
    })
    await connector.pin(pinWith(one))
    state.walk = never
    const pinned = connector.pin(after)
    await vi.waitFor(() => {
      expect(requested).toContain('pin/update 1 2')
    })
    for (; received < 100; received++) await clock.advance(120_000)
    expect(requested).not.toContain('pin/add 2')
    state.walk = async () => {}
    await clock.advance(240_000)
    await pinned
    expect(requested.at(-1)).toBe('pin/add 2')
  })
})
