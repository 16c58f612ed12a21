/**
 * Lists the pins of a remote Pinning Service, respecting its rate limits.
 *
 * A generated API client would not help here: most of the work is pagination and rate limiting, and generated clients
 * handle neither.
 */
import { backoffTime } from '../../../../src/base/async/backoff.ts'
import type { Clock } from '../../../../src/base/component.ts'
import { errorText, systemClock } from '../../../../src/base/component.ts'
import { decodeCid } from '../../../../src/base/encoding/content-name.ts'
import type { Json, JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { isObject } from '../../../../src/base/encoding/object-fields.ts'
import { addressOfText } from '../../../../src/base/encoding/parse-address.ts'
import { retryAfter } from '../../../http/retry-after.ts'
import { UsageError } from '../command.ts'
import type { Page, PageQuery } from './remote-pages.ts'
import { createdOf, listAll } from './remote-pages.ts'

export interface RemotePin {
  readonly cid: string
  readonly name: string
  readonly metadata: Readonly<Record<string, string>>
  /** Addresses of peers that should have the content. */
  readonly origins: readonly string[]
}

export interface RemotePins {
  /** The pins, newest first. If a CID is pinned several times, only its newest pin is included. */
  readonly pins: readonly RemotePin[]
  /** Describes each entry that cannot be imported. */
  readonly invalid: readonly string[]
  /** One message for each origin address that was skipped. */
  readonly warnings: readonly string[]
  /** The number of entries received, and the total that the service reports. */
  readonly received: number
  readonly count: number
}

export interface RemoteOptions {
  /** URL of the service, with or without `/pins`. */
  readonly service: string
  readonly token: string
  readonly signal: AbortSignal
  /** Called before a retry after a rate limit or a temporary failure, with the reason and the delay in ms. */
  readonly onPause: (reason: string, ms: number) => void
  /** Called after each page, with the number of entries received and the total that the service reports. */
  readonly onPage?: ((received: number, all: number) => void) | undefined
  readonly fetch: typeof globalThis.fetch
  readonly clock?: Clock | undefined
}

/** Number of attempts before a request fails. */
const maxAttempts = 8
const maxDelay = 120_000
/** Maximum number of origins per pin, the same limit as kubo's. */
const maxOrigins = 10

/** Returns the delay in ms before a retry: the value in the response headers, or else `fallback`. */
function retryDelay (headers: Headers, fallback: number, now: number): number {
  const after = headers.get('retry-after') ?? headers.get('x-ratelimit-reset') ?? ''
  return Math.min(maxDelay, retryAfter(after, now) ?? fallback)
}

const textsOf = (value: Json | undefined): readonly string[] =>
  Array.isArray(value) ? value.filter((item) => typeof item === 'string') : []

/** Returns the reason why an address is not a valid pin origin, or undefined if it is valid. */
function addressError (text: string): string | undefined {
  try {
    // An address cannot contain a comma, because the REST API uses commas to separate origins.
    if (!text.startsWith('/') || text.includes(',')) return 'not a multiaddr'
    return addressOfText(text).getComponents().some(({ name }) => name === 'p2p') ? undefined : 'missing peer ID'
  } catch (error) {
    return errorText(error)
  }
}

/** Converts a service entry to a pin. Throws if the entry has no valid CID. */
function pinOf ({ pin, delegates }: JsonObject, isUsable: (address: string) => boolean): RemotePin {
  const { cid, name, meta, origins: given }: JsonObject = isObject(pin) ? pin : {}
  if (typeof cid !== 'string') throw new Error('missing CID')
  const metadata = Object.entries(isObject(meta) ? meta : {}).map(([key, value]) =>
    [key, typeof value === 'string' ? value : JSON.stringify(value)] as const
  )
  // Sort UDP addresses last, so that they are dropped first if the pin has too many origins. The embedded store cannot
  // dial them.
  const origins = [...new Set([...textsOf(delegates), ...textsOf(given)])].filter(isUsable)
    .sort((a, b) => Number(a.includes('/udp/')) - Number(b.includes('/udp/')))
  return {
    cid: decodeCid(cid).toString(),
    name: typeof name === 'string' ? name : '',
    metadata: Object.fromEntries(metadata),
    origins: origins.slice(0, maxOrigins)
  }
}

function parsed (text: string): JsonObject {
  try {
    const value = JSON.parse(text) as Json
    return isObject(value) ? value : {}
  } catch {
    return {}
  }
}

/** Returns the service's own error text with a leading colon, or an empty string. */
function explanationIn (body: string, token: string): string {
  const { error, message } = parsed(body)
  const parts = textsOf(
    isObject(error) ? [error['reason'], error['details'], error['message']] as Json : [error, message] as Json
  )
  const text = (parts.length > 0 ? parts.join(': ') : body.slice(0, 4096).replaceAll(/<[^<>]*>/g, ' '))
    .replaceAll(/[\s\p{C}]+/gu, ' ').trim()
  // Redact the token, which some services echo. Do not redact a short token, because it could match ordinary words.
  return text === '' ? '' : `: ${(token.length < 8 ? text : text.replaceAll(token, '<token>')).slice(0, 300)}`
}

/** Fetches one page, with retries. Returns undefined if the service rejects a query that is optional. */
async function fetchPage (
  url: URL,
  isOptional: boolean,
  { token, signal, onPause, fetch, clock = systemClock }: RemoteOptions
): Promise<Page | undefined> {
  for (let tries = 0;; tries++) {
    let reason: string
    let pause = backoffTime(tries + 1, 1000, maxDelay)
    try {
      const response = await fetch(url, {
        signal,
        headers: { Authorization: `Bearer ${token}`, Accept: 'application/json' }
      })
      const { ok, status } = response
      const body = await response.text()
      const { count, results } = ok ? parsed(body) : {}
      // Accept null as well, because services written in Go encode an empty list as null.
      if (Array.isArray(results) || (results == null && count === 0)) {
        return { count: Number(count ?? 0) || 0, results: (results ?? []) as readonly Json[] }
      }
      if (isOptional && status !== 429) return undefined
      const explanation = explanationIn(body, token)
      if (status === 401 || status === 403) {
        throw new UsageError(`${url.host} rejected the access token (${status})${explanation}`)
      }
      if (ok || status === 404) {
        throw new UsageError(
          `${url.origin}${url.pathname} did not return a list of pins (${status}${explanation}). Use the Pinning Service API endpoint from the service's documentation`
        )
      }
      if (status !== 429 && status < 500) {
        throw new UsageError(`${url.host} returned HTTP ${status}${explanation}`)
      }
      reason = `${status === 429 ? 'rate limit exceeded' : `returned HTTP ${status}`}${explanation}`
      pause = retryDelay(response.headers, pause, clock.now())
    } catch (error) {
      if (signal.aborted || error instanceof UsageError) throw error
      if (isOptional) return undefined
      reason = errorText(error instanceof Error && error.cause !== undefined ? error.cause : error)
    }
    if (tries + 1 >= maxAttempts) throw new UsageError(`${url.host}: ${reason}`)
    onPause(`${url.host}: ${reason}`, pause)
    await clock.sleep(pause, { signal })
  }
}

function endpointOf (service: string): URL {
  const url = URL.parse(`${service.replace(/\/+$/, '').replace(/\/pins$/, '')}/pins`)
  if (url === null) {
    throw new UsageError(
      `invalid --service ${JSON.stringify(service)}: expected a URL such as https://host/psa`
    )
  }
  if (url.username !== '' || url.password !== '') {
    throw new UsageError('--service must not contain a user name or password. Use --token')
  }
  return url
}

/** Lists the pins of every status, including those that the service never managed to fetch. */
export async function remotePins (options: RemoteOptions): Promise<RemotePins> {
  const url = endpointOf(options.service)
  const { entries, count } = await listAll(async ({ limit, status, after, before, isOptional = false }: PageQuery) => {
    url.search = new URLSearchParams({
      limit: String(limit),
      status,
      ...after === -Infinity ? {} : { after: new Date(after).toISOString() },
      ...before === Infinity ? {} : { before: new Date(before).toISOString() }
    }).toString()
    return await fetchPage(url, isOptional, options)
  }, options.onPage)
  const errors = new Map<string, string | undefined>()
  const isUsable = (address: string): boolean => {
    if (!errors.has(address)) errors.set(address, addressError(address))
    return errors.get(address) === undefined
  }
  const pins = new Map<string, RemotePin>()
  const invalid: string[] = []
  for (const entry of entries.toSorted((a, b) => (createdOf(b) ?? 0) - (createdOf(a) ?? 0))) {
    const fields = isObject(entry) ? entry : {}
    try {
      const pin = pinOf(fields, isUsable)
      if (!pins.has(pin.cid)) pins.set(pin.cid, pin)
    } catch (error) {
      const { requestid = '', pin = entry } = fields
      invalid.push(`request ${JSON.stringify(requestid)}: ${errorText(error)}: ${JSON.stringify(pin).slice(0, 300)}`)
    }
  }
  const warnings = [...errors].filter(([, reason]) => reason !== undefined)
    .map(([address, reason]) => `skipped the address ${JSON.stringify(address.slice(0, 300))}: ${reason ?? ''}`)
  return { pins: [...pins.values()], invalid, warnings, received: entries.length, count }
}
