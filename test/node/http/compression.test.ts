/** Tests which responses are compressed, and that compressed listings are still streamed. */
import { once } from 'node:events'
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { get } from 'node:http'
import { text } from 'node:stream/consumers'
import { createBrotliDecompress, createGunzip } from 'node:zlib'
import { expect, test } from 'vitest'
import { respondWith, type Seekable, seekable } from '../../../src/api/http/representation.ts'
import type { ApiRequest } from '../../../src/api/http/response.ts'
import { ApiResponse, jsonText } from '../../../src/api/http/response.ts'
import { linesOf, streamed } from '../../../src/api/http/stream.ts'
import { serveApi } from './serve-api.ts'

const browser = { 'User-Agent': 'Mozilla/5.0', 'Accept-Encoding': 'gzip, deflate' }
const long = JSON.stringify('x'.repeat(5000))

async function fetchFrom (
  respond: (request: ApiRequest) => ApiResponse,
  headers: OutgoingHttpHeaders = browser
): Promise<IncomingMessage> {
  const { base } = await serveApi({ fetch: async (request) => respond(request), close: () => {} })
  const [response] = await once(get(base, { headers, agent: false }), 'response') as [IncomingMessage]
  return response
}

test('compresses a response for a browser, and weakens its ETag', async () => {
  const response = await fetchFrom(() => jsonText(long, 200, [['ETag', '"a"']]))
  expect(response.headers).toMatchObject({ 'content-encoding': 'gzip', vary: 'Accept-Encoding', etag: 'W/"a"' })
  expect(Number(response.headers['content-length'])).toBeLessThan(100)
  expect(await text(response.pipe(createGunzip()))).toBe(`${long}\n`)
})

test('prefers Brotli for a body that is not streamed', async () => {
  const response = await fetchFrom(() => jsonText(long), { ...browser, 'Accept-Encoding': 'gzip, br' })
  expect(response.headers['content-encoding']).toBe('br')
  expect(await text(response.pipe(createBrotliDecompress()))).toBe(`${long}\n`)
})

test.each(
  [
    ["Go's client", { 'User-Agent': 'Go-http-client/1.1', 'Accept-Encoding': 'gzip' }, []],
    ["Node's fetch", { 'User-Agent': 'node', 'Accept-Encoding': 'gzip, deflate' }, []],
    ['a browser that refuses gzip', { ...browser, 'Accept-Encoding': 'br, gzip;q=0' }, []],
    ['a pinned file', browser, [['Content-Length', '5003']]],
    ['a secret', browser, [['Cache-Control', 'no-store']]]
  ] as const
)('does not compress for %s', async (_, requestHeaders, headers) => {
  expect(await text(await fetchFrom(() => jsonText(long, 200, headers), requestHeaders))).toBe(`${long}\n`)
})

test('sends the first line of a listing before the second exists, and keeps the trailer', async () => {
  const received = Promise.withResolvers<void>()
  const items = async function* (): AsyncGenerator<number> {
    yield 0
    await received.promise
    for (let item = 1; item < 30_000; item++) yield item
    throw new Error('the disk failed')
  }
  const response = await fetchFrom((request) => streamed(request, linesOf(items(), (item) => item)))
  let lines = ''
  for await (const chunk of response.pipe(createGunzip())) {
    lines += String(chunk)
    received.resolve()
  }
  expect(lines).toBe(`${[...Array(30_000).keys()].join('\n')}\n`)
  expect(response.trailers).toEqual({ 'x-stream-error': 'the disk failed' })
})

test('stops reading a listing when the browser disconnects', async () => {
  const closed = Promise.withResolvers<string>()
  const endless = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for (;;) yield crypto.getRandomValues(new Uint8Array(4096))
    } finally {
      closed.resolve('closed')
    }
  }
  const response = await fetchFrom((request) => streamed(request, endless()))
  await once(response, 'readable')
  response.destroy()
  expect(await closed.promise).toBe('closed')
})

test('breaks the connection if a body fails', async () => {
  const body = async function* (): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(10)
    throw new Error('the disk failed')
  }
  const headers = [['Content-Type', 'application/json']] as const
  await expect(fetchFrom(() => new ApiResponse({ status: 200, headers, body: body() })).then(text)).rejects.toThrow(
    /aborted|hang up/
  )
})

const siteFile = (type: string, body: Seekable) => (request: ApiRequest): ApiResponse =>
  respondWith({ type, etag: '"a"', body }, request.headers).with([['Vary', 'Accept-Encoding']])

test('compresses the text files of a website for any client, but not ranges or images', async () => {
  const [body, curl] = [seekable(Buffer.from(long)), { 'Accept-Encoding': 'gzip' }]
  const response = await fetchFrom(siteFile('application/rss+xml', body), curl)
  expect(response.headers).toMatchObject({ vary: 'Accept-Encoding', etag: 'W/"a"' })
  expect(await text(response.pipe(createGunzip()))).toBe(long)
  expect(await text(await fetchFrom(siteFile('text/css', body), { ...curl, Range: 'bytes=1-' }))).toBe(long.slice(1))
  expect(await text(await fetchFrom(siteFile('image/png', body), curl))).toBe(long)
})

test('compresses at most 32 streams at a time', async () => {
  const resume = Promise.withResolvers<void>()
  const respond = siteFile('text/css', {
    size: 65_537n,
    async *content () {
      yield new Uint8Array(65_536)
      await resume.promise
      yield new Uint8Array(1)
    }
  })
  const responses = await Promise.all(Array.from({ length: 34 }, async () => await fetchFrom(respond)))
  expect(responses.filter(({ headers }) => headers['content-encoding'] === 'gzip')).toHaveLength(32)
  resume.resolve()
  await Promise.all(responses.map(text))
  expect(await text((await fetchFrom(respond)).pipe(createGunzip()))).toHaveLength(65_537)
})
