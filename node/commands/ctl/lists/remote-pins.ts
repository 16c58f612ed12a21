/**
 * Reads the pins of a remote Pinning Service, and follows its rate limits.
 *
 * It uses no generated client. Those do not handle pages and rate limits, which are most of the work.
 */
import { backoffTime } from '../../../../src/async/backoff.ts'
import type { Clock } from '../../../../src/component.ts'
import { errorText, systemClock } from '../../../../src/component.ts'
import { decodeCid } from '../../../../src/encoding/content-name.ts'
import type { Json, JsonObject } from '../../../../src/encoding/go/json.ts'
import { isObject } from '../../../../src/encoding/object-fields.ts'
import { addressOfText } from '../../../../src/encoding/parse-address.ts'
import { UsageError } from '../command.ts'
import type { Page, PageQuery } from './remote-pages.ts'
import { createdOf, listAll } from './remote-pages.ts'

export interface RemotePin {
  readonly cid: string
  readonly name: string
  readonly metadata: Readonly<Record<string, string>>
  /** Addresses of peers that should have it. */
  readonly origins: readonly string[]
}

export interface RemotePins {
  /** Each CID once, newest first. Of several pins of one CID, the newest counts. */
  readonly pins: readonly RemotePin[]
  /** Describes each entry that cannot be imported. */
  readonly invalid: readonly string[]
  /** Describes each address that was left out of a pin. */
  readonly warnings: readonly string[]
  /** The number of entries that arrived, and the number that the service claims to have. */
  readonly received: number
  readonly count: number
}

export interface RemoteOptions {
  /** Its address, with or without `/pins`. */
  readonly service: string
  readonly token: string
  readonly signal: AbortSignal
  /** It asks for patience, or fails for now: why, and for how many ms. */
  readonly onPause: (reason: string, ms: number) => void
  /** How many there are, as it says, and how many came. */
  readonly onPage?: ((received: number, all: number) => void) | undefined
  readonly fetch: typeof globalThis.fetch
  readonly clock?: Clock | undefined
}

/** A failure that goes on so often is one. */
const mostTries = 8
const longestPause = 120_000
/** Kubo asks so many at most. */
const mostOrigins = 10

/**
 * `X-RateLimit-Reset` is either a time in unix seconds or a number of seconds to wait. No limit lasts for years, so its
 * size tells which.
 */
function pauseOf (headers: Headers, usual: number, now: number): number {
  const after = headers.get('retry-after') ?? headers.get('x-ratelimit-reset') ?? ''
  const seconds = Number(after)
  const ms = after === ''
    ? Number.NaN
    : Number.isNaN(seconds)
    ? Date.parse(after) - now
    : seconds > 1e8
    ? seconds * 1000 - now
    : seconds * 1000
  return Math.min(longestPause, Number.isNaN(ms) ? usual : Math.max(ms, 1000))
}

const textsOf = (value: Json | undefined): readonly string[] =>
  Array.isArray(value) ? value.filter((item) => typeof item === 'string') : []

/** Returns the reason why the address cannot be an origin of a pin, if there is one. */
function addressFault (text: string): string | undefined {
  try {
    // The REST API separates origins by commas.
    if (!text.startsWith('/') || text.includes(',')) return 'it is not a multiaddr'
    return addressOfText(text).getComponents().some(({ name }) => name === 'p2p') ? undefined : 'it has no peer ID'
  } catch (error) {
    return errorText(error)
  }
}

/** Throws if the entry has no valid CID. */
function pinOf ({ pin, delegates }: JsonObject, isUsable: (address: string) => boolean): RemotePin {
  const { cid, name, meta, origins: given }: JsonObject = isObject(pin) ? pin : {}
  if (typeof cid !== 'string') throw new Error('there is no CID')
  const metadata = Object.entries(isObject(meta) ? meta : {}).map(([key, value]) =>
    [key, typeof value === 'string' ? value : JSON.stringify(value)] as const
  )
  // The embedded store cannot dial UDP addresses, so those are dropped first.
  const origins = [...new Set([...textsOf(delegates), ...textsOf(given)])].filter(isUsable)
    .sort((a, b) => Number(a.includes('/udp/')) - Number(b.includes('/udp/')))
  return {
    cid: decodeCid(cid).toString(),
    name: typeof name === 'string' ? name : '',
    metadata: Object.fromEntries(metadata),
    origins: origins.slice(0, mostOrigins)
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
  // Some services repeat the token. A short one could not be told from ordinary words.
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
    let pause = backoffTime(tries + 1, 1000, longestPause)
    try {
      const response = await fetch(url, {
        signal,
        headers: { Authorization: `Bearer ${token}`, Accept: 'application/json' }
      })
      const { ok, status } = response
      const body = await response.text()
      const { count, results } = ok ? parsed(body) : {}
      // Go encodes an empty list as null.
      if (Array.isArray(results) || (results == null && count === 0)) {
        return { count: Number(count ?? 0) || 0, results: (results ?? []) as readonly Json[] }
      }
      if (isOptional && status !== 429) return undefined
      const explanation = explanationIn(body, token)
      if (status === 401 || status === 403) {
        throw new UsageError(`error : ${url.host} refuses this token (${status})${explanation}`)
      }
      if (ok || status === 404) {
        throw new UsageError(
          `error : ${url.origin}${url.pathname} did not return a list of pins (${status}${explanation}). Use the Pinning Service API endpoint from the service's documentation`
        )
      }
      if (status !== 429 && status < 500) throw new UsageError(`error : ${url.host} answered ${status}${explanation}`)
      reason = `${status === 429 ? 'asks to wait' : `answered ${status}`}${explanation}`
      pause = pauseOf(response.headers, pause, clock.now())
    } catch (error) {
      if (signal.aborted || error instanceof UsageError) throw error
      if (isOptional) return undefined
      reason = errorText(error instanceof Error && error.cause !== undefined ? error.cause : error)
    }
    if (tries + 1 >= mostTries) throw new UsageError(`error : ${url.host}: ${reason}`)
    onPause(`${url.host}: ${reason}`, pause)
    await clock.sleep(pause, { signal })
  }
}

function endpointOf (service: string): URL {
  const url = URL.parse(`${service.replace(/\/+$/, '').replace(/\/pins$/, '')}/pins`)
  if (url === null) {
    throw new UsageError(`error : --service: ${JSON.stringify(service)} is no address such as https://host/psa`)
  }
  if (url.username !== '' || url.password !== '') {
    throw new UsageError('error : --service must hold no user or password: the service takes a --token')
  }
  return url
}

/** Lists the pins in every status, because those that the service never fetched are wanted too. */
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
  const faults = new Map<string, string | undefined>()
  const isUsable = (address: string): boolean => {
    if (!faults.has(address)) faults.set(address, addressFault(address))
    return faults.get(address) === undefined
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
  const warnings = [...faults].filter(([, fault]) => fault !== undefined)
    .map(([address, fault]) => `skipped the address ${JSON.stringify(address.slice(0, 300))}: ${fault ?? ''}`)
  return { pins: [...pins.values()], invalid, warnings, received: entries.length, count }
}
