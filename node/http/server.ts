/** The API on Node's HTTP server: one or many addresses, HTTP/1.1, trailers, full duplex. */
import type { IncomingMessage, Server, ServerOptions, ServerResponse } from 'node:http'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { Duplex } from 'node:stream'
import type { SecureContextOptions } from 'node:tls'
import type { Api } from '../../src/api/api.ts'
import type { Problem } from '../../src/api/http/problem.ts'
import type { ApiRequest, ApiResponse } from '../../src/api/http/response.ts'
import type { ComponentLogger, Logger, Startable } from '../../src/component.ts'
import { errorText, longestTimer } from '../../src/component.ts'
import { accessLine, shownUrl } from './access-log.ts'
import { HeadLimits } from './head-limits.ts'
import { whenUploaded } from './held-answer.ts'
import { InOrder } from './in-order.ts'
import { addressOf, listen, listenOptions } from './listen.ts'
import { NodeRequest, send } from './request.ts'
import type { TurnsOptions } from './turns.ts'
import { Turns } from './turns.ts'
import { restOfUpload } from './upload.ts'

/** PEM texts. */
export interface Certificate {
  readonly cert: string
  readonly key: string
}

export interface TlsOptions extends Certificate {
  /**
   * Called for each connection. If it resolves with a certificate, the next connections get that one.
   * @default the certificate never changes
   */
  readonly renewed?: (() => Promise<Certificate | undefined>) | undefined
}

export interface HttpServerOptions {
  /** Multiaddrs to listen on: `/ip4/…/tcp/…`, `/ip6/…`, `/dns4/…`, `/unix/<path>`. */
  readonly listen: readonly string[]
  /** Configuration key that errors about addresses name. @default 'api.restapi.http_listen_multiaddress' */
  readonly listenKey?: string | undefined
  /** What it logs as; the access log is `<facility>log`. @default 'restapi' */
  readonly facility?: string | undefined
  /** For a whole request, in ms; 0 = none. @default 0 */
  readonly readTimeout?: number | undefined
  /** For the headers of a request, in ms; 0 = none. @default 5000 */
  readonly readHeaderTimeout?: number | undefined
  /** From the end of the headers to the end of the answer, in ms; 0 = none. @default 0 */
  readonly writeTimeout?: number | undefined
  /** How long a connection may wait for its next request, in ms; 0 = for ever. @default 120_000 */
  readonly idleTimeout?: number | undefined
  /** Limit for the headers; 4096 more bytes are accepted, as in Go. The URL has its own limit. @default 4096 */
  readonly maxHeaderBytes?: number | undefined
  /** Formats the refusal of a request that exceeds those limits. @default as the REST API does */
  readonly problem?: Problem | undefined
  /** With it the server speaks HTTPS. @default none */
  readonly tls?: TlsOptions | undefined
  /** How long `stop` waits for running requests before it cancels them, in ms. @default 5000 */
  readonly stopTimeout?: number | undefined
  /** How long answers make way for short requests. */
  readonly turns?: TurnsOptions | undefined
  /** Takes each line of the access log (Common Log Format). @default the logger, at info */
  readonly accessLog?: ((line: string) => void) | undefined
}

export interface HttpServer extends Startable {
  /** Multiaddrs where it listens; with the real port where 0 was asked for. */
  readonly addresses: () => readonly string[]
  /** Serves a connection that did not come through these addresses. It speaks plain HTTP, even if they speak HTTPS. */
  readonly accept: (socket: Duplex) => void
}

/** Ms of silence before the first TCP keep-alive probe, as in Go. */
const probeDelay = 15_000

/** NIST curves, because Go's `ipfs-cluster-ctl` accepts no others. */
const commonCurves = 'P-521:P-384:P-256'

/**
 * Ends an answer that is not complete. In HTTP/1.0 only a reset shows that, and only TCP has one. Elsewhere the client
 * sees an ordinary end.
 */
function cut ({ httpVersion, socket }: IncomingMessage, outgoing: ServerResponse): void {
  if (httpVersion === '1.0' && outgoing.headersSent) {
    try {
      socket.resetAndDestroy()
    } catch { /* no TCP */ }
  }
  outgoing.destroy()
}

class ApiHttpServer implements HttpServer {
  readonly #api: Api
  readonly #log: Logger
  readonly #options: HttpServerOptions
  readonly #accessLog: (line: string) => void
  readonly #servers: Server[] = []
  /** Serves the connections that `accept` is given. */
  #inner: Server | undefined
  /** Connections over TLS. Node does not close those that have not finished their TLS handshake. */
  readonly #secured = new Set<Duplex>()
  /** Running exchanges, by the controller that cancels each. */
  readonly #running = new Map<AbortController, Promise<void>>()
  #stopping = false
  readonly #turns: Turns
  readonly #limits: HeadLimits
  readonly #inOrder = new InOrder()

  constructor (components: { readonly api: Api, readonly logger: ComponentLogger }, options: HttpServerOptions) {
    this.#api = components.api
    const facility = options.facility ?? 'restapi'
    this.#log = components.logger.forComponent(facility)
    this.#options = options
    this.#limits = new HeadLimits(options.maxHeaderBytes, options.problem)
    this.#turns = new Turns(options.turns)
    const log = components.logger.forComponent(`${facility}log`)
    this.#accessLog = options.accessLog ?? ((line) => {
      log.info(line)
    })
  }

  addresses (): readonly string[] {
    return this.#servers.flatMap((server) => addressOf(server) ?? [])
  }

  async start (): Promise<void> {
    const key = this.#options.listenKey ?? 'api.restapi.http_listen_multiaddress'
    try {
      for (const address of this.#options.listen) {
        const server = this.#create(this.#options.tls)
        await listen(server, await listenOptions(address, key, this.#options.listen), key)
        server.on('error', (error) => {
          this.#log.error('HTTP server on %s: %s', address, errorText(error))
        })
        this.#servers.push(server)
      }
    } catch (error) {
      await this.stop()
      throw error
    }
  }

  accept (socket: Duplex): void {
    if (this.#stopping) {
      socket.destroy()
      return
    }
    if (this.#inner === undefined) {
      this.#inner = this.#create(undefined)
      this.#servers.push(this.#inner)
      // This server never listens, but Node begins to check its timeouts only at this event.
      this.#inner.emit('listening')
    }
    socket.on('error', (error) => {
      this.#log.debug('a connection broke: %s', error.message)
    })
    this.#inner.emit('connection', socket)
  }

  #create (tls: HttpServerOptions['tls']): Server {
    const { readTimeout = 0, readHeaderTimeout = 5000, idleTimeout = 120_000 } = this.#options
    const options: ServerOptions = {
      maxHeaderSize: this.#limits.total,
      // Node takes whole ms, and no longer time for the headers than for all of the request.
      requestTimeout: Math.ceil(readTimeout),
      headersTimeout: Math.ceil(readTimeout === 0 ? readHeaderTimeout : Math.min(readHeaderTimeout, readTimeout)),
      keepAliveTimeout: Math.ceil(idleTimeout),
      connectionsCheckingInterval: 1000,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: probeDelay,
      insecureHTTPParser: false
    }
    const onRequest = (incoming: IncomingMessage, outgoing: ServerResponse, invite?: () => void): void => {
      const gone = new AbortController()
      const exchange = this.#inOrder.run(incoming.socket, async () => {
        await this.#exchange(incoming, outgoing, gone, invite)
      })
      this.#running.set(gone, exchange)
      void exchange.then(() => {
        this.#running.delete(gone)
      })
    }
    const server = tls === undefined ? createServer(options) : this.#createSecure(options, tls)
    server.on('request', onRequest)
    server.on('clientError', (error, socket) => {
      this.#limits.onClientError(error, socket)
    })
    // With `Expect: 100-continue`, a request can be refused before the client sends the upload.
    return server.on('checkContinue', (incoming, outgoing) => {
      onRequest(incoming, outgoing, () => {
        outgoing.writeContinue()
      })
    })
  }

  #createSecure (options: ServerOptions, tls: TlsOptions): Server {
    const { readHeaderTimeout = 5000 } = this.#options
    const contextWith = ({ cert, key }: Certificate): SecureContextOptions => ({
      cert,
      key,
      minVersion: 'TLSv1.2',
      ecdhCurve: commonCurves
    })
    const server = createTlsServer({
      ...options,
      ...contextWith(tls),
      ...readHeaderTimeout === 0 ? {} : { handshakeTimeout: readHeaderTimeout },
      ALPNProtocols: ['http/1.1']
    })
    return server.on('connection', (socket: Duplex) => {
      this.#secured.add(socket)
      socket.once('close', () => {
        this.#secured.delete(socket)
      })
      tls.renewed?.().then((renewed) => {
        if (renewed !== undefined) server.setSecureContext(contextWith(renewed))
      }).catch((error: unknown) => {
        this.#log.error('the renewed certificate cannot be used:', errorText(error))
      })
    })
  }

  /** Never rejects. `gone` ends it. */
  async #exchange (
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    gone: AbortController,
    invite?: () => void
  ): Promise<void> {
    const remote = incoming.socket.remoteAddress ?? '@'
    const deadline = this.#options.writeTimeout === undefined || this.#options.writeTimeout === 0
      ? undefined
      : setTimeout(() => {
        outgoing.destroy()
      }, Math.min(this.#options.writeTimeout, longestTimer))
    const closed = new Promise<void>((resolve) => {
      outgoing.once('close', () => {
        if (!outgoing.writableFinished) gone.abort(new Error('the client is gone'))
        resolve()
      })
    })
    outgoing.on('error', (error) => {
      this.#log.debug('answering %s %s: %s', incoming.method, shownUrl(incoming.url), error.message)
    })
    incoming.on('error', () => {})
    let length = 0
    try {
      const request = new NodeRequest(incoming, gone.signal, invite)
      const answer = await whenUploaded(
        this.#limits.check(incoming, outgoing) ?? await this.#answer(request),
        request.body
      )
      // The client may send the upload nevertheless, or its next request. The server cannot tell which.
      if (request.body?.isUnwanted === true) outgoing.setHeader('Connection', 'close')
      length = await send(outgoing, answer, this.#turns, async () => {
        if (!incoming.complete && !incoming.destroyed) await restOfUpload(incoming, outgoing)
      })
    } catch (error) {
      if (!gone.signal.aborted) {
        this.#log.warn('answering %s %s: %s', incoming.method, shownUrl(incoming.url), errorText(error))
      }
      cut(incoming, outgoing)
    }
    await closed
    clearTimeout(deadline)
    this.#accessLog(accessLine(incoming, outgoing, length, Date.now(), remote))
  }

  async #answer (request: ApiRequest): Promise<ApiResponse> {
    const made = this.#turns.begin()
    try {
      return await this.#api.fetch(request)
    } finally {
      made()
    }
  }

  async stop (): Promise<void> {
    this.#stopping = true
    this.#api.close()
    const servers = this.#servers.splice(0)
    const closed = servers.map(async (server) => {
      await new Promise<void>((resolve) => {
        server.close(() => {
          resolve()
        })
        server.closeIdleConnections()
      })
    })
    const timer = setTimeout(() => {
      for (const gone of this.#running.keys()) gone.abort(new Error('the API is stopping'))
      for (const server of servers) server.closeAllConnections()
    }, this.#options.stopTimeout ?? 5000)
    await Promise.all(this.#running.values())
    // Only idle connections are left.
    for (const server of servers) server.closeAllConnections()
    for (const socket of this.#secured) socket.destroy()
    await Promise.all(closed)
    clearTimeout(timer)
  }
}

export const createHttpServer = (
  components: { readonly api: Api, readonly logger: ComponentLogger },
  options: HttpServerOptions
): HttpServer => new ApiHttpServer(components, options)
