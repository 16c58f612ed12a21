/** Checks that short requests take priority over streamed responses, and that streamed responses still complete. */
import { expect, test } from 'vitest'
import type { TurnsOptions } from '../../../node/http/response-scheduler.ts'
import { ResponseScheduler } from '../../../node/http/response-scheduler.ts'
import type { ApiRequest } from '../../../src/api/http/response.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { serveApi } from './serve-api.ts'

const pieces = 100
const piece = new Uint8Array(20_000).fill(10)
const nextTick = async (): Promise<void> => {
  await new Promise((resolve) => {
    setImmediate(resolve)
  })
}
/** A duration longer than any test, in ms. */
const long = 600_000

test('a streamed response waits until all short requests are complete', async () => {
  const turns = new ResponseScheduler({ patience: long, short: long })
  await turns.next()
  const [first, second] = [turns.begin(), turns.begin()]
  let resumed = 0
  const going = [turns.next(), turns.next()].map(async (next) => {
    await next
    resumed++
  })
  await expect.poll(() => turns.waiting).toBe(2)
  first()
  await nextTick()
  expect(resumed).toBe(0)
  second()
  await Promise.all(going)
  expect(turns.waiting).toBe(0)
})

test('only a few streamed responses continue per event loop turn, however many are waiting', async () => {
  const turns = new ResponseScheduler()
  let resumed = 0
  const all = Promise.all(Array.from({ length: 100 }, async () => {
    await turns.next()
    resumed++
  }))
  for (let before = 0; resumed < 100; before = resumed) {
    await nextTick()
    expect(resumed - before).toBeLessThanOrEqual(8)
  }
  await all
})

test('a streamed response waits for short requests only up to a time limit, and never waits for long requests', async () => {
  const impatient = new ResponseScheduler({ patience: 1, short: long })
  impatient.begin()
  await impatient.next()
  // Once the response has resumed, `waiting` must be 0, even though the short request is still running.
  expect(impatient.waiting).toBe(0)
  const used = new ResponseScheduler({ patience: long, short: -1 })
  used.begin()
  await used.next()
})

/**
 * Starts a test server. `/long` streams chunks until `mayEnd` returns true. Any other path responds once `respond`
 * resolves.
 */
async function serve (respond: () => Promise<void>, mayEnd: (pieces: number) => boolean, turns?: TurnsOptions) {
  const started = Promise.withResolvers<void>()
  const made = { pieces: 0 }
  async function* body (): AsyncGenerator<Uint8Array> {
    for (; !mayEnd(made.pieces); made.pieces++) {
      started.resolve()
      yield piece
    }
  }
  const api = {
    close: () => {},
    fetch: async ({ url }: ApiRequest) => {
      if (url.endsWith('/long')) return new ApiResponse({ status: 200, body: body() })
      await respond()
      return new ApiResponse({ status: 200, body: 'short' })
    }
  }
  const { base } = await serveApi(api, { turns })
  return {
    made,
    started: started.promise,
    get: async (path: string) => (await (await fetch(`${base}${path}`)).arrayBuffer()).byteLength
  }
}

test('a streamed response produces no chunks while a short request is running', async () => {
  const requested = Promise.withResolvers<void>()
  const responded = Promise.withResolvers<void>()
  let mayEnd = false
  const { made, started, get } = await serve(
    async () => {
      requested.resolve()
      await responded.promise
    },
    () => mayEnd,
    { patience: long, short: long }
  )
  const whole = get('/long')
  await started
  const short = get('/short')
  await requested.promise
  const before = made.pieces
  for (let turns = 0; turns < 50; turns++) await nextTick()
  // Allow for one chunk that was requested before the short request started.
  expect(made.pieces).toBeLessThanOrEqual(before + 1)
  responded.resolve()
  await short
  await expect.poll(() => made.pieces).toBeGreaterThan(before + 1)
  mayEnd = true
  expect(await whole).toBe(made.pieces * piece.length)
})

test('a streamed response completes despite a constant stream of short requests', async () => {
  const { started, get } = await serve(async () => {
    for (let turns = 0; turns < 3; turns++) await nextTick()
  }, (made) => made === pieces)
  let done = false
  const whole = get('/long').finally(() => {
    done = true
  })
  await started
  const clients = Array.from({ length: 8 }, async () => {
    while (!done) await get('/short')
  })
  expect(await whole).toBe(pieces * piece.length)
  await Promise.all(clients)
})
