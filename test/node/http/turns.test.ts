/** A short request is answered before a long answer goes on; a long one ends all the same. */
import { expect, onTestFinished, test } from 'vitest'
import { createHttpServer } from '../../../node/http/server.ts'
import type { TurnsOptions } from '../../../node/http/turns.ts'
import { Turns } from '../../../node/http/turns.ts'
import type { ApiRequest } from '../../../src/api/http/response.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { silentLogger } from '../../../src/component.ts'

const pieces = 100
const piece = new Uint8Array(20_000).fill(10)
const turn = async (): Promise<void> => {
  await new Promise((resolve) => {
    setImmediate(resolve)
  })
}
/** Longer than any test. */
const long = 600_000

test('a long answer waits until all short requests are answered', async () => {
  const turns = new Turns({ patience: long, short: long })
  await turns.next()
  const [first, second] = [turns.begin(), turns.begin()]
  let gone = 0
  const going = [turns.next(), turns.next()].map(async (next) => {
    await next
    gone++
  })
  await expect.poll(() => turns.waiting).toBe(2)
  first()
  await turn()
  expect(gone).toBe(0)
  second()
  await Promise.all(going)
  expect(turns.waiting).toBe(0)
})

test('however many long answers there are, a few go on in one turn of the loop', async () => {
  const turns = new Turns()
  let gone = 0
  const all = Promise.all(Array.from({ length: 100 }, async () => {
    await turns.next()
    gone++
  }))
  for (let before = 0; gone < 100; before = gone) {
    await turn()
    expect(gone - before).toBeLessThanOrEqual(8)
  }
  await all
})

test('it waits no longer than its patience, and not for requests that are no short ones', async () => {
  const impatient = new Turns({ patience: 1, short: long })
  impatient.begin()
  await impatient.next()
  // nothing is left of those that have gone on, however long the others take
  expect(impatient.waiting).toBe(0)
  const used = new Turns({ patience: long, short: -1 })
  used.begin()
  await used.next()
})

/** `/long` streams pieces until it may end; what else is asked for, `answer` answers. */
async function serve (answer: () => Promise<void>, mayEnd: (pieces: number) => boolean, turns?: TurnsOptions) {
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
      await answer()
      return new ApiResponse({ status: 200, body: 'short' })
    }
  }
  const server = createHttpServer(
    { api, logger: silentLogger },
    { listen: ['/ip4/127.0.0.1/tcp/0'], accessLog: () => {}, turns }
  )
  await server.start()
  onTestFinished(async () => {
    await server.stop()
  })
  const base = `http://127.0.0.1:${server.addresses()[0]?.split('/').at(-1)}`
  return {
    made,
    started: started.promise,
    get: async (path: string) => (await (await fetch(`${base}${path}`)).arrayBuffer()).byteLength
  }
}

test('nothing of a long answer is made while a short request is', async () => {
  const asked = Promise.withResolvers<void>()
  const answered = Promise.withResolvers<void>()
  let mayEnd = false
  const { made, started, get } = await serve(
    async () => {
      asked.resolve()
      await answered.promise
    },
    () => mayEnd,
    { patience: long, short: long }
  )
  const whole = get('/long')
  await started
  const short = get('/short')
  await asked.promise
  const before = made.pieces
  for (let turns = 0; turns < 50; turns++) await turn()
  // One may have been asked for already.
  expect(made.pieces).toBeLessThanOrEqual(before + 1)
  answered.resolve()
  await short
  await expect.poll(() => made.pieces).toBeGreaterThan(before + 1)
  mayEnd = true
  expect(await whole).toBe(made.pieces * piece.length)
})

test('a long answer ends although short requests never do', async () => {
  const { started, get } = await serve(async () => {
    for (let turns = 0; turns < 3; turns++) await turn()
  }, (made) => made === pieces)
  let done = false
  const whole = get('/long').finally(() => {
    done = true
  })
  await started
  const asking = Array.from({ length: 8 }, async () => {
    while (!done) await get('/short')
  })
  expect(await whole).toBe(pieces * piece.length)
  await Promise.all(asking)
})
