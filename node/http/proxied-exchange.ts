/**
 * Sends a client request through an HTTP proxy. This module is loaded only if a direct connection failed and a proxy is
 * set in the environment.
 */
import { Readable } from 'node:stream'
import { ProxyAgent, request as send } from 'undici'
import type { ClientRequest, ClientResponse } from '../../src/api/client/requests/transport.ts'
import { errorText } from '../../src/base/component.ts'
import { trustedCertificates } from './trusted-certificates.ts'

export interface ProxiedOptions {
  readonly signal: AbortSignal
  readonly checkCertificate: boolean
}

/** Matches the error codes that mean the proxy or the target host could not be reached. */
const connectErrorCodes =
  /^(?:E(?:CONNREFUSED|NOTFOUND|HOSTUNREACH|NETUNREACH|AI_AGAIN|TIMEDOUT)|UND_ERR_(?:CONNECT_TIMEOUT|ABORTED|INVALID_ARG|PRX_TLS))$/

/** Sends the request through the proxy. `unreachable` creates the error that triggers failover to the next endpoint. */
export async function proxiedExchange (
  { protocol, host, port, proxy }: ProxiedEndpoint,
  request: ClientRequest,
  { signal, checkCertificate }: ProxiedOptions,
  unreachable: (reason: string, cause?: unknown) => Error
): Promise<ClientResponse> {
  const { pathname, search } = new URL(request.url)
  const url = new URL(`${pathname}${search}`, `${protocol}://${host.includes(':') ? `[${host}]` : host}:${port}`)
  const { body } = request
  const dispatcher = new ProxyAgent({
    uri: proxy.href,
    requestTls: { ca: trustedCertificates(), rejectUnauthorized: checkCertificate },
    headersTimeout: 0,
    bodyTimeout: 0
  })
  const failed = (reason: string, cause?: unknown): Error => unreachable(`via proxy ${proxy.host}: ${reason}`, cause)
  try {
    const response = await send(url, {
      dispatcher,
      method: request.method,
      headers: request.headers,
      signal,
      body: body === undefined
        ? null
        : typeof body === 'string'
        ? body
        : Readable.from(body instanceof Blob ? body.stream() : body)
    })
    const header = (name: string): string | null => {
      const value = response.headers[name.toLowerCase()]
      return value === undefined ? null : Array.isArray(value) ? value.join(', ') : value
    }
    // The API sends its errors as JSON. An error in another format comes from the proxy.
    if (response.statusCode >= 400 && header('content-type')?.includes('json') !== true) {
      await response.body.dump()
      throw failed(`the proxy responded with HTTP ${response.statusCode}`)
    }
    return { status: response.statusCode, header, body: response.body }
  } catch (cause) {
    const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
    if (signal.aborted || !connectErrorCodes.test(code)) throw cause
    throw failed(errorText(cause), cause)
  }
}

/** A host behind an HTTP proxy. */
export interface ProxiedEndpoint {
  readonly protocol: 'http' | 'https'
  readonly host: string
  readonly port: number
  readonly proxy: URL
}
