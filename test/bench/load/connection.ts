/**
 * A minimal keep-alive HTTP client on a raw socket, with one request at a time. node:http needs 0.17 ms of CPU per
 * request, which would distort the results because the load generator shares the machine with the server.
 */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { connect } from 'node:net'

export interface SmallResponse {
  readonly status: number
  /** The status line and the headers. */
  readonly head: string
  /** The raw body, including chunk framing if the response was chunked. */
  readonly text: string
  /** Milliseconds from the first byte sent to the last byte received. */
  readonly total: number
}

interface PendingRequest {
  readonly start: number
  readonly resolve: (response: SmallResponse) => void
  readonly reject: (error: Error) => void
}

export class Connection {
  readonly #socket: Socket
  readonly #host: string
  #waiting: PendingRequest | undefined
  #text = ''

  private constructor (base: string) {
    const { hostname, port, host } = new URL(base)
    const buffer = Buffer.alloc(65_536)
    const callback = (length: number): boolean => {
      this.#text += buffer.toString('latin1', 0, length)
      this.#parseResponse()
      return true
    }
    this.#host = host
    this.#socket = connect({ port: Number(port), host: hostname, noDelay: true, onread: { buffer, callback } })
    this.#socket.on('error', (error) => {
      this.#fail(error)
    })
    this.#socket.on('close', () => {
      this.#fail(new Error(`${host} closed the connection`))
    })
  }

  static async open (base: string): Promise<Connection> {
    const connection = new Connection(base)
    await once(connection.#socket, 'connect')
    return connection
  }

  /** Sends a request. The response must be small. Each line of `headers` ends with CR LF. */
  async request (
    method: string,
    path: string,
    { host = this.#host, headers = '' }: { readonly host?: string | undefined, readonly headers?: string } = {}
  ): Promise<SmallResponse> {
    return await new Promise((resolve, reject) => {
      if (this.#waiting !== undefined || this.#socket.destroyed) {
        reject(new Error('the connection is busy or closed'))
        return
      }
      this.#waiting = { start: performance.now(), resolve, reject }
      this.#socket.write(
        `${method} ${path} HTTP/1.1\r\nHost: ${host}\r\n${headers}${
          method === 'GET' ? '' : 'Content-Length: 0\r\n'
        }\r\n`
      )
    })
  }

  close (): void {
    this.#socket.destroy()
  }

  #parseResponse (): void {
    const end = this.#text.indexOf('\r\n\r\n')
    if (end < 0 || this.#waiting === undefined) return
    const head = this.#text.slice(0, end)
    const headers = head.toLowerCase()
    const body = this.#text.slice(end + 4)
    const length = /\r\ncontent-length: *(\d+)/.exec(headers)?.[1]
    const chunked = headers.includes('\r\ntransfer-encoding: chunked')
    if (chunked ? !body.endsWith('0\r\n\r\n') : body.length < Number(length ?? 0)) return
    const { start, resolve } = this.#waiting
    this.#waiting = undefined
    this.#text = ''
    resolve({ status: Number(headers.slice(9, 12)), head, text: body, total: performance.now() - start })
  }

  #fail (error: Error): void {
    this.#waiting?.reject(error)
    this.#waiting = undefined
  }
}

/** Runs `body` on `count` connections concurrently, then closes them. */
export async function onConnections (
  base: string,
  count: number,
  body: (connection: Connection) => Promise<void>
): Promise<void> {
  const connections = await Promise.all(Array.from({ length: count }, async () => await Connection.open(base)))
  try {
    await Promise.all(connections.map(body))
  } finally {
    for (const connection of connections) connection.close()
  }
}

export interface Listing {
  readonly lines: number
  /** Milliseconds until the first and the last byte. */
  readonly firstByte: number
  readonly total: number
}

/**
 * Reads a listing and counts its lines. It does not decode the chunked encoding, because a Go peer sends each line as a
 * separate chunk. `onStart` is called at the first byte.
 */
export async function readListing (base: string, path: string, onStart?: () => void): Promise<Listing> {
  const { hostname, port, host } = new URL(base)
  const buffer = Buffer.alloc(1 << 18)
  const start = performance.now()
  let [lines, firstByte, status, lastByte] = [0, 0, '', 0]
  const callback = (length: number): boolean => {
    const data = buffer.subarray(0, length)
    if (firstByte === 0) {
      firstByte = performance.now() - start
      status = data.toString('latin1', 9, 12)
      onStart?.()
    }
    // HTTP's own lines end with CR LF.
    for (let at = data.indexOf(10); at >= 0; at = data.indexOf(10, at + 1)) {
      if ((data[at - 1] ?? lastByte) !== 13) lines++
    }
    lastByte = data[length - 1] ?? 0
    return true
  }
  const socket = connect({ port: Number(port), host: hostname, onread: { buffer, callback } })
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`)
  await once(socket, 'close')
  if (status !== '200') throw new Error(`GET ${path} on ${base} returned ${status}`)
  return { lines, firstByte, total: performance.now() - start }
}
