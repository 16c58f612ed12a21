/** Tests requests between tabs over a real BroadcastChannel and real Web Locks. */
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Api } from '../../../src/api/api.ts'
import type { ClientRequest } from '../../../src/api/client/requests/transport.ts'
import type { ApiRequest } from '../../../src/api/http/response.ts'
import { ApiResponse } from '../../../src/api/http/response.ts'
import { LeaderGoneError } from '../../../web/errors.ts'
import type { TabChannel } from '../../../web/tabs/channel.ts'
import { tabChannel } from '../../../web/tabs/channel.ts'
import type { TabClient } from '../../../web/tabs/client.ts'
import { tabClient } from '../../../web/tabs/client.ts'
import { Election } from '../../../web/tabs/election.ts'
import { maxChunk, window } from '../../../web/tabs/messages.ts'
import { serveTabs } from '../../../web/tabs/server.ts'

const apiOf = (fetch: Api['fetch']): Api => ({ fetch, close: () => {} })
const newName = (): string => `test-tabs-${crypto.randomUUID()}`

function open (name: string): TabChannel {
  const channel = tabChannel(name)
  onTestFinished(() => {
    channel.close()
  })
  return channel
}

function client (name: string): TabClient {
  const tab = tabClient(open(name), { cluster: 'one' })
  onTestFinished(() => {
    tab.close()
  })
  return tab
}

function serve (name: string, fetch: Api['fetch'], leader = crypto.randomUUID()): () => void {
  const stop = serveTabs(open(name), apiOf(fetch), { leader, cluster: 'one' })
  onTestFinished(stop)
  return stop
}

const call = (part: Partial<ClientRequest> = {}): ClientRequest => ({
  method: 'GET',
  url: 'http://tab.invalid/x',
  headers: {},
  signal: new AbortController().signal,
  ...part
})

async function textOf (body: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array<ArrayBuffer>[] = []
  for await (const part of body) parts.push(new Uint8Array(part))
  return await new Blob(parts).text()
}

const echo = async (request: ApiRequest): Promise<ApiResponse> => new ApiResponse({
  status: 202,
  headers: [['Content-Type', 'text/plain']],
  trailers: Promise.resolve([['X-Stream-Error', 'none']]),
  body: `${request.method} ${request.url} ${request.headers.get('X-One') ?? ''} ${
    request.body === null ? '-' : await textOf(request.body)
  }`
})

it('forwards concurrent requests and returns their status, headers, body and trailers', async () => {
  const name = newName()
  serve(name, echo)
  const { transport } = client(name)
  const responses = await Promise.all(Array.from({ length: 50 }, async (_, index) => {
    const response = await transport(
      call({
        method: 'POST',
        headers: { 'X-One': `h${index}` },
        body: index % 2 === 0 ? `b${index}` : new Blob([`b${index}`])
      })
    )
    return [response.status, response.header('content-type'), await textOf(response.body), await response.trailers]
  }))
  expect(responses).toEqual(
    responses.map((
      _,
      index
    ) => [202, 'text/plain', `POST http://tab.invalid/x h${index} b${index}`, [['X-Stream-Error', 'none']]])
  )
})

it('transfers streamed request bodies and large responses intact', async () => {
  const name = newName()
  serve(name, async ({ body }) => new ApiResponse({ status: 200, body: body ?? '' }))
  const { transport } = client(name)
  const sent = Array.from({ length: 40 }, (_, index) => new Uint8Array(maxChunk + 1000).fill(index))
  const { body } = await transport(call({
    method: 'POST',
    body: (async function* () {
      yield* sent
    })()
  }))
  let read = 0
  for await (const part of body) {
    for (const byte of part) {
      if (byte !== Math.floor(read++ / (maxChunk + 1000))) throw new Error(`wrong byte at ${read}`)
    }
  }
  expect(read).toBe(40 * (maxChunk + 1000))
})

it('applies backpressure when the reader is slow', async () => {
  const name = newName()
  let produced = 0
  serve(name, async () =>
    new ApiResponse({
      status: 200,
      body: (async function* () {
        while (true) {
          produced++
          yield new Uint8Array(10)
        }
      })()
    }))
  const { transport } = client(name)
  const { body } = await transport(call())
  await expect.poll(() => produced).toBe(window + 1)
  const reader = body[Symbol.asyncIterator]()
  for (let read = 0; read < 100; read++) await reader.next()
  await expect.poll(() => produced).toBeGreaterThan(100)
  expect(produced).toBeLessThanOrEqual(100 + window + 1)
  await reader.return?.()
})

it('aborts a request when the caller aborts, stops reading or its tab goes away', async () => {
  const name = newName()
  const ended = vi.fn<(url: string) => void>()
  serve(name, async ({ url, signal }) => {
    signal.addEventListener('abort', () => {
      ended(url)
    })
    return new ApiResponse({
      status: 200,
      body: (async function* () {
        while (!signal.aborted) {
          yield new Uint8Array(1)
          await new Promise((later) => setTimeout(later, 1))
        }
      })()
    })
  })
  const { transport } = client(name)
  const abort = new AbortController()
  const given = await transport(call({ url: 'http://tab.invalid/given-up', signal: abort.signal }))
  abort.abort(new Error('enough'))
  await expect(textOf(given.body)).rejects.toThrow('enough')
  await expect.poll(() => ended.mock.calls.flat()).toContain('http://tab.invalid/given-up')

  const read = await transport(call({ url: 'http://tab.invalid/unread' }))
  for await (const _ of read.body) break
  await expect.poll(() => ended.mock.calls.flat()).toContain('http://tab.invalid/unread')

  // Simulates a tab that crashes without sending a message. The leader notices only because the tab's lock is released.
  const frame = document.createElement('iframe')
  document.body.append(frame)
  const locks = frame.contentWindow?.navigator.locks
  if (locks === undefined) throw new Error('no locks in the frame')
  const lost = tabClient(open(name), { cluster: 'one', locks })
  await lost.transport(call({ url: 'http://tab.invalid/crashed' }))
  expect(ended.mock.calls.flat()).not.toContain('http://tab.invalid/crashed')
  frame.remove()
  await expect.poll(() => ended.mock.calls.flat()).toContain('http://tab.invalid/crashed')
})

it('propagates errors from the handler and from the response stream', async () => {
  const name = newName()
  serve(name, async ({ url }) => {
    if (url.endsWith('/call')) throw new Error('no such thing')
    return new ApiResponse({
      status: 200,
      body: (async function* () {
        yield new Uint8Array(1)
        throw new Error('half way')
      })()
    })
  })
  const { transport } = client(name)
  await expect(transport(call({ url: 'http://tab.invalid/call' }))).rejects.toThrow('no such thing')
  const { body } = await transport(call())
  await expect(textOf(body)).rejects.toThrow('half way')
})

it('when the leader tab changes, resends pending GET requests and fails all other requests', async () => {
  const name = newName()
  const { transport } = client(name)
  const early = transport(call())
  const never = async (): Promise<ApiResponse> => await new Promise<ApiResponse>(() => {})
  const stopFirst = serve(
    name,
    async (request) =>
      request.url.endsWith('/now')
        ? new ApiResponse({
          status: 200,
          body: (async function* () {
            yield new Uint8Array(1)
            await never()
          })()
        })
        : request.url.endsWith('/x') && request.method === 'GET' && requests++ === 0
        ? await echo(request)
        : await never()
  )
  let requests = 0
  expect((await early).status).toBe(202)
  const read = transport(call())
  const change = transport(call({ method: 'DELETE' }))
  const begun = await transport(call({ url: 'http://tab.invalid/now' }))
  const rest = textOf(begun.body)
  const failures = Promise.allSettled([change, rest])
  stopFirst()
  serve(name, echo)
  expect(await textOf((await read).body)).toContain('GET')
  for (const result of await failures) {
    expect(result).toEqual({ status: 'rejected', reason: expect.any(LeaderGoneError) as unknown })
  }
})

it('forwards Content-Length so that the reader can track progress', async () => {
  const name = newName()
  serve(name, async () => new ApiResponse({ status: 200, headers: [['Content-Length', '3']], body: 'abc' }))
  const response = await client(name).transport(call())
  expect(response.header('Content-Length')).toBe('3')
  expect(await textOf(response.body)).toBe('abc')
})

it('rejects a request that is too long to forward', async () => {
  const name = newName()
  serve(name, echo)
  await expect(client(name).transport(call({ url: `http://tab.invalid/${'x'.repeat(70_000)}` }))).rejects.toThrow(
    'too long'
  )
})

it('elects one leader at a time, in queue order', async () => {
  const names = { turn: newName(), older: newName() }
  const [first, second, third] = [new Election(names), new Election(names), new Election(names)]
  const { signal } = new AbortController()
  const turn = await first.now()
  expect([turn?.isContested, await second.now(), await third.now()]).toEqual([false, undefined, undefined])
  const led: string[] = []
  const [next, last] = [second.next(signal), third.next(signal)]
  void next.then(() => led.push('second'))
  void last.then(() => led.push('third'))
  await turn?.release()
  const afterwards = await next
  expect(led).toEqual(['second'])
  await afterwards.confirm()
  await afterwards.release()
  await (await last).release()
})

it('marks a takeover as contested if the previous leader has not yet released its lock', async () => {
  const names = { turn: newName(), older: newName() }
  const [first, second] = [new Election(names), new Election(names)]
  const lost = await first.now()
  const next = second.next(new AbortController().signal)
  await second.takeOver()
  const taken = await next
  expect(taken.isContested).toBe(true)
  await lost?.lost
  await expect(lost?.confirm()).rejects.toThrow('another tab')
  await lost?.release()
  await taken.release()
  const after = await first.next(new AbortController().signal)
  expect(after.isContested).toBe(false)
  await after.release()
})
