/** Serves the API with Node's HTTP server: multiple listen addresses, HTTP/1.1, trailers and full duplex. */
import { multiaddr } from '@multiformats/multiaddr'
import type { IncomingMessage, Server, ServerOptions, ServerResponse } from 'node:http'
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { Duplex } from 'node:stream'
import type { SecureContextOptions } from 'node:tls'
import type { Api } from '../../src/api/api.ts'
import { NotSharedError } from '../../src/api/gateway/mount.ts'
import { whyHostRefused } from '../../src/api/http/hosts.ts'
import type { Problem } from '../../src/api/http/problem.ts'
import { type ApiRequest, type ApiResponse, failureWith } from '../../src/api/http/response.ts'
import type { ComponentLogger, Logger, Startable } from '../../src/base/component.ts'
import { errorText, longestTimer } from '../../src/base/component.ts'
import { CodedError } from '../../src/base/error-codes.ts'
import { isLoopback } from '../../src/network/transport/addresses.ts'
import { accessLine, redactUrl } from './access-log.ts'
import { compressed } from './compression.ts'
import { HeadLimits } from './head-limits.ts'
import { whenUploaded } from './held-response.ts'
import { addressOf, listen, listenOptions } from './listen.ts'
import { PipelineQueue } from './pipeline-queue.ts'
import { NodeRequest, send } from './request.ts'
import type { TurnsOptions } from './response-scheduler.ts'
import { ResponseScheduler } from './response-scheduler.ts'
import { drainUpload } from './upload.ts'

/** A PEM-encoded certificate and private key. */
export interface Certificate {
  readonly cert: string
  readonly key: string
}

export interface TlsOptions extends Certificate {
  /**
   * Called for each connection. If it resolves with a certificate, later connections use that certificate.
   * @default the certificate never changes
   */
  readonly renewed?: (() => Promise<Certificate | undefined>) | undefined
}

/** Takes over the connection of a request with an `Upgrade` header. */
export type UpgradeHandler = (request: IncomingMessage, socket: Duplex, head: Buffer) => void

export interface HttpServerOptions {
  /** Multiaddrs to listen on: `/ip4/…/tcp/…`, `/ip6/…`, `/dns4/…`, `/unix/<path>`. */
  readonly listen: readonly string[]
  /** Configuration key to report in address errors. @default 'api.restapi.http_listen_multiaddress' */
  readonly listenKey?: string | undefined
  /** Logger name. The access log uses `<facility>log`. @default 'restapi' */
  readonly facility?: string | undefined
  /** Timeout for reading a whole request, in ms. 0 disables it. @default 0 */
  readonly readTimeout?: number | undefined
  /** Timeout for reading the request headers, in ms. 0 disables it. @default 5000 */
  readonly readHeaderTimeout?: number | undefined
  /** Timeout from the end of the request headers to the end of the response, in ms. 0 disables it. @default 0 */
  readonly writeTimeout?: number | undefined
  /** Closes a connection on which a response has made no progress for this long, in ms. @default no timeout */
  readonly stallTimeout?: number | undefined
  /** The number of bytes that Node queues for a client that does not read. @default 65_536 */
  readonly highWaterMark?: number | undefined
  /** How long an idle connection stays open, in ms. 0 disables the timeout. @default 120_000 */
  readonly idleTimeout?: number | undefined
  /**
   * Size limit for the request headers, in bytes. As in Go, another 4096 bytes are tolerated. The URL has a separate
   * limit.
   * @default 4096
   */
  readonly maxHeaderBytes?: number | undefined
  /** Formats the error for a request that exceeds the size limits. @default the REST API's error format is used */
  readonly problem?: Problem | undefined
  /** The host names that a loopback listener accepts besides `localhost` and IP addresses. @default all */
  readonly allowedHosts?: readonly string[] | undefined
  /** Enables HTTPS. @default the server uses plain HTTP */
  readonly tls?: TlsOptions | undefined
  /** Accepts WebSockets. Requires `tls`. @default an upgrade is handled as an ordinary request */
  readonly upgrade?: UpgradeHandler | undefined
  /** How long `stop` waits for running requests before it cancels them, in ms. @default 5000 */
  readonly stopTimeout?: number | undefined
  /** Controls how streamed responses yield to short requests. */
  readonly turns?: TurnsOptions | undefined
  /** Receives each access log line (Common Log Format). @default lines are logged at info level */
  readonly accessLog?: ((line: string) => void) | undefined
}

export interface HttpServer extends Startable {
  /** Returns the bound multiaddrs, with the assigned port if port 0 was requested. */
  readonly addresses: () => readonly string[]
  /** Serves a connection that was accepted elsewhere. Always uses plain HTTP, even if TLS is configured. */
  readonly accept: (socket: Duplex) => void
}

/** Idle time before the first TCP keep-alive probe, in ms. Same as in Go. */
const probeDelay = 15_000

/** The TLS curves to offer. Only NIST curves are listed, because Go's `ipfs-cluster-ctl` accepts no others. */
const commonCurves = 'P-521:P-384:P-256'

/**
 * Aborts an incomplete response. With HTTP/1.0, only a TCP reset can signal the failure. If the socket is not TCP, an
 * HTTP/1.0 client sees a normal end of the response.
 */
function abortResponse ({ httpVersion, socket }: IncomingMessage, outgoing: ServerResponse): void {
  if (httpVersion === '1.0' && outgoing.headersSent) {
    try {
      socket.resetAndDestroy()
    } catch { /* not a TCP socket */ }
  }
  outgoing.destroy()
}

class ApiHttpServer implements HttpServer {
  readonly #api: Api
  readonly #log: Logger
  readonly #options: HttpServerOptions
  readonly #accessLog: (line: string) => void
  readonly #servers: Server[] = []
  readonly #onLoopback = new WeakSet<Server>()
  /** Serves the connections passed to `accept`. */
  #inner: Server | undefined
  /** TLS connections, tracked because Node does not close connections that are still in the handshake. */
  readonly #secured = new Set<Duplex>()
  /** In-flight requests, keyed by the controller that aborts them. */
  readonly #running = new Map<AbortController, Promise<void>>()
  #stopping = false
  readonly #scheduler: ResponseScheduler
  readonly #limits: HeadLimits
  readonly #pipeline = new PipelineQueue()

  constructor (components: { readonly api: Api, readonly logger: ComponentLogger }, options: HttpServerOptions) {
    this.#api = components.api
    const facility = options.facility ?? 'restapi'
    this.#log = components.logger.forComponent(facility)
    this.#options = options
    this.#limits = new HeadLimits(options.maxHeaderBytes, options.problem)
    this.#scheduler = new ResponseScheduler(options.turns)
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
        const bound = addressOf(server) ?? ''
        if (bound.startsWith('/ip') && isLoopback(multiaddr(bound))) this.#onLoopback.add(server)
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
      // Emit `listening` manually: this server never listens, but Node only starts checking timeouts after that event.
      this.#inner.emit('listening')
    }
    socket.on('error', (error) => {
      this.#log.debug('connection error: %s', error.message)
    })
    this.#inner.emit('connection', socket)
  }

  #create (tls: HttpServerOptions['tls']): Server {
    const { readTimeout = 0, readHeaderTimeout = 5000, idleTimeout = 120_000 } = this.#options
    const options: ServerOptions = {
      maxHeaderSize: this.#limits.total,
      // Node requires integer timeouts, and headersTimeout must not exceed requestTimeout.
      requestTimeout: Math.ceil(readTimeout),
      headersTimeout: Math.ceil(readTimeout === 0 ? readHeaderTimeout : Math.min(readHeaderTimeout, readTimeout)),
      keepAliveTimeout: Math.ceil(idleTimeout),
      connectionsCheckingInterval: 1000,
      highWaterMark: this.#options.highWaterMark,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: probeDelay,
      insecureHTTPParser: false
    }
    const onRequest = (incoming: IncomingMessage, outgoing: ServerResponse, sendContinue?: () => void): void => {
      const abort = new AbortController()
      const exchange = this.#pipeline.run(incoming.socket, async () => {
        await this.#exchange(server, incoming, outgoing, abort, sendContinue)
      })
      this.#running.set(abort, exchange)
      void exchange.then(() => {
        this.#running.delete(abort)
      })
    }
    const server = tls === undefined ? createServer(options) : this.#createSecure(options, tls)
    server.timeout = this.#options.stallTimeout ?? 0
    server.on('request', onRequest)
    server.on('clientError', (error, socket) => {
      this.#limits.onClientError(error, socket)
    })
    // Handle `Expect: 100-continue` manually, so that the API can reject a request before the client sends the upload.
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
    if (this.#options.upgrade !== undefined) server.on('upgrade', this.#options.upgrade)
    return server.on('connection', (socket: Duplex) => {
      this.#secured.add(socket)
      socket.once('close', () => {
        this.#secured.delete(socket)
      })
      tls.renewed?.().then((renewed) => {
        if (renewed !== undefined) server.setSecureContext(contextWith(renewed))
      }).catch((error: unknown) => {
        this.#log.error('failed to load the renewed certificate:', errorText(error))
      })
    })
  }

  /** Handles one request. Never rejects. Aborting `abort` cancels the request. */
  async #exchange (
    server: Server,
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    abort: AbortController,
    sendContinue?: () => void
  ): Promise<void> {
    const remote = incoming.socket.remoteAddress ?? '@'
    const deadline = this.#options.writeTimeout === undefined || this.#options.writeTimeout === 0
      ? undefined
      : setTimeout(() => {
        outgoing.destroy()
      }, Math.min(this.#options.writeTimeout, longestTimer))
    const closed = new Promise<void>((resolve) => {
      outgoing.once('close', () => {
        if (!outgoing.writableFinished) abort.abort(new Error('the client disconnected'))
        resolve()
      })
    })
    outgoing.on('error', (error) => {
      this.#log.debug('failed to respond to %s %s: %s', incoming.method, redactUrl(incoming.url), error.message)
    })
    incoming.on('error', () => {})
    let length = 0
    try {
      const request = new NodeRequest(incoming, abort.signal, sendContinue)
      const response = await whenUploaded(
        this.#limits.check(incoming, outgoing) ?? this.#checkHost(server, request) ?? await this.#respond(request),
        request.body
      )
      // Close the connection if `100 Continue` was never sent, because the server cannot tell whether further bytes
      // belong to the upload or to the next request.
      if (request.body?.isAwaitingContinue === true) outgoing.setHeader('Connection', 'close')
      length = await send(outgoing, response, this.#scheduler, async () => {
        if (!incoming.complete && !incoming.destroyed) await drainUpload(incoming, outgoing)
      })
    } catch (error) {
      if (!abort.signal.aborted) {
        // An unshare is meant to cut off the downloads that are running.
        const level = error instanceof NotSharedError ? 'debug' : 'warn'
        this.#log[level]('failed to respond to %s %s: %s', incoming.method, redactUrl(incoming.url), errorText(error))
      }
      abortResponse(incoming, outgoing)
    }
    await closed
    clearTimeout(deadline)
    this.#accessLog(accessLine(incoming, outgoing, length, Date.now(), remote))
  }

  #checkHost (server: Server, { headers }: ApiRequest): ApiResponse | undefined {
    const { allowedHosts, problem = failureWith } = this.#options
    const reason = allowedHosts && this.#onLoopback.has(server)
      ? whyHostRefused(headers.get('host'), allowedHosts)
      : undefined
    return reason === undefined ? undefined : problem(403, `forbidden: ${reason}`)
  }

  async #respond (request: ApiRequest): Promise<ApiResponse> {
    const done = this.#scheduler.begin()
    try {
      return await compressed(request, await this.#api.fetch(request))
    } finally {
      done()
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
      for (const abort of this.#running.keys()) {
        abort.abort(new CodedError('the API is stopping', { errorCode: 'stopping' }))
      }
      for (const server of servers) server.closeAllConnections()
    }, this.#options.stopTimeout ?? 5000)
    await Promise.all(this.#running.values())
    // All requests have finished, so close the remaining idle connections.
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
