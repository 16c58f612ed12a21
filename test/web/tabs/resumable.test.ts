/**
 * Checks that when the leader tab (the tab that runs the peer) changes during a request, the caller still receives
 * every byte once and in order.
 */
import { expect, it } from 'vitest'
import type { ClientRequest, ClientResponse } from '../../../src/api/client/requests/transport.ts'
import { LeaderGoneError } from '../../../web/errors.ts'
import { resumable } from '../../../web/tabs/resumable.ts'

interface MockResponse {
  readonly status?: number
  readonly parts: readonly string[]
  readonly breaks?: boolean
}

const encoder = new TextEncoder()
const call = (method: ClientRequest['method'], path: string, more: Partial<ClientRequest> = {}): ClientRequest => ({
  method,
  url: `http://tab.invalid${path}`,
  headers: {},
  signal: new AbortController().signal,
  ...more
})

/**
 * Sends a request to a sequence of mock leaders. Returns the requests that they received and the text that the caller
 * read.
 */
async function read (
  request: ClientRequest,
  responses: ReadonlyArray<MockResponse | undefined>
): Promise<{ readonly text: string, readonly requests: readonly ClientRequest[], readonly trailers: unknown }> {
  const requests: ClientRequest[] = []
  const send = async (given: ClientRequest): Promise<ClientResponse> => {
    const mock = responses[requests.length]
    requests.push(given)
    if (mock === undefined) throw new LeaderGoneError()
    const { status = 200, parts, breaks = false } = mock
    return {
      status,
      header: () => null,
      trailers: breaks ? new Promise(() => {}) : Promise.resolve([['x-end', String(requests.length)]]),
      body: (async function* () {
        for (const part of parts) yield encoder.encode(part)
        if (breaks) throw new LeaderGoneError()
      })()
    }
  }
  const response = await resumable({ send, isHere: () => false, isOver: () => requests.length === responses.length })(
    request
  )
  const decoder = new TextDecoder()
  let text = ''
  for await (const part of response.body) text += decoder.decode(part, { stream: true })
  return { text, requests, trailers: await response.trailers }
}

it('resumes a download where it stopped, whether or not the new leader honors the range', async () => {
  const whole = await read(call('GET', '/ipfs/x'), [
    { parts: ['abc', 'de'], breaks: true },
    undefined,
    { status: 206, parts: ['f'], breaks: true },
    { status: 200, parts: ['ab', 'cdef', 'gh'] }
  ])
  expect(whole.text).toBe('abcdefgh')
  expect(whole.trailers).toEqual([['x-end', '4']])
  expect(whole.requests.map(({ headers }) => headers['Range'])).toEqual([undefined, 'bytes=5-', 'bytes=5-', 'bytes=6-'])
  const rest = await read(call('GET', '/ipfs/x', { headers: { Range: 'bytes=100-' } }), [
    { status: 206, parts: ['a'], breaks: true },
    { status: 206, parts: ['b'] }
  ])
  expect([rest.text, rest.requests[1]?.headers['Range']]).toEqual(['ab', 'bytes=101-'])
})

it('resends an upload and reports each file once', async () => {
  const { text, requests } = await read(
    call('POST', '/add?name=x', {
      body: (async function* () {
        yield encoder.encode('file')
      })()
    }),
    [undefined, { parts: ['{"a":1}\n{"b"'], breaks: true }, { parts: ['{"a":1}\n\n', '{"b":2}\n{"e":3}'] }]
  )
  expect(text).toBe('{"a":1}\n\n{"b":2}\n{"e":3}')
  for (const { body } of requests) expect(await (body as Blob).text()).toBe('file')
})

it('resumes an event stream and emits events:dropped', async () => {
  const event = (type: string): string => `event: ${type}\ndata: 1\n\n`
  const { text } = await read(call('GET', '/events'), [
    { parts: [event('one'), 'event: half'], breaks: true },
    { parts: [event('two')] },
    { parts: [event('three')] }
  ])
  const dropped = 'event: events:dropped\ndata: 0\n\n'
  expect(text).toBe(event('one') + dropped + event('two') + dropped + event('three'))
})

it('does not retry pin requests, and does not retry any request that gets an error status', async () => {
  await expect(read(call('POST', '/pins/x'), [undefined, { parts: ['done'] }])).rejects.toThrow(LeaderGoneError)
  expect((await read(call('GET', '/ipfs/x'), [{ status: 404, parts: ['none'] }])).text).toBe('none')
})
