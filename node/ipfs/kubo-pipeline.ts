/**
 * Sends a batch of small, idempotent requests to kubo in one write, with HTTP pipelining. This is safe because Go's HTTP
 * server responds in order, and does not abort a request when more requests follow on the connection. Every pin needs
 * such a request, and an HTTP library would take several times the CPU time.
 */
import { connect, isIP, type Socket } from 'node:net'
import { connect as connectSecurely } from 'node:tls'
import { onAbort } from '../../src/async/signals.ts'
import { asError } from '../../src/component.ts'
import type { KuboPostAll, KuboReply } from '../../src/ipfs/kubo/http.ts'
import { unixProtocol } from '../../src/ipfs/kubo/http.ts'
import { parseReply } from './kubo-reply.ts'

export interface KuboPipeline {
  readonly ask: KuboPostAll
  /** Closes the connections and fails pending requests. */
  readonly close: () => void
}

/** An unused connection is closed after this many ms, before a firewall or proxy would drop it. */
const idleTimeout = 4000
const closing = new Set(['ECONNRESET', 'EPIPE'])

function open ({ protocol, host, hostname, port }: URL): Socket {
  if (protocol === unixProtocol) return connect(decodeURIComponent(host))
  const name = hostname.replaceAll(/[[\]]/g, '')
  if (protocol !== 'https:') return connect({ host: name, port: Number(port || 80) })
  return connectSecurely({ host: name, port: Number(port || 443), ...isIP(name) === 0 && { servername: name } })
}

/** A connection that serves one batch at a time. */
class Connection {
  readonly origin: string
  readonly socket: Socket
  #batch: PromiseWithResolvers<void> & { readonly replies: KuboReply[], missing: number } | undefined
  #received = ''

  constructor (origin: string) {
    this.origin = origin
    this.socket = open(new URL(origin)).setNoDelay().setTimeout(idleTimeout)
      .on('data', (data: Buffer) => this.#read(data.toString('latin1'), false))
      .on('end', () => this.#read('', true))
      .on('error', (error) => this.#batch?.reject(error))
      .on('close', () => this.#batch?.reject(Object.assign(new Error('EOF'), { code: 'ECONNRESET' })))
      .on('timeout', () => this.#batch ?? this.socket.destroy())
  }

  /** Sends the requests, and appends their responses to `replies` as they arrive. */
  async send (requests: readonly string[], replies: KuboReply[], signal: AbortSignal): Promise<void> {
    const batch = this.#batch = { ...Promise.withResolvers<void>(), replies, missing: requests.length }
    const unsubscribe = onAbort(signal, (reason) => this.socket.destroy(asError(reason)))
    this.socket.ref().write(requests.join(''), 'latin1')
    try {
      await batch.promise
    } finally {
      unsubscribe()
      this.#batch = undefined
      // Restart the idle timer, which may have expired during a slow batch.
      if (!this.socket.destroyed) this.socket.unref().setTimeout(idleTimeout)
    }
  }

  #read (text: string, isEnded: boolean): void {
    const batch = this.#batch
    this.#received += text
    try {
      while (batch !== undefined && batch.missing > 0) {
        const reply = parseReply(this.#received, isEnded)
        if (reply === undefined) return
        this.#received = this.#received.slice(reply.end)
        batch.replies.push({ status: reply.status, body: Buffer.from(reply.body, 'latin1') })
        batch.missing--
      }
      batch?.resolve()
      // Data that nobody requested would be taken for the next response.
      if (isEnded || this.#received !== '') this.socket.destroy()
    } catch (error) {
      this.socket.destroy(asError(error))
    }
  }
}

/** Formats the requests for URLs that have the same origin. */
function requestsOf (origin: string, urls: readonly string[], authorization: string | undefined): readonly string[] {
  if (/[^\x20-\x7e]/.test(authorization ?? '')) throw new Error('invalid character in the authorization header')
  // Over a Unix socket, send `localhost` as the host, because kubo accepts only local host names.
  const host = origin.startsWith(unixProtocol) ? 'localhost' : origin.slice(origin.indexOf('//') + 2)
  const credentials = authorization === undefined ? '' : `Authorization: ${authorization}\r\n`
  const rest = ` HTTP/1.1\r\nHost: ${host}\r\nContent-Length: 0\r\n${credentials}\r\n`
  return urls.map((url) => {
    if (/[^\x21-\x7e]/.test(url)) throw new Error('invalid character in the URL')
    return `POST ${url.slice(origin.length)}${rest}`
  })
}

export function nodeKuboPipeline (): KuboPipeline {
  const all = new Set<Connection>()
  const idle = new Set<Connection>()
  let isClosed = false
  const create = (origin: string): Connection => {
    if (isClosed) throw new Error('the connections to IPFS are closed')
    const connection = new Connection(origin)
    all.add(connection)
    connection.socket.once('close', () => {
      all.delete(connection)
      idle.delete(connection)
    })
    return connection
  }
  const reuse = (origin: string): Connection | undefined => {
    const connection = [...idle].find((each) => each.origin === origin && each.socket.writable)
    if (connection !== undefined) idle.delete(connection)
    return connection
  }
  return {
    ask: async (urls, { authorization, signal }) => {
      const origin = /^[^/]*\/\/[^/]*/.exec(urls[0] ?? '')?.[0] ?? ''
      const requests = requestsOf(origin, urls, authorization)
      const replies: KuboReply[] = []
      for (let [isFirst, depth] = [true, Infinity]; replies.length < requests.length; isFirst = false) {
        signal.throwIfAborted()
        const answered = replies.length
        const reused = isFirst || depth === 1 ? reuse(origin) : undefined
        const connection = reused ?? create(origin)
        try {
          await connection.send(requests.slice(answered, answered + depth), replies, signal)
          if (!connection.socket.destroyed) idle.add(connection)
        } catch (error) {
          if (!closing.has((error as NodeJS.ErrnoException).code ?? '')) throw error
          // Send the remaining requests again if the connection was stale, or if the server limits its requests.
          if (reused !== undefined || replies.length > answered) continue
          if (depth === 1) throw error
          // A proxy that does not support pipelining may reset the connection.
          depth = 1
        }
      }
      return replies
    },
    close: () => {
      isClosed = true
      for (const { socket } of all) socket.destroy()
    }
  }
}
