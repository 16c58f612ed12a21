/** The HTTP client of the content rows. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { ClientRequest, IncomingMessage } from 'node:http'
import { request } from 'node:http'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { crc32 } from 'node:zlib'

export const mebibyte = 2 ** 20
const boundary = 'bench-boundary'

/** Waits until each chunk is sent, so that the form may reuse its buffer. */
async function upload (outgoing: ClientRequest, form: Iterable<Uint8Array | string>): Promise<void> {
  for (const chunk of form) await new Promise((resolve) => outgoing.write(chunk, resolve))
  outgoing.end()
}

async function send (method: string, url: string, form?: Iterable<Uint8Array | string>): Promise<IncomingMessage> {
  const headers = form === undefined ? {} : { 'content-type': `multipart/form-data; boundary=${boundary}` }
  const outgoing = request(url, { method, headers })
  void upload(outgoing, form ?? [])
  const [response] = await once(outgoing, 'response') as [IncomingMessage]
  if ((response.statusCode ?? 500) < 300) return response
  throw new Error(`${method} ${url} returned ${response.statusCode}: ${await text(response)}`)
}

/** Sends a request, and returns the JSON lines of the response. */
export async function call<T> (method: string, url: string, form?: Iterable<Uint8Array | string>): Promise<T[]> {
  const response = await send(method, url, form)
  const lines = (await text(response)).split('\n').filter((line) => line !== '')
  const failure = response.trailers['x-stream-error'] ?? ''
  if (failure !== '') throw new Error(`${method} ${url} failed: ${failure}`)
  return lines.map((line) => JSON.parse(line) as T)
}

/** Polls until the condition holds. Throws after two minutes. */
export async function until (what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + 120_000
  while (!await condition()) {
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}`)
    await sleep(50)
  }
}

/** Incompressible data without repeated blocks, which is cheap to generate again. */
export class TestFile {
  readonly size: number
  readonly #random = randomBytes(mebibyte)

  constructor (mebibytes: number) {
    this.size = mebibytes * mebibyte
  }

  /** Yields the same buffer each time. */
  *chunks (): Generator<Buffer> {
    const chunk = Buffer.from(this.#random)
    for (let index = 0; index < this.size / mebibyte; index++) {
      for (let at = 0; at < mebibyte; at += 4096) chunk.writeUInt32LE(index, at)
      yield chunk
    }
  }

  checksum (): number {
    let sum = 0
    for (const chunk of this.chunks()) sum = crc32(chunk, sum)
    return sum
  }
}

/** Adds files, and returns all entries of the response. The last one is the root. */
export async function addAll (base: string, query: string, files: Iterable<Iterable<Uint8Array>>) {
  function* form (): Generator<Uint8Array | string> {
    let index = 0
    for (const chunks of files) {
      yield `--${boundary}\r\nContent-Disposition: form-data; name="file"; filename="${index++}"\r\n`
        + 'Content-Type: application/octet-stream\r\n\r\n'
      yield* chunks
      yield '\r\n'
    }
    yield `--${boundary}--\r\n`
  }
  return await call<{ cid: string, name: string }>('POST', `${base}/add?stream-channels=true&${query}`, form())
}

/** Adds files, and returns their CIDs. */
export const add = async (...args: Parameters<typeof addAll>): Promise<string[]> =>
  (await addAll(...args)).filter(({ name }) => name !== '').map(({ cid }) => cid)

/**
 * Passes the body of a response to `onData` until that returns false. Each line of `headers` ends with CR LF. Node's
 * HTTP client would need more CPU time than the server.
 */
export async function receive (
  url: string,
  { status = 200, headers = '' },
  onData: (bytes: Buffer) => boolean
): Promise<void> {
  const { hostname: host, port, pathname } = new URL(url)
  let head: string | undefined = ''
  const buffer = Buffer.allocUnsafe(mebibyte)
  const callback = (length: number): boolean => {
    let start = 0
    if (head !== undefined) {
      const before = head.length
      head += buffer.toString('latin1', 0, length)
      const end = head.indexOf('\r\n\r\n')
      if (end < 0) return true
      if (Number(head.slice(9, 12)) !== status) socket.destroy(new Error(`GET ${url} returned ${head.slice(0, end)}`))
      start = end + 4 - before
      head = undefined
    }
    if (start < length && !onData(buffer.subarray(start, length))) socket.destroy()
    return true
  }
  const socket = connect({ host, port: Number(port), onread: { buffer, callback } })
  socket.write(`GET ${pathname} HTTP/1.1\r\nHost: ${host}:${port}\r\n${headers}Connection: close\r\n\r\n`)
  await once(socket.resume(), 'close')
}

/** Downloads a file, and returns its CRC-32. */
export async function download (url: string): Promise<number> {
  let sum = 0
  await receive(url, {}, (bytes) => {
    sum = crc32(bytes, sum)
    return true
  })
  return sum
}

export async function isPinned (base: string, cid: string): Promise<boolean> {
  const [info] = await call<{ peer_map: Record<string, { status: string }> }>('GET', `${base}/pins/${cid}?local=true`)
  return Object.values(info?.peer_map ?? {})[0]?.status === 'pinned'
}

/** Waits until the peer can allocate pins to this many peers. */
export async function untilPeers (base: string, count: number): Promise<void> {
  await until(`${count} peers are known`, async () => {
    const [metrics] = await call<unknown[] | null>('GET', `${base}/monitor/metrics/freespace`)
    return (metrics?.length ?? 0) >= count
  })
}
