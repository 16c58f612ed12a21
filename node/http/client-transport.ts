/**
 * Requests of the client over Node's HTTP: Unix sockets, fail-over between addresses, trailers, uploads with
 * backpressure.
 */
import { once } from 'node:events'
import type { ClientRequest as Outgoing, IncomingMessage, RequestOptions } from 'node:http'
import type { Duplex } from 'node:stream'
import type { ConnectionOptions } from 'node:tls'
import type { ClientRequest, ClientResponse, Transport } from '../../src/api/client/transport.ts'
import { failingAs } from '../../src/api/client/transport.ts'
import { anySignal } from '../../src/async/signals.ts'
import { asError, errorText, longestTimer } from '../../src/component.ts'
import type { ProxiedEndpoint } from './proxied-exchange.ts'
import { drained, pairsOf } from './request.ts'

// An `import` of `node:http` reads all its exports. One of them loads Node's fetch, which takes longer than everything
// else.
const { request: httpRequest } = process.getBuiltinModule('node:http')

/** One address of an API. */
export type Endpoint =
  | ProxiedEndpoint
  | { readonly protocol: 'http' | 'https', readonly host: string, readonly port: number }
  | { readonly protocol: 'http' | 'https', readonly socketPath: string }
  /** Through streams of libp2p. */
  | { readonly protocol: 'libp2p', readonly peer: string, readonly open: (signal: AbortSignal) => Promise<Duplex> }

export interface NodeTransportOptions {
  /** Tried in order; the next one only when no connection comes about. */
  readonly endpoints: readonly Endpoint[]
  /** For a whole request, in ms; 0 = none. Attempts to connect share it. @default 0 */
  readonly timeout?: number | undefined
  /** @default true */
  readonly checkCertificate?: boolean | undefined
}

class TimeoutError extends Error {
  override name = 'TimeoutError'
}

/** No connection came about: nothing of the request has been sent. */
class ConnectError extends Error {
  override name = 'ConnectError'
}

async function writeBody (outgoing: Outgoing, body: ClientRequest['body']): Promise<void> {
  if (body === undefined || typeof body === 'string') {
    outgoing.end(body)
    return
  }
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
  if (!incoming.complete) throw new Error('the connection closed before the end of the answer')
}

const hasTrailers = (incoming: IncomingMessage): boolean => incoming.headers.trailer !== undefined

/** An endpoint that is reached without a proxy. */
type DirectEndpoint = Exclude<Endpoint, ProxiedEndpoint>

async function wayTo (endpoint: DirectEndpoint, signal: AbortSignal): Promise<RequestOptions> {
  if ('socketPath' in endpoint) return { socketPath: endpoint.socketPath }
  if (endpoint.protocol !== 'libp2p') return { host: endpoint.host, port: endpoint.port }
  try {
    const socket = await endpoint.open(signal)
    return { host: endpoint.peer, createConnection: () => socket }
  } catch (cause) {
    if (signal.aborted) throw cause
    throw new ConnectError(cause instanceof Error ? messageOf(cause) : String(cause), { cause })
  }
}

/** Whose certificates are taken. */
type Trust = Pick<ConnectionOptions, 'ca' | 'rejectUnauthorized'>

interface ExchangeOptions {
  readonly signal: AbortSignal
  /** Called once there is a connection. */
  readonly onConnect: () => void
}

/** Sends to one endpoint. The body is read only once there is a connection. */
async function exchange (
  endpoint: DirectEndpoint,
  request: ClientRequest,
  trust: Trust,
  { signal, onConnect }: ExchangeOptions
): Promise<ClientResponse> {
  const url = new URL(request.url)
  const length: Record<string, string> = typeof request.body === 'string'
    ? { 'Content-Length': String(Buffer.byteLength(request.body)) }
    : request.body instanceof Blob
    ? { 'Content-Length': String(request.body.size) }
    : {}
  const options: RequestOptions = {
    ...await wayTo(endpoint, signal),
    method: request.method,
    path: url.pathname + url.search,
    headers: {
      ...request.headers,
      ...length,
      ...request.body === undefined && request.method === 'POST' ? { 'Content-Length': '0' } : {}
    },
    signal
  }
  // TLS takes a while to load; most never need it.
  const outgoing = endpoint.protocol === 'https'
    ? (await import('node:https')).request({ ...options, ...trust })
    : httpRequest(options)
  let failure: Error | undefined
  let answered: IncomingMessage | undefined
  const answer = new Promise<IncomingMessage>((resolve, reject) => {
    outgoing.on('error', (error) => {
      // A server that answers early may stop reading. Its answer counts, and not the failed write.
      if (answered === undefined) reject(error)
      else failure ??= signal.aborted ? error : undefined
    })
    outgoing.on('response', (incoming) => {
      answered = incoming
      resolve(incoming)
    })
  })
  answer.catch(() => {})
  const [socket] = await Promise.race([once(outgoing, 'socket'), answer.then(() => [])]) as [
    NonNullable<Outgoing['socket']>
  ]
  try {
    if (socket.connecting) {
      await Promise.race([once(socket, endpoint.protocol === 'https' ? 'secureConnect' : 'connect'), answer])
    }
  } catch (cause) {
    if (signal.aborted) throw cause
    throw new ConnectError(cause instanceof Error ? messageOf(cause) : String(cause), { cause })
  }
  onConnect()
  const sending = writeBody(outgoing, request.body).catch((error: unknown) => {
    failure = asError(error)
    outgoing.destroy(failure)
  })
  const incoming = await answer.catch((error: unknown) => {
    throw failure ?? error
  })
  const body = bodyOf(incoming, () => failure)
  const { promise: trailers, resolve } = Promise.withResolvers<ReturnType<typeof pairsOf>>()
  incoming.once('close', () => {
    resolve(pairsOf(incoming.rawTrailers))
  })
  // What is left of the body is of no use to a server that has answered.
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

/** Node's error codes for certificates that no known authority has signed. */
const unknownSigner =
  /^(?:DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_(?:GET_ISSUER_CERT|GET_ISSUER_CERT_LOCALLY|VERIFY_LEAF_SIGNATURE))$/

/**
 * Certificates that the system trusts count as well, as for Go's programs. Reading them is slow, so it is done only
 * where Node's own do not suffice.
 */
async function trustingExchange (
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

/** Happy-eyeballs failures have their reasons inside. */
const messageOf = (error: Error): string =>
  error instanceof AggregateError
    ? error.errors.map(errorText).join('; ')
    : error.message

async function* withEnd (body: AsyncIterable<Uint8Array>, onEnd: () => void): AsyncGenerator<Uint8Array> {
  try {
    yield* body
  } finally {
    onEnd()
  }
}

/** Ms to wait for a machine that does not respond before the next one is asked. */
const connectTime = 10_000
/** The same if a proxy can be tried next. Firewalls often drop direct connections without an answer. */
const directTime = 3_000

export const nodeTransport =
  ({ endpoints, timeout = 0, checkCertificate = true }: NodeTransportOptions): Transport => async (request) => {
    const deadline = timeout === 0 ? undefined : AbortSignal.timeout(Math.min(timeout, longestTimer))
    const isLate = (): boolean => deadline?.aborted === true && !request.signal.aborted
    const failures: string[] = []
    const limit = Math.min(
      endpoints.some((endpoint) => 'proxy' in endpoint) ? directTime : connectTime,
      timeout === 0 ? Infinity : timeout / endpoints.length
    )
    for (const [index, endpoint] of endpoints.entries()) {
      const silent = new AbortController()
      const isLast = index === endpoints.length - 1
      const timer = isLast ? undefined : setTimeout(() => {
        silent.abort()
      }, limit)
      const signal = anySignal([request.signal, deadline, silent.signal])
      try {
        const response = await trustingExchange(endpoint, request, checkCertificate, {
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
            isLate() ? new TimeoutError(`no whole answer within ${timeout / 1000} seconds`, { cause: error }) : error
        )
        return { ...response, body }
      } catch (error) {
        signal.clear()
        if (isLate()) throw new TimeoutError(`no answer within ${timeout / 1000} seconds`, { cause: error })
        if (!silent.signal.aborted && !(error instanceof ConnectError)) throw error
        failures.push(silent.signal.aborted ? 'no connection came about in time' : errorText(error))
      } finally {
        clearTimeout(timer)
      }
    }
    throw new ConnectError(failures.join('; '))
  }
