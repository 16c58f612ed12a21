/**
 * A mock reverse proxy that handles uploads like nginx: it optionally buffers the whole upload, and it stops forwarding
 * the upload once the response headers arrive.
 */
import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { onTestFinished } from 'vitest'
import { drained } from '../../../node/http/request.ts'
import { collect } from '../../contract/values.ts'

export interface NginxSettings {
  /** The HTTP version used towards the upstream server, like nginx's `proxy_http_version`. */
  readonly version: '1.0' | '1.1'
  /** Whether to read the whole upload before forwarding it, like nginx's `proxy_request_buffering`. */
  readonly isBuffering: boolean
}

const endOfHead = '\r\n\r\n'

async function headOf (client: Socket): Promise<readonly [head: string, rest: Buffer]> {
  let read = Buffer.alloc(0)
  while (!read.includes(endOfHead)) read = Buffer.concat([read, (await once(client, 'data') as [Buffer])[0]])
  client.pause()
  const at = read.indexOf(endOfHead)
  return [read.subarray(0, at).toString('latin1'), read.subarray(at + endOfHead.length)]
}

/** Yields the request body as it arrives, up to its Content-Length. */
async function* bodyOf (client: Socket, begin: Buffer, length: number): AsyncGenerator<Buffer> {
  yield begin
  let left = length - begin.length
  while (left > 0) {
    const chunk = once(client, 'data') as Promise<[Buffer]>
    client.resume()
    const [data] = await chunk
    client.pause()
    left -= data.length
    yield data
  }
}

async function serve (client: Socket, port: number, { version, isBuffering }: NginxSettings): Promise<void> {
  const [head, begin] = await headOf(client)
  const length = Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0)
  let body: AsyncIterable<Buffer> | Iterable<Buffer> = bodyOf(client, begin, length)
  if (isBuffering) body = await collect(bodyOf(client, begin, length))
  const upstream = connect(port, '127.0.0.1').on('error', () => {
    client.destroy()
  })
  let hasResponse = false
  upstream.once('data', () => {
    hasResponse = true
  })
  upstream.pipe(client)
  const [first = '', ...headers] = head.split('\r\n')
  const passed = headers.filter((line) => !/^(?:connection|expect|te|transfer-encoding|keep-alive):/i.test(line))
  upstream.write([first.replace(/1\.1$/, version), ...passed, 'Connection: close', '', ''].join('\r\n'))
  for await (const chunk of body) {
    if (hasResponse) return
    if (!upstream.write(chunk)) await drained(upstream)
  }
}

/** Starts the proxy and returns its port. Each request must have a Content-Length and its own connection. */
export async function mockNginx (port: number, settings: NginxSettings): Promise<number> {
  const clients = new Set<Socket>()
  const server = createServer((client) => {
    clients.add(client.on('error', () => {}))
    serve(client, port, settings).catch(() => {
      client.destroy()
    })
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => {
    for (const client of clients) client.destroy()
    server.close()
  })
  return (server.address() as AddressInfo).port
}
