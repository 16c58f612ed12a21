/** Sends the requests of the webhook and the heartbeat, whose URLs are secrets. */
import { withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../base/component.ts'
import { webhookReason } from './webhook-reason.ts'

interface OutgoingRequest {
  readonly method: 'GET' | 'POST'
  readonly headers?: Record<string, string>
  readonly body?: string
}

export interface DeliveryComponents {
  /**
   * Sends a request without following redirects. `text` is the start of the response's body. It is omitted if a POST
   * request has succeeded.
   */
  readonly send: (
    url: string,
    request: OutgoingRequest,
    options: AbortOptions
  ) => Promise<{ readonly status: number, readonly text?: string }>
  readonly clock: Clock
}

const requestTimeout = 10_000

/**
 * Returns the text of a 2xx response. Otherwise rejects with an error that begins with `receiver`, and contains no part
 * of the URL.
 */
export async function deliver (
  { send, clock }: DeliveryComponents,
  receiver: string,
  address: string,
  request: OutgoingRequest,
  options: AbortOptions
): Promise<string> {
  let failure: string
  try {
    const { url, headers } = withoutCredentials(address)
    const { status, text = '' } = await withTimeout(
      clock,
      requestTimeout,
      options,
      async (limited) => await send(url, { ...request, headers: { ...headers, ...request.headers } }, limited)
    )
    if (status >= 200 && status <= 299) return text
    const reason = webhookReason(text, new URL(address), headers['Authorization'])
    failure = `responded with HTTP status ${status}${reason === '' ? '' : ` (${reason})`}`
  } catch (error) {
    options.signal?.throwIfAborted()
    // Report only the error code, because the error's message and cause may contain the secret URL.
    failure = `is unreachable (${codeOf(error)})`
  }
  throw new Error(`${receiver} ${failure}`)
}

/** Moves a user name and password from the URL into a header, because `fetch` rejects such URLs. */
function withoutCredentials (address: string): { readonly url: string, readonly headers: Record<string, string> } {
  const url = new URL(address)
  if (url.username === '' && url.password === '') return { url: url.href, headers: {} }
  const pair = `${url.username}:${url.password}`
    .replaceAll(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
  url.username = url.password = ''
  return { url: url.href, headers: { Authorization: `Basic ${btoa(pair)}` } }
}

/** Returns the code of the innermost cause that has one, such as `ECONNREFUSED`, or else the error's name. */
function codeOf (error: unknown): string {
  if (!(error instanceof Error)) return 'unknown error'
  if ('code' in error && typeof error.code === 'string') return error.code
  return error.cause === undefined ? error.name : codeOf(error.cause)
}
