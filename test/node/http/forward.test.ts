/** Tests streaming request forwarding over TCP and Unix sockets. */
import { once } from 'node:events'
import type { IncomingMessage, RequestListener } from 'node:http'
import { createServer, request as httpRequest } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { createForwarder } from '../../../node/http/forward.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { serveApi } from './serve-api.ts'

/** Starts an upstream server and a forwarding server in front of it. Returns the forwarding server's port. */
async function serve (listener: RequestListener, socketPath?: string): Promise<number> {
  const upstream = createServer(listener)
  await new Promise<void>((resolve) => {
    if (socketPath === undefined) upstream.listen(0, '127.0.0.1', resolve)
    else upstream.listen(socketPath, resolve)
  })
  const { forward, close } = createForwarder(
    socketPath === undefined
      ? { host: '127.0.0.1', port: (upstream.address() as AddressInfo).port, secure: false }
      : { socketPath }
  )
  onTestFinished(() => {
    close()
    upstream.closeAllConnections()
    upstream.close()
  })
  return (await serveApi({ fetch: forward, close: () => {} })).port
}

async function call (
  port: number,
  method: string,
  path: string,
  headers: Record<string, string> = {},
  body?: string
): Promise<IncomingMessage & { readonly text: string }> {
  const outgoing = httpRequest({ host: '127.0.0.1', port, method, path, headers })
  outgoing.end(body)
  const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
  return Object.assign(incoming, { text: await text(incoming) })
}

const echo: RequestListener = (incoming, outgoing) => {
  void text(incoming).then((body) => {
    outgoing.writeHead(299, { 'X-Own': ['a', 'b'], Trailer: 'X-Stream-Error', 'Set-Cookie': ['one', 'two'] })
    outgoing.write(JSON.stringify({ method: incoming.method, url: incoming.url, headers: incoming.headers, body }))
    outgoing.addTrailers({ 'X-Stream-Error': 'half of it' })
    outgoing.end()
  })
}

test('forwards the method, path, headers and body, and returns the status, headers, body and trailers unchanged', async () => {
  const port = await serve(echo)
  const response = await call(port, 'POST', '/api/v0//x/../y?arg=%2Fa+b&arg=%C3%BC', {
    'X-Given': 'yes',
    Host: 'cluster.example',
    Connection: 'close, X-Hop',
    'X-Hop': 'no'
  }, 'hello')
  expect([response.statusCode, response.headers['x-own'], response.headers['set-cookie'], response.trailers]).toEqual([
    299,
    'a, b',
    ['one', 'two'],
    { 'x-stream-error': 'half of it' }
  ])
  const seen = JSON.parse(response.text) as { url: string, body: string, headers: Record<string, string> }
  expect(seen).toMatchObject({
    method: 'POST',
    url: '/api/v0//x/../y?arg=%2Fa+b&arg=%C3%BC',
    body: 'hello',
    headers: { 'x-given': 'yes', host: 'cluster.example', 'x-forwarded-for': '127.0.0.1' }
  })
  expect(seen.headers['x-hop']).toBeUndefined()
})

test('preserves the headers of requests and responses that have no body', async () => {
  const port = await serve((incoming, outgoing) => {
    if (incoming.method === 'HEAD') outgoing.writeHead(200, { 'Content-Length': '12345' })
    else if (incoming.method === 'DELETE') outgoing.writeHead(304, { Etag: '"x"' })
    else {
      outgoing.writeHead(200, {
        'Content-Length': String(Buffer.byteLength(incoming.headers['content-length'] ?? 'none'))
      }).write(incoming.headers['content-length'] ?? 'none')
    }
    outgoing.end()
  })
  expect((await call(port, 'HEAD', '/')).headers['content-length']).toBe('12345')
  expect(await call(port, 'DELETE', '/')).toMatchObject({ statusCode: 304, text: '', headers: { etag: '"x"' } })
  expect((await call(port, 'POST', '/', { 'Content-Length': '0' })).text).toBe('0')
})

test('forwards to a Unix socket', async () => {
  const folder = await temporaryFolder()
  const port = await serve(echo, join(folder, 'api'))
  expect(JSON.parse((await call(port, 'PUT', '/x', {}, 'over a socket')).text)).toMatchObject({
    method: 'PUT',
    url: '/x',
    body: 'over a socket'
  })
})

test('streams the response while the upload is still in progress', async () => {
  const port = await serve((incoming, outgoing) => {
    outgoing.flushHeaders()
    incoming.on('data', (data: Buffer) => outgoing.write(data))
    incoming.on('end', () => outgoing.end())
  })
  const outgoing = httpRequest({ host: '127.0.0.1', port, method: 'POST', path: '/' })
  outgoing.write('one')
  const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
  const reader = incoming[Symbol.asyncIterator]()
  expect(String((await reader.next()).value)).toBe('one')
  outgoing.end('two')
  expect(String((await reader.next()).value)).toBe('two')
})

test('propagates a client disconnect to the upstream, and an upstream failure to the client', async () => {
  const upstreamClosed = Promise.withResolvers<void>()
  const port = await serve((incoming, outgoing) => {
    outgoing.write('first')
    if (incoming.url === '/break') {
      setImmediate(() => {
        outgoing.destroy()
      })
    } else outgoing.on('close', upstreamClosed.resolve)
  })
  const outgoing = httpRequest({ host: '127.0.0.1', port, method: 'POST', path: '/wait' }).on('error', () => {})
  outgoing.end()
  const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
  incoming.on('error', () => {})
  outgoing.destroy()
  await upstreamClosed.promise
  await expect(call(port, 'POST', '/break')).rejects.toThrow()
})
