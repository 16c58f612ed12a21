/** Tests that the subscriptions of a client share one event stream, without affecting each other. */
import * as fc from 'fast-check'
import { expect, it, onTestFinished } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { type EventsRequest, JsonClient, localTransport, type Transport } from '../../../../src/api/client.ts'
import { type Notice, SharedEvents } from '../../../../src/api/client/shared-events.ts'
import { maxWaitingEvents } from '../../../../src/api/events.ts'
import { ManualClock, testCid } from '../../../contract/values.ts'
import { sleep } from '../../../contract/waiting.ts'
import { alpha, beta, MemoryCluster } from '../memory-cluster.ts'

/** `intercept` wraps the transport. */
function setUp (intercept = (send: Transport): Transport => send) {
  const [cluster, clock, end] = [new MemoryCluster(), new ManualClock(), new AbortController()]
  const api = createApi(cluster, { clock: new ManualClock() })
  const send = intercept(localTransport(api))
  const requests: Array<Parameters<Transport>[0]> = []
  const transport: Transport = async (request) => {
    requests.push(request)
    return await send(request)
  }
  const shared = new SharedEvents(new JsonClient({ transport }), clock)
  onTestFinished(() => end.abort())

  /** Collects the notices of a new subscription. `ended` resolves with its error, if it has one. */
  function subscribe (request: EventsRequest) {
    const [notices, left, begun] = [[] as Notice[], new AbortController(), Promise.withResolvers<void>()]
    const read = async (): Promise<void> => {
      for await (const batch of shared.notices({ ...request, signal: AbortSignal.any([left.signal, end.signal]) })) {
        if (batch.some(({ type }) => type === 'subscribed')) begun.resolve()
        notices.push(...batch.filter(({ type }) => type !== 'subscribed'))
      }
    }
    return { notices, begun: begun.promise, ended: read().catch((error: unknown) => error), leave: () => left.abort() }
  }
  const open = () => requests.filter(({ signal }) => !signal.aborted)
  return { cluster, api, clock, shared, requests, open, subscribe, emit: cluster.emitter.emit.bind(cluster.emitter) }
}

const removals = { types: ['pin:removed'] } as const
const removed = (index: number) => ({ type: 'pin:removed', data: testCid(index).toString() })

it('opens one stream for the events that are wanted, and closes it after the last subscription', async () => {
  const { cluster, requests, open, subscribe, emit } = setUp()
  const all = Array.from({ length: 8 }, (_, index) => subscribe({ ...removals, cids: [testCid(index)] }))
  await Promise.all(all.map(({ begun }) => begun))
  const late = subscribe({ ...removals, cids: [testCid(0)] })
  await late.begun
  for (let index = 0; index < 8; index++) emit('pin:removed', testCid(index))
  await expect.poll(() => all.map(({ notices }) => notices)).toEqual(all.map((_, index) => [removed(index)]))
  expect([requests.length, cluster.listeners]).toEqual([1, 1])

  for (const { leave } of all) leave()
  emit('pin:removed', testCid(0))
  await expect.poll(() => late.notices).toEqual([removed(0), removed(0)])
  late.leave()
  await expect.poll(() => [open().length, cluster.listeners]).toEqual([0, 0])
})

it('filters the events about the server itself by its ID', async () => {
  const { cluster, subscribe, emit } = setUp()
  const [own, other] = [subscribe({ peers: [alpha] }), subscribe({ peers: [beta] })]
  await other.begun
  emit('sync:progressed', cluster.sync())
  emit('peer:connected', beta)
  await expect.poll(() => other.notices).toMatchObject([{ type: 'peer:connected' }])
  expect(own.notices).toMatchObject([{ type: 'sync:progressed' }])
})

it('neither loses nor repeats an event when streams replace each other', async () => {
  const steps = fc.array(fc.constantFrom('emit', 'emit', 'subscribe', 'wait', 'wait'), { maxLength: 40 })
  const delays = fc.array(fc.integer({ min: 0, max: 60 }), { minLength: 1, maxLength: 9 })
  await fc.assert(
    fc.property(steps, delays, async (actions, ticks) => {
      let turn = 0
      const delay = async (): Promise<void> => {
        for (let left = ticks[turn++ % ticks.length] ?? 0; left > 0; left--) await Promise.resolve()
      }
      const { open, subscribe, emit } = setUp((send) => async (request) => {
        await delay()
        const response = await send(request)
        const body = async function* (): AsyncGenerator<Uint8Array> {
          for await (const chunk of response.body) yield await delay().then(() => chunk)
        }
        return { ...response, body: body() }
      })
      const all = [subscribe({ ...removals, cids: [testCid(0), testCid(1), testCid(2)] })]
      await all[0]?.begun
      const emitted: number[] = []
      for (const action of actions) {
        if (action === 'emit') emit('pin:removed', testCid((emitted.push(emitted.length % 3) - 1) % 3))
        else if (action === 'subscribe') all.push(subscribe({ ...removals, cids: [testCid(10 + all.length)] }))
        else await delay()
      }
      await Promise.all(all.map(({ begun }) => begun))
      await sleep(0)
      expect(all[0]?.notices).toEqual(emitted.map(removed))
      expect(open()).toHaveLength(1)
      for (const { leave } of all) leave()
    }),
    { seed: 1 }
  )
})

it('reports that events may be missing if the server cannot hand over a stream', async () => {
  const { open, subscribe, emit } = setUp((send) => async (request) =>
    await send({ ...request, url: request.url.replace(/&replaces=.*/, '') })
  )
  const first = subscribe(removals)
  await first.begun
  const second = subscribe({})
  await second.begun
  emit('pin:removed', testCid(0))
  await expect.poll(() => second.notices).toEqual([removed(0)])
  expect(first.notices).toEqual([{ type: 'events:dropped', data: 0 }, removed(0)])
  expect(open().map(({ url }) => new URL(url).searchParams.has('types'))).toEqual([false])
})

it('fails only the new subscription if it is invalid, or its stream cannot be opened', async () => {
  const { subscribe, emit } = setUp((send) => async (request) => {
    if (request.url.includes('replaces')) throw new Error('connection refused')
    return await send(request)
  })
  const first = subscribe(removals)
  await first.begun
  expect(await subscribe({ ...removals, cids: ['x'] }).ended).toMatchObject({ code: 400 })
  expect(await subscribe({}).ended).toMatchObject({ code: 0, message: expect.stringContaining('refused') as string })
  emit('pin:removed', testCid(0))
  await expect.poll(() => first.notices).toEqual([removed(0)])
})

it('drops the events of a slow subscription, without delaying the others', async () => {
  const { shared, subscribe, emit } = setUp()
  const [slow, fast] = [shared.notices(removals), subscribe(removals)]
  await slow.next()
  const cid = testCid(0)
  for (const count of [maxWaitingEvents, 1]) {
    const expected = fast.notices.length + count
    for (let index = 0; index < count; index++) emit('pin:removed', cid)
    await expect.poll(() => fast.notices.length, { timeout: 30_000 }).toBe(expected)
  }
  expect((await slow.next()).value).toEqual([{ type: 'events:dropped', data: maxWaitingEvents }, removed(0)])
  await slow.return(undefined)
})

it('ends all subscriptions when the server closes the stream, and fails them if it is silent', async () => {
  const { api, clock, subscribe } = setUp()
  const silent = [subscribe(removals), subscribe({})]
  await silent[1]?.begun
  await clock.advance(70_000)
  for (const { ended } of silent) expect(await ended).toMatchObject({ code: 0, message: 'the server is silent' })

  const closed = [subscribe(removals), subscribe({})]
  await closed[1]?.begun
  api.close()
  for (const { ended } of closed) expect(await ended).toBeUndefined()
})
