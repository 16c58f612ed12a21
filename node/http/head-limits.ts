/**
 * Enforces separate size limits for a request's URL and headers. Node itself has only one combined limit, and its error
 * response does not state that limit.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { STATUS_CODES } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Problem } from '../../src/api/http/problem.ts'
import type { ApiResponse } from '../../src/api/http/response.ts'
import { failureWith } from '../../src/api/http/response.ts'
import { codeOf } from '../system/files.ts'

/** Maximum URL length, in bytes. It fits the 1,000 CIDs of a Pinning Service query, even with 512-bit hashes. */
const maxUrlBytes = 128 * 1024
/** Number of header bytes accepted beyond `max_header_bytes`, as in the Go implementation. */
const headerSlack = 4096
/**
 * How long a client may keep sending after its request was rejected, in ms. Closing the socket sooner could reset the
 * connection before the client reads the error response.
 */
const lingerTime = 1000

/** Maps the codes of client errors to the HTTP status that Node responds with. Unlisted codes get status 400. */
const statuses: Readonly<Record<string, number>> = { HPE_CHUNK_EXTENSIONS_OVERFLOW: 413, ERR_HTTP_REQUEST_TIMEOUT: 408 }

export class HeadLimits {
  readonly #headers: number
  readonly #url: number
  readonly #problem: Problem
  /** The latest response of each connection. */
  readonly #responses = new WeakMap<Duplex, ServerResponse>()

  constructor (maxHeaderBytes = 4096, problem: Problem = failureWith) {
    this.#headers = maxHeaderBytes + headerSlack
    this.#url = Math.max(maxUrlBytes, this.#headers)
    this.#problem = problem
  }

  /** The combined size limit to pass to Node's parser, in bytes. It covers the URL and all header names and values. */
  get total (): number {
    return this.#url + this.#headers + 1
  }

  #tooLarge (): ApiResponse {
    return this.#problem(
      431,
      `the request URL exceeds ${this.#url} bytes or the headers exceed ${this.#headers} bytes in total. Split the request into smaller ones, or raise max_header_bytes`,
      [['Connection', 'close']]
    )
  }

  /** Returns an error response if the request exceeds a limit. Must be called for every request. */
  check ({ url = '', rawHeaders, socket }: IncomingMessage, outgoing: ServerResponse): ApiResponse | undefined {
    this.#responses.set(socket, outgoing)
    const headers = rawHeaders.reduce((sum, text) => sum + text.length, 0)
    return url.length > this.#url || headers > this.#headers ? this.#tooLarge() : undefined
  }

  /** Handles a parser error or a timeout as Node does, but adds a response body that states the size limits. */
  onClientError (error: Error, socket: Duplex): void {
    const code = codeOf(error) ?? ''
    if (code !== 'ERR_HTTP_REQUEST_TIMEOUT') {
      this.#reject(code, socket)
      return
    }
    // Timers run before sockets are read. If this process was busy or suspended, the headers may have arrived long ago.
    const previous = this.#responses.get(socket)
    setImmediate(() => {
      if (this.#responses.get(socket) === previous) this.#reject(code, socket)
    })
  }

  #reject (code: string, socket: Duplex): void {
    const isTooLarge = code === 'HPE_HEADER_OVERFLOW'
    // Ignore repeats: the parser reports the same error for each further chunk of the request.
    if (isTooLarge && socket.writableEnded) return
    const response = this.#responses.get(socket)
    const isResponding = response?.headersSent === true && !response.writableFinished
    if (!socket.writable || isResponding) {
      socket.destroy()
    } else if (isTooLarge) {
      const { body } = this.#tooLarge()
      const text = typeof body === 'string' ? body : ''
      socket.end(
        `${headOf(431)}Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`
      )
      setTimeout(() => socket.destroy(), lingerTime).unref()
    } else {
      socket.write(`${headOf(statuses[code] ?? 400)}\r\n`)
      socket.destroy()
    }
  }
}

const headOf = (status: number): string => `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}\r\nConnection: close\r\n`
