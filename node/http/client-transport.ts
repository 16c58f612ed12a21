/**
 * Client transport on Node's HTTP module. Supports Unix sockets, failover between addresses, trailers and uploads with
 * backpressure.
 */
import { once } from 'node:events'
import type { ClientRequest as Outgoing, IncomingMessage, RequestOptions } from 'node:http'
import type { Duplex } from 'node:stream'
import type { ConnectionOptions } from 'node:tls'
import type { ClientRequest, ClientResponse, Transport } from '../../src/api/client/requests/transport.ts'
import { failingAs } from '../../src/api/client/requests/transport.ts'
import { anySignal, TimeoutError } from '../../src/base/async/signals.ts'
import { asError, errorText, longestTimer } from '../../src/base/component.ts'
import { allowLateAbort } from './late-abort.ts'
import type { ProxiedEndpoint } from './proxied-exchange.ts'
import { drained, pairsOf } from './request.ts'

// Load `node:http` without `import`, because `import` evaluates every export. One of those exports loads Node's fetch,
// which would take most of the startup time.
const { request: httpRequest } = process.getBuiltinModule('node:http')

/** An address at which the API can be reached. */
export type Endpoint =
  | ProxiedEndpoint
  | { readonly protocol: 'http' | 'https', readonly host: string, readonly port: number }
  | { readonly protocol: 'http' | 'https', readonly socketPath: string }
  /** HTTP over libp2p streams. */
  | { readonly protocol: 'libp2p', readonly peer: string, readonly open: (signal: AbortSignal) => Promise<Duplex> }

export interface NodeTransportOptions {
  /** Endpoints to try in order. The next one is used only if connecting fails. */
  readonly endpoints: readonly Endpoint[]
  /** Timeout for the whole request, including connection attempts, in ms. 0 disables it. @default 0 */
  readonly timeout?: number | undefined
  /** @default true */
  readonly checkCertificate?: boolean | undefined
}

/** Connecting failed, so no part of the request was sent. */
class ConnectError extends Error {
  override name = 'ConnectError'
}

/** The server has responded to a TLS handshake in plain text. */
class NoHttpsError extends ConnectError {
  override name = 'NoHttpsError'
}

async function writeBody (outgoing: Outgoing, body: ClientRequest['body']): Promise<void> {
  if (body === undefined || typeof body === 'string') {
    outgoing.end(body)
    return
  }
  // The first chunk can take long, for example while a large folder is listed. A server waits only 5 s for the headers.
  outgoing.flushHeaders()
  const chunks = body instanceof Blob ? body.stream() as unknown as AsyncIterable<Uint8Array> : body
  for await (const chunk of chunks) {
    if (outgoing.destroyed) return
    if (!outgoing.write(chunk)) await drained(outgoing)
  }
  outgoing.end()
}

async function* bodyOf (incoming: IncomingMessage, failure: () => Error | undefined): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of incoming) yield chunk as Uint8Array
  } catch (error) {
    throw failure() ?? error
  }
  const failed = failure()
  if (failed !== undefined) throw failed
  if (!incoming.complete) throw new Error('the connection closed before the response was complete')
}

const hasTrailers = (incoming: IncomingMessage): boolean => incoming.headers.trailer !== undefined

/** An endpoint that is reached without a proxy. */
type DirectEndpoint = Exclude<Endpoint, ProxiedEndpoint>

async function connectOptions (endpoint: DirectEndpoint, signal: AbortSignal): Promise<RequestOptions> {
  if ('socketPath' in endpoint) return { socketPath: endpoint.socketPath }
  if (endpoint.protocol !== 'libp2p') return { host: endpoint.host, port: endpoint.port }
  try {
    const socket = await endpoint.open(signal)
    return { host: endpoint.peer, createConnection: () => socket }
  } catch (cause) {
    if (signal.aborted) throw cause
    throw connectErrorOf(cause)
  }
}

/** TLS options that decide which server certificates are accepted. */
type TrustOptions = Pick<ConnectionOptions, 'ca' | 'rejectUnauthorized'>

interface ExchangeOptions {
  readonly signal: AbortSignal
  /** Called once the connection is established. */
  readonly onConnect: () => void
}

/** Sends the request to one endpoint. The request body is not read until the connection is established. */
async function exchange (
  endpoint: DirectEndpoint,
  request: ClientRequest,
  trust: TrustOptions,
  { signal, onConnect }: ExchangeOptions
): Promise<ClientResponse> {
  const url = new URL(request.url)
  const length: Record<string, string> = typeof request.body === 'string'
    ? { 'Content-Length': String(Buffer.byteLength(request.body)) }
    : request.body instanceof Blob
    ? { 'Content-Length': String(request.body.size) }
    : {}
  const options: RequestOptions = {
    ...await connectOptions(endpoint, signal),
    method: request.method,
    path: url.pathname + url.search,
    headers: {
      ...request.headers,
      ...length,
      ...request.body === undefined && request.method === 'POST' ? { 'Content-Length': '0' } : {}
    },
    signal
  }
  // Imported lazily: TLS is slow to load and rarely needed.
  const outgoing = endpoint.protocol === 'https'
    ? (await import('node:https')).request({ ...options, ...trust })
    : httpRequest(options)
  allowLateAbort(outgoing)
  let failure: Error | undefined
  let response: IncomingMessage | undefined
  const responded = new Promise<IncomingMessage>((resolve, reject) => {
    outgoing.on('error', (error) => {
      // A server that responds early may stop reading the request body. Ignore the resulting write error, so that the
      // caller gets the response.
      if (response === undefined) reject(error)
      else failure ??= signal.aborted ? error : undefined
    })
    outgoing.on('response', (incoming) => {
      response = incoming
      resolve(incoming)
    })
  })
  responded.catch(() => {})
  const [socket] = await Promise.race([once(outgoing, 'socket'), responded.then(() => [])]) as [
    NonNullable<Outgoing['socket']>
  ]
  try {
    if (socket.connecting) {
      await Promise.race([once(socket, endpoint.protocol === 'https' ? 'secureConnect' : 'connect'), responded])
    }
  } catch (cause) {
    if (signal.aborted) throw cause
    throw connectErrorOf(cause)
  }
  onConnect()
  const sending = writeBody(outgoing, request.body).catch((error: unknown) => {
    failure = asError(error)
    outgoing.destroy(failure)
  })
  const incoming = await responded.catch((error: unknown) => {
    throw failure ?? error
  })
  const body = bodyOf(incoming, () => failure)
  const { promise: trailers, resolve } = Promise.withResolvers<ReturnType<typeof pairsOf>>()
  incoming.once('close', () => {
    resolve(pairsOf(incoming.rawTrailers))
  })
  // Once the response is complete, the server no longer needs the rest of the request body.
  incoming.once('end', () => {
    if (!outgoing.writableEnded) outgoing.destroy()
  })
  void sending
  return {
    status: incoming.statusCode ?? 0,
    header: (name) => {
      const value = incoming.headers[name.toLowerCase()]
      return value === undefined ? null : Array.isArray(value) ? value.join(', ') : value
    },
    body,
    trailers: hasTrailers(incoming) ? trailers : undefined
  }
}

/** Matches Node's error codes for a certificate that no known authority has signed. */
const unknownSigner =
  /^(?:DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_(?:GET_ISSUER_CERT|GET_ISSUER_CERT_LOCALLY|VERIFY_LEAF_SIGNATURE))$/

/**
 * Sends the request. If Node's bundled CA certificates cannot verify the server, retries with the system's CA
 * certificates, which Go programs also trust. The system's certificates are only a fallback, because loading them is
 * slow.
 */
async function exchangeWithCaFallback (
  endpoint: Endpoint,
  request: ClientRequest,
  checkCertificate: boolean,
  options: ExchangeOptions
): Promise<ClientResponse> {
  if ('proxy' in endpoint) {
    const { proxiedExchange } = await import('./proxied-exchange.ts')
    return await proxiedExchange(
      endpoint,
      request,
      { signal: options.signal, checkCertificate },
      (reason, cause) => new ConnectError(reason, { cause })
    )
  }
  try {
    return await exchange(endpoint, request, { rejectUnauthorized: checkCertificate }, options)
  } catch (error) {
    if (!(error instanceof ConnectError && unknownSigner.test(String((error.cause as NodeJS.ErrnoException).code)))) {
      throw error
    }
    const { trustedCertificates } = await import('./trusted-certificates.ts')
    return await exchange(endpoint, request, { ca: trustedCertificates() }, options)
  }
}

/** Wraps the error of a connection, and unwraps the AggregateError of a failed Happy Eyeballs connection. */
function connectErrorOf (cause: unknown): ConnectError {
  if (cause instanceof Error && 'code' in cause && cause.code === 'ERR_SSL_WRONG_VERSION_NUMBER') {
    return new NoHttpsError(
      'the server does not use HTTPS, which credentials imply. On a trusted network, add --force-http before the command',
      { cause }
    )
  }
  const message = cause instanceof AggregateError ? cause.errors.map(errorText).join('; ') : errorText(cause)
  return new ConnectError(message, { cause })
}

async function* withEnd (body: AsyncIterable<Uint8Array>, onEnd: () => void): AsyncGenerator<Uint8Array> {
  try {
    yield* body
  } finally {
    onEnd()
  }
}

/** Connection timeout before trying the next endpoint, in ms. */
const connectTimeout = 10_000
/**
 * Timeout for a direct connection if a proxy can be tried next, in ms. It is short because firewalls often drop direct
 * connections silently.
 */
const directTimeout = 3_000

export const nodeTransport =
  ({ endpoints, timeout = 0, checkCertificate = true }: NodeTransportOptions): Transport => async (request) => {
    const deadline = timeout === 0 ? undefined : AbortSignal.timeout(Math.min(timeout, longestTimer))
    const timedOut = (): boolean => deadline?.aborted === true && !request.signal.aborted
    const failures: unknown[] = []
    const limit = Math.min(
      endpoints.some((endpoint) => 'proxy' in endpoint) ? directTimeout : connectTimeout,
      timeout === 0 ? Infinity : timeout / endpoints.length
    )
    for (const [index, endpoint] of endpoints.entries()) {
      const connectAbort = new AbortController()
      const isLast = index === endpoints.length - 1
      const timer = isLast ? undefined : setTimeout(() => {
        connectAbort.abort()
      }, limit)
      const signal = anySignal([request.signal, deadline, connectAbort.signal])
      try {
        const response = await exchangeWithCaFallback(endpoint, request, checkCertificate, {
          signal,
          onConnect: () => {
            clearTimeout(timer)
          }
        })
        const body = failingAs(
          withEnd(response.body, () => {
            signal.clear()
          }),
          (error) =>
            timedOut()
              ? new TimeoutError(`the response did not complete within ${timeout / 1000} seconds`, { cause: error })
              : error
        )
        return { ...response, body }
      } catch (error) {
        signal.clear()
        if (timedOut()) throw new TimeoutError(`no response within ${timeout / 1000} seconds`, { cause: error })
        if (!connectAbort.signal.aborted && !(error instanceof ConnectError)) throw error
        failures.push(connectAbort.signal.aborted ? 'connection timeout' : error)
      } finally {
        clearTimeout(timer)
      }
    }
    const message = failures.map(errorText).join('; ')
    throw failures.every((each) => each instanceof NoHttpsError) ? new NoHttpsError(message) : new ConnectError(message)
  }
